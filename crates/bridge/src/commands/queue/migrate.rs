//! `mqtt-bridge queue move`: moves everything that waits from the journal to the database that replicas
//! share, or back.
//!
//! At every moment, either the journal counts or the database, and a bridge sees only what counts:
//!
//! | step | to PostgreSQL | to the journal |
//! |---|---|---|
//! | 1 | | hide the messages in the database from all replicas |
//! | 2 | copy the journal; no replica sees the copy | copy the messages to a journal aside |
//! | 3 | read everything again, and compare | the same |
//! | 4 | **set the journal aside** | **put the new journal in place** |
//! | 5 | give the copy to the replicas | delete the messages in the database |
//! | 6 | delete the journal | |
//!
//! Step 4 decides: it renames one folder. If the command ends before this step, for whatever
//! reason, the messages stay where they were, and the copy is deleted. If it ends later, the rest
//! is done. [`Migration::finish`] does both: at the end of each move, and after an interruption at the
//! start of the next one. So no message is lost or doubled.

mod copy;
mod database;
mod folder;
mod progress;

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use bridge_core::{BindingKey, Name, StateStore, Store};
use bridge_files::StateFolder;
use bridge_queue::{Journal, OpenError};
use bridge_runtime::{QueueNames, QueueRecord, QueueRecorder};
use bridge_service::{Config, SharedQueue};
use clap::{Args, ValueEnum};
use serde_json::json;
use uuid::Uuid;

use self::copy::{Counts, compare, copy};
use self::database::{Database, StagingOwners};
use self::folder::{MigrationFolder, MigrationRecord};
use self::progress::MessageCounter;
use crate::args::ConfigArgs;
use crate::logging;
use crate::output::{self, Column, Table};
use crate::registry::registry;

/// The log filter: standard error gets what was found when the journal was opened, for example
/// damage.
const LOG: &str = "warn";

/// The end of `--help`.
pub(crate) const EXIT_HELP: &str = "Exit status: 0 if everything was moved, 2 if the command line \
is wrong, 3 if not. If the command was interrupted, run it again: no message is lost or doubled.";

/// The arguments of `mqtt-bridge queue move`.
#[derive(Debug, Args)]
pub(crate) struct MoveArgs {
    /// Where the messages wait from now on
    #[arg(long, value_enum, value_name = "STORE")]
    to: StoreChoice,
    /// Answer in JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    config: ConfigArgs,
}

/// A place where messages wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum StoreChoice {
    /// The database in `store.postgres`
    Postgres,
    /// The journal in `data_dir`
    Journal,
}

/// How many messages of each binding were moved.
type MovedCounts = BTreeMap<BindingKey, Counts>;

/// Moves the messages.
pub(super) fn run(args: &MoveArgs) -> anyhow::Result<ExitCode> {
    let path = args.config.path();
    let (config, _) = registry().load(&path)?;
    let Some(queue) = config.shared_queue() else {
        bail!(
            "{} has no `store.postgres`, which names the database; add it, also to move \
                 messages back to the journal",
            path.display()
        );
    };
    logging::start_unbuffered(LOG.parse()?)?;
    // This locks the folder. It can take a while, because it reads the whole journal.
    let journal = open(&config, args.to)?;
    // The leases are renewed on threads of their own.
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .context("cannot start")?;
    let moved = runtime.block_on(Migration::run(&config, queue, &journal, args.to));
    // Do not wait for a database that does not answer.
    runtime.shutdown_background();
    print_result(&moved?, &config, queue, args)
}

/// Opens the journal in the data folder. If messages go there, it may be missing.
fn open(config: &Config, to: StoreChoice) -> anyhow::Result<Journal> {
    let (folder, options) = (&config.data_dir, bridge_service::journal_options(config));
    let opened = if to == StoreChoice::Journal && !folder.join("lock").exists() {
        refuse_root(folder).and_then(|()| Journal::open(folder, options))
    } else {
        Journal::open_existing(folder, options)
    };
    let (journal, _) =
        opened.with_context(|| format!("cannot use the folder {} (data_dir)", folder.display()))?;
    Ok(journal)
}

/// The bridge could not use a journal that root makes in its folder.
fn refuse_root(folder: &Path) -> Result<(), OpenError> {
    let own = rustix::process::geteuid();
    match folder.metadata() {
        Ok(metadata) if own.is_root() && metadata.uid() != own.as_raw() => {
            Err(OpenError::WrongOwner {
                place: folder.to_owned(),
                owner: metadata.uid(),
                own: own.as_raw(),
            })
        }
        _ => Ok(()),
    }
}

/// One run of the command.
struct Migration<'a> {
    config: &'a Config,
    queue: &'a SharedQueue,
    database: Database,
    folder: MigrationFolder,
}

