//! Inserts each batch with one statement, in one transaction and one round trip.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bridge_core::{Answer, BindingKey, BoxFuture, Outgoing, Refusal};
use bridge_postgres::{Connection, Connector, PostgresSettings, SqlParameter};
use bridge_transport_kit::{
    BatchParts, BatchSlot, LinkFault, Sender, SessionSettings, TableReport,
};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};
use tokio_postgres::types::Type;
use tokio_postgres::{Error, Row};
use tracing::warn;

use crate::binding::NAME_RULE;
use crate::pool::{ConnectionPool, TakenConnection};
use crate::row::RowLayout;
use crate::table::{self, InsertStatement, TableColumn};
use crate::{answer, row};

/// How long the columns of a table are remembered. After an error they are read again at once.
const TABLE_AGE: Duration = Duration::from_secs(60);
/// How long it is remembered that a table takes no rows, or that a failure is not due to a changed table.
/// Otherwise reading the table would occupy the connection.
const REFUSAL_AGE: Duration = Duration::from_secs(2);
/// Publishers may choose the names of tables, so the number that is remembered has a limit.
const MAX_TABLES: usize = 1_024;
/// How long a statement waits for a lock. The other tables of its binding wait as long.
const LOCK_TIMEOUT_MS: u32 = 500;
/// How long the database may take to say that it has ended a statement that took too long.
const CANCEL_TIME: Duration = Duration::from_secs(2);

/// The most bytes of one answer (I34). An error may repeat a value of a row.
const MAX_ANSWER_BYTES: usize = 16 << 20;

/// The statement for a table, or the answer for all its rows.
type TableState = Result<Arc<InsertStatement>, Answer>;

/// A binding, and whether its call has suspects.
type TurnKey = (Option<BindingKey>, bool);

pub(crate) struct RowSender {
    connector: Connector,
    settings: Arc<SessionSettings<dyn Send + Sync>>,
    pool: ConnectionPool<RowConnection>,
    has_warned: AtomicBool,
    /// The calls of a binding run one after the other, so that it needs only one connection. Those with
    /// suspects have a lock of their own.
    turns: Mutex<HashMap<TurnKey, Arc<tokio::sync::Mutex<()>>>>,
}

struct RowConnection {
    connection: Connection,
    settings: Arc<SessionSettings<dyn Send + Sync>>,
    /// Each state, and when it was read.
    tables: HashMap<RowLayout, (Instant, TableState)>,
    /// The latest failure after which its table was found unchanged.
    latest_failure: Option<(Arc<InsertStatement>, Answer)>,
}

impl RowSender {
    pub(crate) async fn connect(
        database: PostgresSettings,
        settings: Arc<SessionSettings<dyn Send + Sync>>,
    ) -> Result<Self, LinkFault> {
        let connector = Connector::new(database).with_max_answer(MAX_ANSWER_BYTES);
        let first = RowConnection::open(&connector, &settings).await?;
        Ok(Self {
            connector,
            settings,
            pool: ConnectionPool::new(first),
            has_warned: AtomicBool::new(false),
            turns: Mutex::default(),
        })
    }

    /// The lock of the binding that has sent `batch`.
    fn turn(&self, batch: &[BatchSlot], has_suspects: bool) -> Arc<tokio::sync::Mutex<()>> {
        let dispatch = batch.first().and_then(|it| it.outgoing.dispatch.as_ref());
        let mut turns = self.turns.lock();
        Arc::clone(
            turns
                .entry((dispatch.map(|it| it.binding.clone()), has_suspects))
                .or_default(),
        )
    }

    async fn take(&self) -> Result<TakenConnection<'_, RowConnection>, LinkFault> {
        self.pool
            .take(|| self.open_another())
            .await
            .ok_or_else(closed)
    }

    async fn open_another(&self) -> Option<RowConnection> {
        let opening = RowConnection::open(&self.connector, &self.settings);
        let opened = self.settings.connect_in_time(opening).await;
        if let Err(fault) = &opened
            && !self.has_warned.swap(true, Ordering::Relaxed)
        {
            warn!(event = "further_connection_failed", session = %self.settings.name, reason = %fault, "the database gives no further connection, so the bindings wait for a slow statement; check the connection limit of the user");
        }
        opened.ok()
    }
}

