//! A lease in a file, for replicas on one host or on several hosts that share a volume.
//!
//! The store always replaces the record as a whole. It holds a lock only while it does so. No wall
//! clock decides whether a lease has run out: a process that wants the lease watches the record
//! with its own monotonic clock. If nobody renews the record for the `ttl` that it contains, the
//! lease is free. So it does no harm when somebody sets a clock, or when hosts disagree about the
//! time.
//!
//! If the record is missing, somebody may have removed it while a holder still relies on it. So the
//! store waits for one `ttl` before it gives the lease to anybody. If the lock file is missing too,
//! there never was a lease, and the store gives it at once. If the record is damaged, nobody gets
//! the lease: the holder cannot renew it and steps down, and a person has to remove the file.

mod record;
#[cfg(test)]
mod tests;
mod volume;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use std::{fmt, io};

use bridge_core::{BoxFuture, Clock, Name, StateStore};
use bridge_files::StateFolder;
use parking_lot::Mutex;
use tokio::sync::Mutex as AsyncMutex;

use self::record::{LeaseRecord, RecordParseError};
use self::volume::{LeaseFileError, LeaseFiles, ReplaceResult};
use crate::observation::ObservedValue;
use crate::store::{
    AcquireError, CurrentHolder, FencingToken, LeaseClaim, LeaseStore, LeaseStoreError, RenewError,
};

/// Pause before the next attempt, while another process replaces the record.
const RETRY_DELAY: Duration = Duration::from_millis(5);
/// How many times a missing record is looked for before the error is reported. When replicas start
/// together for the first time, one of them may be about to write the record.
const MAX_MISSING_READS: u32 = 40;
/// How many times the lock is tried before the error says that another process keeps it.
const MAX_LOCK_ATTEMPTS: u32 = 200;

/// A lease that is stored in one file.
///
/// The file system has to support `flock`, and between hosts if several share it. NFS does from
/// version 4 on.
#[derive(Debug, Clone)]
pub struct FileLease {
    shared: Arc<FileLeaseShared>,
    /// Allows one request at a time. If the volume hangs, a request that was given up still blocks
    /// its thread; without this lock, each retry would block another thread.
    turn: Arc<AsyncMutex<()>>,
}

#[derive(Debug)]
struct FileLeaseShared {
    volume: LeaseFiles,
    clock: Arc<dyn Clock>,
    observed: Mutex<ObservedRecord>,
    /// How many times in a row another process had the lock.
    busy: AtomicU32,
}

#[derive(Debug)]
struct ObservedRecord {
    record: ObservedValue<Option<LeaseRecord>>,
    /// How many times in a row the record was missing.
    missing: u32,
}

impl FileLease {
    /// The lease in the file at `path`. Its folder has to exist. The lock file is `<path>.lock`.
    /// This function does not read or write anything yet.
    pub fn new(path: impl Into<PathBuf>, clock: Arc<dyn Clock>) -> Self {
        let shared = FileLeaseShared {
            volume: LeaseFiles::new(path.into()),
            clock,
            observed: Mutex::new(ObservedRecord {
                record: ObservedValue::new(),
                missing: 0,
            }),
            busy: AtomicU32::new(0),
        };
        Self {
            shared: Arc::new(shared),
            turn: Arc::default(),
        }
    }

    /// The path of the record.
    pub(crate) fn path(&self) -> &Path {
        self.shared.volume.record()
    }

    /// Runs `step` on a thread that may block. Runs it again while another process is in the way.
    async fn attempt<T: Send + 'static, E: From<LeaseStoreError> + Send + 'static>(
        &self,
        step: impl Fn(&FileLeaseShared) -> Result<Option<T>, E> + Clone + Send + 'static,
    ) -> Result<T, E> {
        loop {
            let turn = Arc::clone(&self.turn).lock_owned().await;
            let (shared, step) = (Arc::clone(&self.shared), step.clone());
            let done = tokio::task::spawn_blocking(move || {
                let _turn = turn;
                step(&shared)
            });
            let done = done.await.map_err(|error| LeaseStoreError::Unreachable {
                store: self.to_string(),
                why: format!("the thread of the request ended: {error}"),
            })?;
            if let Some(value) = done? {
                return Ok(value);
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }
}

impl fmt::Display for FileLease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.path().display())
    }
}

