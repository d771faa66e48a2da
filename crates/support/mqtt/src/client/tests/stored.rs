//! QoS 2 exchanges whose state is in the store (I39).

use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use bridge_core::{EntryKey, Exchanges, Name, QueueDigest, Seq, SessionExchanges};
use codec::RawAckKind::{PubComp, PubRec, PubRel};

use super::*;

/// A connected client with a window of four, and the table of its store.
struct StoredHarness {
    talk: ClientHarness,
    all: Arc<Exchanges>,
}

impl StoredHarness {
    fn new() -> Self {
        let mut it = Self::before();
        (it.talk).connect(&Connect::new("c"), &codec::RawConnAck::default());
        it
    }

    /// A client that has not connected yet.
    fn before() -> Self {
        let all = Arc::<Exchanges>::default();
        all.finish_loading(|_| true);
        let session = SessionExchanges::new(all.clone(), &Name::parse("s").unwrap());
        let connecting = pin!(session.connecting("broker"));
        let Poll::Ready(session) = connecting.poll(&mut Context::from_waker(Waker::noop())) else {
            panic!("the records are not loaded");
        };
        let mut talk = ClientHarness::before(Protocol::V5);
        (talk.client).use_exchanges(Some(session.clone()), Some(session));
        Self { talk, all }
    }

    /// The store syncs. Returns the packets that have waited for it.
    fn sync(&mut self) -> Vec<codec::RawPacket> {
        self.all.mark_saved(self.all.snapshot().1);
        self.talk.client.send_saved(None, self.talk.now);
        self.talk.said()
    }

    /// Whether the stored message with this number has a packet id now.
    fn reserve(&mut self, number: u32) -> bool {
        let message = message(QoS::ExactlyOnce, number);
        let messages = [(&message, Some(entry(number)))].into_iter();
        self.talk.client.reserve(messages, self.talk.now) == 1
    }

    /// Offers the stored message with this number. Returns the packet id and the flag DUP of its PUBLISH, if
    /// there is one.
    fn offer(&mut self, number: u32) -> Option<(u16, bool)> {
        assert!(self.reserve(number));
        self.sync();
        let (client, message) = (&mut self.talk.client, message(QoS::ExactlyOnce, number));
        let result = client.publish_stored(&message, entry(number), number, self.talk.now);
        assert!(matches!(result, PublishResult::Sent), "{result:?}");
        match &self.talk.said()[..] {
            [] => None,
            [codec::RawPacket::Publish(publish)] => Some((publish.id, publish.dup)),
            other => panic!("{other:?}"),
        }
    }

    /// The broker sends a message with the packet id 7, and the bridge stores and acknowledges it.
    fn receive(&mut self) -> bridge_core::SourceExchange {
        let publish = codec::RawPublish::new("t", "x").qos(2).id(7);
        let event = self.talk.hears(&codec::RawPacket::Publish(publish));
        let ClientEvent::Message(_, Some(ticket)) = event else {
            panic!("{event:?}");
        };
        let exchange = self.talk.client.source_exchange(7).unwrap();
        assert!(self.all.begin_storing(exchange));
        self.all.mark_stored(exchange, entry(0).queue);
        (self.talk.client).settle(ticket, AckDecision::Settled, self.talk.now);
        exchange
    }
}

fn entry(number: u32) -> EntryKey {
    QueueDigest::of_name("r/b").entry(Seq::new(number.into()))
}

#[test]
fn i08_unknown_exchanges_end_before_a_message_of_qos_1_can_take_their_packet_id() {
    let again = Connect {
        clean_start: false,
        ..Connect::new("c")
    };
    let mut it = StoredHarness::before();
    it.talk.client.connect(&again, false, it.talk.now);
    it.talk.said();
    let resumed = codec::RawConnAck::with_session(true);
    it.talk.hears(&codec::RawPacket::ConnAck(resumed));
    for (qos, sends_qos_2, released) in [
        (QoS::AtLeastOnce, false, 0),
        (QoS::AtMostOnce, true, 0),
        (QoS::AtLeastOnce, true, 1_024),
        (QoS::AtLeastOnce, true, 0),
    ] {
        (it.talk.client).prepare(&message(qos, 1), sends_qos_2, it.talk.now);
        assert_eq!(it.talk.said().len(), released, "{qos:?}");
    }
}

#[test]
fn i08_a_stored_retained_message_follows_a_repeated_one_also_after_a_second_cut() {
    let mut it = StoredHarness::new();
    let receive = |it: &mut StoredHarness, qos, dup| {
        let publish = codec::RawPublish::new("t", "x").qos(qos).id(qos.into());
        let publish = codec::RawPublish {
            dup,
            ..publish.retained()
        };
        let event = it.talk.hears(&codec::RawPacket::Publish(publish));
        let ClientEvent::Message(_, Some(ticket)) = event else {
            panic!("{event:?}");
        };
        (it.talk.client).settle(ticket, AckDecision::Settled, it.talk.now);
    };
    receive(&mut it, 1, false);
    receive(&mut it, 2, false);
    let exchange = it.talk.client.source_exchange(2).unwrap();
    it.all.load_stored(exchange, entry(0).queue);
    assert!(it.all.is_stored(exchange, entry(0).queue));
    for qos in [1, 2] {
        it.talk.resume();
        receive(&mut it, qos, true);
    }
    assert!(!it.all.is_stored(exchange, entry(0).queue));
}

