//! The contract of a store, with a real server.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use bridge_core::{
    BindingKey, Clock, DeadLetterInfo, DeferInfo, DeliveryStore as _, Message, MessageId,
    MessageStage, Move, MoveResult, Name, Permission, Placement, PutTarget, Quantity, ReadLimit,
    Reason, RetainedKey, RetainedStore, Seq, Store, StoreError, StoreResources, StoredMessage,
    SystemClock, Timestamp, Topic, View,
};
use bridge_net::keys::Password;
use bridge_postgres::PostgresSettings;
use bridge_queue_postgres::{PostgresDatabase, QueueOwner, SharedStore};
use bridge_testkit::store_conformance::StoreUnderTest;
use bridge_testkit::{Postgres, ScriptedPermit, wait_until};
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

    /// A process of the member `name` of one bridge.
    fn member(server: &'a Postgres, runtime: &'a Runtime, name: &str) -> Self {
        let mut test = Self::new(server, runtime);
        (test.owner.bridge, test.owner.replica) = ("group".to_owned(), name.to_owned());
        test.open();
        test.shared().announced(test.shared().epoch());
        test
    }

    fn shared(&self) -> &SharedStore {
        self.store.as_ref().unwrap()
    }

    /// Adopts the queues of `other`, which has crashed.
    fn adopt(&self, other: Self) {
        block_on(other.store().flush()).unwrap();
        let name = other.owner.name.clone();
        drop(other);
        self.runtime.block_on(self.shared().adopt(&name)).unwrap();
    }

    /// Queues `count` messages.
    fn fill(&self, count: usize) -> Vec<Seq> {
        let put = |_| {
            self.put(
                &binding(),
                &Topic::parse("t").unwrap(),
                Timestamp::default(),
            )
        };
        (0..count).map(put).collect()
    }

    /// How many messages wait, and how many of them are from other members.
    fn counts(&self) -> (u64, u64) {
        let usage = self.store().usage(&binding());
        (usage.waiting(), usage.adopted.entries)
    }

    /// Transfers `entries` of its own messages to the owner `to`.
    fn transfer(&self, to: &Self, entries: usize) -> Result<Quantity, StoreError> {
        let others = self.runtime.block_on(self.shared().others()).unwrap();
        let to = others.iter().find(|it| it.name == to.owner.name).unwrap();
        let limit = ReadLimit { entries, ..ALL };
        block_on(
            self.shared()
                .transfer(&binding(), to, &self.owner.replica, limit),
        )
    }

    fn read(&self, view: View) -> Vec<Seq> {
        let page = block_on(self.store().read(&binding(), view, None, ALL)).unwrap();
        page.iter().map(|entry| entry.seq).collect()
    }

    fn open(&mut self) {
        self.owner.token += 1;
        let permit = Arc::new(ScriptedPermit::default());
        permit.grant(self.owner.token, Duration::MAX, Duration::ZERO);
        let settings = PostgresSettings::parse(&self.server.url()).unwrap();
        let password = Password::File(self.server.password_file());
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

const ALL: ReadLimit = ReadLimit {
    entries: 100,
    bytes: 1 << 20,
};

fn binding() -> BindingKey {
    "route/a".parse().unwrap()
}

fn stored(topic: &Topic, received: Timestamp) -> StoredMessage {
    StoredMessage {
        id: MessageId::new(received, [1; 10]),
        cause: None,
        original: None,
        exchange: None,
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
                exchange: None,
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
    store.records().unwrap().set_limit(4);
    let (binding, at): (BindingKey, _) = ("route/a".parse().unwrap(), Timestamp::from_millis);
    let topic = |number| Topic::parse(&format!("t/{number}")).unwrap();
    for number in 10..30 {
        let noted = store.retained(&binding, &topic(number), at(number), at(number));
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
fn i08_the_next_replica_has_the_two_way_state_that_was_saved() {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Postgres::start());
    let first = UnderTest::new(&server, &runtime);
    let key = RetainedKey::new("cloud", &Topic::parse("t").unwrap());
    let records = first.store().retained_store().records().unwrap().clone();
    let payload = Some(bridge_core::RetainedDigest::of(b"on"));
    records.update(key, Timestamp::from_millis(1), |state| {
        state.pending = payload;
    });
    let (saved, until_saved) = std::sync::mpsc::channel();
    records.when_saved(move || saved.send(()).unwrap());
    until_saved.recv().unwrap();
    let mut next = UnderTest::new(&server, &runtime);
    next.owner.bridge.clone_from(&first.owner.bridge);
    next.open();
    let known = next.store().retained_store().records().unwrap().get(key);
    assert_eq!(known, records.get(key));
}

#[test]
fn i08_the_retained_times_of_version_0_2_are_taken_over() {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Postgres::start());
    let mut test = UnderTest::new(&server, &runtime);
    let old = format!(
        "DROP TABLE bridge_retained_record; \
         CREATE TABLE bridge_retained AS SELECT '{}' AS bridge, 'route/a@cloud@b' AS binding, \
                't/' || n AS topic, to_timestamp(n) AS received FROM generate_series(1, 6000) AS n; \
         GRANT SELECT ON bridge_retained TO PUBLIC",
        test.owner.bridge
    );
    test.sql(&old);
    test.reopen();
    let records = test.store().retained_store().records().unwrap().clone();
    let key = RetainedKey::new("cloud", &Topic::parse("t/6000").unwrap());
    assert_eq!(
        records.received(key),
        Some(Timestamp::from_millis(6_000_000))
    );
    assert_eq!(records.usage().records, 6_000);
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
        .retained_store()
        .retained(&binding, &topic, new, new);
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
fn i41_adopted_messages_stay_those_of_their_member_through_further_adoptions() {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Postgres::start());
    let [a, b, a_again] = ["a", "b", "a"].map(|name| UnderTest::member(&server, &runtime, name));
    let seqs = a.fill(3);
    b.fill(2);
    b.adopt(a);
    assert_eq!((b.counts(), b.shared().indexed_entries()), ((5, 3), 2));
    a_again.adopt(b);
    assert_eq!(a_again.counts(), (5, 2));
    a_again.store().settle(&binding(), &seqs);
    assert_eq!(
        a_again.counts(),
        (2, 2),
        "its own messages count as sent first"
    );
}

#[test]
fn i41_the_dead_letters_of_a_member_that_is_gone_count_against_no_other_member() {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Postgres::start());
    let [a, b] = ["a", "b"].map(|name| UnderTest::member(&server, &runtime, name));
    let (binding, at) = (binding(), Timestamp::default());
    let give_up = |test: &UnderTest<'_>, seq| {
        let info = DeadLetterInfo {
            reason: Reason::Expired,
            reason_string: None,
            first_refusal: at,
            last_refusal: at,
            attempts: 0,
        };
        let binding = binding.clone();
        block_on(test.store().apply(Move::DeadLetter { binding, seq, info })).unwrap();
    };
    let counts = |test: &UnderTest<'_>| {
        let usage = test.store().usage(&binding);
        (usage.dead_letters.entries, usage.own_dead_letters().entries)
    };
    let seqs = a.fill(2);
    give_up(&a, seqs[0]);
    b.adopt(a);
    give_up(&b, seqs[1]);
    runtime.block_on(wait_until(
        "both are counted",
        Duration::from_secs(60),
        || counts(&b) == (2, 0),
    ));
    assert_eq!(counts(&UnderTest::member(&server, &runtime, "a")), (1, 1));
}

