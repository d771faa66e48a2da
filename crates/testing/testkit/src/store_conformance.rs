//! The contract of [`Store`] as tests that every store has to pass. They know nothing about the
//! implementation.
//!
//! A crate with its own store implements [`StoreUnderTest`] for it, and writes
//! `bridge_testkit::store_conformance_tests!(my_store())` in a module of its tests.

mod dead_letters;
mod entries;

use std::sync::Arc;

use bridge_core::{
    Message, MessageStage, Move, MoveResult, OriginalRef, PayloadFormat, Placement, Properties,
    PutTarget, QoS, Quantity, ReadLimit, RedriveOrigin, Seq, StepId, Store, StoreFuture,
    StoredMessage, Topic, View,
};
use futures_executor::block_on;

pub use dead_letters::{
    dead_letters_are_found_and_counted_by_reason_and_time, dead_letters_are_read_backwards_as_well,
    i21_what_leaves_the_dead_letters_is_counted_no_more,
};
use entries::{
    ALL, SIZE, apply, dead, defer, delete, done, given_up, id, ids, key, message, put, queue, read,
    redrive, refused, seqs,
};

/// A store under test, and the operations that a test needs besides the contract.
pub trait StoreUnderTest {
    /// The current store.
    fn store(&self) -> &dyn Store;

    /// Closes the store and opens it again with its data. Returns whether this is possible.
    fn reopen(&mut self) -> bool {
        false
    }

    /// Makes puts fail, or work again. Returns whether this is possible.
    fn set_failing(&mut self, _failing: bool) -> bool {
        false
    }

    /// The bytes of all files or rows of the store, read without its help. `None` if it has none.
    fn raw_bytes(&self) -> Option<Vec<u8>> {
        None
    }
}

/// Calls the macro `$do` with the arguments and the names of all requirements.
#[doc(hidden)]
#[macro_export]
macro_rules! each_store_requirement {
    ($do:ident $($argument:tt)*) => {
        $crate::$do! { $($argument)*
            a_queue_is_read_in_the_order_of_its_puts
            a_message_comes_back_as_it_was
            i09_a_put_for_several_bindings_is_at_each
            a_settle_takes_effect_at_once
            a_settle_never_touches_a_dead_letter
            i09_an_entry_is_in_one_view
            i10_a_later_refusal_replaces_what_is_known_of_a_deferral
            a_refusal_on_the_live_path_goes_straight_to_the_dead_letters
            i08_what_lines_up_behind_deferred_messages_is_deferred_by_its_put
            i21_a_redrive_goes_to_the_tail_under_a_new_id
            i21_of_two_redrives_one_moves_the_entry
            i21_a_message_that_is_refused_again_counts_its_redrives
            i22_a_move_at_another_binding_changes_nothing
            i13_usage_counts_entries_and_bytes
            a_page_is_bounded_and_goes_on_where_the_last_one_ended
            dead_letters_are_read_backwards_as_well
            dead_letters_are_found_and_counted_by_reason_and_time
            i21_what_leaves_the_dead_letters_is_counted_no_more
            every_binding_with_something_waiting_is_listed
            a_scrub_removes_the_messages_that_have_left_and_changes_no_entry
            nothing_overtakes_a_failure
            i07_what_was_acknowledged_is_there_after_reopening
        }
    };
}

/// Creates one test for each requirement. Each test uses a new store from the expression `$new`.
#[macro_export]
macro_rules! store_conformance_tests {
    ($new:expr) => {
        $crate::each_store_requirement!(store_conformance_tests @ $new;);
    };
    (@ $new:expr; $($name:ident)*) => {
        $(
            #[test]
            fn $name() {
                $crate::store_conformance::$name(&mut $new);
            }
        )*
    };
}

/// Checks all requirements in one test, each with a new store from the expression `$new`. For
/// stores that need a server, which all of them share.
#[macro_export]
macro_rules! check_store_conformance {
    ($new:expr) => {
        $crate::each_store_requirement!(check_store_conformance @ $new;);
    };
    (@ $new:expr; $($name:ident)*) => {
        $(
            println!("{}", stringify!($name));
            $crate::store_conformance::$name(&mut $new);
        )*
    };
}

