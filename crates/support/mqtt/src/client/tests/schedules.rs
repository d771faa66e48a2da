//! Random schedules with a broker that follows the standard. Numbers are published in order while
//! connections are cut at any byte, and unanswered messages are published again.

use std::collections::BTreeMap;

use bridge_testkit::SeededRng;

use super::*;

/// The largest number of unanswered messages. The broker accepts no more.
const WINDOW: u16 = 6;
const MESSAGES: u32 = 60;

/// The behaviour of the broker and of its client.
#[derive(Debug, Clone, Copy)]
struct BrokerQuirks {
    /// Whether the broker forwards a QoS 2 message after its PUBREL. Otherwise it forwards the
    /// message at once, and remembers the packet id.
    on_release: bool,
    /// Whether the client resumes every session. Otherwise it only resumes unfinished ones.
    always_resumed: bool,
}

#[derive(Debug)]
struct ModelBroker {
    ways: BrokerQuirks,
    /// Received QoS 2 messages without a PUBREL, by packet id.
    session: BTreeMap<u16, u32>,
    /// The forwarded messages.
    passed_on: Vec<u32>,
    /// The messages that the broker had at the CONNECT or has received on this connection.
    seen: HashSet<u32>,
}

const fn qos_of(number: u32) -> QoS {
    if number.is_multiple_of(5) {
        QoS::AtLeastOnce
    } else {
        QoS::ExactlyOnce
    }
}

const fn is_refused(number: u32) -> bool {
    number.is_multiple_of(7)
}

impl ModelBroker {
    fn answer(&mut self, packet: codec::RawPacket) -> codec::RawPacket {
        match packet {
            codec::RawPacket::Connect(connect) => {
                if connect.clean_start {
                    self.session.clear();
                }
                self.seen = self.session.values().copied().collect();
                let present = !connect.clean_start;
                codec::RawPacket::ConnAck(codec::RawConnAck::with_session(present))
            }
            codec::RawPacket::Publish(publish) => codec::RawPacket::Ack(self.publish(&publish)),
            codec::RawPacket::Ack(ack) if ack.kind == codec::RawAckKind::PubRel => {
                let number = self.session.remove(&ack.id);
                self.passed_on
                    .extend(number.filter(|_| self.ways.on_release));
                codec::RawPacket::Ack(codec::RawAck::new(codec::RawAckKind::PubComp, ack.id, 0))
            }
            other => panic!("{other:?}"),
        }
    }

    fn publish(&mut self, publish: &codec::RawPublish) -> codec::RawAck {
        let number = publish.text().parse().unwrap();
        self.seen.insert(number);
        let code = if is_refused(number) { 0x87 } else { 0 };
        if publish.qos == 1 {
            self.passed_on.extend((code == 0).then_some(number));
            return codec::RawAck::new(codec::RawAckKind::PubAck, publish.id, code);
        }
        match self.session.get(&publish.id) {
            Some(known) => assert_eq!(
                (*known, publish.dup),
                (number, true),
                "one packet id for two messages"
            ),
            None if code == 0 => {
                self.session.insert(publish.id, number);
                assert!(
                    self.session.len() <= WINDOW.into(),
                    "more messages than the window allows"
                );
                self.passed_on
                    .extend((!self.ways.on_release).then_some(number));
            }
            None => {}
        }
        codec::RawAck::new(codec::RawAckKind::PubRec, publish.id, code)
    }
}

struct ClientSchedule {
    chance: SeededRng,
    client: Client<u32>,
    decoder: Decoder,
    broker: ModelBroker,
    /// The messages to publish, in order.
    waiting: VecDeque<u32>,
    answered: Vec<u32>,
    now: Duration,
    output: OutputBuffer,
    written: u64,
    to_broker: BytesMut,
    to_client: BytesMut,
}

impl ClientSchedule {
    fn new(seed: u64, ways: BrokerQuirks) -> Self {
        let mut play = Self {
            chance: SeededRng::new(seed),
            client: Client::new(Protocol::V5, WINDOW, 10),
            decoder: Decoder::new(Protocol::V5, None, 1000),
            broker: ModelBroker {
                ways,
                session: BTreeMap::new(),
                passed_on: Vec::new(),
                seen: HashSet::new(),
            },
            waiting: (1..=MESSAGES).collect(),
            answered: Vec::new(),
            now: Duration::ZERO,
            output: OutputBuffer::default(),
            written: 0,
            to_broker: BytesMut::new(),
            to_client: BytesMut::new(),
        };
        play.connect();
        play
    }

