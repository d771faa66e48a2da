use bridge_core::QoS;

use super::*;

mod schedules;

const WINDOW: u16 = 4;
/// How many ids may belong to messages that have not arrived yet.
const IN_FLIGHT: u16 = 2 * WINDOW;

/// A reader, and the packet ids that it has acknowledged on the current connection.
struct InboundHarness {
    inbound: InboundState,
    acknowledged: Vec<u16>,
}

impl InboundHarness {
    fn new() -> Self {
        let mut inbound = InboundState::new(WINDOW);
        inbound.begin(false);
        Self {
            inbound,
            acknowledged: Vec::new(),
        }
    }

    fn send(&mut self) {
        let acknowledged = &mut self.acknowledged;
        self.inbound
            .send_due_acks(|packet_id, _| acknowledged.push(packet_id));
    }

    fn arrive(&mut self, qos: QoS, packet_id: u16, dup: bool, content: u64) -> ArrivalKind {
        let arrival = self.inbound.arrived(InboundPublish {
            packet_id,
            qos,
            dup,
            content,
            topic: None,
            was_answered: false,
        });
        self.send();
        arrival
    }

    fn fresh(&mut self, packet_id: u16) -> AckTicket {
        ticket(self.arrive(QoS::AtLeastOnce, packet_id, false, u64::from(packet_id)))
    }

    fn again(&mut self, packet_id: u16) -> ArrivalKind {
        self.arrive(QoS::AtLeastOnce, packet_id, true, u64::from(packet_id))
    }

    fn settle(&mut self, ticket: AckTicket, decision: AckDecision) -> AckScope {
        let concern = self.inbound.settle(ticket, decision);
        self.send();
        concern
    }

    fn reconnect(&mut self, resumed: bool) {
        self.inbound.end();
        self.acknowledged.clear();
        self.inbound.begin(resumed);
    }
}

fn ticket(arrival: ArrivalKind) -> AckTicket {
    match arrival {
        ArrivalKind::New(ticket) => ticket,
        other => panic!("the message is not handed out: {other:?}"),
    }
}

fn is_new(arrival: ArrivalKind) -> bool {
    matches!(arrival, ArrivalKind::New(_))
}

#[test]
fn an_unsettled_message_is_acknowledged_on_the_connection_that_repeats_it() {
    let mut side = InboundHarness::new();
    let (one, two) = (side.fresh(1), side.fresh(2));
    side.reconnect(true);
    assert_eq!(side.again(1), ArrivalKind::Duplicate);
    assert_eq!(side.again(2), ArrivalKind::Duplicate);
    assert_eq!(
        side.settle(two, AckDecision::Settled),
        AckScope::CurrentConnection
    );
    assert_eq!(side.acknowledged, [0; 0], "in order of arrival");
    assert_eq!(
        side.settle(one, AckDecision::Settled),
        AckScope::CurrentConnection
    );
    assert_eq!(side.acknowledged, [1, 2]);
}

#[test]
fn what_settled_in_between_is_acknowledged_when_it_comes_again_and_not_before() {
    let mut side = InboundHarness::new();
    let one = side.fresh(1);
    side.inbound.end();
    assert_eq!(side.settle(one, AckDecision::Settled), AckScope::NotNeeded);
    side.inbound.begin(true);
    side.send();
    assert_eq!(side.acknowledged, [0; 0]);
    assert_eq!(side.again(1), ArrivalKind::Duplicate);
    assert_eq!(side.acknowledged, [1]);
}

#[test]
fn what_settled_out_of_turn_before_the_end_is_acknowledged_when_it_comes_again() {
    let mut side = InboundHarness::new();
    let (_one, two) = (side.fresh(1), side.fresh(2));
    side.settle(two, AckDecision::Settled);
    side.reconnect(true);
    assert_eq!(side.again(2), ArrivalKind::Duplicate);
    assert_eq!(side.acknowledged, [2]);
}

