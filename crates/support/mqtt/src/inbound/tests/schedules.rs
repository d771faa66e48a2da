//! Random schedules with a simple broker. Each message has its own number, which only the broker
//! sees; to the reader nearly all messages look equal.

use std::collections::{HashMap, HashSet, VecDeque};

use bridge_core::QoS;

use super::{
    AckDecision, AckScope, AckTicket, ArrivalKind, IN_FLIGHT, InboundHarness, InboundPublish,
    WINDOW,
};

/// How a broker chooses packet ids, and how many messages it keeps open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RedeliveryQuirks {
    /// Takes the lowest free id, and respects the window.
    LowestFree,
    /// Uses all ids in turn, and exceeds the window, like Mosquitto under a flood.
    Around,
    /// Uses only a few ids in turn.
    AroundFew,
}

#[derive(Debug, Clone, Copy)]
struct ModelMessage {
    number: usize,
    content: u64,
    qos: QoS,
}

#[derive(Debug)]
struct Flight {
    id: u16,
    message: ModelMessage,
    released: bool,
}

enum ToClient {
    Publish(u16, bool, ModelMessage),
    Release(u16),
}

enum ToBroker {
    /// PUBACK or PUBREC.
    Ack(u16),
    Complete(u16),
}

struct RedeliveringBroker {
    ways: RedeliveryQuirks,
    /// Whether the broker repeats messages in their original order.
    ordered: bool,
    latest: u16,
    queue: VecDeque<ModelMessage>,
    flights: Vec<Flight>,
    outgoing: VecDeque<ToClient>,
    incoming: VecDeque<ToBroker>,
    published: usize,
}

impl RedeliveringBroker {
    fn limit(&self) -> usize {
        match self.ways {
            RedeliveryQuirks::Around => 40,
            RedeliveryQuirks::AroundFew if self.ordered => 8,
            // With a larger window, an id could already belong to another message.
            RedeliveryQuirks::LowestFree | RedeliveryQuirks::AroundFew => usize::from(WINDOW),
        }
    }

    fn take_id(&mut self) -> u16 {
        let in_use = |id: u16| self.flights.iter().any(|flight| flight.id == id);
        let most = match self.ways {
            RedeliveryQuirks::LowestFree => return (1..=u16::MAX).find(|&id| !in_use(id)).unwrap(),
            RedeliveryQuirks::Around => u16::MAX,
            RedeliveryQuirks::AroundFew => 12,
        };
        let mut id = self.latest;
        loop {
            id = if id >= most { 1 } else { id + 1 };
            if !in_use(id) {
                self.latest = id;
                return id;
            }
        }
    }

    fn send(&mut self) {
        if self.flights.len() < self.limit()
            && let Some(message) = self.queue.pop_front()
        {
            let id = self.take_id();
            self.flights.push(Flight {
                id,
                message,
                released: false,
            });
            let publish = ToClient::Publish(id, false, message);
            self.outgoing.push_back(publish);
        }
    }

    /// Whether the broker has nothing to send and nothing to read.
    fn is_quiet(&self) -> bool {
        let is_full = self.flights.len() >= self.limit();
        (is_full || self.queue.is_empty()) && self.outgoing.is_empty() && self.incoming.is_empty()
    }

    /// MQTT 5 §4.4.
    fn resume(&mut self) {
        let again = self.flights.iter().map(|flight| {
            if flight.released {
                ToClient::Release(flight.id)
            } else {
                ToClient::Publish(flight.id, true, flight.message)
            }
        });
        self.outgoing = again.collect();
    }
}

/// The state of a message at the client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ClientSideState {
    InHand,
    Settled,
    Acknowledged,
    Left,
}

struct InboundSchedule {
    chance: u64,
    broker: RedeliveringBroker,
    side: InboundHarness,
    fates: HashMap<usize, ClientSideState>,
    /// The latest message of each packet id.
    ids: HashMap<u16, ModelMessage>,
    in_hand: Vec<(AckTicket, usize)>,
    /// The messages that the broker itself has dropped.
    given_up: HashSet<usize>,
    releasing: HashSet<u16>,
    connected: bool,
    /// How many messages were handed out twice because their acknowledgement was not read.
    doubled: usize,
    recognised: usize,
}

impl InboundSchedule {
    fn new(seed: u64, ways: RedeliveryQuirks, ordered: bool) -> Self {
        Self {
            chance: seed,
            broker: RedeliveringBroker {
                ways,
                ordered,
                // Start here, so that the ids wrap around during the test.
                latest: if ways == RedeliveryQuirks::Around {
                    65_300
                } else {
                    0
                },
                queue: VecDeque::new(),
                flights: Vec::new(),
                outgoing: VecDeque::new(),
                incoming: VecDeque::new(),
                published: 0,
            },
            side: InboundHarness::new(),
            fates: HashMap::new(),
            ids: HashMap::new(),
            in_hand: Vec::new(),
            given_up: HashSet::new(),
            releasing: HashSet::new(),
            connected: true,
            doubled: 0,
            recognised: 0,
        }
    }