impl LeaseStore for FileLease {
    /// The documents are in the folder `<path>.state`.
    fn state(&self, _: &Name) -> Option<Arc<dyn StateStore>> {
        let mut folder = self.path().as_os_str().to_owned();
        folder.push(".state");
        Some(Arc::new(StateFolder::new(folder.into())))
    }

    fn acquire<'a>(
        &'a self,
        claim: &'a LeaseClaim,
    ) -> BoxFuture<'a, Result<FencingToken, AcquireError>> {
        let claim = claim.clone();
        Box::pin(self.attempt(move |shared| shared.acquire(&claim)))
    }

    fn renew<'a>(
        &'a self,
        claim: &'a LeaseClaim,
        token: FencingToken,
    ) -> BoxFuture<'a, Result<(), RenewError>> {
        let claim = claim.clone();
        Box::pin(self.attempt(move |shared| {
            shared.change(&claim, token, |held| LeaseRecord {
                renewals: held.renewals.saturating_add(1),
                ttl: claim.ttl,
                ..held
            })
        }))
    }

    fn release<'a>(
        &'a self,
        claim: &'a LeaseClaim,
        token: FencingToken,
    ) -> BoxFuture<'a, Result<(), RenewError>> {
        let claim = claim.clone();
        Box::pin(self.attempt(move |shared| {
            shared.change(&claim, token, |held| LeaseRecord {
                held: false,
                ..held
            })
        }))
    }
}

/// Each step returns `None` if another process was in the way.
impl FileLeaseShared {
    fn acquire(&self, claim: &LeaseClaim) -> Result<Option<FencingToken>, AcquireError> {
        let (bytes, record) = self.read(claim)?;
        let (unchanged, missing) = self.observe(record.as_ref());
        let token = match &record {
            Some(record) => next_token(record, claim, unchanged)?,
            None => match self.first(claim, unchanged)? {
                Ok(token) => token,
                Err(_) if missing < MAX_MISSING_READS => return Ok(None),
                Err(failure) => return Err(failure.into()),
            },
        };
        let state = LeaseRecord {
            name: claim.name.clone(),
            owner: claim.owner.clone(),
            token,
            renewals: 0,
            ttl: claim.ttl,
            held: true,
        };
        let done = self.replace(bytes.as_deref(), &state, claim)?;
        Ok(done.then(|| {
            self.volume.remove_temporary_files();
            token
        }))
    }

    /// Remembers what was read. Returns for how long the record has been unchanged, and how many
    /// times in a row it was missing.
    fn observe(&self, record: Option<&LeaseRecord>) -> (Duration, u32) {
        let mut seen = self.observed.lock();
        seen.missing = match record {
            Some(_) => 0,
            None => seen.missing.saturating_add(1),
        };
        let now = self.clock.monotonic();
        let unchanged = seen.record.unchanged_for(record.cloned(), now);
        (unchanged, seen.missing)
    }

    /// The first token if there is no record, or the failure if it is too early to write one.
    fn first(
        &self,
        claim: &LeaseClaim,
        unchanged: Duration,
    ) -> Result<Result<FencingToken, LeaseStoreError>, LeaseStoreError> {
        let never_was_one = self
            .volume
            .create_lock_file()
            .map_err(|f| self.failure(f))?;
        let remaining = claim.ttl.saturating_sub(unchanged);
        if !never_was_one && !remaining.is_zero() {
            return Ok(Err(self.missing(remaining)));
        }
        // Greater than any token in a record that was removed.
        Ok(Ok(self.clock.wall().as_millis().max(1)))
    }

    fn change(
        &self,
        claim: &LeaseClaim,
        token: FencingToken,
        change: impl FnOnce(LeaseRecord) -> LeaseRecord,
    ) -> Result<Option<()>, RenewError> {
        let (bytes, record) = self.read(claim)?;
        let ours = record.filter(|r| r.held && r.owner == claim.owner && r.token == token);
        let changed = change(ours.ok_or(RenewError::Lost)?);
        let done = self.replace(bytes.as_deref(), &changed, claim)?;
        Ok(done.then_some(()))
    }

