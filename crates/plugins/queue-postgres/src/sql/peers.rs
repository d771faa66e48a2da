//! Reading the messages of all replicas, for a search. This changes nothing, and needs no lease.

use std::collections::{BTreeMap, HashMap};
use std::ops::RangeInclusive;
use std::sync::Arc;

use bridge_core::{BindingKey, PeerPage, ReadLimit, Seq, StoreError};
use bridge_postgres::Connection;
use tokio_postgres::types::Type;
use tokio_postgres::{Client, Error};

use super::changes::REFUSAL_COLUMNS;
use super::message::{SELECT_COLUMNS, decode_entry};
use super::{PostgresDatabase, SqlParameter, keys, signed, size_of, table, unsigned};
use crate::database::{block_of, numbers_of};

/// How many messages of a block are listed for one page. Most of them may have left already.
const LIST_SIZE: usize = 20_000;

/// The rows of `bridge_kept` from the number `$4` on, for [`PeerSelection::parameters`].
const KEPT: &str = "bridge_kept WHERE bridge = $1 AND number >= $4 \
                    AND CASE place WHEN 'dead_letter' THEN $3 ELSE owner <> ALL ($2) END";

/// Which messages [`PostgresDatabase::read_peers`] reads.
#[derive(Debug, Clone)]
pub struct PeerSelection {
    /// The bridge.
    pub bridge: String,
    /// The owners whose queues the caller reads by itself.
    pub except: Vec<String>,
    /// Whether to read the dead letters too.
    pub dead_letters: bool,
}

impl PeerSelection {
    fn parameters<'a>(&'a self, numbers: &'a [i64]) -> Vec<SqlParameter<'a>> {
        let mut all: Vec<SqlParameter<'_>> = vec![
            (&self.bridge, Type::TEXT),
            (&self.except, Type::TEXT_ARRAY),
            (&self.dead_letters, Type::BOOL),
        ];
        all.extend(numbers.iter().map(|number| (number as _, Type::INT8)));
        all
    }
}

/// The messages of one block that still wait.
#[derive(Default)]
struct WaitingInBlock {
    replica: String,
    /// The size of each message, and the bindings at which it waits.
    messages: BTreeMap<u64, (u32, Vec<BindingKey>)>,
}

impl PostgresDatabase {
    /// The next waiting messages whose number is `from` or higher.
    ///
    /// # Errors
    /// The database cannot be read.
    pub async fn read_peers(
        &self,
        which: &PeerSelection,
        from: Seq,
        limit: ReadLimit,
    ) -> Result<PeerPage, StoreError> {
        let place = self.to_string();
        // In one snapshot, a message is in exactly one place. The lock keeps the tables of its
        // blocks.
        let begin = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; \
                     SET LOCAL lock_timeout = '10s'; \
                     LOCK TABLE ONLY bridge_message IN ACCESS SHARE MODE";
        self.query_after(begin, async |connection: Arc<Connection>| {
            read_page(&connection, which, from.get(), limit, &place).await
        })
        .await
    }

    /// Whether the database has queues, dead letters or a trail of `bridge`.
    ///
    /// # Errors
    /// The database cannot be read.
    pub async fn knows_bridge(&self, bridge: &str) -> Result<bool, StoreError> {
        self.query(async |connection: Arc<Connection>| {
            for table in ["bridge_owner", "bridge_kept", "bridge_trail_segment"] {
                if !connection.has_table(table).await? {
                    continue;
                }
                let statement = format!("SELECT FROM {table} WHERE bridge = $1 LIMIT 1");
                let rows = connection
                    .query_typed(&statement, &[(&bridge, Type::TEXT)])
                    .await?;
                if !rows.is_empty() {
                    return Ok(true);
                }
            }
            Ok(false)
        })
        .await
    }

    /// The keys of the queues of `bridge` that have dead letters.
    ///
    /// # Errors
    /// The database cannot be read.
    pub async fn with_dead_letters(&self, bridge: &str) -> Result<Vec<BindingKey>, StoreError> {
        // Each step takes the next binding from the index. `DISTINCT` would read all dead letters.
        let next =
            "SELECT min(binding) FROM bridge_kept WHERE bridge = $1 AND place = 'dead_letter'";
        let statement = format!(
            "WITH RECURSIVE found (name) AS ({next} UNION ALL \
                 SELECT ({next} AND binding > name) FROM found WHERE name IS NOT NULL) \
             SELECT name FROM found WHERE name IS NOT NULL"
        );
        self.query(async |connection: Arc<Connection>| {
            let rows = connection
                .query_typed(&statement, &[(&bridge, Type::TEXT)])
                .await?;
            let mut found = Vec::new();
            for row in rows {
                found.extend(keys(row.try_get(0)?));
            }
            Ok(found)
        })
        .await
    }
}