    /// `SplitMix64`.
    fn below(&mut self, bound: usize) -> usize {
        self.chance = self.chance.wrapping_add(0x9E37_79B9_7F4A_7C15);
        let mut mixed = self.chance;
        mixed = (mixed ^ mixed >> 30).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94D0_49BB_1331_11EB);
        usize::try_from((mixed ^ mixed >> 31) % bound as u64).unwrap()
    }

    fn step(&mut self) {
        match self.below(100) {
            0..20 => self.publish(),
            20..42 => self.broker.send(),
            42..65 => self.receive(),
            65..82 => self.decide(AckDecision::Settled),
            82..95 => self.read(),
            95..97 => self.decide(AckDecision::Left),
            _ if self.connected => self.cut(),
            _ => self.connect(),
        }
    }

    fn publish(&mut self) {
        let qos = [QoS::AtLeastOnce, QoS::AtLeastOnce, QoS::ExactlyOnce];
        let message = ModelMessage {
            number: self.broker.published,
            content: u64::from(self.below(10) == 0),
            qos: qos[self.below(3)],
        };
        self.broker.published += 1;
        self.broker.queue.push_back(message);
    }

    fn receive(&mut self) {
        if !self.connected {
            return;
        }
        match self.broker.outgoing.pop_front() {
            Some(ToClient::Publish(id, dup, message)) => self.receive_publish(id, dup, message),
            Some(ToClient::Release(id)) => {
                self.releasing.remove(&id);
                self.broker.incoming.push_back(ToBroker::Complete(id));
            }
            None => {}
        }
    }

    fn receive_publish(&mut self, id: u16, dup: bool, message: ModelMessage) {
        let ModelMessage {
            number,
            content,
            qos,
        } = message;
        if qos == QoS::ExactlyOnce && dup && self.releasing.contains(&id) {
            // `Client` handles this case: it repeats the PUBREC.
            self.broker.incoming.push_back(ToBroker::Ack(id));
            return;
        }
        self.ids.insert(id, message);
        let before = self.fates.get(&number).copied();
        let arrival = self.side.inbound.arrived(InboundPublish {
            packet_id: id,
            qos,
            dup,
            content,
            topic: None,
            was_answered: false,
        });
        match arrival {
            ArrivalKind::New(ticket) => {
                if matches!(
                    before,
                    Some(ClientSideState::InHand | ClientSideState::Settled)
                ) {
                    assert!(
                        !self.broker.ordered,
                        "{number} was known and is handed out again"
                    );
                    self.forget(number);
                }
                self.doubled += usize::from(before == Some(ClientSideState::Acknowledged));
                self.fates.insert(number, ClientSideState::InHand);
                self.in_hand.push((ticket, number));
            }
            ArrivalKind::Duplicate => {
                assert!(
                    matches!(before, Some(fate) if fate != ClientSideState::Left),
                    "{number} is not handed out, and nobody has it: {before:?}"
                );
                if before == Some(ClientSideState::Acknowledged) {
                    self.fates.insert(number, ClientSideState::Settled);
                    self.recognised += 1;
                }
            }
            ArrivalKind::Repeated => panic!("{number} came once on this connection"),
        }
        self.send_due();
    }

    /// The old ticket of the message is settled, which must have no effect.
    fn forget(&mut self, number: usize) {
        for (ticket, _) in self.in_hand.extract_if(.., |(_, held)| *held == number) {
            let concern = self.side.inbound.settle(ticket, AckDecision::Settled);
            assert_eq!(concern, AckScope::NotNeeded, "{number}");
        }
    }

    fn send_due(&mut self) {
        let mut sent = Vec::new();
        self.side.inbound.send_due_acks(|id, _| sent.push(id));
        assert!(self.connected || sent.is_empty(), "there is no connection");
        for id in sent {
            let ModelMessage { number, qos, .. } = self.ids[&id];
            let fate = self.fates.insert(number, ClientSideState::Acknowledged);
            assert_eq!(
                fate,
                Some(ClientSideState::Settled),
                "{number} is acknowledged"
            );
            if qos == QoS::ExactlyOnce {
                self.releasing.insert(id);
            }
            self.broker.incoming.push_back(ToBroker::Ack(id));
        }
    }

    fn decide(&mut self, decision: AckDecision) {
        if self.in_hand.is_empty() {
            return;
        }
        let at = self.below(self.in_hand.len().min(3));
        let (ticket, number) = self.in_hand.remove(at);
        let fate = match decision {
            AckDecision::Settled => ClientSideState::Settled,
            AckDecision::Left => ClientSideState::Left,
        };
        self.fates.insert(number, fate);
        self.side.inbound.settle(ticket, decision);
        self.send_due();
    }

    /// The broker reads an acknowledgement.
    fn read(&mut self) {
        match self.broker.incoming.pop_front() {
            Some(ToBroker::Ack(id)) => {
                let mut flights = self.broker.flights.iter();
                let at = flights.position(|flight| flight.id == id).unwrap();
                let flight = &mut self.broker.flights[at];
                assert_eq!(
                    self.fates[&flight.message.number],
                    ClientSideState::Acknowledged
                );
                if flight.message.qos == QoS::ExactlyOnce {
                    flight.released = true;
                    self.broker.outgoing.push_back(ToClient::Release(id));
                } else {
                    self.broker.flights.remove(at);
                }
            }
            Some(ToBroker::Complete(id)) => {
                self.broker.flights.retain(|flight| flight.id != id);
            }
            None => {}
        }
    }

    fn cut(&mut self) {
        self.broker.outgoing.clear();
        self.broker.incoming.clear();
        self.side.inbound.end();
        self.connected = false;
    }

    fn connect(&mut self) {
        let mut resumed = true;
        match self.below(20) {
            0 => {
                self.lose_session();
                resumed = false;
            }
            // Mosquitto does this to messages in flight, although the standard does not mention it.
            1 if self.broker.ways == RedeliveryQuirks::Around => self.expire(),
            _ => {}
        }
        self.begin(resumed);
        if !resumed {
            // The reader has to learn how a new session chooses its ids.
            self.pass(usize::from(IN_FLIGHT) * 2);
        }
    }

    fn begin(&mut self, resumed: bool) {
        self.connected = true;
        self.side.inbound.begin(resumed);
        self.broker.resume();
        if !self.broker.ordered {
            for at in (1..self.broker.outgoing.len()).rev() {
                let other = self.below(at + 1);
                self.broker.outgoing.swap(at, other);
            }
        }
    }

    /// Receives and settles `messages` messages, and the broker reads all acknowledgements.
    fn pass(&mut self, messages: usize) {
        for _ in 0..messages {
            self.publish();
            self.settle();
        }
    }

    fn settle(&mut self) {
        self.broker.send();
        self.receive();
        self.decide(AckDecision::Settled);
        self.read();
    }

    fn lose_session(&mut self) {
        let open = self.broker.flights.drain(..).map(|flight| flight.message);
        let lost = open.chain(self.broker.queue.drain(..));
        self.given_up.extend(lost.map(|message| message.number));
        self.releasing.clear();
    }

    /// Drops some open messages, which the broker will not repeat.
    fn expire(&mut self) {
        for flight in std::mem::take(&mut self.broker.flights) {
            if flight.released || self.below(3) > 0 {
                self.broker.flights.push(flight);
            } else {
                self.given_up.insert(flight.message.number);
            }
        }
    }

    /// Settles everything until the broker has read all acknowledgements, on as many connections as
    /// necessary.
    fn finish(&mut self) {
        for _ in 0..3 {
            if self.connected {
                self.cut();
            }
            self.begin(true);
            for _ in 0..10_000 {
                if self.broker.is_quiet() && self.in_hand.is_empty() {
                    break;
                }
                self.settle();
            }
        }
        let RedeliveringBroker {
            flights, published, ..
        } = &self.broker;
        assert!(flights.is_empty(), "{flights:?} are not acknowledged");
        for number in 0..*published {
            let fate = self.fates.get(&number);
            assert!(
                fate == Some(&ClientSideState::Acknowledged) || self.given_up.contains(&number),
                "{number} is lost: {fate:?}"
            );
        }
    }
}

