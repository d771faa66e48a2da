//! The stores of a simulated process: the real journal on a simulated disk, or the real shared queue
//! in the simulated database.

use std::sync::{Arc, Mutex};

use bridge_core::{BoxFuture, StateStore, Store};
use bridge_lease::LeaseStore;
use bridge_queue::Journal;
use bridge_service::{
    OpenStore, Replica, ServiceError, SharedDatabase, StoreConfig, StoreContext, StoreProvider,
};
use tokio::task::{AbortHandle, JoinHandle};

use crate::database::DatabaseLine;
use crate::network::lease::LeaseLine;

/// The store of one process.
#[derive(Debug)]
pub enum SimStore {
    /// A journal that is already open.
    Journal(Arc<SimJournal>),
    /// The connections to the database.
    Shared(Arc<DatabaseLine>, Arc<LeaseLine>),
}

/// The journal, and the task that does the work of its threads.
#[derive(Debug)]
pub struct SimJournal {
    journal: Arc<Journal>,
    state: Arc<dyn StateStore>,
    work: Mutex<Option<JoinHandle<()>>>,
}

impl SimJournal {
    /// Also returns a way to end the work, like in a killed process.
    pub fn new(
        journal: Journal,
        state: Arc<dyn StateStore>,
        work: JoinHandle<()>,
    ) -> (Arc<Self>, AbortHandle) {
        let abort = work.abort_handle();
        let (journal, work) = (Arc::new(journal), Mutex::new(Some(work)));
        (
            Arc::new(Self {
                journal,
                state,
                work,
            }),
            abort,
        )
    }
}

impl OpenStore for SimJournal {
    fn store(&self) -> Arc<dyn Store> {
        self.journal.clone()
    }

    fn state(&self) -> Option<Arc<dyn StateStore>> {
        Some(self.state.clone())
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        self.journal.close();
        let work = self.work.lock().unwrap().take();
        Box::pin(async { work.expect("one close").await.expect("no panic") })
    }
}

impl StoreProvider for SimStore {
    /// Both kinds take the place of the default store.
    fn name(&self) -> &'static str {
        StoreConfig::default().name
    }

    fn open<'a>(
        &'a self,
        context: &'a StoreContext<'a>,
    ) -> BoxFuture<'a, Result<Arc<dyn OpenStore>, ServiceError>> {
        Box::pin(async move {
            let (database, leases) = match self {
                Self::Journal(journal) => return Ok(journal.clone() as Arc<dyn OpenStore>),
                Self::Shared(database, leases) => (database, leases.clone() as Arc<dyn LeaseStore>),
            };
            let others = leases.clone();
            let database = SharedDatabase {
                queues: database.clone(),
                state: database.state(),
                own_lease: &|_| leases.clone(),
                other_lease: Box::new(move || others.clone()),
            };
            let queue = context.config.shared_queue().expect("a shared queue");
            Ok(Arc::new(Replica::new(context, queue, database)?))
        })
    }
}