/// Puts keep the order of the calls, even if all of them are accepted before the first is durable.
pub fn a_queue_is_read_in_the_order_of_its_puts(test: &mut dyn StoreUnderTest) {
    let store = test.store();
    let pending: Vec<StoreFuture<Seq>> = (0..50)
        .map(|number| store.put(message(number), vec![queue("a")]))
        .collect();
    let numbers: Vec<Seq> = pending.into_iter().map(|p| block_on(p).unwrap()).collect();
    assert!(numbers.is_sorted());
    assert_eq!(seqs(store, View::Queue), numbers);
    assert_eq!(
        ids(store, "a", View::Queue),
        (0..50).map(id).collect::<Vec<_>>()
    );
}

/// A message keeps all fields of MQTT 5, including binary payloads.
pub fn a_message_comes_back_as_it_was(test: &mut dyn StoreUnderTest) {
    let store = test.store();
    let mut stored = (*message(1)).clone();
    stored.cause = Some(RedriveOrigin {
        id: id(9),
        redrives: 3,
    });
    stored.message = Message {
        topic: Topic::parse("ä//$x/√").unwrap(),
        payload: vec![0, 255, 10, 13].into(),
        qos: QoS::ExactlyOnce,
        retain: true,
        properties: Properties {
            payload_format: Some(PayloadFormat::Bytes),
            message_expiry: Some(u32::MAX),
            content_type: Some(String::new()),
            response_topic: Some("answer".to_owned()),
            correlation_data: Some(vec![0].into()),
            user_properties: vec![("k".into(), "1".into()), ("k".into(), String::new())].into(),
        },
    };
    stored.stage = MessageStage::InvalidBundle;
    let mut empty = (*message(2)).clone();
    empty.stage = MessageStage::BeforeSteps;
    empty.original = Some(Arc::new(OriginalRef {
        key: Some("4711".to_owned()),
        time: Some(bridge_core::EventTime::from_nanos(
            1_700_000_000_123_456_789,
        )),
        emitted_by: Some(StepId::new(true, 0, "alarm")),
        ..OriginalRef::of(id(8))
    }));
    empty.message.payload = vec![].into();
    empty.message.qos = QoS::AtMostOnce;
    let unrouted = |it: &StoredMessage| StoredMessage {
        stage: MessageStage::Unrouted,
        ..it.clone()
    };
    let expected = [unrouted(&message(3)), unrouted(&empty), stored, empty].map(Arc::new);
    for stored in &expected {
        block_on(store.put(stored.clone(), vec![queue("a")])).unwrap();
    }
    let page = read(store, "a", View::Queue);
    let found: Vec<_> = page
        .into_iter()
        .map(|stored_entry| stored_entry.message.unwrap())
        .collect();
    assert_eq!(found, expected);
}

/// One message has the same number at several bindings, and each binding settles it separately.
pub fn i09_a_put_for_several_bindings_is_at_each(test: &mut dyn StoreUnderTest) {
    let store = test.store();
    let to = vec![queue("a"), queue("b"), queue("c")];
    let seq = block_on(store.put(message(1), to)).unwrap();
    for name in ["a", "b", "c"] {
        assert_eq!(ids(store, name, View::Queue), [id(1)]);
    }
    store.settle(&key("b"), &[seq]);
    assert_eq!(ids(store, "a", View::Queue), [id(1)]);
    assert_eq!(ids(store, "b", View::Queue), []);
    assert_eq!(ids(store, "c", View::Queue), [id(1)]);
}

/// A settle removes entries from the queue and the deferred messages. Unknown entries are ignored.
pub fn a_settle_takes_effect_at_once(test: &mut dyn StoreUnderTest) {
    let store = test.store();
    let all: Vec<Seq> = (0..4).map(|number| put(store, number)).collect();
    done(store, defer(all[1], 1));
    let unknown = Seq::new(all[3].get() + 1_000);
    store.settle(&key("a"), &[all[2], all[1], unknown, all[2]]);
    store.settle(&key("unknown"), &all);
    let usage = store.usage(&key("a"));
    assert_eq!((usage.queue.entries, usage.deferred.entries), (2, 0));
    assert_eq!(seqs(store, View::Queue), [all[0], all[3]]);
    assert_eq!(seqs(store, View::Deferred), []);
    block_on(store.flush()).unwrap();
}

