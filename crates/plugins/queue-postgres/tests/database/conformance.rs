//! The contract of a store, with a real server.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use bridge_core::{
    BindingKey, Clock, DeadLetterInfo, DeliveryStore as _, Message, MessageId, MessageStage, Move,
    MoveResult, Name, Permission, Placement, PutTarget, Reason, RetainedTimes, Seq, Store,
    StoreResources, StoredMessage, SystemClock, Timestamp, Topic,
};
use bridge_postgres::{DatabasePassword, PostgresSettings};
use bridge_queue_postgres::{PostgresDatabase, QueueOwner, SharedStore};
use bridge_testkit::store_conformance::StoreUnderTest;
use bridge_testkit::{Postgres, ScriptedPermit};
use futures_executor::block_on;
use tokio::runtime::Runtime;

struct UnderTest<'a> {
    server: &'a Postgres,
    runtime: &'a Runtime,
    owner: QueueOwner,
    store: Option<SharedStore>,
}

impl<'a> UnderTest<'a> {
    /// An owner of its own, in a bridge of its own.
    fn new(server: &'a Postgres, runtime: &'a Runtime) -> Self {
        static NUMBER: AtomicU32 = AtomicU32::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let mut test = Self {
            server,
            runtime,
            owner: QueueOwner {
                name: format!("replica-{number}"),
                bridge: format!("bridge-{number}"),
                replica: "test".to_owned(),
                exclusive: false,
                token: 0,
            },
            store: None,
        };
        test.open();
        test
    }

    fn open(&mut self) {
        self.owner.token += 1;
        let permit = Arc::new(ScriptedPermit::default());
        permit.grant(self.owner.token, Duration::MAX, Duration::ZERO);
        let settings = PostgresSettings::parse(&self.server.url()).unwrap();
        let password = DatabasePassword::File(self.server.password_file());
        let database = Arc::new(PostgresDatabase::new(settings.with_password(password)));
        let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
        let _guard = self.runtime.enter();
        let store = SharedStore::new(database, self.owner.clone(), permit, clock);
        store.begin();
        self.runtime.block_on(store.opened());
        self.store = Some(store);
    }

    /// Puts a message into the queue.
    fn put(&self, binding: &BindingKey, topic: &Topic, received: Timestamp) -> Seq {
        let message = stored(topic, received);
        let to = PutTarget {
            binding: binding.clone(),
            placement: Placement::Queue,
        };
        block_on(self.store().put(Arc::new(message), vec![to])).unwrap()
    }

    fn sql(&self, statement: &str) -> String {
        self.runtime.block_on(self.server.sql(statement))
    }
}

fn stored(topic: &Topic, received: Timestamp) -> StoredMessage {
    StoredMessage {
        id: MessageId::new(received, [1; 10]),
        cause: None,
        original: None,
        stage: MessageStage::Ready,
        session: Name::parse("plant").unwrap(),
        received,
        message: Message::new(topic.clone(), "text"),
    }
}

impl StoreUnderTest for UnderTest<'_> {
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
        let (from, to) = if failing {
            ("bridge_owner", "moved_away")
        } else {
            ("moved_away", "bridge_owner")
        };
        self.sql(&format!("ALTER TABLE {from} RENAME TO {to}"));
        true
    }

    fn raw_bytes(&self) -> Option<Vec<u8>> {
        let payloads = self.sql(&format!(
            "SELECT encode(payload, 'escape') FROM bridge_message \
               JOIN bridge_block ON block = number >> 20 WHERE owner = '{}' \
              UNION ALL SELECT encode(payload, 'escape') FROM bridge_kept WHERE bridge = '{}'",
            self.owner.name, self.owner.bridge
        ));
        Some(payloads.into_bytes())
    }
}

/// Two replicas of one bridge redrive the same dead letters at the same time.
#[test]
fn i21_a_dead_letter_is_redriven_once_whichever_replica_is_asked() {
    const LETTERS: u8 = 100;
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Postgres::start());
    let one = UnderTest::new(&server, &runtime);
    let mut other = UnderTest::new(&server, &runtime);
    other.owner.bridge.clone_from(&one.owner.bridge);
    other.open();
    let binding: BindingKey = "route/a".parse().unwrap();
    let id = |number: u8| MessageId::new(Timestamp::default(), [number; 10]);
    let info = DeadLetterInfo {
        reason: Reason::Expired,
        reason_string: None,
        first_refusal: Timestamp::default(),
        last_refusal: Timestamp::default(),
        attempts: 1,
    };
    let letters: Vec<Seq> = (0..LETTERS)
        .map(|number| {
            let message = StoredMessage {
                id: id(number),
                cause: None,
                original: None,
                stage: MessageStage::Ready,
                session: Name::parse("plant").unwrap(),
                received: Timestamp::default(),
                message: Message::new(Topic::parse("t").unwrap(), "x"),
            };
            let to = PutTarget {
                binding: binding.clone(),
                placement: Placement::DeadLetter(info.clone()),
            };
            let store = [&one, &other][usize::from(number % 2)].store();
            block_on(store.put(Arc::new(message), vec![to])).unwrap()
        })
        .collect();
    let redrive = |test: &UnderTest<'_>, seqs: Vec<Seq>| {
        let moves = seqs.into_iter().map(|seq| {
            test.store().apply(Move::Redrive {
                binding: binding.clone(),
                seq,
                id: id(200),
            })
        });
        moves.collect::<Vec<_>>()
    };
    let both = [
        redrive(&one, letters.clone()),
        redrive(&other, letters.into_iter().rev().collect()),
    ];
    let moved = both
        .into_iter()
        .flatten()
        .map(|moved| block_on(moved).unwrap());
    let moved = moved.filter(|moved| matches!(moved, MoveResult::Done { .. }));
    assert_eq!(moved.count(), usize::from(LETTERS));
    let queued = [&one, &other].map(|test| test.store().usage(&binding).queue.entries);
    assert_eq!(queued.iter().sum::<u64>(), u64::from(LETTERS));
}

