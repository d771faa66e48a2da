use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use super::session::SessionExchanges;
use super::*;
use crate::{Message, Name, Topic};

fn queue() -> BindingKey {
    BindingKey::new(Name::parse("r").unwrap(), Name::parse("b").unwrap())
}

fn entry(seq: u64) -> EntryKey {
    QueueDigest::of(&queue()).entry(Seq::new(seq))
}

fn message(payload: &'static str) -> Message {
    Message::new(Topic::parse("t").unwrap(), payload)
}

fn connect(all: &Arc<Exchanges>, peer: &str) -> SessionExchanges {
    let session = SessionExchanges::new(all.clone(), &Name::parse("s").unwrap());
    match pin!(session.connecting(peer)).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(session) => session,
        Poll::Pending => panic!("the records are not loaded"),
    }
}

/// A process that has read `bytes`, and in whose store all entries wait.
fn start(bytes: &[u8]) -> (Arc<Exchanges>, SessionExchanges) {
    let all = Arc::<Exchanges>::default();
    all.load(bytes).unwrap();
    all.finish_loading(|_| true);
    let session = connect(&all, "broker");
    (all, session)
}

fn store(all: &Exchanges, session: &SessionExchanges, packet_id: u16) {
    let exchange = session.received(packet_id).unwrap();
    assert!(all.begin_storing(exchange));
    all.mark_stored(exchange, entry(0).queue);
}

#[test]
fn i39_a_repeat_needs_dup_and_the_same_message_from_the_same_broker() {
    let (all, session) = start(&[]);
    session.arrived(7, &message("a"), false);
    store(&all, &session, 7);
    let is_known = |payload, dup, peer| {
        let (all, _) = start(&all.snapshot().0);
        let session = connect(&all, peer);
        session.arrived(7, &message(payload), dup);
        all.is_stored(session.received(7).unwrap(), entry(0).queue)
    };
    assert!(is_known("a", true, "broker"));
    assert!(!is_known("a", false, "broker"));
    assert!(!is_known("b", true, "broker"));
    assert!(!is_known("a", true, "another broker"));
}

#[test]
fn i08_the_write_of_a_first_copy_does_not_count_for_a_message_that_is_handed_out_again() {
    for (may_repeat, is_stored) in [(true, true), (false, false)] {
        let (all, session) = start(&[]);
        session.arrived(7, &message("a"), false);
        let first = session.received(7).unwrap();
        session.arrived(7, &message("a"), may_repeat);
        all.mark_stored(first, entry(0).queue);
        let second = session.received(7).unwrap();
        assert_eq!(all.is_stored(second, entry(0).queue), is_stored);
    }
}

#[test]
fn i39_the_write_of_a_message_from_a_lost_session_does_not_count_for_an_equal_new_one() {
    let (all, session) = start(&[]);
    session.arrived(7, &message("on"), false);
    let old = session.received(7).unwrap();
    session.forget_received();
    session.arrived(7, &message("on"), false);
    assert!(!all.begin_storing(old));
    all.mark_stored(old, entry(0).queue);
    assert!(!all.is_stored(session.received(7).unwrap(), entry(0).queue));
}

#[test]
fn i39_a_message_in_memory_keeps_its_exchange_when_the_store_reads_the_records_again() {
    let (all, session) = start(&[]);
    session.forget_received();
    for packet_id in [7, 8] {
        session.arrived(packet_id, &message("a"), false);
    }
    store(&all, &session, 7);
    let before = [7, 8].map(|id| session.received(id));
    let saved = all.snapshot().0;
    all.unload();
    all.load(&saved).unwrap();
    all.finish_loading(|_| true);
    let session = connect(&all, "broker");
    for packet_id in [7, 8] {
        session.arrived(packet_id, &message("a"), true);
    }
    assert_eq!([7, 8].map(|id| session.received(id)), before);
}

