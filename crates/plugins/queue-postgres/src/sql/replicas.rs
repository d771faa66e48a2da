//! The state that the replicas of a bridge exchange through the database.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BindingKey, MessageId, MoveResult, PeerReplica, Seq, StoreError};
use bridge_postgres::Connection;
use futures_util::future::try_join;
use tokio_postgres::types::Type;

use super::{PostgresDatabase, SqlParameter, changes, message, one, signed, unsigned};
use crate::database::{QueueOwner, TransactionError};

impl PostgresDatabase {
    /// Shows the JSON text `shown` to the other replicas of the bridge, and reads what they show. It
    /// is deleted with the owner.
    pub(super) async fn exchange_status(
        &self,
        owner: &QueueOwner,
        shown: &str,
    ) -> Result<Vec<PeerReplica>, StoreError> {
        self.query(async |connection: Arc<Connection>| {
            let (show, names): ([SqlParameter<'_>; 2], [SqlParameter<'_>; 2]) = (
                [(&owner.name, Type::TEXT), (&shown, Type::TEXT)],
                [(&owner.bridge, Type::TEXT), (&owner.name, Type::TEXT)],
            );
            let written = connection.query_typed(
                "INSERT INTO bridge_replica (name, seen, shown) \
                 SELECT name, now(), $2::json FROM bridge_owner WHERE name = $1 \
                 ON CONFLICT (name) DO UPDATE \
                    SET (seen, shown) = (excluded.seen, excluded.shown)",
                &show,
            );
            let others = connection.query_typed(
                "SELECT owner.replica, extract(epoch FROM now() - seen)::float8, shown::text \
                   FROM bridge_replica JOIN bridge_owner AS owner USING (name) \
                  WHERE owner.bridge = $1 AND name <> $2 ORDER BY owner.replica, name",
                &names,
            );
            let (_, others) = try_join(written, others).await?;
            let mut peers = Vec::new();
            for row in others {
                let age: f64 = row.try_get(1)?;
                peers.push(PeerReplica {
                    name: row.try_get(0)?,
                    age: Duration::try_from_secs_f64(age).unwrap_or_default(),
                    shown: row.try_get(2)?,
                });
            }
            Ok(peers)
        })
        .await
    }

    /// Redrives a dead letter into a queue that another replica owns. The message goes to the owner
    /// `to`, which this makes, and which nobody has a lease of: the other replica adopts it.
    pub(super) async fn redrive_to(
        &self,
        to: &QueueOwner,
        binding: &BindingKey,
        letter: Seq,
        id: MessageId,
    ) -> Result<MoveResult, StoreError> {
        // The semaphore is never closed.
        let _turn = self.redriving.acquire().await;
        let _permit = self.pool.permit().await;
        let redriven = self.transaction(async |connection: Arc<Connection>| {
            changes::owner_without_lease(&connection, to).await?;
            let (binding, letter) = (binding.to_string(), signed(letter.get()));
            let id = message::uuid(id);
            let rows = connection
                .query_typed(
                    // The number is the first of a block without a table.
                    "UPDATE bridge_kept \
                        SET owner = $1, place = 'queue', id = $5, cause = id, \
                            redrives = coalesce(redrives, 0) + 1, \
                            reason = NULL, code = NULL, reason_string = NULL, \
                            first_refusal = NULL, last_refusal = NULL, attempts = NULL, \
                            number = nextval(pg_get_serial_sequence('bridge_block', 'block')) << 20 \
                      WHERE bridge = $2 AND binding = $3 AND number = $4 \
                        AND place = 'dead_letter' RETURNING number",
                    &[
                        (&to.name, Type::TEXT),
                        (&to.bridge, Type::TEXT),
                        (&binding, Type::TEXT),
                        (&letter, Type::INT8),
                        (&id, Type::UUID),
                    ],
                )
                .await?;
            Ok(one(&rows, 0)?.map(unsigned))
        });
        match redriven.await {
            Ok(number) => Ok(MoveResult::Done {
                seq: Seq::new(number),
            }),
            Err(TransactionError::NotOwner) => Ok(MoveResult::NotFound),
            Err(refused) => Err(refused.into_error()),
        }
    }
}