impl Sender for RowSender {
    fn send<'a>(&'a self, batch: &'a mut [BatchSlot]) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(async move {
            let has_suspects = batch.first().is_some_and(|slot| slot.is_suspect);
            let _turn = self.turn(batch, has_suspects).lock_owned().await;
            if has_suspects {
                // On one connection, each bad row would delay a whole batch of good ones (I35).
                Box::pin(self.pool.grow(self.open_another())).await;
            }
            let mut taken = self.take().await?;
            let sent = taken.connection.send(batch).await;
            if !matches!(sent, Err(LinkFault::Unavailable(_) | LinkFault::Closed(_))) {
                taken.give_back();
            }
            sent
        })
    }

    fn check_table<'a>(
        &'a self,
        test: &'a Outgoing,
    ) -> BoxFuture<'a, Result<Option<TableReport>, LinkFault>> {
        Box::pin(async move {
            let (taken, layout) = (self.take().await?, RowLayout::of(test));
            let state = taken.connection.read_table(&layout).await;
            taken.give_back();
            let state = state?;
            let advice = match (&state, &layout.id_column) {
                (Ok(insert), Some(id)) if !insert.skips_repeats => Some(format!(
                    "a repeated send adds a second row, because {} has no unique index, \
                     or the index also has a column that is not in `columns`",
                    crate::binding::quoted(id)
                )),
                (Ok(_), None) if layout.upsert.is_none() => Some(
                    "a repeated send adds a second row: add a unique column with `{id}`".to_owned(),
                ),
                _ => None,
            };
            let is_unfit = matches!(state, Err(Answer::Refused(Refusal::NotFound, _)));
            Ok(Some(TableReport {
                name: layout.table,
                problem: state.err().map(|answer| match answer {
                    Answer::Refused(_, detail) | Answer::Unavailable(detail) => detail,
                    other => format!("{other:?}"),
                }),
                definition: row::create_table(test).filter(|_| is_unfit),
                advice,
            }))
        })
    }

    fn lost(&self) -> BoxFuture<'_, LinkFault> {
        Box::pin(async move {
            while !self.pool.is_lost(|it| it.connection.is_usable()) {
                sleep(Duration::from_secs(1)).await;
            }
            closed()
        })
    }
}

impl RowConnection {
    async fn open(
        connector: &Connector,
        settings: &Arc<SessionSettings<dyn Send + Sync>>,
    ) -> Result<Self, LinkFault> {
        let connection = Box::pin(connector.connect(settings.connect_timeout, &())).await;
        Ok(Self {
            connection: connection.map_err(LinkFault::unavailable)?,
            settings: settings.clone(),
            tables: HashMap::new(),
            latest_failure: None,
        })
    }

    async fn send(&mut self, batch: &mut [BatchSlot]) -> Result<(), LinkFault> {
        let began = Instant::now();
        // Only a reload changes the layout within a call. The other messages are offered again.
        let mut layouts = batch.chunk_by_mut(|a, b| RowLayout::is_shared(&a.outgoing, &b.outgoing));
        let slots = layouts.next().unwrap_or_default();
        let Some(layout) = slots.first().map(|slot| RowLayout::of(&slot.outgoing)) else {
            return Ok(());
        };
        let mut parts = BatchParts::new(slots);
        while let Some(part) = parts.next_part() {
            match self.insert(&layout, &part, began).await? {
                Ok(skipped) => {
                    parts.accept(|at| skipped.binary_search(&at).ok().map(|_| Answer::Skipped));
                }
                Err(answer) => parts.answer(answer),
            }
        }
        Ok(())
    }

    /// Inserts all `rows` or none, and returns the positions of those that were skipped, in their order. Rows
    /// are blamed only if the table was read after `began`: a migration may have changed it.
    async fn insert(
        &mut self,
        layout: &RowLayout,
        rows: &[&Outgoing],
        began: Instant,
    ) -> Result<Result<Vec<usize>, Answer>, LinkFault> {
        let mut failed: Option<(Arc<InsertStatement>, Answer)> = None;
        loop {
            let (read_at, insert) = match self.table(layout).await? {
                (read_at, Ok(insert)) => (read_at, insert),
                (_, Err(answer)) => return Ok(Err(answer)),
            };
            let is_second = failed.is_some();
            if let Some((_, answer)) = failed.filter(|(before, _)| *before == insert) {
                self.latest_failure = Some((insert, answer.clone()));
                return Ok(Err(answer));
            }
            let answer = match row::by_column(rows, &insert.arrays, &insert.types) {
                Err((column, why)) => {
                    let detail = format!("not sent: for the column \"{column}\", {why}");
                    Answer::Refused(Refusal::Rejected, detail)
                }
                Ok(columns) => match self.execute("", &insert, rows, &columns).await? {
                    Ok(skipped) => {
                        let position =
                            |row: &Row| usize::try_from(row.try_get::<_, i64>(0).ok()? - 1).ok();
                        return Ok(Ok(skipped.iter().filter_map(position).collect()));
                    }
                    Err(error) => answer::of_rows(&error, layout, &insert, rows.len())?,
                },
            };
            let is_known = read_at.elapsed() < REFUSAL_AGE
                && (self.latest_failure.as_ref())
                    .is_some_and(|it| it.0 == insert && it.1 == answer);
            match answer {
                answer @ Answer::Unavailable(_) => {
                    self.remember(layout, Err(answer.clone()));
                    return Ok(Err(answer));
                }
                answer @ Answer::Refused(..) if read_at > began => return Ok(Err(answer)),
                answer @ Answer::Failed { .. } if is_known => return Ok(Err(answer)),
                answer if is_second => return Ok(Err(answer)),
                answer => failed = Some((insert, answer)),
            }
            self.tables.remove(layout);
        }
    }