/// Messages leave in every possible way. One that another binding still has stays.
pub fn a_scrub_removes_the_messages_that_have_left_and_changes_no_entry(
    test: &mut dyn StoreUnderTest,
) {
    let store = test.store();
    let at = |number| put(store, number);
    let (_queued, deferred, letter, redriven) = (at(b'A'), at(b'B'), at(b'C'), at(b'D'));
    let shared = block_on(store.put(message(b'E'), vec![queue("a"), queue("b")])).unwrap();
    let (settled, was_deferred, deleted, was_redriven) = (at(b'V'), at(b'W'), at(b'X'), at(b'Y'));
    for seq in [deferred, was_deferred] {
        done(store, defer(seq, 1));
    }
    for seq in [letter, redriven, deleted, was_redriven] {
        done(store, dead(seq));
    }
    done(store, redrive(redriven, 1));
    let was_redriven = done(store, redrive(was_redriven, 2));
    done(store, delete(deleted));
    store.settle(&key("a"), &[shared, settled, was_deferred, was_redriven]);
    block_on(store.flush()).unwrap();
    let entries = |store: &dyn Store| {
        let views = [View::Queue, View::Deferred, View::DeadLetters];
        let pages = views.map(|view| [read(store, "a", view), read(store, "b", view)]);
        let entries = pages.into_iter().flatten().flatten();
        let facts = entries.map(|it| (it.seq, it.message.unwrap(), it.deferred, it.dead_letter));
        facts.collect::<Vec<_>>()
    };
    let before = entries(store);
    assert_eq!(before.len(), 5);

    block_on(store.scrub()).unwrap();
    assert_eq!(entries(store), before);
    if let Some(bytes) = test.raw_bytes() {
        let is_there = |letter: &u8| bytes.windows(11).any(|part| part == [*letter; 11]);
        let found: Vec<_> = (b'A'..=b'Z').filter(is_there).collect();
        assert_eq!(String::from_utf8_lossy(&found), "ABCDE");
    }
    if test.reopen() {
        assert_eq!(entries(test.store()), before);
    }
}

/// A dead letter stays until an operator redrives or deletes it.
pub fn a_settle_never_touches_a_dead_letter(test: &mut dyn StoreUnderTest) {
    let store = test.store();
    let seq = put(store, 1);
    done(store, dead(seq));
    store.settle(&key("a"), &[seq]);
    block_on(store.flush()).unwrap();
    assert_eq!(seqs(store, View::DeadLetters), [seq]);
}

/// Tries every move from every view.
pub fn i09_an_entry_is_in_one_view(test: &mut dyn StoreUnderTest) {
    let store = test.store();
    let views = |store: &dyn Store, seq: Seq| {
        [View::Queue, View::Deferred, View::DeadLetters]
            .map(|view| seqs(store, view).contains(&seq))
    };
    let seq = put(store, 1);
    assert_eq!(views(store, seq), [true, false, false]);
    assert_eq!(apply(store, delete(seq)), MoveResult::NotFound);
    assert_eq!(apply(store, redrive(seq, 7)), MoveResult::NotFound);
    assert_eq!(done(store, defer(seq, 1)), seq);
    assert_eq!(views(store, seq), [false, true, false]);
    assert_eq!(apply(store, delete(seq)), MoveResult::NotFound);
    assert_eq!(apply(store, redrive(seq, 7)), MoveResult::NotFound);
    assert_eq!(done(store, dead(seq)), seq);
    assert_eq!(views(store, seq), [false, false, true]);
    assert_eq!(apply(store, defer(seq, 1)), MoveResult::NotFound);
    assert_eq!(apply(store, dead(seq)), MoveResult::NotFound);
    assert_eq!(done(store, delete(seq)), seq);
    assert_eq!(views(store, seq), [false; 3]);
    for change in [defer(seq, 1), dead(seq), delete(seq), redrive(seq, 7)] {
        assert_eq!(apply(store, change), MoveResult::NotFound);
    }
}

