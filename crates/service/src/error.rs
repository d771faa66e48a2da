//! Why a service does not start, or does not go on.

use std::error::Error;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use bridge_config::OpenChoice;
use bridge_core::StoreError;
use bridge_lease::InvalidOwner;
use bridge_queue::OpenError;
use tokio::task::JoinError;

/// Why a service does not start, or does not go on. Show it together with its sources.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ServiceError {
    /// The file leaves choices open, and the bridge has no data yet.
    #[error("{}", .0.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "))]
    OpenChoices(Vec<OpenChoice>),
    /// The key that signs the trail cannot be used.
    #[error("the file of `trail.signing_key` {0}")]
    SigningKey(bridge_trail::TrailKeyError),
    /// The trail cannot be opened, and the configuration relies on it.
    #[error("cannot open the trail, which `signing_key` and `on_audit_failure: refuse` rely on")]
    Trail(#[source] std::io::Error),
    /// The data folder is in use, or cannot be read or written.
    #[error("cannot use the folder {} (data_dir)", folder.display())]
    DataDir {
        /// The folder.
        folder: PathBuf,
        /// What is wrong with it.
        source: OpenError,
    },
    /// The configuration was read with another registry, which has this store.
    #[error("the registry has no store `{0}`")]
    UnknownStore(&'static str),
    /// A program has made a configuration in which the settings belong to another store.
    #[error("the settings are not those of the store `{0}`")]
    StoreSettings(&'static str),
    /// A store cannot be opened or closed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The name of this replica cannot be the owner of a lease.
    #[error("bridge.instance_id cannot be the owner of a lease")]
    InstanceId(#[from] InvalidOwner),
    /// A listener cannot be opened.
    #[error(transparent)]
    Listen(#[from] bridge_dlq_admin::StartError),
    /// The routes cannot be started.
    #[error(transparent)]
    Routes(#[from] bridge_runtime::RuntimeStartError),
    /// A route or a source has failed, which is a defect.
    #[error(transparent)]
    Runtime(#[from] bridge_runtime::RuntimeFailure),
    /// A listener has ended, which is a defect.
    #[error("the {0} listener failed")]
    Listener(&'static str, #[source] Option<JoinError>),
    /// A task has panicked, which is a defect.
    #[error("a task of the service failed")]
    Task(#[from] JoinError),
    /// The operating system has refused a thread or a socket.
    #[error(transparent)]
    System(#[from] io::Error),
    /// The store has failed during a stop.
    #[error("the waiting messages could not be written")]
    Flush(#[source] StoreError),
    /// The disk does not answer during a stop.
    #[error(
        "the messages were written, but the store was not closed within {0:?}: does the disk answer?"
    )]
    CloseTimeout(Duration),
}

impl ServiceError {
    /// The error and all its sources, in one line.
    pub fn with_sources(&self) -> String {
        let chain = std::iter::successors(Some(self as &dyn Error), |&error| error.source());
        let texts: Vec<_> = chain.map(ToString::to_string).collect();
        texts.join(": ")
    }
}
