//! The statements with which one transaction changes the queues.

use std::collections::BTreeMap;
use std::time::SystemTime;

use tokio_postgres::types::Type;
use tokio_postgres::{Client, Error, Row};
use uuid::Uuid;

use super::message::{self, COLUMNS, RefusalColumns};
use super::{SqlParameter, signed, size_of, table};
use crate::database::{
    BacklogTransfer, MovedEntry, NewMessage, QueueOwner, RedrivenDeadLetter, RemovedDeadLetter,
    SettledRange, TransactionBatch, block_of,
};
use crate::note::OwnerNote;

pub(super) async fn put(client: &Client, new: &[NewMessage]) -> Result<(), Error> {
    let Some(first) = new.first() else {
        return Ok(());
    };
    let all = || new.iter().map(|new| &*new.message);
    let numbers: Vec<i64> = new.iter().map(|new| signed(new.number)).collect();
    let bindings: Vec<String> = new.iter().map(|new| message::joined(&new.queues)).collect();
    let ids: Vec<Uuid> = all().map(|stored| message::uuid(stored.id)).collect();
    let causes = all().map(|stored| stored.cause.map(|cause| message::uuid(cause.id)));
    let causes: Vec<Option<Uuid>> = causes.collect();
    let redrives = all().map(|stored| stored.cause.map(|cause| saturated(cause.redrives)));
    let redrives: Vec<Option<i32>> = redrives.collect();
    let sessions: Vec<&str> = all().map(|stored| stored.session.as_str()).collect();
    let received: Vec<SystemTime> = all().map(|stored| message::time(stored.received)).collect();
    let topics: Vec<&str> = all().map(|stored| stored.message.topic.as_str()).collect();
    let payloads: Vec<&[u8]> = all().map(|stored| &stored.message.payload[..]).collect();
    let qos: Vec<i16> = all().map(|stored| stored.message.qos as i16).collect();
    let retain: Vec<bool> = all().map(|stored| stored.message.retain).collect();
    let properties = all().map(message::properties);
    let properties: Vec<Option<String>> = properties.collect();
    let sizes = all().map(|stored| i32::try_from(stored.message.size()).unwrap_or(i32::MAX));
    let sizes: Vec<i32> = sizes.collect();
    let parameters: [SqlParameter<'_>; 13] = [
        (&numbers, Type::INT8_ARRAY),
        (&bindings, Type::TEXT_ARRAY),
        (&ids, Type::UUID_ARRAY),
        (&causes, Type::UUID_ARRAY),
        (&redrives, Type::INT4_ARRAY),
        (&sessions, Type::TEXT_ARRAY),
        (&received, Type::TIMESTAMPTZ_ARRAY),
        (&topics, Type::TEXT_ARRAY),
        (&payloads, Type::BYTEA_ARRAY),
        (&qos, Type::INT2_ARRAY),
        (&retain, Type::BOOL_ARRAY),
        (&properties, Type::TEXT_ARRAY),
        (&sizes, Type::INT4_ARRAY),
    ];
    let statement = format!(
        "INSERT INTO {} (number, bindings, {COLUMNS}) \
         SELECT number, string_to_array(bindings, ' '), id, cause, redrives, session, received, \
                topic, payload, qos, retain, properties::json, size \
           FROM unnest($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13) \
                AS new (number, bindings, {COLUMNS})",
        table(block_of(first.number))
    );
    client.query_typed(&statement, &parameters).await?;
    Ok(())
}

fn saturated(number: u32) -> i32 {
    i32::try_from(number).unwrap_or(i32::MAX)
}

/// The columns that describe why a message is kept.
pub(super) const REFUSAL_COLUMNS: &str =
    "place, reason, code, reason_string, first_refusal, last_refusal, attempts, overtaken";