    fn read(
        &self,
        claim: &LeaseClaim,
    ) -> Result<(Option<Vec<u8>>, Option<LeaseRecord>), LeaseStoreError> {
        let bytes = self.volume.read().map_err(|f| self.failure(f))?;
        let record = bytes.as_deref().map(LeaseRecord::parse).transpose();
        let record = record.map_err(|damage| self.damaged(&damage))?;
        match &record {
            Some(record) if record.name != claim.name => Err(LeaseStoreError::Unusable {
                store: self.volume.record().display().to_string(),
                why: format!("it is the lease {:?}, not {:?}", record.name, claim.name),
                remedy: "use a separate file for each lease".to_owned(),
            }),
            _ => Ok((bytes, record)),
        }
    }

    fn replace(
        &self,
        expected: Option<&[u8]>,
        record: &LeaseRecord,
        claim: &LeaseClaim,
    ) -> Result<bool, LeaseStoreError> {
        let replaced = self
            .volume
            .replace(expected, &record.to_text(), claim.owner.boot());
        let replaced = replaced.map_err(|f| self.failure(f))?;
        if replaced != ReplaceResult::Busy {
            self.busy.store(0, Ordering::Relaxed);
        } else if self.busy.fetch_add(1, Ordering::Relaxed) >= MAX_LOCK_ATTEMPTS {
            self.busy.store(MAX_LOCK_ATTEMPTS, Ordering::Relaxed);
            return Err(self.locked());
        }
        Ok(replaced == ReplaceResult::Done)
    }

    fn missing(&self, remaining: Duration) -> LeaseStoreError {
        LeaseStoreError::Unreachable {
            store: self.volume.record().display().to_string(),
            why: format!(
                "the file was removed; it is written again in {:.1} s, when a holder that still \
                 relies on it has stepped down",
                remaining.as_secs_f64()
            ),
        }
    }

    fn locked(&self) -> LeaseStoreError {
        let lock = self.volume.lock().display();
        LeaseStoreError::Unusable {
            store: self.volume.record().display().to_string(),
            why: format!("another process holds {lock} and does not release it; it may be halted"),
            remedy: format!("find the process with `fuser {lock}`, and resume or kill it"),
        }
    }

    fn damaged(&self, damage: &RecordParseError) -> LeaseStoreError {
        let store = self.volume.record().display().to_string();
        if let RecordParseError::Newer(_) = damage {
            return LeaseStoreError::Unusable {
                store,
                why: damage.to_string(),
                remedy: "use that program for this replica too".to_owned(),
            };
        }
        LeaseStoreError::Unusable {
            store,
            why: format!("the file is damaged: {damage}"),
            remedy: "remove the file, but not its .lock; a replica can get the lease again after \
                     lease_ttl"
                .to_owned(),
        }
    }

    fn failure(&self, failure: LeaseFileError) -> LeaseStoreError {
        let LeaseFileError { step, path, error } = failure;
        let store = self.volume.record().display().to_string();
        let why = format!("cannot {step} {}: {error}", path.display());
        let folder = self.volume.folder().display();
        let remedy = match error.kind() {
            io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => {
                format!("create the folder {folder}, or mount the volume")
            }
            io::ErrorKind::PermissionDenied => {
                format!("let the bridge's user read and write in {folder}")
            }
            io::ErrorKind::ReadOnlyFilesystem => {
                format!("mount the volume of {folder} as writable")
            }
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
                format!("free some space on the volume of {folder}")
            }
            io::ErrorKind::IsADirectory => "set the path to a file, not a folder".to_owned(),
            io::ErrorKind::Unsupported => "use a file system that supports flock".to_owned(),
            _ => return LeaseStoreError::Unreachable { store, why },
        };
        LeaseStoreError::Unusable { store, why, remedy }
    }
}

/// The token of the next term, if the lease is free or ours. `unchanged` is how long the record
/// has not changed.
fn next_token(
    record: &LeaseRecord,
    claim: &LeaseClaim,
    unchanged: Duration,
) -> Result<FencingToken, AcquireError> {
    let remaining = record.ttl.saturating_sub(unchanged);
    if record.held && record.owner != claim.owner && !remaining.is_zero() {
        return Err(AcquireError::Held(CurrentHolder {
            owner: record.owner.clone(),
            token: record.token,
            remaining,
        }));
    }
    Ok(record.token.saturating_add(1))
}