/// Runs the schedules. Considers the messages whose acknowledgement was sent but not read, and
/// returns how many of them were handed out twice, and how many were recognised.
fn play(ways: RedeliveryQuirks, ordered: bool, seeds: std::ops::Range<u64>) -> (usize, usize) {
    let plays = seeds.map(|seed| {
        let mut play = InboundSchedule::new(seed, ways, ordered);
        play.pass(150);
        for _ in 0..600 {
            play.step();
        }
        play.finish();
        (play.doubled, play.recognised)
    });
    plays.fold((0, 0), |sum, play| (sum.0 + play.0, sum.1 + play.1))
}

/// Runs four times `quarter` schedules in which the broker repeats messages in their order.
fn play_in_order(quarter: u64) {
    let (doubled, recognised) = play(RedeliveryQuirks::Around, true, 0..2 * quarter);
    assert!(
        recognised > 2 * doubled,
        "of the acknowledgements that were not read {recognised} were recognised and {doubled} not"
    );
    play(RedeliveryQuirks::AroundFew, true, 500..500 + quarter);
    let (_, recognised) = play(RedeliveryQuirks::LowestFree, true, 750..750 + quarter);
    assert_eq!(recognised, 0, "that may be another message");
}

#[test]
fn i07_whatever_happens_nothing_is_lost_nor_acknowledged_before_it_settles() {
    play_in_order(60);
}

#[test]
#[ignore = "long suite: it needs ten seconds of a core without optimisation"]
fn i07_a_thousand_schedules_lose_nothing_and_acknowledge_nothing_before_it_settles() {
    play_in_order(250);
}

#[test]
fn i07_whatever_comes_again_in_whatever_order_nothing_is_lost() {
    play(RedeliveryQuirks::Around, false, 1_000..1_100);
    play(RedeliveryQuirks::AroundFew, false, 1_100..1_200);
    play(RedeliveryQuirks::LowestFree, false, 1_200..1_300);
}