    /// The state of a table, and when it was read.
    async fn table(&mut self, layout: &RowLayout) -> Result<(Instant, TableState), LinkFault> {
        let known = self.tables.get(layout).filter(|(read_at, state)| {
            read_at.elapsed() < state.as_ref().map_or(REFUSAL_AGE, |_| TABLE_AGE)
        });
        if let Some(known) = known {
            return Ok(known.clone());
        }
        let state = self.read_table(layout).await?;
        self.remember(layout, state.clone());
        Ok((Instant::now(), state))
    }

    fn remember(&mut self, layout: &RowLayout, state: TableState) {
        if self.tables.len() >= MAX_TABLES {
            self.tables.clear();
        }
        self.tables.insert(layout.clone(), (Instant::now(), state));
    }

    /// Asks the database whether the table takes these rows. This changes nothing.
    async fn read_table(&self, layout: &RowLayout) -> Result<TableState, LinkFault> {
        let Some(name) = crate::binding::quoted_table(&layout.table) else {
            let detail = format!("not sent: this is not the name of a table: {NAME_RULE}");
            return Ok(Err(Answer::Refused(Refusal::Rejected, detail)));
        };
        let parameters: [SqlParameter<'_>; 2] =
            [(&name, Type::TEXT), (&layout.id_column, Type::TEXT)];
        let rows = self.run(table::COLUMNS, &parameters, 0).await?;
        let columns: Vec<_> = match rows.and_then(|it| it.iter().map(TableColumn::of).collect()) {
            Ok(columns) => columns,
            Err(error) => return answer::of_table(&error).map(Err),
        };
        let insert = match InsertStatement::new(layout, &name, &columns) {
            Ok(insert) => insert,
            Err((refusal, detail)) => return Ok(Err(Answer::Refused(refusal, detail))),
        };
        // The planner finds all other reasons, for example a view that takes no rows.
        let columns: Vec<_> = insert.arrays.iter().map(|_| Vec::new()).collect();
        match self.execute("EXPLAIN ", &insert, &[], &columns).await? {
            Ok(_) => Ok(Ok(Arc::new(insert))),
            Err(error) => answer::of_table(&error).map(Err),
        }
    }

    async fn execute(
        &self,
        prefix: &str,
        insert: &InsertStatement,
        rows: &[&Outgoing],
        columns: &[row::ColumnValues<'_>],
    ) -> Result<Result<Vec<Row>, Error>, LinkFault> {
        let parameters = columns.iter().zip(&insert.arrays);
        let parameters: Vec<SqlParameter<'_>> = parameters
            .map(|(values, array)| (values as _, array.clone()))
            .collect();
        let bytes = rows.iter().map(|row| row.message.size()).sum();
        let sql = format!("{prefix}{}", insert.sql);
        self.run(&sql, &parameters, bytes).await
    }

    /// Runs one statement in a transaction of its own.
    async fn run(
        &self,
        sql: &str,
        parameters: &[SqlParameter<'_>],
        bytes: u64,
    ) -> Result<Result<Vec<Row>, Error>, LinkFault> {
        // The database ends the statement itself. Otherwise it would go on after a new connection.
        let limit = self.settings.answer_timeout_for(bytes);
        let begin = format!(
            "BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL lock_timeout = {LOCK_TIMEOUT_MS}; \
             SET LOCAL statement_timeout = {}",
            limit.as_millis()
        );
        let running = self.connection.run(&begin, sql, parameters);
        let result = timeout(limit + CANCEL_TIME, running).await.map_err(|_| {
            LinkFault::Unavailable(format!("no answer within {limit:?} (answer_timeout)"))
        })?;
        // A former primary would lose these rows.
        let timeline = self.connection.check_timeline();
        timeline.map_err(LinkFault::unavailable)?;
        Ok(result)
    }
}

fn closed() -> LinkFault {
    LinkFault::unavailable("the connection to the database has ended")
}