pub(super) async fn moved(
    client: &Client,
    owner: &QueueOwner,
    moved: &[MovedEntry],
) -> Result<(), Error> {
    let mut by_block: BTreeMap<Option<u64>, Vec<&MovedEntry>> = BTreeMap::new();
    for entry in moved {
        let block = (!entry.kept).then(|| block_of(entry.number));
        by_block.entry(block).or_default().push(entry);
    }
    for (block, entries) in by_block {
        let bindings: Vec<String> = entries.iter().map(|e| e.binding.to_string()).collect();
        let numbers: Vec<i64> = entries.iter().map(|e| signed(e.number)).collect();
        let why: Vec<RefusalColumns> = entries.iter().map(|e| RefusalColumns::of(&e.to)).collect();
        let places: Vec<&str> = why.iter().map(|why| why.place).collect();
        let reasons: Vec<Option<&str>> = why.iter().map(|why| why.reason.as_deref()).collect();
        let codes: Vec<Option<i16>> = why.iter().map(|why| why.code).collect();
        let texts = why.iter().map(|why| why.reason_string.as_deref());
        let texts: Vec<Option<&str>> = texts.collect();
        let first: Vec<Option<SystemTime>> = why.iter().map(|why| why.first_refusal).collect();
        let last: Vec<Option<SystemTime>> = why.iter().map(|why| why.last_refusal).collect();
        let attempts: Vec<Option<i64>> = why.iter().map(|why| why.attempts).collect();
        let overtaken: Vec<Option<bool>> = why.iter().map(|why| why.overtaken).collect();
        let parameters: [SqlParameter<'_>; 13] = [
            (&owner.bridge, Type::TEXT),
            (&owner.replica, Type::TEXT),
            (&owner.name, Type::TEXT),
            (&bindings, Type::TEXT_ARRAY),
            (&numbers, Type::INT8_ARRAY),
            (&places, Type::TEXT_ARRAY),
            (&reasons, Type::TEXT_ARRAY),
            (&codes, Type::INT2_ARRAY),
            (&texts, Type::TEXT_ARRAY),
            (&first, Type::TIMESTAMPTZ_ARRAY),
            (&last, Type::TIMESTAMPTZ_ARRAY),
            (&attempts, Type::INT8_ARRAY),
            (&overtaken, Type::BOOL_ARRAY),
        ];
        let entries = format!(
            "WITH entry AS (SELECT * FROM unnest($4, $5, $6, $7, $8, $9, $10, $11, $12, $13) \
                            AS entry (binding, number, {REFUSAL_COLUMNS}))"
        );
        let statement = match block {
            Some(block) => format!(
                "{entries}, done AS (INSERT INTO bridge_done (block, binding, first, last) \
                                     SELECT {block}, binding, number, number FROM entry) \
                 INSERT INTO bridge_kept \
                        (bridge, replica, owner, binding, number, {REFUSAL_COLUMNS}, {COLUMNS}) \
                 SELECT $1, $2, $3, entry.*, {COLUMNS} \
                   FROM entry JOIN {} AS message USING (number)",
                table(block)
            ),
            None => format!(
                "{entries} UPDATE bridge_kept AS kept \
                    SET ({REFUSAL_COLUMNS}) = (entry.place, entry.reason, entry.code, entry.reason_string, \
                                   entry.first_refusal, entry.last_refusal, entry.attempts, \
                                   entry.overtaken), \
                        replica = $2, owner = $3 \
                   FROM entry \
                  WHERE kept.bridge = $1 AND kept.binding = entry.binding \
                    AND kept.number = entry.number"
            ),
        };
        client.query_typed(&statement, &parameters).await?;
    }
    Ok(())
}

