//! Deletes the rows of messages that have left their block. Otherwise they would stay until the
//! whole block is dropped. For the design see `docs/dev/design-operators.md#delete`.

use std::sync::Arc;

use bridge_core::StoreError;
use bridge_postgres::Connection;
use tokio_postgres::types::Type;
use tokio_postgres::{Client, Error};

use super::peers::settled;
use super::{BEGIN, PostgresDatabase, one, signed, table, unsigned};
use crate::database::{block_of, numbers_of};

/// How many messages one transaction looks at. Meanwhile, no table of a block can be dropped.
const PAGE_SIZE: usize = 5_000;

impl PostgresDatabase {
    pub(super) async fn scrub_blocks(&self, bridge: &str) -> Result<(), StoreError> {
        let begin = format!("{BEGIN}; LOCK TABLE ONLY bridge_message IN ACCESS SHARE MODE");
        // Messages that come later do not keep this running.
        let last = self.query(async |connection: Arc<Connection>| {
            let query = "SELECT coalesce(max(number), 0) FROM bridge_message";
            one(&connection.query_typed(query, &[]).await?, 0)
        });
        let (mut next, last) = (Some(0), last.await?.map_or(0, unsigned));
        while let Some(from) = next.filter(|from| *from <= last) {
            let page = self.query_after(&begin, async |connection: Arc<Connection>| {
                scrub_page(&connection, bridge, from).await
            });
            next = page.await?;
        }
        Ok(())
    }
}

/// Handles the next messages from the number `from` on. Returns where the next page begins.
async fn scrub_page(client: &Client, bridge: &str, from: u64) -> Result<Option<u64>, Error> {
    let rows = client
        .query_typed(
            "SELECT block FROM bridge_block JOIN bridge_owner ON name = owner \
              WHERE bridge = $1 AND block >= $2 ORDER BY block LIMIT 1",
            &[(&bridge, Type::TEXT), (&signed(block_of(from)), Type::INT8)],
        )
        .await?;
    let Some(block) = one(&rows, 0)?.map(unsigned) else {
        return Ok(None);
    };
    let table = table(block);
    let statement = format!(
        "SELECT number, bindings FROM {table} WHERE number >= {} ORDER BY number LIMIT {PAGE_SIZE}",
        signed(from)
    );
    let rows = client.query_typed(&statement, &[]).await?;
    let last = match rows.get(PAGE_SIZE - 1) {
        Some(row) => unsigned(row.try_get(0)?),
        None => numbers_of(block).end - 1,
    };
    let (done, mut left) = (settled(client, block, from..=last).await?, Vec::new());
    for row in &rows {
        let (number, bindings): (i64, Vec<&str>) = (row.try_get(0)?, row.try_get(1)?);
        if (bindings.iter()).all(|binding| done.contains(binding, unsigned(number))) {
            left.push(number);
        }
    }
    // The owner of a message that has just moved to `bridge_kept` may still read it from its block.
    let statement = format!(
        "DELETE FROM {table} AS message WHERE number = ANY ($2) AND NOT EXISTS ( \
             SELECT FROM bridge_kept AS kept \
              WHERE bridge = $1 AND binding = ANY (message.bindings) \
                AND kept.number = message.number)"
    );
    let parameters = [(&bridge as _, Type::TEXT), (&left as _, Type::INT8_ARRAY)];
    client.query_typed(&statement, &parameters).await?;
    Ok(Some(last + 1))
}