/// The time limit for retries counts from the first refusal. The store keeps this time as it is
/// told.
pub fn i10_a_later_refusal_replaces_what_is_known_of_a_deferral(test: &mut dyn StoreUnderTest) {
    let store = test.store();
    let seq = put(store, 1);
    done(store, defer(seq, 1));
    done(store, defer(seq, 2));
    let page = read(store, "a", View::Deferred);
    assert_eq!(page.len(), 1);
    assert_eq!(page[0].deferred, Some(refused(2)));
    assert_eq!(page[0].dead_letter, None);
    assert_eq!(page[0].message.as_ref().unwrap().id, id(1));
}

/// One put makes the message a dead letter at one binding, and queues it at another.
pub fn a_refusal_on_the_live_path_goes_straight_to_the_dead_letters(test: &mut dyn StoreUnderTest) {
    let store = test.store();
    let refused = PutTarget {
        binding: key("a"),
        placement: Placement::DeadLetter(given_up()),
    };
    block_on(store.put(message(1), vec![refused, queue("b")])).unwrap();
    assert_eq!(ids(store, "a", View::Queue), []);
    assert_eq!(ids(store, "b", View::Queue), [id(1)]);
    let page = read(store, "a", View::DeadLetters);
    assert_eq!(page[0].dead_letter, Some(given_up()));
    assert_eq!(page[0].deferred, None);
    assert_eq!(store.usage(&key("a")).oldest, None);
    let queued = read(store, "b", View::Queue)[0].seq;
    let firsts = ["a", "b"].map(|name| store.usage(&key(name)).first);
    assert_eq!(firsts, [None, Some(queued)]);
}

/// Such a message was never in the queue. It counts as deferred as soon as the put is accepted, and
/// comes after the other deferred messages.
pub fn i08_what_lines_up_behind_deferred_messages_is_deferred_by_its_put(
    test: &mut dyn StoreUnderTest,
) {
    let store = test.store();
    let first = put(store, 1);
    done(store, defer(first, 1));
    let behind = PutTarget {
        binding: key("a"),
        placement: Placement::Deferred(refused(0)),
    };
    let pending = store.put(message(2), vec![behind]);
    assert_eq!(store.usage(&key("a")).deferred.entries, 2);
    let second = block_on(pending).unwrap();
    assert_eq!(store.usage(&key("a")).deferred.entries, 2);
    assert_eq!(store.usage(&key("a")).queue, Quantity::default());
    assert_eq!(seqs(store, View::Deferred), [first, second]);
    let page = read(store, "a", View::Deferred);
    assert_eq!(page[1].deferred, Some(refused(0)));
    done(store, defer(second, 1));
    store.settle(&key("a"), &[first]);
    assert_eq!(seqs(store, View::Deferred), [second]);
    done(store, dead(second));
    assert_eq!(seqs(store, View::Deferred), []);
    assert_eq!(seqs(store, View::DeadLetters), [second]);
}

/// The redriven message keeps its time of receipt, from which it expires, and names its cause.
pub fn i21_a_redrive_goes_to_the_tail_under_a_new_id(test: &mut dyn StoreUnderTest) {
    let store = test.store();
    let first = put(store, 1);
    done(store, dead(first));
    let second = put(store, 2);
    let redriven = done(store, redrive(first, 7));
    assert!(redriven > second);
    assert_eq!(ids(store, "a", View::Queue), [id(2), id(7)]);
    assert_eq!(seqs(store, View::DeadLetters), []);
    let last = read(store, "a", View::Queue).pop().unwrap();
    assert_eq!(last.seq, redriven);
    let last = last.message.unwrap();
    let cause = RedriveOrigin {
        id: id(1),
        redrives: 1,
    };
    assert_eq!(last.cause, Some(cause));
    assert_eq!(last.received, message(1).received);
    assert_eq!(last.message, message(1).message);
}

