//! The records of the retained topics, which all replicas of a bridge share.

use std::collections::BTreeMap;
use std::time::SystemTime;

use bridge_core::{
    RecordSequence, RetainedEntry, RetainedKey, RetainedRecord, Timestamp, TwoWayState,
};
use bridge_postgres::Connection;
use futures_util::TryStreamExt as _;
use tokio_postgres::types::Type;
use tokio_postgres::{Client, Error};

use super::{SqlParameter, key, message, one, signed, unsigned};
use crate::RetainedUpdates;

/// `session` and `topic` are digests, and `noted` is the transaction that has written the row.
const CREATE_TABLE: &str = "
CREATE TABLE bridge_retained_record (
    bridge   text        NOT NULL,
    session  int         NOT NULL,
    topic    bigint      NOT NULL,
    sequence bigint      NOT NULL,
    received timestamptz NOT NULL,
    two_way  bytea       NOT NULL,
    noted    xid8        NOT NULL DEFAULT pg_current_xact_id(),
    PRIMARY KEY (bridge, session, topic)
);
CREATE INDEX ON bridge_retained_record (bridge, noted);";

/// Makes the table, with the times that version 0.2.0 has written to `bridge_retained`. That table stays
/// until the operator drops it. Call this within a transaction.
pub(super) async fn create_table(client: &Connection) -> Result<(), Error> {
    client.batch_execute(CREATE_TABLE).await?;
    if !client.has_table("bridge_retained").await? {
        return Ok(());
    }
    // The start has a time limit, so a very large table gives only its newest rows.
    let declare = "DECLARE old CURSOR FOR SELECT bridge, binding, topic, received FROM bridge_retained \
                    ORDER BY received DESC LIMIT 300000";
    client.batch_execute(declare).await?;
    loop {
        let rows = client.query_typed("FETCH 5000 FROM old", &[]).await?;
        if rows.is_empty() {
            return client.batch_execute("CLOSE old").await;
        }
        let mut bridges: BTreeMap<&str, Vec<RetainedEntry>> = BTreeMap::new();
        for row in &rows {
            let (binding, topic): (&str, &str) = (row.try_get(1)?, row.try_get(2)?);
            let received = message::timestamp(row.try_get(3)?);
            let record = RetainedRecord {
                sequence: RecordSequence::at(received),
                received,
                two_way: TwoWayState::default(),
            };
            if let (Some(binding), Ok(topic)) = (key(binding), topic.parse()) {
                let entries = bridges.entry(row.try_get(0)?).or_default();
                entries.push((RetainedKey::of_queue(&binding, &topic), record));
            }
        }
        for (bridge, entries) in bridges {
            write(client, bridge, &entries).await?;
        }
    }
}

/// Merges `entries` into the table, as [`RetainedRecord::merged`] does.
pub(super) async fn write(
    client: &Client,
    bridge: &str,
    entries: &[RetainedEntry],
) -> Result<(), Error> {
    if entries.is_empty() {
        return Ok(());
    }
    // One statement must not change a row twice.
    let mut rows: BTreeMap<RetainedKey, RetainedRecord> = BTreeMap::new();
    for &(key, record) in entries {
        let row = rows.entry(key).or_insert(record);
        *row = row.merged(record, Timestamp::from_millis(u64::MAX));
    }
    let sessions: Vec<i32> = rows.keys().map(|it| it.session.cast_signed()).collect();
    let topics: Vec<i64> = rows.keys().map(|it| it.topic.cast_signed()).collect();
    let sequences: Vec<i64> = rows.values().map(|it| signed(it.sequence.0)).collect();
    let received: Vec<SystemTime> = rows.values().map(|it| message::time(it.received)).collect();
    let states: Vec<Vec<u8>> = (rows.values().map(|it| it.two_way.to_bytes().into())).collect();
    client
        .query_typed(
            // In order, so that two replicas do not wait for one another.
            "INSERT INTO bridge_retained_record AS known \
                    (bridge, session, topic, sequence, received, two_way) \
             SELECT $1, new.* FROM unnest($2, $3, $4, $5, $6) AS new ORDER BY 2, 3 \
             ON CONFLICT (bridge, session, topic) DO UPDATE SET \
                noted = excluded.noted, \
                sequence = greatest(known.sequence, excluded.sequence), \
                received = CASE WHEN known.received < excluded.received OR known.received > now() \
                                THEN excluded.received ELSE known.received END, \
                two_way = CASE WHEN known.sequence < excluded.sequence \
                               THEN excluded.two_way ELSE known.two_way END",
            &[
                (&bridge, Type::TEXT),
                (&sessions, Type::INT4_ARRAY),
                (&topics, Type::INT8_ARRAY),
                (&sequences, Type::INT8_ARRAY),
                (&received, Type::TIMESTAMPTZ_ARRAY),
                (&states, Type::BYTEA_ARRAY),
            ],
        )
        .await?;
    Ok(())
}

/// See [`QueueDatabase::retained_at`](crate::QueueDatabase::retained_at).
pub(super) async fn received(
    client: &Client,
    bridge: &str,
    key: RetainedKey,
) -> Result<Option<Timestamp>, Error> {
    let rows = client
        .query_typed(
            "SELECT received FROM bridge_retained_record \
              WHERE bridge = $1 AND session = $2 AND topic = $3",
            &[
                (&bridge, Type::TEXT),
                (&key.session.cast_signed(), Type::INT4),
                (&key.topic.cast_signed(), Type::INT8),
            ],
        )
        .await?;
    Ok(one(&rows, 0)?.map(message::timestamp))
}

/// See [`QueueDatabase::retained`](crate::QueueDatabase::retained).
pub(super) async fn read(
    client: &Client,
    bridge: &str,
    since: Option<u64>,
    limit: u64,
) -> Result<RetainedUpdates, Error> {
    // All transactions before `next` have ended. Those after `end` have not begun.
    let rows = client
        .query_typed(
            "SELECT pg_snapshot_xmin(now)::text::bigint, pg_snapshot_xmax(now)::text::bigint \
               FROM pg_current_snapshot() AS now",
            &[],
        )
        .await?;
    let next = one(&rows, 0)?.map_or_default(unsigned);
    let end = one(&rows, 1)?.map_or_default(unsigned);
    // After a failover or a restored backup, the numbers may begin again.
    let since = since.filter(|since| *since <= end);
    let (since, limit) = (since.map(|since| since.to_string()), signed(limit));
    let parameters: [SqlParameter<'_>; 3] = [
        (&bridge, Type::TEXT),
        (&since, Type::TEXT),
        (&limit, Type::INT8),
    ];
    // Row by row, because a row needs much more memory than its record.
    let rows = client
        .query_typed_raw(
            "SELECT session, topic, sequence, received, two_way FROM bridge_retained_record \
              WHERE bridge = $1 AND ($2::text IS NULL OR noted >= $2::text::xid8) \
              ORDER BY sequence DESC LIMIT $3",
            parameters,
        )
        .await?;
    let (mut rows, mut entries) = (std::pin::pin!(rows), Vec::new());
    while let Some(row) = rows.try_next().await? {
        let key = RetainedKey {
            session: row.try_get::<_, i32>(0)?.cast_unsigned(),
            topic: row.try_get::<_, i64>(1)?.cast_unsigned(),
        };
        let record = RetainedRecord {
            sequence: RecordSequence(unsigned(row.try_get(2)?)),
            received: message::timestamp(row.try_get(3)?),
            two_way: TwoWayState::from_bytes(row.try_get(4)?).unwrap_or_default(),
        };
        entries.push((key, record));
    }
    Ok(RetainedUpdates { entries, next })
}