async fn read_page(
    client: &Client,
    which: &PeerSelection,
    from: u64,
    limit: ReadLimit,
    place: &str,
) -> Result<PeerPage, Error> {
    // The page has all entries up to the number `last`.
    let (mut last, most) = (u64::MAX, limit.entries.max(1));
    let statement = format!("SELECT number, size FROM {KEPT} ORDER BY number LIMIT {most}");
    let mut sizes = Vec::new();
    for row in client
        .query_typed(&statement, &which.parameters(&[signed(from)]))
        .await?
    {
        sizes.push((unsigned(row.try_get(0)?), size_of(row.try_get(1)?)));
    }
    if let Some((number, _)) = sizes.get(most - 1) {
        last = *number;
    }
    let mut block = list_block(client, which, from, &mut last).await?;
    sizes.extend(
        block
            .messages
            .iter()
            .map(|(number, (size, _))| (*number, *size)),
    );
    sizes.sort_unstable();
    let mut bytes = 0;
    let full = sizes.iter().enumerate().find(|(at, (_, size))| {
        bytes += u64::from(*size);
        at + 1 >= most || bytes >= limit.bytes
    });
    last = full.map_or(last, |(_, (number, _))| last.min(*number));
    block.messages.retain(|number, _| *number <= last);

    let mut entries = Vec::new();
    if let Some(first) = block.messages.keys().next() {
        let table = table(block_of(*first));
        let statement =
            format!("SELECT number, {SELECT_COLUMNS} FROM {table} WHERE number = ANY ($1)");
        let numbers: Vec<_> = block.messages.keys().copied().map(signed).collect();
        for row in client
            .query_typed(&statement, &[(&numbers, Type::INT8_ARRAY)])
            .await?
        {
            let mut entry = decode_entry(&row, false, place)?;
            entry.replica = Some(block.replica.clone());
            let (_, bindings) = block.messages.remove(&entry.seq.get()).unwrap_or_default();
            entries.extend(bindings.into_iter().map(|binding| (binding, entry.clone())));
        }
    }
    // The column `replica` names the replica that has moved the message, which may be gone.
    let statement = format!(
        "SELECT binding, number, {REFUSAL_COLUMNS}, {SELECT_COLUMNS}, \
                coalesce((SELECT replica FROM bridge_owner WHERE name = owner), replica) AS replica \
           FROM {KEPT} AND number <= $5"
    );
    let numbers = [signed(from), signed(last)];
    for row in client
        .query_typed(&statement, &which.parameters(&numbers))
        .await?
    {
        let entry = decode_entry(&row, true, place)?;
        entries.extend(
            keys(row.try_get("binding")?)
                .pop()
                .map(|binding| (binding, entry)),
        );
    }
    entries.sort_by(|(a, one), (b, other)| (one.seq, a).cmp(&(other.seq, b)));
    let next = last.checked_add(1).map(Seq::new);
    Ok(PeerPage { entries, next })
}

/// Lists the next block from the number `from` on. Lowers `last` to the end of the list.
async fn list_block(
    client: &Client,
    which: &PeerSelection,
    from: u64,
    last: &mut u64,
) -> Result<WaitingInBlock, Error> {
    let statement = "SELECT block, replica FROM bridge_block JOIN bridge_owner ON name = owner \
                      WHERE bridge = $1 AND owner <> ALL ($2) AND block BETWEEN $4 AND $5 \
                      ORDER BY block LIMIT 1";
    let blocks = [from, *last].map(|number| signed(block_of(number)));
    let rows = client
        .query_typed(statement, &which.parameters(&blocks))
        .await?;
    let Some(row) = rows.first() else {
        return Ok(WaitingInBlock::default());
    };
    let (block, replica) = (unsigned(row.try_get(0)?), row.try_get(1)?);
    *last = (numbers_of(block).end - 1).min(*last);
    let statement = format!(
        "SELECT number, size, array_to_string(bindings, ' ') FROM {} \
          WHERE number BETWEEN {} AND {last} ORDER BY number LIMIT {LIST_SIZE}",
        table(block),
        signed(from),
    );
    let rows = client.query_typed(&statement, &[]).await?;
    if let Some(row) = rows.get(LIST_SIZE - 1) {
        *last = unsigned(row.try_get(0)?);
    }
    let done = settled(client, block, from..=*last).await?;
    let mut messages = BTreeMap::new();
    for row in &rows {
        let (number, names): (_, &str) = (unsigned(row.try_get(0)?), row.try_get(2)?);
        let waits = |name: &&str| !done.contains(name, number);
        let bindings: Vec<_> = names.split(' ').filter(waits).flat_map(keys).collect();
        if !bindings.is_empty() {
            messages.insert(number, (size_of(row.try_get(1)?), bindings));
        }
    }
    Ok(WaitingInBlock { replica, messages })
}

/// For each binding, the ranges that have left a block: their first and last number.
pub(super) struct SettledRanges(HashMap<String, BTreeMap<u64, u64>>);

impl SettledRanges {
    pub(super) fn contains(&self, binding: &str, number: u64) -> bool {
        let ranges = self.0.get(binding);
        let before = ranges.and_then(|ranges| ranges.range(..=number).next_back());
        before.is_some_and(|(_, last)| *last >= number)
    }
}

/// The ranges of `numbers` that have left `block`.
pub(super) async fn settled(
    client: &Client,
    block: u64,
    numbers: RangeInclusive<u64>,
) -> Result<SettledRanges, Error> {
    // Ranges may overlap, so each one ends where any earlier one does, if that is later.
    let statement = format!(
        "SELECT binding, first, max(last) OVER (PARTITION BY binding ORDER BY first) \
           FROM bridge_done WHERE block = {block} AND last >= {} AND first <= {}",
        signed(*numbers.start()),
        signed(*numbers.end()),
    );
    let mut done = HashMap::<_, BTreeMap<_, _>>::new();
    for row in client.query_typed(&statement, &[]).await? {
        let (first, last) = (unsigned(row.try_get(1)?), unsigned(row.try_get(2)?));
        done.entry(row.try_get(0)?).or_default().insert(first, last);
    }
    Ok(SettledRanges(done))
}
