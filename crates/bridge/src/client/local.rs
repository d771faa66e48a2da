//! Opens a data folder, and runs the admin API on it inside this process. So the commands have the
//! same effects, limits and answers as with a running bridge.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use bridge_control::Controller;
use bridge_core::{Clock, Name, Store};
use bridge_dlq_admin::{BridgeInfo, OfflineApi};
use bridge_files::StateFolder;
use bridge_queue::{Journal, JournalSnapshot, LockHolder, OpenError, ReadOnlyStore};
use bridge_runtime::{OfflineRuntime, QueueRecorder, Trail};
use bridge_service::{ARCHIVE, Config, StoreConfig, TRAIL, TrackedClock};
use bridge_trail::{Archive, AuditOptions, SigningKey, TrailFolder, TrailOpener};

use super::admin::{AdminClient, block_on};
use super::error::ClientError;
use super::http::ApiConnection;
use super::remote;
use crate::args::{ConnectionArgs, DataDirArgs, SourceArgs};
use crate::logging;
use crate::output::{self, FolderStatus};
use crate::registry::registry;

/// How long a response may take. Reading a large folder from a slow disk can take minutes.
const READ_TIMEOUT: Duration = Duration::from_secs(600);

/// The admin API on a data folder, before it starts.
struct LocalServer<'a> {
    folder: &'a Path,
    /// The configuration, if it is known. Searches then read the database of its shared queue.
    config: Option<&'a Config>,
    described: BridgeInfo,
    store: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
    timeout: Duration,
    /// `None` if this process has locked the folder.
    snapshot: Option<FolderStatus>,
}

/// Calls `command` with a client for the folder of `--data-dir`, or else for the running bridge.
pub(crate) fn read_or_connect<T>(
    args: &SourceArgs,
    command: impl AsyncFnOnce(&AdminClient) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    match &args.data_dir {
        Some(folder) => read(folder, None, JournalSnapshot::of(folder)?, command),
        None => remote::connect(&args.connection, command),
    }
}

/// Like [`read_or_connect`], but reads the data folder of the configuration if the bridge does not run.
pub(crate) fn read_or_ask<T>(
    args: &SourceArgs,
    command: impl AsyncFn(&AdminClient) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    if let Some(folder) = &args.data_dir {
        return search(folder, None, command);
    }
    remote::connect(&args.connection, &command).or_else(|error| {
        if !error.downcast_ref().is_some_and(ClientError::is_unanswered) {
            return Err(error);
        }
        let why = "the bridge does not answer, so new messages may wait at their source brokers";
        let file = remote::config_file_in_use(&args.connection).ok_or(error)?;
        let (config, _) = registry().load(&file)?;
        let place = match config.shared_queue() {
            Some(queue) => queue.database.to_string(),
            None => config.data_dir.display().to_string(),
        };
        output::eprint(format!("{why}; reading {place} instead\n"))?;
        search(&config.data_dir, Some(&config), command)
    })
}

/// Calls `command` with a client that searches `folder`, which a bridge may be using, or the
/// database of a shared queue. `config` is the configuration of this bridge, if it is known.
fn search<T>(
    folder: &Path,
    config: Option<&Config>,
    command: impl AsyncFnOnce(&AdminClient) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    config.map_or(Ok(()), require_known_store)?;
    let snapshot = if config.and_then(Config::shared_queue).is_some() {
        JournalSnapshot::of_any(folder)?
    } else {
        JournalSnapshot::of(folder)?
    };
    read(folder, config, snapshot, command)
}

