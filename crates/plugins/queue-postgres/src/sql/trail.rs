//! The trail of all replicas in the database: see `migrations/1-trail.sql`.

use std::sync::Arc;
use std::time::{Duration, SystemTime};
use std::{fmt, io};

use bridge_core::Timestamp;
use bridge_postgres::{Connection, PostgresSettings, QueryPool, cause};
use bridge_trail::{
    BlockReplacement, ReplicaProgress, SegmentSummary, TrailCatalog, TrailSegment, TrailStorage,
};
use parking_lot::{Mutex, MutexGuard};
use tokio::runtime::{Builder, Runtime};
use tokio::time::timeout;
use tokio_postgres::types::Type;
use tokio_postgres::{Error, Row};

use super::message::{time, timestamp};
use super::{PostgresDatabase, SqlParameter, one, signed, unsigned};
use crate::TRAIL_WRITER_SUFFIX;

const ARCHIVE_SUFFIX: &str = "/archive";

/// How long a small request may take. A search and a stop of the bridge wait this long.
const TIMEOUT: Duration = Duration::from_secs(4);
/// A request gets one more second for each of this many bytes.
const BYTES_PER_SECOND: usize = 100_000;
/// How long it may take to delete a segment, or to read an overflow, whose size is not known.
const DELETE_TIMEOUT: Duration = Duration::from_secs(30);

/// Whether a replica of the bridge `$1` does not write its trail to the database.
fn has_other_trail() -> String {
    format!(
        "EXISTS (SELECT FROM bridge_owner \
         WHERE bridge = $1 AND name LIKE 'replica-%' AND NOT exclusive \
           AND name NOT LIKE '%{TRAIL_WRITER_SUFFIX}' AND name NOT LIKE '%/%')"
    )
}

/// The segments of the bridge `$1` that have blocks but no row. It reads one block of each segment.
const UNLISTED_SEGMENTS: &str = "ARRAY(WITH RECURSIVE found (segment) AS ( \
         SELECT min(segment) FROM bridge_trail_block WHERE bridge = $1 \
         UNION ALL \
         SELECT (SELECT min(segment) FROM bridge_trail_block \
                  WHERE bridge = $1 AND segment > found.segment) \
           FROM found WHERE found.segment IS NOT NULL) \
     SELECT segment FROM found WHERE segment IS NOT NULL \
     EXCEPT SELECT number FROM bridge_trail_segment WHERE bridge = $1)";

/// The trail of one bridge in the database of its shared queue.
///
/// It has its own thread and its own connection. So it never delays a message, and its blocking
/// methods do not depend on a runtime that may be waiting for them.
pub struct PostgresTrail {
    database: PostgresDatabase,
    bridge: String,
    chain: String,
    replica: String,
    /// When this replica last wrote a trail to its data folder, until the database knows it.
    local_until: Mutex<Option<SystemTime>>,
    /// The latest segment that this process has written to, and its length. If the database has less,
    /// it went back in time, and the segment counts as missing: the writer begins a new one.
    written: Mutex<(u64, u64)>,
    /// `None` only while this value is dropped.
    runtime: Option<Runtime>,
}

impl PostgresTrail {
    /// The trail of `bridge`, for reading.
    ///
    /// # Errors
    /// The thread cannot be started.
    pub fn new(settings: PostgresSettings, bridge: &str) -> io::Result<Self> {
        let mut runtime = Builder::new_multi_thread();
        let runtime = runtime.worker_threads(1).thread_name("trail-database");
        Ok(Self {
            database: PostgresDatabase {
                pool: QueryPool::new(1),
                ..PostgresDatabase::new(settings)
            },
            bridge: bridge.to_owned(),
            chain: String::new(),
            replica: String::new(),
            local_until: Mutex::default(),
            written: Mutex::default(),
            runtime: Some(runtime.enable_all().build()?),
        })
    }

    /// The archive of `bridge`, for reading. It has the same tables, under a name that no bridge
    /// can have.
    ///
    /// # Errors
    /// The thread cannot be started.
    pub fn archive(settings: PostgresSettings, bridge: &str) -> io::Result<Self> {
        Self::new(settings, &format!("{bridge}{ARCHIVE_SUFFIX}"))
    }