#[test]
fn i09_a_transfer_moves_each_message_once_and_a_failed_one_moves_none() {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Postgres::start());
    let [b, mut a] = ["b", "a"].map(|name| UnderTest::member(&server, &runtime, name));
    let (own, seqs) = (b.fill(1), a.fill(5));
    let info = DeferInfo {
        reason: Reason::SuspectedRefusal,
        first_refusal: Timestamp::default(),
        last_refusal: Timestamp::default(),
        attempts: 1,
        overtaken: false,
    };
    let (binding, seq) = (binding(), seqs[3]);
    block_on(a.store().apply(Move::Defer { binding, seq, info })).unwrap();

    a.sql("ALTER TABLE bridge_kept ADD CONSTRAINT refuses CHECK (place <> 'queue')");
    a.transfer(&b, 3).unwrap_err();
    assert_eq!(
        (a.read(View::Queue).len(), a.read(View::Deferred)),
        (4, vec![seq])
    );
    a.sql("ALTER TABLE bridge_kept DROP CONSTRAINT refuses");
    assert_eq!(a.transfer(&b, 3).unwrap().entries, 3);
    assert_eq!(a.sql("SELECT count(*) FROM bridge_waiting"), "6");
    a.reopen();
    assert_eq!(a.read(View::Queue), [seqs[2], seqs[4]]);

    let others = runtime.block_on(b.shared().others()).unwrap();
    let transfer = others.iter().find(|it| it.as_transfer().is_some()).unwrap();
    let adopted = runtime
        .block_on(b.shared().adopt_transfer(transfer))
        .unwrap();
    assert_eq!(adopted.into_values().collect::<Vec<_>>(), [true]);
    assert_eq!(b.counts(), (4, 3));
    let later = b.fill(1);
    assert_eq!(b.read(View::Queue), [own[0], seqs[0], seqs[1], later[0]]);
    assert_eq!(b.read(View::Deferred), [seq]);
}

#[test]
fn i41_many_kept_messages_are_adopted_in_several_transactions_and_a_failure_loses_none() {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Postgres::start());
    let [a, b] = ["a", "b"].map(|name| UnderTest::member(&server, &runtime, name));
    a.fill(1);
    a.sql(&format!(
        "INSERT INTO bridge_kept (bridge, binding, number, place, owner, replica, id, session, \
                                  received, topic, payload, qos, retain, size) \
         SELECT 'group', 'route/a', number, 'queue', '{}', 'a', gen_random_uuid(), 's', \
                now(), 't', '', 1, false, 1 FROM generate_series(1, 25000) AS number; \
         ALTER TABLE bridge_kept ADD CONSTRAINT refuses CHECK (number < 25000 OR owner <> '{}')",
        a.owner.name, b.owner.name
    ));
    runtime
        .block_on(b.shared().adopt(&a.owner.name))
        .unwrap_err();
    assert_eq!(b.counts(), (20_000, 20_000));
    block_on(a.store().flush()).unwrap_err();

    b.sql("ALTER TABLE bridge_kept DROP CONSTRAINT refuses");
    runtime.block_on(b.shared().adopt(&a.owner.name)).unwrap();
    assert_eq!(b.counts(), (25_001, 25_001));
    assert_eq!(b.sql("SELECT DISTINCT replica FROM bridge_waiting"), "b");
    assert_eq!(
        b.sql("SELECT count(DISTINCT xmin::text) FROM bridge_kept"),
        "3"
    );
}

#[test]
fn the_store_keeps_its_promises() {
    let runtime = Runtime::new().unwrap();
    let server = runtime.block_on(Postgres::start());
    bridge_testkit::check_store_conformance!(UnderTest::new(&server, &runtime));
    drop(runtime.enter());
}