/// Calls `command` with a client for a snapshot of `folder`.
fn read<T>(
    folder: &Path,
    config: Option<&Config>,
    snapshot: JournalSnapshot,
    command: impl AsyncFnOnce(&AdminClient) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let status = FolderStatus::of(&snapshot);
    output::eprint(status.damage_warning())?;
    let described = match config {
        Some(config) => bridge_service::describe(config),
        None => BridgeInfo {
            bridge: Name::parse("offline")?,
            replica: None,
            has_shared_queue: false,
            version: env!("CARGO_PKG_VERSION"),
            routes: Vec::new(),
            promises: [].into(),
            sessions: Vec::new(),
        },
    };
    let server = LocalServer {
        folder,
        config,
        described,
        store: Arc::new(ReadOnlyStore::new(snapshot)),
        clock: Arc::new(TrackedClock::open(folder)),
        timeout: READ_TIMEOUT,
        snapshot: Some(status),
    };
    block_on(server.serve(command))
}

/// Calls `command` with a client that can change the data folder of the configuration. The folder
/// is locked until this function returns.
pub(crate) fn write<T>(
    args: &ConnectionArgs,
    command: impl AsyncFnOnce(&AdminClient) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let (config, _) = registry().load(&args.config_file()?)?;
    require_known_store(&config)?;
    // The folder may still have an old journal. A change of it would look like one of the shared queue.
    if let Some(queue) = config.shared_queue() {
        let database = queue.database.to_string();
        return Err(ClientError::OfflineWithSharedQueue { database }.into());
    }
    // Standard error gets the audit log, and the damage that is found when the journal is opened.
    logging::start_unbuffered("warn".parse()?)?;
    let journal = Arc::new(open_journal(&config)?);
    let server = LocalServer {
        folder: &config.data_dir,
        described: bridge_service::describe(&config),
        store: journal.clone(),
        clock: Arc::new(TrackedClock::open(&config.data_dir)),
        timeout: args.timeout,
        snapshot: None,
        config: Some(&config),
    };
    let result = block_on(server.serve(command));
    journal.close();
    result
}

/// A snapshot of the journal, for commands that show what the admin API does not have.
pub(crate) fn snapshot(args: &DataDirArgs) -> anyhow::Result<JournalSnapshot> {
    Ok(match &args.data_dir {
        Some(folder) => JournalSnapshot::of(folder)?,
        None => JournalSnapshot::of(&require_journal(args.config.load()?)?.data_dir)?,
    })
}