    fn connect(&mut self) {
        let resumes = self.broker.ways.always_resumed || self.client.has_session_state();
        let mut connect = Connect::new("c");
        connect.clean_start = !resumes;
        self.decoder = Decoder::new(Protocol::V5, None, 1000);
        self.client.connect(&connect, true, self.now);
    }

    fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.chance.below(bound as u64)).unwrap()
    }

    fn step(&mut self) {
        self.now += Duration::from_millis(10);
        match self.below(4) {
            0 => self.publish(),
            1 => self.write(),
            2 => self.answer(),
            _ => self.read(),
        }
    }

    fn publish(&mut self) {
        let Some(number) = self.waiting.pop_front() else {
            return;
        };
        match self
            .client
            .publish(&message(qos_of(number), number), number, self.now)
        {
            PublishResult::Sent => {}
            PublishResult::Finished(number, _) => self.answered.push(number),
            PublishResult::NotNow(number) => self.waiting.push_front(number),
        }
    }

    /// The socket accepts a part of the output.
    fn write(&mut self) {
        self.client.output(&mut self.output);
        let mut slices = [IoSlice::new(&[])];
        self.output.slices(&mut slices);
        let piece = slices[0].to_vec();
        let step = self.below(piece.len() + 1);
        self.to_broker.extend_from_slice(&piece[..step]);
        self.output.advance(step);
        self.written += step as u64;
    }

    fn answer(&mut self) {
        if let Some(frame) = RawFrame::take(&mut self.to_broker).unwrap() {
            let answer = self.broker.answer(codec::RawPacket::decode(frame).unwrap());
            self.to_client.extend_from_slice(&answer.encode());
        }
    }

    fn read(&mut self) {
        let Some(packet) = self.decoder.decode(&mut self.to_client).unwrap() else {
            return;
        };
        match self.client.received(packet, self.now) {
            ClientEvent::Answered(number, ack) => {
                assert_eq!(ack.code.is_refusal(), is_refused(number));
                self.answered.push(number);
            }
            ClientEvent::Connected(_) | ClientEvent::Nothing => {}
            other => panic!("{other:?}"),
        }
    }

    fn cut(&mut self) {
        let unanswered = self.client.disconnected(self.written);
        for UnansweredClaim {
            claim,
            partly_written: begun,
        } in unanswered.into_iter().rev()
        {
            assert!(
                begun || !self.broker.seen.contains(&claim),
                "{claim} was sent"
            );
            self.waiting.push_front(claim);
        }
        assert!(self.waiting.iter().is_sorted(), "{:?}", self.waiting);
        self.output.clear();
        self.to_broker.clear();
        self.to_client.clear();
        self.written = 0;
        self.connect();
    }

    fn finish(mut self) {
        while self.answered.len() < MESSAGES as usize {
            self.step();
        }
        self.answered.sort_unstable();
        assert!(
            self.answered.into_iter().eq(1..=MESSAGES),
            "each is answered once"
        );
        let (twice, once): (Vec<_>, Vec<_>) = (self.broker.passed_on.iter().copied())
            .partition(|number| qos_of(*number) == QoS::AtLeastOnce);
        let expected = |qos| (1..=MESSAGES).filter(move |n| qos_of(*n) == qos && !is_refused(*n));
        assert!(
            once.into_iter().eq(expected(QoS::ExactlyOnce)),
            "once each, in order"
        );
        assert!(expected(QoS::AtLeastOnce).all(|number| twice.contains(&number)));
    }
}

#[test]
fn whatever_is_cut_each_message_is_answered_once_and_those_of_qos_2_arrive_once_in_order() {
    for (on_release, always_resumed) in [(true, false), (true, true), (false, true)] {
        let ways = BrokerQuirks {
            on_release,
            always_resumed,
        };
        for seed in 0..150 {
            let mut play = ClientSchedule::new(seed, ways);
            for _ in 0..10 {
                for _ in 0..play.below(150) {
                    play.step();
                }
                play.cut();
            }
            play.finish();
        }
    }
}