#[test]
fn i39_a_pubcomp_waits_for_the_store_only_if_that_has_the_packet_id() {
    let (all, session) = start(&[]);
    for packet_id in [1, 2] {
        session.arrived(packet_id, &message("a"), false);
    }
    store(&all, &session, 1);
    assert_eq!(session.released(2), None);
    let change = session.released(1).unwrap();
    assert_eq!(
        session.released(1),
        Some(change),
        "a repeated PUBREL waits too"
    );
    all.mark_saved(change);
    assert_eq!(session.released(1), None);
}

#[test]
fn i39_the_changes_and_the_snapshot_give_the_next_process_the_same_stages() {
    let (all, session) = start(&[]);
    for packet_id in 1..=4 {
        session.reserve(packet_id, entry(packet_id.into()), &message("a"));
    }
    let (mut changes, through) = all.unsaved(ChangeNumber::default());
    session.advance(2, SentStage::Accepted);
    session.advance(3, SentStage::Accepted);
    session.advance(3, SentStage::Completed);
    session.forget(4);
    changes.extend(all.unsaved(through).0);
    for bytes in [changes, all.snapshot().0] {
        let (_, next) = start(&bytes);
        let (interrupted, accepted) = (Some(SentStage::Interrupted), Some(SentStage::Accepted));
        let stages = [1, 2, 3, 4].map(|packet_id| next.stage(packet_id));
        assert_eq!(stages, [interrupted, accepted, accepted, None]);
    }
}

#[test]
fn i39_a_packet_id_is_free_only_when_its_message_has_left_the_store() {
    let (all, session) = start(&[]);
    session.reserve(1, entry(1), &message("a"));
    session.reserve(2, entry(2), &message("a"));
    session.advance(1, SentStage::Completed);
    all.mark_saved(session.advance(2, SentStage::Published));
    session.interrupt();
    assert!(session.is_taken(1));
    all.mark_removed(&queue(), [1..=2]);
    assert!(!session.is_taken(1));
    assert_eq!(session.abandon_unneeded(), [2], "the broker may have it");
}

#[test]
fn i39_only_a_missing_session_or_another_broker_begins_an_exchange_anew() {
    let stages = |peer, keeps_session| {
        let (all, session) = start(&[]);
        for (packet_id, stage) in [(1, SentStage::Accepted), (2, SentStage::Completed)] {
            session.reserve(packet_id, entry(packet_id.into()), &message("a"));
            session.advance(packet_id, stage);
        }
        connect(&all, peer).forget_sent(keeps_session);
        [1, 2].map(|seq| all.has_begun(entry(seq)))
    };
    assert_eq!(stages("broker", true), [true, true]);
    assert_eq!(stages("broker", false), [false, true]);
    assert_eq!(stages("another broker", true), [false, true]);
}

#[test]
fn i18_a_connection_sends_nothing_for_records_that_another_replica_may_have_changed() {
    let (all, session) = start(&[]);
    session.reserve(1, entry(1), &message("a"));
    let change = session.advance(1, SentStage::Accepted);
    all.unload();
    all.finish_loading(|_| true);
    assert!(session.saved_through(change, None) < change);
    session.reserve(2, entry(2), &message("a"));
    assert!(all.snapshot().0.is_empty());
}

#[test]
fn i14_only_a_full_disk_lets_the_packets_go_without_their_records() {
    let (all, session) = start(&[]);
    session.reserve(1, entry(1), &message("a"));
    let change = session.latest_change();
    all.mark_failed(&StoreError::Closed);
    assert!(session.saved_through(change, None) < change);
    let place = String::new();
    all.mark_failed(&StoreError::Full { place });
    assert!(session.saved_through(change, None) == change && all.has_unsaved());
}

#[test]
fn i25_records_that_are_cut_short_are_an_error() {
    let (all, session) = start(&[]);
    session.reserve(1, entry(1), &message("a"));
    let (bytes, _) = all.snapshot();
    for end in 1..bytes.len() {
        assert!(Exchanges::default().load(&bytes[..end]).is_err(), "{end}");
    }
}