impl<'a> Migration<'a> {
    async fn run(
        config: &'a Config,
        queue: &'a SharedQueue,
        journal: &Journal,
        to: StoreChoice,
    ) -> anyhow::Result<MovedCounts> {
        let mut moving = Self {
            config,
            queue,
            database: Database::new(config, queue).await?,
            folder: MigrationFolder::new(&config.data_dir),
        };
        let moved = moving.resume_and_move(journal, to).await;
        moving.database.release().await;
        moved
    }

    /// Finishes an interrupted move, and makes a new one.
    async fn resume_and_move(
        &mut self,
        journal: &Journal,
        to: StoreChoice,
    ) -> anyhow::Result<MovedCounts> {
        if let Some(side) = self.finish().await? {
            let place = match side {
                StoreChoice::Postgres => "database",
                StoreChoice::Journal => "journal",
            };
            output::eprint(format!(
                "an earlier move was interrupted; its messages are in the {place}\n"
            ))?;
        }
        let begun = MigrationRecord {
            id: Uuid::now_v7().simple().to_string(),
            place: self.queue.database.to_string(),
        };
        let moved = match to {
            StoreChoice::Postgres => self.copy_to_postgres(journal, &begun).await,
            StoreChoice::Journal => self.copy_to_journal(journal, &begun).await,
        };
        let side = self.finish().await?;
        moved.map_err(|failure| {
            if side == Some(to) {
                failure
            } else {
                failure.context("nothing was moved")
            }
        })
    }

    /// Does the rest of a move, or undoes it. Returns where its messages are.
    async fn finish(&self) -> anyhow::Result<Option<StoreChoice>> {
        let Some(begun) = self.folder.begun()? else {
            self.folder.end()?;
            return Ok(None);
        };
        if begun.place != self.queue.database.to_string() {
            bail!(
                "a move was interrupted that used {}; repeat it with this database in \
                 `store.postgres`",
                begun.place
            );
        }
        let hidden = self.database.hidden(&begun.id);
        let side = if self.folder.has_journal()? {
            self.database.delete(&hidden).await.context(
                "the messages are in the journal, but their copy in the database could not be \
                 deleted; run the command again later",
            )?;
            StoreChoice::Journal
        } else {
            self.database.give(&hidden).await.context(
                "the messages are in the database, but no replica sees them yet; run the command \
                 again",
            )?;
            StoreChoice::Postgres
        };
        let ended = self.folder.end();
        ended.with_context(|| self.not_written())?;
        Ok(Some(side))
    }

    async fn copy_to_postgres(
        &mut self,
        journal: &Journal,
        begun: &MigrationRecord,
    ) -> anyhow::Result<MovedCounts> {
        let mut bindings = journal.bindings();
        if bindings.is_empty() {
            return Ok(MovedCounts::new());
        }
        bindings.sort_unstable();
        let written = self.folder.begin(begun);
        written.with_context(|| self.not_written())?;
        let hidden = self.database.hidden(&begun.id);
        let copied = self.copy_from(journal, &bindings, &hidden).await?;
        journal.close();
        let aside = self.folder.set_journal_aside().await;
        aside.with_context(|| self.not_replaced())?;
        Ok(copied)
    }

    async fn copy_from(
        &self,
        journal: &Journal,
        bindings: &[BindingKey],
        hidden: &StagingOwners,
    ) -> anyhow::Result<MovedCounts> {
        let names = self.copy_record(StoreChoice::Postgres).await?;
        let is_exclusive = |key: &BindingKey| self.is_exclusive(names.route(key));
        let (exclusive, ordinary): (Vec<_>, Vec<_>) =
            bindings.iter().cloned().partition(is_exclusive);
        let opened = self.database.open(hidden).await?;
        let (one, two) = (&opened.ordinary, &opened.exclusive);
        let total = total(journal, bindings);
        let copied = async {
            let mut progress = MessageCounter::new("copied", total);
            copy(journal, one, &ordinary, &mut progress).await?;
            copy(journal, two, &exclusive, &mut progress).await?;
            drop(progress);
            let mut progress = MessageCounter::new("compared", total);
            compare(&[journal], &[one, two], bindings, &mut progress).await
        };
        let copied = copied.await;
        opened.close().await;
        Ok(copied?)
    }

    async fn copy_to_journal(
        &mut self,
        journal: &Journal,
        begun: &MigrationRecord,
    ) -> anyhow::Result<MovedCounts> {
        let options = bridge_service::journal_options(self.config);
        // This journal has to be there before the database is changed: see `MigrationFolder`.
        let (aside, _) = Journal::open(&self.folder.moving(), options)?;
        let written = self.folder.begin(begun);
        written.with_context(|| self.not_written())?;
        let hidden = self.database.hidden(&begun.id);
        self.database.take(&hidden).await?;
        let is_free = journal.bindings().is_empty();
        let copied = self.copy_to(&aside, is_free, &hidden).await?;
        if copied.is_empty() {
            return Ok(copied);
        }
        self.copy_record(StoreChoice::Journal).await?;
        aside.close();
        journal.close();
        let replaced = self.folder.put_journal_in_place().await;
        replaced.with_context(|| self.not_replaced())?;
        Ok(copied)
    }

