//! The fixture of the runtime, with a controller.

use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use bridge_control::{Control, Controller};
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
