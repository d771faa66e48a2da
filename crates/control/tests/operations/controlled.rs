//! The fixture of the runtime, with a controller.

use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use bridge_control::{
    Control, ControlError, Controller, DeadLetterFilter, EntryResult, JobStatus, Redrive,
    RedriveOptions, Selection,
};
use bridge_runtime_fixture::{Disk, Fixture, Setup, TestSource};

/// A running [`Fixture`] and its controller.
pub(crate) struct Controlled {
    pub(crate) inner: Fixture,
    controller: Controller,
}

pub(crate) trait StartControlled {
    /// Starts the runtime and a controller.
    fn start_controlled(self) -> Controlled;
}

/// Short forms of calls.
pub(crate) trait ShortCalls {
    /// Starts a job that redrives the dead letters of `filter`.
    fn start_job(&self, filter: DeadLetterFilter) -> Result<JobStatus, ControlError>;

    /// Deletes the selected dead letters. With a limit, these are the newest ones.
    async fn delete(&self, selection: Selection) -> Result<Vec<EntryResult>, ControlError>;
}

/// A redrive without options.
pub(crate) fn redrive_of(filter: DeadLetterFilter) -> Redrive {
    Redrive {
        selection: Selection::All(filter),
        about: "a test".to_owned(),
        options: RedriveOptions::default(),
    }
}

impl ShortCalls for Control {
    fn start_job(&self, filter: DeadLetterFilter) -> Result<JobStatus, ControlError> {
        self.start_redrive(redrive_of(filter), Arc::new(()))
    }

    async fn delete(&self, selection: Selection) -> Result<Vec<EntryResult>, ControlError> {
        let page = match selection {
            Selection::Ids(ids) => return self.delete_dead_letters(ids).await,
            Selection::Matching { filter, limit } => self.list(&filter, limit, None).await?,
            Selection::All(filter) => self.list(&filter, usize::MAX, None).await?,
        };
        let ids = page.entries.into_iter().map(|entry| entry.entry_id);
        self.delete_dead_letters(ids.collect()).await
    }
}

impl StartControlled for Setup {
    fn start_controlled(self) -> Controlled {
        Controlled::new(self.start())
    }
}

impl Controlled {
    pub(crate) fn new(fixture: Fixture) -> Self {
        Self {
            controller: Controller::new(fixture.runtime.handle().clone()),
            inner: fixture,
        }
    }

    pub(crate) fn control(&self) -> Control {
        self.controller.control()
    }

    /// Like [`Fixture::stop`]. As in the service, the controller lives until the runtime has stopped.
    pub(crate) async fn stop(self) -> (Arc<TestSource>, Disk, u64) {
        self.inner.stop_and_drop(Box::new(self.controller)).await
    }
}

impl Deref for Controlled {
    type Target = Fixture;

    fn deref(&self) -> &Fixture {
        &self.inner
    }
}

impl DerefMut for Controlled {
    fn deref_mut(&mut self) -> &mut Fixture {
        &mut self.inner
    }
}