    /// The same trail for the process with the name `chain`, which no other one has had.
    /// `local_until` is the time at which its replica last wrote a trail to its data folder.
    pub fn written_by(
        mut self,
        chain: &str,
        replica: &str,
        local_until: Option<SystemTime>,
    ) -> Self {
        (self.chain, self.replica) = (chain.to_owned(), replica.to_owned());
        self.local_until = Mutex::new(local_until);
        self
    }

    /// Runs one statement. Its first parameter is the bridge.
    fn run(
        &self,
        within: Duration,
        statement: &str,
        parameters: &[SqlParameter<'_>],
    ) -> io::Result<Vec<Row>> {
        let parameters = [&[(&self.bridge as _, Type::TEXT)], parameters].concat();
        let query = self.database.query(async |connection: Arc<Connection>| {
            Ok(connection.query_typed(statement, &parameters).await)
        });
        let runtime = self.runtime.as_ref().ok_or(io::ErrorKind::NotConnected)?;
        match runtime.block_on(async { timeout(within, query).await }) {
            Ok(Ok(rows)) => rows.map_err(|error| self.failure(&error)),
            Ok(Err(error)) => Err(io::Error::other(error)),
            Err(_) => Err(io::Error::new(
                io::ErrorKind::TimedOut,
                format!("{self} did not answer within {} s", within.as_secs()),
            )),
        }
    }

    /// Runs a statement that returns a row if the segment exists.
    fn change(
        &self,
        size: usize,
        statement: &str,
        parameters: &[SqlParameter<'_>],
    ) -> io::Result<()> {
        let rows = self.run(time_for(size), statement, parameters)?;
        rows.first().map(drop).ok_or(io::ErrorKind::NotFound.into())
    }

    fn written(&self) -> MutexGuard<'_, (u64, u64)> {
        self.written.lock()
    }

    fn failure(&self, error: &Error) -> io::Error {
        io::Error::other(format!("{self}: {}", cause(error)))
    }
}

impl TrailStorage for PostgresTrail {
    fn catalog(&self) -> io::Result<TrailCatalog> {
        let has_other_trail = has_other_trail();
        let statement = format!(
            "SELECT deleted_until, \
                    CASE WHEN {has_other_trail} THEN now() ELSE local_until END AS local_until, \
                    number, chain, replica, summary, written, state = 'ended' AS has_ended, \
                    extract(epoch FROM clock_timestamp() - written)::float8 AS age, \
                    CASE WHEN chain NOT IN (SELECT name FROM bridge_owner) \
                         THEN greatest(written, alive) + interval '3 s' END AS gone, \
                    (SELECT position + octet_length(bytes) FROM bridge_trail_block \
                      WHERE bridge = $1 AND segment = number \
                      ORDER BY position DESC LIMIT 1) AS length, \
                    {UNLISTED_SEGMENTS} AS unlisted \
               FROM (SELECT max(deleted_until) AS deleted_until, max(local_until) AS local_until \
                       FROM bridge_trail WHERE bridge IN ($1, '')) AS trail \
               LEFT JOIN bridge_trail_segment ON bridge = $1 \
              ORDER BY number"
        );
        let rows = self.run(TIMEOUT, &statement, &[])?;
        read_catalog(&rows).map_err(|error| self.failure(&error))
    }

    fn read(&self, number: u64, at: u64, length: usize, into: &mut Vec<u8>) -> io::Result<()> {
        let end = at.saturating_add(length as u64);
        let rows = self.run(
            time_for(length),
            "SELECT position, bytes FROM bridge_trail_segment AS listed \
               LEFT JOIN bridge_trail_block AS block \
                 ON block.bridge = $1 AND segment = $2 AND position < $4 AND position >= \
                    (SELECT coalesce(max(position), 0) FROM bridge_trail_block \
                      WHERE bridge = $1 AND segment = $2 AND position <= $3) \
              WHERE listed.bridge = $1 AND number = $2",
            &[
                (&signed(number), Type::INT8),
                (&signed(at), Type::INT8),
                (&signed(end), Type::INT8),
            ],
        )?;
        if rows.is_empty() {
            return Err(io::ErrorKind::NotFound.into());
        }
        into.clear();
        into.resize(length, 0);
        for row in &rows {
            let block = || Ok::<_, Error>(Option::zip(row.try_get(0)?, row.try_get(1)?));
            if let Some((position, bytes)) = block().map_err(|error| self.failure(&error))? {
                copy_block(unsigned(position), bytes, at, into);
            }
        }
        Ok(())
    }