#[test]
fn i39_a_pubrel_waits_for_the_sync_of_the_pubrec() {
    let mut it = StoredHarness::new();
    assert_eq!(it.offer(1), Some((1, false)));
    it.talk.hears_ack(PubRec, 1, 0);
    it.talk.client.send_saved(None, it.talk.now);
    assert_eq!(it.talk.said(), []);
    assert_eq!(it.sync(), [ack(PubRel, 1)]);
}

#[test]
fn i39_a_pubcomp_waits_until_the_store_has_freed_the_packet_id() {
    let mut it = StoredHarness::new();
    it.receive();
    assert_eq!(it.talk.said(), [ack(PubRec, 7)]);
    it.talk.hears_ack(PubRel, 7, 0);
    it.talk.client.send_saved(None, it.talk.now);
    assert_eq!(it.talk.said(), []);
    assert_eq!(it.sync(), [ack(PubComp, 7)]);
}

#[test]
fn i39_a_repeat_whose_packet_id_is_in_use_counts_as_accepted() {
    let mut it = StoredHarness::new();
    it.offer(1);
    it.talk.resume();
    assert_eq!(it.offer(1), Some((1, true)));
    it.talk.hears_ack(PubRec, 1, 0x91);
    assert_eq!(it.sync(), [ack(PubRel, 1)]);
    assert_eq!(answered(it.talk.hears_ack(PubComp, 1, 0)), (1, 0));
}

#[test]
fn i39_a_first_publish_whose_packet_id_is_in_use_does_not_count_as_accepted() {
    let mut it = StoredHarness::new();
    it.offer(1);
    assert_eq!(answered(it.talk.hears_ack(PubRec, 1, 0x91)), (1, 0x91));
}

#[test]
fn i39_an_unknown_packet_id_in_a_pubcomp_is_no_reason_to_publish_again() {
    let mut it = StoredHarness::new();
    it.offer(1);
    it.talk.hears_ack(PubRec, 1, 0);
    it.sync();
    it.talk.resume();
    assert_eq!(it.sync(), [ack(PubRel, 1)]);
    it.talk.hears_ack(PubComp, 1, 0x92);
    let (client, message) = (&mut it.talk.client, message(QoS::ExactlyOnce, 1));
    let result = client.publish_stored(&message, entry(1), 1, it.talk.now);
    assert!(
        matches!(result, PublishResult::Finished(1, _)),
        "{result:?}"
    );
}

#[test]
fn i39_after_a_reported_takeover_no_exchange_is_continued() {
    let mut it = StoredHarness::new();
    it.offer(1);
    let received = it.receive();
    it.talk.said();
    it.talk.client.taken_over();
    it.talk.resume();
    assert!(!it.all.is_stored(received, entry(0).queue));
    assert_eq!(it.offer(1), Some((2, false)));
}

#[test]
fn exchanges_that_fill_the_window_and_are_not_continued_are_given_up_and_counted() {
    let mut it = StoredHarness::new();
    for number in 1..=4 {
        it.offer(number);
    }
    it.talk.resume();
    assert!(!it.reserve(5));
    assert_eq!(it.talk.client.take_abandoned(), 0);
    it.talk.now += 10 * SECOND;
    it.reserve(5);
    assert_eq!(it.talk.client.take_abandoned(), 2);
    assert_eq!(it.talk.said(), [ack(PubRel, 1), ack(PubRel, 2)]);
}

#[test]
fn i08_a_retained_message_first_ends_the_older_exchange_of_another_binding() {
    let mut it = StoredHarness::new();
    let retained = Message {
        retain: true,
        ..message(QoS::ExactlyOnce, 0)
    };
    let offer = |it: &mut StoredHarness, entry| {
        let (client, now) = (&mut it.talk.client, it.talk.now);
        assert_eq!(
            client.reserve([(&retained, Some(entry))].into_iter(), now),
            1
        );
        let result = client.publish_stored(&retained, entry, 0, now);
        assert!(matches!(result, PublishResult::Sent), "{result:?}");
        it.talk.said()
    };
    let newer = QueueDigest::of_name("r/new").entry(Seq::new(2));
    offer(&mut it, entry(1));
    offer(&mut it, newer);
    it.talk.resume();
    assert_eq!(offer(&mut it, newer)[0], ack(PubRel, 1));
    assert_eq!(it.talk.client.take_abandoned(), 1);
}