pub(super) async fn redriven(
    client: &Client,
    owner: &QueueOwner,
    redriven: &[RedrivenDeadLetter],
) -> Result<Vec<Option<RemovedDeadLetter>>, Error> {
    let Some(first) = redriven.first() else {
        return Ok(Vec::new());
    };
    let bindings: Vec<String> = redriven.iter().map(|r| r.binding.to_string()).collect();
    let sources: Vec<i64> = redriven.iter().map(|r| signed(r.from)).collect();
    let numbers: Vec<i64> = redriven.iter().map(|r| signed(r.number)).collect();
    let ids: Vec<Uuid> = redriven.iter().map(|r| message::uuid(r.id)).collect();
    let statement = format!(
        "WITH asked AS (SELECT * FROM unnest($2, $3, $4, $5) WITH ORDINALITY \
                        AS asked (binding, source, new_number, new_id, at)), \
              locked AS (SELECT kept.binding, kept.number, new_number, new_id, at \
                           FROM bridge_kept AS kept JOIN asked \
                             ON kept.binding = asked.binding AND kept.number = asked.source \
                          WHERE bridge = $1 AND place = 'dead_letter' \
                          ORDER BY kept.binding, kept.number FOR UPDATE OF kept), \
              gone AS (DELETE FROM bridge_kept AS kept USING locked \
                        WHERE kept.bridge = $1 AND kept.binding = locked.binding \
                          AND kept.number = locked.number \
                    RETURNING kept.*, locked.new_number, locked.new_id, locked.at), \
              new AS (INSERT INTO {} (number, bindings, {COLUMNS}) \
                      SELECT new_number, ARRAY[binding], new_id, id, coalesce(redrives, 0) + 1, \
                             session, received, topic, payload, qos, retain, properties, size \
                        FROM gone) \
         SELECT at, size, coalesce(octet_length(reason_string), 0), received, owner = $6 FROM gone",
        table(block_of(first.number))
    );
    let rows = client
        .query_typed(
            &statement,
            &[
                (&owner.bridge, Type::TEXT),
                (&bindings, Type::TEXT_ARRAY),
                (&sources, Type::INT8_ARRAY),
                (&numbers, Type::INT8_ARRAY),
                (&ids, Type::UUID_ARRAY),
                (&owner.name, Type::TEXT),
            ],
        )
        .await?;
    removed_dead_letters(&rows, redriven.len())
}

/// Deletes dead letters, and the settled ones of the other kept messages.
pub(super) async fn deleted(
    client: &Client,
    owner: &QueueOwner,
    batch: &TransactionBatch,
) -> Result<Vec<Option<RemovedDeadLetter>>, Error> {
    let (dead, settled) = (&batch.deleted, &batch.done_kept);
    if dead.is_empty() && settled.is_empty() {
        return Ok(Vec::new());
    }
    let all = || dead.iter().chain(settled);
    let bindings: Vec<String> = all().map(|(binding, _)| binding.to_string()).collect();
    let numbers: Vec<i64> = all().map(|(_, number)| signed(*number)).collect();
    let count = signed(dead.len() as u64);
    let rows = client
        .query_typed(
            "WITH locked AS (SELECT kept.binding, kept.number, at \
                           FROM unnest($2, $3) WITH ORDINALITY AS asked (binding, number, at) \
                           JOIN bridge_kept AS kept USING (binding, number) \
                          WHERE bridge = $1 AND (place = 'dead_letter') = (at <= $4) \
                          ORDER BY kept.binding, kept.number FOR UPDATE OF kept) \
         DELETE FROM bridge_kept AS kept USING locked \
          WHERE kept.bridge = $1 AND kept.binding = locked.binding \
            AND kept.number = locked.number \
      RETURNING at, size, coalesce(octet_length(reason_string), 0), received, owner = $5",
            &[
                (&owner.bridge, Type::TEXT),
                (&bindings, Type::TEXT_ARRAY),
                (&numbers, Type::INT8_ARRAY),
                (&count, Type::INT8),
                (&owner.name, Type::TEXT),
            ],
        )
        .await?;
    removed_dead_letters(&rows, dead.len())
}

/// Reads which of `count` dead letters are gone. The first column counts from 1.
fn removed_dead_letters(
    rows: &[Row],
    count: usize,
) -> Result<Vec<Option<RemovedDeadLetter>>, Error> {
    let mut all = vec![None; count];
    for row in rows {
        let at: i64 = row.try_get(0)?;
        let place = usize::try_from(at - 1).ok().and_then(|at| all.get_mut(at));
        if let Some(place) = place {
            *place = Some(RemovedDeadLetter {
                size: size_of(row.try_get(1)?),
                more: size_of(row.try_get(2)?),
                received: message::timestamp(row.try_get(3)?),
                own: row.try_get(4)?,
            });
        }
    }
    Ok(all)
}