    fn create(&self, number: u64, header: &[u8], summary: &SegmentSummary) -> io::Result<()> {
        // While a commit waits for a standby, later attempts wait for its lock and time out. Without
        // the lock, each of them would keep a connection of the server.
        let created = self.change(
            0,
            "WITH listed AS ( \
                 INSERT INTO bridge_trail_segment \
                        (bridge, number, chain, replica, state, length, summary, written) \
                 SELECT $1, $2, $3, $4, 'open', octet_length($6), $5, \
                        (SELECT coalesce(max(written), now()) FROM bridge_trail_segment \
                          WHERE bridge = $1 AND chain = $3) \
                   FROM pg_advisory_xact_lock(hashtext($3)) \
                     ON CONFLICT DO NOTHING RETURNING number) \
             INSERT INTO bridge_trail_block SELECT $1, number, 0, $6 FROM listed RETURNING true",
            &[
                (&signed(number), Type::INT8),
                (&self.chain, Type::TEXT),
                (&self.replica, Type::TEXT),
                (&summary.to_bytes(), Type::BYTEA),
                (&header, Type::BYTEA),
            ],
        );
        created.map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => io::ErrorKind::AlreadyExists.into(),
            _ => error,
        })
    }

    fn append(&self, number: u64, bytes: &[u8], summary: &SegmentSummary) -> io::Result<()> {
        // An attempt that has timed out may arrive after a later block.
        self.change(
            bytes.len(),
            "WITH listed AS ( \
                 UPDATE bridge_trail_segment \
                    SET summary = CASE WHEN length < $4 THEN $5 ELSE summary END, \
                        length = greatest(length, $4) \
                  WHERE bridge = $1 AND number = $2 AND chain = $3 \
                    AND length >= $4 - octet_length($6) RETURNING number), \
             block AS ( \
                 INSERT INTO bridge_trail_block \
                 SELECT $1, number, $4 - octet_length($6), $6 FROM listed ON CONFLICT DO NOTHING) \
             SELECT number FROM listed",
            &[
                (&signed(number), Type::INT8),
                (&self.chain, Type::TEXT),
                (&signed(summary.length), Type::INT8),
                (&summary.to_bytes(), Type::BYTEA),
                (&bytes, Type::BYTEA),
            ],
        )?;
        *self.written() = (number, summary.length);
        Ok(())
    }

    fn finish(&self, number: u64, summary: &SegmentSummary, ends_run: bool) -> io::Result<()> {
        let state = if ends_run { "ended" } else { "full" };
        // If the database has lost blocks, the summary tells a search which records are missing.
        let finished = self.run(
            TIMEOUT,
            "UPDATE bridge_trail_segment \
                SET state = $4, summary = CASE WHEN length < $5 THEN $6 ELSE summary END \
              WHERE bridge = $1 AND number = $2 AND chain = $3",
            &[
                (&signed(number), Type::INT8),
                (&self.chain, Type::TEXT),
                (&state, Type::TEXT),
                (&signed(summary.length), Type::INT8),
                (&summary.to_bytes(), Type::BYTEA),
            ],
        );
        finished.map(drop)
    }

    fn delete(&self, number: u64, until: Option<Timestamp>) -> io::Result<()> {
        // `until` comes from the clock of a replica, which may have been ahead.
        let deleted = self.run(
            until.map_or(TIMEOUT, |_| DELETE_TIMEOUT),
            "WITH listed AS ( \
                 DELETE FROM bridge_trail_segment WHERE bridge = $1 AND number = $2 \
                 RETURNING number), \
             blocks AS ( \
                 DELETE FROM bridge_trail_block \
                  WHERE bridge = $1 AND segment = coalesce((SELECT number FROM listed), $2)) \
             INSERT INTO bridge_trail AS trail (bridge, deleted_until) \
             SELECT $1, least($3, now()) FROM listed WHERE $3 IS NOT NULL \
                 ON CONFLICT (bridge) DO UPDATE \
                SET deleted_until = greatest(trail.deleted_until, excluded.deleted_until)",
            &[
                (&signed(number), Type::INT8),
                (&until.map(time), Type::TIMESTAMPTZ),
            ],
        );
        deleted.map(drop)
    }

    fn replace(&self, number: u64, blocks: &[BlockReplacement]) -> io::Result<()> {
        let positions: Vec<_> = blocks.iter().map(|block| signed(block.at)).collect();
        let old: Vec<_> = blocks.iter().map(|it| it.old_prefix.as_slice()).collect();
        let new: Vec<_> = blocks.iter().map(|block| block.bytes.as_slice()).collect();
        let overflows: Vec<_> = blocks.iter().map(|it| it.overflow.as_slice()).collect();
        // Another replica may erase other messages of the same block, which must not come back.
        let rows = self.run(
            time_for(new.iter().chain(&overflows).map(|bytes| bytes.len()).sum()),
            "WITH replaced AS ( \
                 UPDATE bridge_trail_block AS block SET bytes = new.bytes \
                   FROM unnest($3, $4, $5, $6) AS new (position, prefix, bytes, overflow) \
                  WHERE bridge = $1 AND segment = $2 AND block.position = new.position \
                    AND octet_length(block.bytes) = octet_length(new.bytes) \
                    AND substring(block.bytes FOR octet_length(prefix)) = prefix \
              RETURNING new.position, overflow), \
             overflows AS ( \
                 INSERT INTO bridge_trail_block \
                 SELECT $1, $2, -replaced.position, overflow FROM replaced WHERE overflow <> '' \
                     ON CONFLICT (bridge, segment, position) DO UPDATE SET bytes = excluded.bytes) \
             SELECT (SELECT count(*) FROM replaced) = cardinality($3) \
               FROM bridge_trail_segment WHERE bridge = $1 AND number = $2",
            &[
                (&signed(number), Type::INT8),
                (&positions, Type::INT8_ARRAY),
                (&old, Type::BYTEA_ARRAY),
                (&new, Type::BYTEA_ARRAY),
                (&overflows, Type::BYTEA_ARRAY),
            ],
        )?;
        match one(&rows, 0).map_err(|error| self.failure(&error))? {
            Some(true) => Ok(()),
            Some(false) => Err(io::Error::other(format!(
                "another replica has changed {} meanwhile",
                self.describe(number)
            ))),
            None => Err(io::ErrorKind::NotFound.into()),
        }
    }

    fn overflow(&self, number: u64, at: u64) -> io::Result<Vec<u8>> {
        let rows = self.run(
            DELETE_TIMEOUT,
            "SELECT bytes FROM bridge_trail_block WHERE bridge = $1 AND segment = $2 AND position = $3",
            &[(&signed(number), Type::INT8), (&-signed(at), Type::INT8)],
        )?;
        let bytes = one(&rows, 0).map_err(|error| self.failure(&error))?;
        Ok(bytes.unwrap_or_default())
    }

    fn describe(&self, number: u64) -> String {
        let is_archive = self.bridge.ends_with(ARCHIVE_SUFFIX);
        let kind = if is_archive { "archive" } else { "trail" };
        format!("segment {number} of the {kind} in {self}")
    }

    fn chain(&self) -> &str {
        &self.chain
    }

    fn is_shared(&self) -> bool {
        true
    }

    fn heartbeat(&self, number: u64, age: Duration) -> io::Result<()> {
        let local_until = || self.local_until.lock();
        let (local, has_other_trail) = (*local_until(), has_other_trail());
        // This also notes what a later search could not see any more: for how long a silent replica
        // still ran, and until when a replica without this trail did.
        let statement = format!(
            "WITH silent AS ( \
                 UPDATE bridge_trail_segment SET alive = now() WHERE bridge = $1 AND number IN ( \
                     SELECT number FROM bridge_trail_segment \
                      WHERE bridge = $1 AND chain <> $3 AND state = 'open' \
                        AND written < now() - interval '3 s' \
                        AND chain IN (SELECT name FROM bridge_owner) FOR UPDATE SKIP LOCKED)), \
             local AS ( \
                 INSERT INTO bridge_trail AS trail (bridge, local_until) \
                 SELECT $1, until \
                   FROM (SELECT CASE WHEN {has_other_trail} THEN now() ELSE $5 END AS until) AS it \
                  WHERE until IS NOT NULL \
                     ON CONFLICT (bridge) DO UPDATE \
                    SET local_until = greatest(trail.local_until, excluded.local_until)) \
             UPDATE bridge_trail_segment SET written = now() - make_interval(secs => $4) \
              WHERE bridge = $1 AND number = $2 AND chain = $3 AND length >= $6 RETURNING true"
        );
        let (latest, length) = *self.written();
        let length = if latest == number { length } else { 0 };
        self.change(
            0,
            &statement,
            &[
                (&signed(number), Type::INT8),
                (&self.chain, Type::TEXT),
                (&age.as_secs_f64(), Type::FLOAT8),
                (&local, Type::TIMESTAMPTZ),
                (&signed(length), Type::INT8),
            ],
        )?;
        *local_until() = None;
        Ok(())
    }
}