impl LocalServer<'_> {
    /// The archive for reading. It is off if neither the configuration nor the folder has one.
    fn archive(&self, is_written: bool) -> io::Result<Archive> {
        let (folder, config) = (self.folder.join(ARCHIVE), self.config);
        let config = config.filter(|config| config.archive.is_some());
        let shared = config
            .map(bridge_service::shared_archive)
            .transpose()?
            .flatten();
        let storage = shared.or_else(|| {
            folder
                .is_dir()
                .then(|| Arc::new(TrailFolder::new(folder)) as _)
        });
        let archive = storage.map_or_else(Archive::default, |it| Archive::reading(it, is_written));
        Ok(match self.trail_opener() {
            Some(open) => archive.with_closed_trail(open),
            None => archive,
        })
    }

    /// Opens the trail as the bridge does, if this process has locked the folder. Anybody can write a file of offline
    /// actions, so such a file cannot vouch for an erasure.
    fn trail_opener(&self) -> Option<Arc<TrailOpener>> {
        let config = self.config.filter(|_| self.snapshot.is_none())?;
        let (limits, key) = (config.trail?, config.audit.signing_key.clone());
        let (folder, clock) = (self.folder.join(TRAIL), self.clock.clone());
        Some(Arc::new(move || {
            let read = |path: &Path| {
                let unusable = |why| io::Error::other(format!("{} {why}", path.display()));
                SigningKey::read(path).map_err(unusable)
            };
            let audit = AuditOptions {
                signing_key: key.as_deref().map(read).transpose()?,
                ..AuditOptions::default()
            };
            let storage = Arc::new(TrailFolder::new(&folder));
            Trail::open(storage, limits, audit, clock.clone())
        }))
    }

    async fn serve<T>(
        self,
        command: impl AsyncFnOnce(&AdminClient) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let holder = self.snapshot.as_ref().map(|status| &status.holder);
        let is_written = holder.is_some_and(|holder| !matches!(holder, LockHolder::Nobody));
        let shared = self.config.map(bridge_service::shared_trail).transpose()?;
        let in_folder = || Arc::new(TrailFolder::new(self.folder.join(TRAIL))) as _;
        let trail = Trail::reading(shared.flatten().unwrap_or_else(in_folder), is_written);
        let has_trail = self.config.map(|config| config.trail.is_some());
        let trail = if has_trail.unwrap_or_else(|| self.folder.join(TRAIL).is_dir()) {
            let refuses = self.config.is_some_and(|it| it.audit.refuses_unrecorded);
            trail.offline(self.folder, refuses)
        } else {
            trail
        };
        let trail = trail.with_archive(self.archive(is_written)?);
        let stored = self.store.bindings();
        let at_rest = OfflineRuntime::open(
            &self.described.routes,
            self.store,
            self.clock.clone(),
            trail.clone(),
        )?;
        let folder = || Arc::new(StateFolder::of_data_dir(self.folder)) as _;
        let state = self.config.map_or_else(folder, bridge_service::state_of);
        let recorder = Arc::new(QueueRecorder::new(state, true));
        match recorder.read(&self.described.routes, &stored).await {
            Ok(()) => {}
            // A search says by itself that it cannot read the database.
            Err(_) if self.config.and_then(Config::shared_queue).is_some() => {}
            Err(error) => output::eprint(format!(
                "warning: reassigned queues are shown as orphaned: {error}\n"
            ))?,
        }
        at_rest.handle().use_record(&recorder);
        let expressions = bridge_service::ExpressionCompiler::new(self.config);
        let controller = Controller::new(at_rest.handle().clone()).with_expressions(expressions);
        if let Some(messages) = self.config.and_then(bridge_service::shared_messages) {
            controller.control().search_peers(messages);
        }
        let api = Arc::new(OfflineApi::new(
            self.described,
            controller.control(),
            self.clock,
        ));
        let client = AdminClient {
            http: ApiConnection::in_process(self.folder.to_owned(), api.clone(), self.timeout),
            folder: self.snapshot,
        };
        let result = command(&client).await;
        drop(client);
        api.end().await;
        let flushed = at_rest.end().await;
        drop(controller);
        if let Some(problem) = trail.offline_problem() {
            let folder = self.folder.display();
            output::eprint(format!(
                "warning: the trail has no complete record of this, because {folder} cannot be written: {problem}\n"
            ))?;
        }
        let value = result?;
        flushed.context("the journal could not be flushed")?;
        Ok(value)
    }
}

/// Refuses a configuration whose messages wait in a database, unless there still is a journal.
fn require_journal(config: Config) -> Result<Config, ClientError> {
    require_known_store(&config)?;
    match config.shared_queue() {
        Some(queue) if !JournalSnapshot::exists(&config.data_dir) => Err(ClientError::InDatabase {
            database: queue.database.to_string(),
        }),
        _ => Ok(config),
    }
}

/// Refuses a store that a program has added. A journal in the folder would be an old one.
fn require_known_store(config: &Config) -> Result<(), ClientError> {
    if config.store.name == StoreConfig::default().name || config.shared_queue().is_some() {
        Ok(())
    } else {
        Err(ClientError::OtherStore(config.store.name))
    }
}

fn open_journal(config: &Config) -> anyhow::Result<Journal> {
    let folder = &config.data_dir;
    match Journal::open_existing(folder, bridge_service::journal_options(config)) {
        // As at a start of the bridge, damage is logged, and the damaged parts go to `quarantine/`.
        Ok((journal, _)) => Ok(journal),
        Err(OpenError::Locked { holder, .. }) => Err(ClientError::Locked {
            folder: folder.clone(),
            holder,
        }
        .into()),
        Err(error) => Err(error)
            .with_context(|| format!("cannot use the folder {} (data_dir)", folder.display())),
    }
}