/// The entry keeps its number, and its cause is the dead letter before this one.
pub fn i21_a_message_that_is_refused_again_counts_its_redrives(test: &mut dyn StoreUnderTest) {
    let store = test.store();
    let mut seq = put(store, 1);
    for number in 7..10 {
        done(store, dead(seq));
        seq = done(store, redrive(seq, number));
    }
    done(store, dead(seq));
    block_on(store.flush()).unwrap();
    test.reopen();
    let entry = read(test.store(), "a", View::DeadLetters).remove(0);
    let stored = entry.message.unwrap();
    let cause = RedriveOrigin {
        id: id(8),
        redrives: 3,
    };
    assert_eq!(
        (entry.seq, stored.id, stored.cause),
        (seq, id(9), Some(cause))
    );
}

/// Both redrives are requested before either is answered.
pub fn i21_of_two_redrives_one_moves_the_entry(test: &mut dyn StoreUnderTest) {
    let store = test.store();
    let seq = put(store, 1);
    done(store, dead(seq));
    let both = [store.apply(redrive(seq, 7)), store.apply(redrive(seq, 8))];
    let both = both.map(|pending| block_on(pending).unwrap());
    assert!(matches!(both[0], MoveResult::Done { .. }), "the first call");
    assert_eq!(both[1], MoveResult::NotFound);
    assert_eq!(ids(store, "a", View::Queue), [id(7)]);
}

/// The same number at another binding is another entry, or none.
pub fn i22_a_move_at_another_binding_changes_nothing(test: &mut dyn StoreUnderTest) {
    let store = test.store();
    let to = vec![queue("a"), queue("b")];
    let seq = block_on(store.put(message(1), to)).unwrap();
    done(store, dead(seq));
    assert_eq!(ids(store, "b", View::Queue), [id(1)]);
    let elsewhere = |name| Move::Redrive {
        binding: key(name),
        seq,
        id: id(7),
    };
    assert_eq!(apply(store, elsewhere("b")), MoveResult::NotFound);
    assert_eq!(apply(store, elsewhere("unknown")), MoveResult::NotFound);
    assert_eq!(ids(store, "a", View::DeadLetters), [id(1)]);
}

/// Accepted puts count before they are durable.
pub fn i13_usage_counts_entries_and_bytes(test: &mut dyn StoreUnderTest) {
    let store = test.store();
    let counted = |entries: u64| Quantity {
        entries,
        bytes: entries * SIZE,
    };
    assert_eq!(store.usage(&key("a")), bridge_core::StoreUsage::default());
    let pending: Vec<_> = (0..4)
        .map(|number| store.put(message(number), vec![queue("a")]))
        .collect();
    let usage = store.usage(&key("a"));
    assert_eq!(usage.queue, counted(4));
    assert_eq!(usage.oldest, Some(message(0).received));
    let all: Vec<Seq> = pending.into_iter().map(|p| block_on(p).unwrap()).collect();
    assert_eq!(store.usage(&key("a")).queue, counted(4));
    done(store, defer(all[0], 1));
    done(store, dead(all[2]));
    store.settle(&key("a"), &[all[1]]);
    let usage = store.usage(&key("a"));
    assert_eq!([usage.queue, usage.deferred], [counted(1); 2]);
    // The reason string of the broker counts too.
    let (entries, bytes) = (1, SIZE + given_up().size());
    assert_eq!(usage.dead_letters, Quantity { entries, bytes });
    assert_eq!(usage.oldest, Some(message(3).received));
    store.settle(&key("a"), &[all[3]]);
    assert_eq!(store.usage(&key("a")).oldest, None);
}

