//! The contract of a store, with the simulated database.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "helpers of tests: failing loudly is what they are for"
)]

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    Clock, DeliveryStore, Message, MessageId, MessageStage, Placement, PutTarget, Seq, Store,
    StoreError, StoreFuture, StoredMessage, Timestamp,
};
use bridge_queue_postgres::{QueueOwner, SharedStore};
use bridge_simulation::clock::SimClock;
use bridge_simulation::database::{DatabaseLine, SimDatabase};
use bridge_simulation::network::{Reach, SimNetwork, Uplink};
use bridge_simulation::trace::Trace;
use bridge_testkit::ScriptedPermit;
use bridge_testkit::store_conformance::StoreUnderTest;
use tokio::runtime::Runtime;

fn database(seed: u64) -> Arc<SimDatabase> {
    let trace = Arc::new(Trace::new(false));
    Arc::new(SimDatabase::new(trace, seed, Duration::from_millis(10)))
}

fn begin(database: &Arc<SimDatabase>, token: u64) -> SharedStore {
    let permit = Arc::new(ScriptedPermit::default());
    permit.grant(token, Duration::MAX, Duration::ZERO);
    let owner = QueueOwner {
        name: "process".to_owned(),
        bridge: "bridge".to_owned(),
        replica: "test".to_owned(),
        exclusive: false,
        token: 0,
    };
    let trace = Arc::new(Trace::new(false));
    let line = DatabaseLine {
        database: database.clone(),
        uplink: Arc::new(Uplink {
            network: Arc::new(SimNetwork::new(trace, 0)),
            life: 0,
            bound_by: None,
        }),
    };
    let clock: Arc<dyn Clock> = Arc::new(SimClock::new());
    let store = SharedStore::new(Arc::new(line), owner, permit, clock);
    store.begin();
    store
}

struct UnderTest {
    runtime: Runtime,
    database: Arc<SimDatabase>,
    token: u64,
    store: Option<SharedStore>,
}

impl UnderTest {
    fn new() -> Self {
        let mut test = Self {
            runtime: Runtime::new().unwrap(),
            database: database(0),
            token: 0,
            store: None,
        };
        test.open();
        test
    }

    fn open(&mut self) {
        self.token += 1;
        let _guard = self.runtime.enter();
        let store = begin(&self.database, self.token);
        self.runtime.block_on(store.opened());
        self.store = Some(store);
    }
}

impl StoreUnderTest for UnderTest {
    fn store(&self) -> &dyn Store {
        self.store.as_ref().unwrap()
    }

    fn reopen(&mut self) -> bool {
        // Like a crash: the store is not closed.
        self.store = None;
        self.open();
        true
    }

    fn set_failing(&mut self, failing: bool) -> bool {
        let reach = if failing { Reach::Refused } else { Reach::Open };
        self.database.set_reach(reach);
        true
    }
}

bridge_testkit::store_conformance_tests!(UnderTest::new());

fn put(store: &SharedStore, bindings: &[&str]) -> StoreFuture<Seq> {
    let message = StoredMessage {
        id: MessageId::new(Timestamp::default(), [0; 10]),
        cause: None,
        original: None,
        exchange: None,
        stage: MessageStage::Ready,
        session: "source".parse().unwrap(),
        received: Timestamp::default(),
        message: Message::new("t".parse().unwrap(), vec![0; 9]),
    };
    let to = bindings.iter().map(|binding| PutTarget {
        binding: binding.parse().unwrap(),
        placement: Placement::Queue,
    });
    store.put(Arc::new(message), to.collect())
}

#[tokio::test(start_paused = true)]
async fn i08_no_put_overtakes_one_that_waits_for_another_binding() {
    let database = database(0);
    let store = begin(&database, 1);
    put(&store, &["r/a"]).await.unwrap();
    database.set_reach(Reach::Refused);
    put(&store, &["r/a"]).await.unwrap_err();
    database.set_reach(Reach::Open);
    // Both are in one batch.
    for pending in [put(&store, &["r/a", "r/b"]), put(&store, &["r/b"])] {
        assert_eq!(pending.await, Err(StoreError::Behind));
    }
}

#[tokio::test(start_paused = true)]
async fn i25_a_dropped_block_is_not_used_when_the_answer_was_lost() {
    // The seed decides whether the answer is lost, and whether the block is dropped.
    for seed in 0..32 {
        let database = database(seed);
        let seq = put(&begin(&database, 1), &["r/a"]).await.unwrap();
        // The next process drops the block as soon as the block is empty.
        let store = begin(&database, 2);
        store.opened().await;
        database.lose_answers(true);
        store.settle(&"r/a".parse().unwrap(), &[seq]);
        let _ = store.flush().await;
        database.lose_answers(false);
        assert_eq!(store.flush().await, Ok(()), "seed {seed}");
    }
}