#[test]
fn what_was_left_is_handed_out_again() {
    let mut side = InboundHarness::new();
    let (one, two) = (side.fresh(1), side.fresh(2));
    side.settle(one, AckDecision::Left);
    assert!(!side.inbound.any_left(), "not of an earlier connection");
    side.inbound.end();
    side.settle(two, AckDecision::Left);
    assert!(side.inbound.any_left());
    side.inbound.begin(true);
    assert!(is_new(side.again(1)) && is_new(side.again(2)));
    assert!(!side.inbound.any_left());
}

#[test]
fn other_content_or_no_dup_is_another_message() {
    for (dup, content) in [(false, 1), (true, 7)] {
        let mut side = InboundHarness::new();
        let old = side.fresh(1);
        side.reconnect(true);
        let new = ticket(side.arrive(QoS::AtLeastOnce, 1, dup, content));
        assert_eq!(side.settle(old, AckDecision::Settled), AckScope::NotNeeded);
        assert_eq!(
            side.acknowledged, [0; 0],
            "the new message is not acknowledged"
        );
        side.settle(new, AckDecision::Settled);
        assert_eq!(side.acknowledged, [1]);
    }
}

#[test]
fn a_lost_session_is_forgotten() {
    let mut side = InboundHarness::new();
    let old = side.fresh(1);
    side.reconnect(false);
    assert!(is_new(side.again(1)));
    assert_eq!(side.settle(old, AckDecision::Settled), AckScope::NotNeeded);
    assert_eq!(side.acknowledged, [0; 0]);
}

#[test]
fn two_connections_lost_in_a_row_change_nothing() {
    let mut side = InboundHarness::new();
    let (one, two, three) = (side.fresh(1), side.fresh(2), side.fresh(3));
    side.reconnect(true);
    assert_eq!(side.again(1), ArrivalKind::Duplicate);
    side.reconnect(true);
    side.settle(two, AckDecision::Settled);
    for packet_id in 1..=3 {
        assert_eq!(side.again(packet_id), ArrivalKind::Duplicate);
        assert_eq!(side.again(packet_id), ArrivalKind::Repeated);
    }
    side.settle(one, AckDecision::Settled);
    side.settle(three, AckDecision::Settled);
    assert_eq!(side.acknowledged, [1, 2, 3]);
}

#[test]
fn a_message_of_qos_2_is_recognised_until_its_pubrec_and_its_id_is_free_after() {
    let mut side = InboundHarness::new();
    let two = QoS::ExactlyOnce;
    let one = ticket(side.arrive(two, 1, false, 0));
    side.reconnect(true);
    assert_eq!(side.arrive(two, 1, true, 0), ArrivalKind::Duplicate);
    side.settle(one, AckDecision::Settled);
    assert_eq!(side.acknowledged, [1]);
    side.reconnect(true);
    assert!(is_new(side.arrive(two, 1, true, 0)), "after its release");
}

/// Receives many messages and then ten more. All of the many and the first five of the ten are
/// acknowledged, but nobody knows whether the broker has read this. Returns the ids of the ten,
/// which are used in turn.
fn half_acknowledged(first: u16) -> (InboundHarness, Vec<u16>) {
    let in_turns = (first..=u16::MAX).chain(1..first);
    let ids: Vec<_> = in_turns.take(usize::from(IN_FLIGHT) + 20).collect();
    let (before, ten) = ids.split_at(ids.len() - 10);
    let mut side = InboundHarness::new();
    for id in before {
        let ticket = side.fresh(*id);
        side.settle(ticket, AckDecision::Settled);
    }
    let tickets: Vec<_> = ten.iter().map(|id| side.fresh(*id)).collect();
    for ticket in tickets.into_iter().take(5) {
        side.settle(ticket, AckDecision::Settled);
    }
    assert_eq!(side.acknowledged.len(), ids.len() - 5);
    side.reconnect(true);
    (side, ten.to_vec())
}

#[test]
fn an_acknowledgement_that_was_not_read_is_given_again() {
    // With the second start, the ids wrap around in the middle.
    for first in [1, u16::MAX - IN_FLIGHT - 12] {
        let (mut side, ids) = half_acknowledged(first);
        for id in &ids[..6] {
            assert_eq!(side.again(*id), ArrivalKind::Duplicate);
        }
        assert_eq!(side.acknowledged, ids[..5]);
    }
}