pub(super) async fn done(client: &Client, done: &[SettledRange]) -> Result<(), Error> {
    if done.is_empty() {
        return Ok(());
    }
    let blocks: Vec<i64> = done
        .iter()
        .map(|done| signed(block_of(done.first)))
        .collect();
    let bindings: Vec<String> = done.iter().map(|done| done.binding.to_string()).collect();
    let first: Vec<i64> = done.iter().map(|done| signed(done.first)).collect();
    let last: Vec<i64> = done.iter().map(|done| signed(done.last)).collect();
    client
        .query_typed(
            "INSERT INTO bridge_done (block, binding, first, last) \
             SELECT * FROM unnest($1, $2, $3, $4)",
            &[
                (&blocks, Type::INT8_ARRAY),
                (&bindings, Type::TEXT_ARRAY),
                (&first, Type::INT8_ARRAY),
                (&last, Type::INT8_ARRAY),
            ],
        )
        .await?;
    Ok(())
}

/// Creates an owner without a lease. Waits while another replica adopts that owner.
pub(super) async fn owner_without_lease(client: &Client, owner: &QueueOwner) -> Result<(), Error> {
    client
        .query_typed(
            "INSERT INTO bridge_owner (name, bridge, replica, exclusive, token) \
             VALUES ($1, $2, $3, false, 0) ON CONFLICT (name) DO UPDATE SET batch = 0",
            &[
                (&owner.name, Type::TEXT),
                (&owner.bridge, Type::TEXT),
                (&owner.replica, Type::TEXT),
            ],
        )
        .await?;
    Ok(())
}

pub(super) async fn transfer(
    client: &Client,
    transfer: Option<&BacklogTransfer>,
) -> Result<(), Error> {
    let Some(BacklogTransfer {
        to,
        binding,
        entries,
    }) = transfer
    else {
        return Ok(());
    };
    owner_without_lease(client, to).await?;
    for (block, numbers) in super::by_block(entries) {
        let statement = match block {
            Some(block) => format!(
                "INSERT INTO bridge_kept (bridge, binding, owner, replica, place, number, {COLUMNS}) \
                 SELECT $1, $2, $3, $4, 'queue', number, {COLUMNS} FROM {} WHERE number = ANY ($5)",
                table(block)
            ),
            None => "UPDATE bridge_kept SET owner = $3, replica = $4 \
                      WHERE bridge = $1 AND binding = $2 AND number = ANY ($5)"
                .to_owned(),
        };
        let parameters: [SqlParameter<'_>; 5] = [
            (&to.bridge, Type::TEXT),
            (&binding.to_string(), Type::TEXT),
            (&to.name, Type::TEXT),
            (&to.replica, Type::TEXT),
            (&numbers, Type::INT8_ARRAY),
        ];
        client.query_typed(&statement, &parameters).await?;
    }
    Ok(())
}

pub(super) async fn note(
    client: &Client,
    owner: &QueueOwner,
    note: Option<&OwnerNote>,
) -> Result<(), Error> {
    let Some(note) = note else { return Ok(()) };
    let note = serde_json::json!(note).to_string();
    client
        .query_typed(
            "UPDATE bridge_owner SET note = $2::json WHERE name = $1",
            &[(&owner.name, Type::TEXT), (&note, Type::TEXT)],
        )
        .await?;
    Ok(())
}

pub(super) async fn exchanges(
    client: &Client,
    owner: &QueueOwner,
    exchanges: Option<&[u8]>,
) -> Result<(), Error> {
    if let Some(exchanges) = exchanges {
        let update = "UPDATE bridge_owner SET exchanges = $2 WHERE name = $1";
        client
            .query_typed(
                update,
                &[(&owner.name, Type::TEXT), (&exchanges, Type::BYTEA)],
            )
            .await?;
    }
    Ok(())
}