impl Drop for PostgresTrail {
    fn drop(&mut self) {
        // An asynchronous task may drop this value, and must not wait for a thread.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

impl fmt::Display for PostgresTrail {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.database.fmt(f)
    }
}

impl fmt::Debug for PostgresTrail {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "PostgresTrail({self})")
    }
}

fn time_for(bytes: usize) -> Duration {
    TIMEOUT + Duration::from_secs((bytes / BYTES_PER_SECOND) as u64)
}

/// Copies a block that begins at `position` to its place in `into`, which begins at `at`. `into`
/// grows to the end of the block, so that the block is not requested again.
fn copy_block(position: u64, bytes: &[u8], at: u64, into: &mut Vec<u8>) {
    let distance =
        |from: u64, to: u64| usize::try_from(to.saturating_sub(from)).unwrap_or_default();
    let bytes = bytes.get(distance(position, at)..).unwrap_or_default();
    let place = distance(at, position)..distance(at, position) + bytes.len();
    into.resize(into.len().max(place.end), 0);
    if let Some(place) = into.get_mut(place) {
        place.copy_from_slice(bytes);
    }
}

/// Without segments there is one row, which has no number.
fn read_catalog(rows: &[Row]) -> Result<TrailCatalog, Error> {
    let mut catalog = TrailCatalog::default();
    for row in rows {
        let time = |column| Ok::<_, Error>(row.try_get::<_, Option<_>>(column)?.map(timestamp));
        (catalog.deleted_until, catalog.local_until) =
            (time("deleted_until")?, time("local_until")?);
        let Some(number) = row.try_get("number")? else {
            continue;
        };
        let length: Option<i64> = row.try_get("length")?;
        catalog.segments.push(TrailSegment {
            number: unsigned(number),
            chain: row.try_get("chain")?,
            length: length.map_or(0, unsigned),
            is_missing: length.is_none(),
            precedes_trail_off: false,
            summary: SegmentSummary::from_bytes(row.try_get("summary")?).ok(),
            writer: Some(ReplicaProgress {
                replica: row.try_get("replica")?,
                written: timestamp(row.try_get("written")?),
                age: Duration::try_from_secs_f64(row.try_get("age")?).unwrap_or_default(),
                has_ended: row.try_get("has_ended")?,
                gone: time("gone")?,
            }),
        });
    }
    let unlisted = rows
        .first()
        .map(|row| row.try_get::<_, Vec<i64>>("unlisted"));
    for number in unlisted.transpose()?.into_iter().flatten() {
        catalog.segments.push(TrailSegment {
            number: unsigned(number),
            // Only the deleted row knew its chain.
            chain: format!("unknown-{number}"),
            is_missing: true,
            ..TrailSegment::default()
        });
    }
    catalog.segments.sort_by_key(|segment| segment.number);
    Ok(catalog)
}