#[test]
fn a_message_after_all_redeliveries_is_new_even_with_a_known_id_and_content() {
    let (mut side, ids) = half_acknowledged(1);
    for id in &ids[5..] {
        assert_eq!(side.again(*id), ArrivalKind::Duplicate);
    }
    assert!(is_new(side.again(ids[4])));
}

#[test]
fn a_message_outside_the_order_of_redelivery_is_new() {
    let (mut side, ids) = half_acknowledged(1);
    assert_eq!(side.again(ids[5]), ArrivalKind::Duplicate);
    assert!(is_new(side.again(ids[4])));

    let (mut side, ids) = half_acknowledged(1);
    side.fresh(ids[9] + 1);
    assert!(is_new(side.again(ids[4])), "a new message has arrived");
}

/// The broker may repeat the messages of a shared subscription in any order (MQTT 5 §4.6), the new
/// ones before the old ones.
#[test]
fn i07_if_the_broker_cycles_through_few_ids_an_acknowledged_id_may_be_a_new_message() {
    let mut side = InboundHarness::new();
    let tickets: Vec<_> = (1..=6).map(|id| side.fresh(id)).collect();
    for ticket in tickets.into_iter().take(4) {
        side.settle(ticket, AckDecision::Settled);
    }
    assert_eq!(side.acknowledged, [1, 2, 3, 4]);
    // The broker has read the acknowledgements, and has reused the ids 1 and 2 for messages that
    // have not arrived.
    side.reconnect(true);
    assert!(is_new(side.again(1)) && is_new(side.again(2)));
    assert_eq!(side.again(5), ArrivalKind::Duplicate);
    assert_eq!(side.again(6), ArrivalKind::Duplicate);
}

#[test]
fn i07_an_acknowledged_id_counts_as_a_duplicate_only_after_ids_have_risen_long_enough() {
    for (id, past) in [(1, false), (9, false), (10, true), (19, true)] {
        let mut side = InboundHarness::new();
        let count = IN_FLIGHT + 20;
        let tickets: Vec<_> = (1..=count).map(|id| side.fresh(id)).collect();
        for ticket in tickets.into_iter().take(19) {
            side.settle(ticket, AckDecision::Settled);
        }
        // Pretend that the ids have been rising for exactly this long.
        side.inbound.ids.rising_for = count - 9 + IN_FLIGHT;
        side.reconnect(true);
        assert_eq!(side.again(id) == ArrivalKind::Duplicate, past, "{id}");
    }
}

#[test]
fn if_the_broker_reuses_ids_at_once_an_acknowledged_id_is_a_new_message() {
    // The ids are 1, 2, 3, 4, 1, 2 and so on. Each id is free again when it is reused.
    let mut side = InboundHarness::new();
    let mut tickets = VecDeque::new();
    for n in 0..20 {
        if tickets.len() == usize::from(WINDOW) {
            let ticket = tickets.pop_front().unwrap();
            side.settle(ticket, AckDecision::Settled);
        }
        let packet_id = n % WINDOW + 1;
        let arrival = side.arrive(QoS::AtLeastOnce, packet_id, false, 0);
        tickets.push_back(ticket(arrival));
    }
    side.settle(tickets.pop_front().unwrap(), AckDecision::Settled);
    side.reconnect(true);
    assert!(is_new(side.arrive(QoS::AtLeastOnce, 1, true, 0)));
    for packet_id in 2..=4 {
        let arrival = side.arrive(QoS::AtLeastOnce, packet_id, true, 0);
        assert_eq!(arrival, ArrivalKind::Duplicate);
    }
}

#[test]
fn the_memory_is_limited_by_the_number_of_packet_ids() {
    let mut side = InboundHarness::new();
    for n in 0..200_000_u32 {
        let packet_id = u16::try_from(n % 65_535 + 1).unwrap();
        let ticket = side.fresh(packet_id);
        side.settle(ticket, AckDecision::Settled);
    }
    assert!(side.inbound.tracked.values().count() <= usize::from(u16::MAX - MAX_ID_DISTANCE) + 1);
    side.reconnect(false);
    assert_eq!(side.inbound.tracked.values().count(), 0);
}