/// A read returns at least one entry, however small the limit is.
pub fn a_page_is_bounded_and_goes_on_where_the_last_one_ended(test: &mut dyn StoreUnderTest) {
    let store = test.store();
    let all: Vec<Seq> = (0..10).map(|number| put(store, number)).collect();
    for seq in &all[5..] {
        done(store, dead(*seq));
    }
    let page = |view, after, entries, bytes| {
        let limit = ReadLimit { entries, bytes };
        let page = block_on(store.read(&key("a"), view, after, limit)).unwrap();
        page.iter()
            .map(|stored_entry| stored_entry.seq)
            .collect::<Vec<_>>()
    };
    for (view, all) in [(View::Queue, &all[..5]), (View::DeadLetters, &all[5..])] {
        assert_eq!(page(view, None, 2, u64::MAX), &all[..2]);
        let two = 2 * (SIZE + given_up().size());
        assert_eq!(page(view, Some(all[1]), 100, two), &all[2..4]);
        assert_eq!(page(view, Some(all[0]), 0, 0), &all[1..2]);
        assert_eq!(page(view, Some(all[4]), 100, u64::MAX), []);
    }
    let unknown = block_on(store.read(&key("unknown"), View::Queue, None, ALL)).unwrap();
    assert!(unknown.is_empty());
}

/// A binding is listed if any of its views has an entry.
pub fn every_binding_with_something_waiting_is_listed(test: &mut dyn StoreUnderTest) {
    let store = test.store();
    let seq = put(store, 1);
    let other = block_on(store.put(message(2), vec![queue("b"), queue("c")])).unwrap();
    done(store, dead(seq));
    store.settle(&key("c"), &[other]);
    let mut bindings = store.bindings();
    bindings.sort();
    assert_eq!(bindings, [key("a"), key("b")]);
}

/// Puts after a failed one fail as well, until the binding is resumed.
pub fn nothing_overtakes_a_failure(test: &mut dyn StoreUnderTest) {
    put(test.store(), 1);
    if !test.set_failing(true) {
        return;
    }
    let store = test.store();
    let both = vec![queue("a"), queue("b")];
    let failed = [
        store.put(message(2), both),
        store.put(message(3), vec![queue("a")]),
    ];
    for pending in failed {
        block_on(pending).unwrap_err();
    }
    assert_eq!(store.usage(&key("a")).queue.entries, 1);
    assert!(test.set_failing(false));
    let store = test.store();
    for name in ["a", "b"] {
        let pending = store.put(message(4), vec![queue(name)]);
        block_on(pending).expect_err("this would overtake a failed put");
    }
    block_on(store.put(message(5), vec![queue("c")])).expect("nothing failed there");
    store.resume(&key("a"));
    put(store, 2);
    block_on(store.put(message(4), vec![queue("b")])).expect_err("only one was resumed");
    assert_eq!(ids(store, "a", View::Queue), [id(1), id(2)]);
    assert_eq!(ids(store, "b", View::Queue), []);
}

/// After reopening, a durable store has the same entries in all three views, in the same order and
/// with the same refusal details.
pub fn i07_what_was_acknowledged_is_there_after_reopening(test: &mut dyn StoreUnderTest) {
    let store = test.store();
    let all: Vec<Seq> = (0..6).map(|number| put(store, number)).collect();
    done(store, defer(all[0], 2));
    done(store, dead(all[1]));
    done(store, dead(all[2]));
    let redriven = done(store, redrive(all[1], 77));
    store.settle(&key("a"), &[all[4]]);
    block_on(store.flush()).unwrap();
    let usage = store.usage(&key("a"));
    if !test.reopen() {
        return;
    }
    let store = test.store();
    assert_eq!(store.usage(&key("a")), usage);
    assert_eq!(seqs(store, View::Queue), [all[3], all[5], redriven]);
    assert_eq!(ids(store, "a", View::Queue), [id(3), id(5), id(77)]);
    let deferred = read(store, "a", View::Deferred);
    assert_eq!(deferred[0].deferred, Some(refused(2)));
    assert_eq!(seqs(store, View::Deferred), [all[0]]);
    let dead = read(store, "a", View::DeadLetters);
    assert_eq!(dead[0].dead_letter, Some(given_up()));
    assert_eq!(seqs(store, View::DeadLetters), [all[2]]);
    assert!(put(store, 9) > redriven, "numbers are never used again");
}