    /// `is_free` says whether the journal of the data folder is empty.
    async fn copy_to(
        &self,
        journal: &Journal,
        is_free: bool,
        hidden: &StagingOwners,
    ) -> anyhow::Result<MovedCounts> {
        let opened = self.database.open(hidden).await?;
        let (one, two) = (&opened.ordinary, &opened.exclusive);
        let copied = async {
            let [ordinary, exclusive] = self.database.bindings(hidden, &opened).await?;
            let mut bindings = [ordinary.clone(), exclusive.clone()].concat();
            bindings.sort_unstable();
            bindings.dedup();
            if !is_free && !bindings.is_empty() {
                bail!(
                    "messages wait in the journal in {}, too; move them to PostgreSQL first, with \
                     --to postgres",
                    self.config.data_dir.display()
                );
            }
            let total = total(one, &ordinary) + total(two, &exclusive);
            let mut progress = MessageCounter::new("copied", total);
            copy(one, journal, &ordinary, &mut progress).await?;
            copy(two, journal, &exclusive, &mut progress).await?;
            drop(progress);
            let mut progress = MessageCounter::new("compared", total);
            let compared = compare(&[one, two], &[journal], &bindings, &mut progress).await;
            anyhow::Ok(compared?)
        };
        let copied = copied.await;
        opened.close().await;
        copied
    }

    /// Gives the other store the reassigned queues, and returns all names. The database may
    /// already have the record of other replicas, but the record of an empty journal is out of date.
    async fn copy_record(&self, to: StoreChoice) -> anyhow::Result<QueueNames> {
        let folder: Arc<dyn StateStore> = Arc::new(StateFolder::of_data_dir(&self.config.data_dir));
        let database = bridge_service::state_of(self.config);
        let (source, target) = match to {
            StoreChoice::Postgres => (folder, database),
            StoreChoice::Journal => (database, folder),
        };
        let [source, target] = [source, target].map(|state| QueueRecorder::new(state, true));
        let edit = |known: &mut QueueRecord| {
            if matches!(to, StoreChoice::Journal) {
                *known = QueueRecord::default();
            }
            for (from, to) in source.record().reassigned() {
                known.reassign(&from, &to);
            }
        };
        let copied = async {
            source.read(&self.config.routes, &[]).await?;
            target.edit(&edit).await
        };
        copied
            .await
            .context("cannot copy the record of the reassigned queues")?;
        Ok(QueueNames::new(&self.config.routes, &target.record()))
    }

    fn not_written(&self) -> String {
        format!("cannot write to {}", self.folder.moving().display())
    }

    fn not_replaced(&self) -> String {
        let folder = self.config.data_dir.display();
        format!("cannot replace the journal in {folder}")
    }

    /// Whether the route reads from an exclusive session.
    fn is_exclusive(&self, name: &Name) -> bool {
        let mut routes = self.config.routes.iter();
        let route = routes.find(|route| route.name == *name);
        route.is_some_and(|route| self.config.is_exclusive(&route.source))
    }
}

/// How many messages there are to copy.
fn total(store: &dyn Store, bindings: &[BindingKey]) -> u64 {
    let usages = bindings.iter().map(|binding| store.usage(binding));
    let entries = usages
        .map(|usage| usage.queue.entries + usage.deferred.entries + usage.dead_letters.entries);
    entries.sum()
}

fn print_result(
    moved: &MovedCounts,
    config: &Config,
    queue: &SharedQueue,
    args: &MoveArgs,
) -> anyhow::Result<ExitCode> {
    if args.json {
        let bindings: Vec<_> = moved
            .iter()
            .map(|(binding, [queue, deferred, dead_letters])| {
                json!({
                    "route": binding.route.as_str(),
                    "binding": binding.binding.as_str(),
                    "queue": queue,
                    "deferred": deferred,
                    "dead_letters": dead_letters,
                })
            })
            .collect();
        return output::print_json(&json!({ "bindings": bindings }));
    }
    let text = if moved.is_empty() {
        "there was nothing to move\n".to_owned()
    } else {
        let columns = [
            Column::Left("binding"),
            Column::Right("queue"),
            Column::Right("deferred"),
            Column::Right("dead letters"),
        ];
        let rows = moved.iter().map(|(binding, counts)| {
            let [queue, deferred, dead_letters] = counts.map(|count| count.to_string());
            [binding.to_string(), queue, deferred, dead_letters]
        });
        Table::new(columns).render(rows)
    };
    let next = match args.to {
        StoreChoice::Postgres => format!(
            "The messages wait in {}. Start the replicas with this configuration; replicas that \
             run already take the messages over.\n",
            queue.database
        ),
        StoreChoice::Journal => format!(
            "The messages wait in the journal in {}. Remove `store` from the configuration, and \
             start the bridge.\n",
            config.data_dir.display()
        ),
    };
    output::print(text + &next)
}