#[test]
fn i08_new_messages_follow_those_of_an_adopted_queue() {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Postgres::start());
    let one = UnderTest::new(&server, &runtime);
    let mut gone = UnderTest::new(&server, &runtime);
    gone.owner.bridge.clone_from(&one.owner.bridge);
    gone.open();
    let (binding, topic) = ("route/a".parse().unwrap(), Topic::parse("t").unwrap());
    let put = |test: &UnderTest<'_>| test.put(&binding, &topic, Timestamp::default());
    let (first, adopted) = (put(&one), put(&gone));
    assert!(first < adopted);
    let store = one.store.as_ref().unwrap();
    runtime.block_on(store.adopt(&gone.owner.name)).unwrap();
    assert!(adopted < put(&one));
}

#[test]
fn i08_no_session_connects_before_the_bindings_know_what_waits() {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Postgres::start());
    let test = UnderTest::new(&server, &runtime);
    let store = test.store.as_ref().unwrap();
    let permit = store.permit();
    assert_eq!(permit.now(), Permission::Withheld);
    store.announced(store.epoch());
    assert!(matches!(permit.now(), Permission::Granted { .. }));
}

#[test]
fn i07_what_has_left_the_queue_does_not_come_back() {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Postgres::start());
    let mut test = UnderTest::new(&server, &runtime);
    let (binding, topic) = ("route/a".parse().unwrap(), Topic::parse("t").unwrap());
    let put = |test: &UnderTest<'_>| test.put(&binding, &topic, Timestamp::default());
    let seqs: Vec<_> = (0..5).map(|_| put(&test)).collect();
    let info = DeadLetterInfo {
        reason: Reason::Expired,
        reason_string: None,
        first_refusal: Timestamp::default(),
        last_refusal: Timestamp::default(),
        attempts: 0,
    };
    let letter = Move::DeadLetter {
        binding: binding.clone(),
        seq: seqs[2],
        info,
    };
    block_on(test.store().apply(letter)).unwrap();
    let waiting = test.store().usage(&binding);
    assert_eq!(
        test.store().resources().indexed_entries(),
        waiting.queue.entries + waiting.deferred.entries
    );
    test.store().settle(&binding, &seqs);
    assert_eq!(test.store().resources().indexed_entries(), 0);
    block_on(test.store().flush()).unwrap();
    test.reopen();
    let usage = test.store().usage(&binding);
    assert_eq!((usage.queue.entries, usage.dead_letters.entries), (0, 1));
}

#[test]
fn i08_the_database_is_asked_for_a_retained_topic_that_the_store_has_forgotten() {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Postgres::start());
    let test = UnderTest::new(&server, &runtime);
    let store = test.store.as_ref().unwrap();
    store.limit_memory(bridge_core::MemoryBudget::default().with_cache_limit(16_000));
    let (binding, at): (BindingKey, _) = ("route/a".parse().unwrap(), Timestamp::from_millis);
    let topic = |number| Topic::parse(&format!("t/{number}")).unwrap();
    for number in 10..30 {
        let noted = store.retained(&binding, &topic(number), at(number));
        block_on(noted.unwrap()).unwrap();
    }
    let look_up = |number, received| {
        let (topic, message) = (topic(number), stored(&topic(number), at(received)));
        assert!(!store.has_newer(&binding, &topic, &message));
        let lookup = store.look_up_newer(&binding, &topic, &message);
        lookup.map(|has_newer| block_on(has_newer).unwrap())
    };
    assert_eq!(look_up(10, 9), Some(true));
    assert_eq!([look_up(10, 11), look_up(0, 9)], [Some(false); 2]);
    assert_eq!(look_up(10, 29), None);
}

#[test]
fn i08_a_replica_that_adopts_a_queue_knows_which_retained_messages_are_old() {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Postgres::start());
    let gone = UnderTest::new(&server, &runtime);
    let mut next = UnderTest::new(&server, &runtime);
    next.owner.bridge.clone_from(&gone.owner.bridge);
    next.open();
    let binding: BindingKey = "route/a".parse().unwrap();
    let topic = Topic::parse("t").unwrap();
    let (old, new) = (Timestamp::from_millis(1_000), Timestamp::from_millis(1_001));
    gone.put(&binding, &topic, old);
    let known = next
        .store()
        .retained_times()
        .retained(&binding, &topic, new);
    block_on(known.unwrap()).unwrap();
    let mut third = UnderTest::new(&server, &runtime);
    third.owner.bridge.clone_from(&gone.owner.bridge);
    third.open();
    let store = third.store.as_ref().unwrap();
    let adopted = runtime.block_on(store.adopt(&gone.owner.name)).unwrap();
    assert_eq!((adopted, store.usage(&binding).queue.entries), (1, 1));
    assert_eq!(store.indexed_entries(), 1);
    assert!(store.has_newer(&binding, &topic, &stored(&topic, old)));
    assert!(!store.has_newer(&binding, &topic, &stored(&topic, new)));
}

#[test]
fn the_store_keeps_its_promises() {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Postgres::start());
    bridge_testkit::check_store_conformance!(UnderTest::new(&server, &runtime));
    drop(runtime.enter());
}
