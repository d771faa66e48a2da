//! Deadlines with the default timeouts, on lines that are narrow, far, slow or dead.

use codec::RawPacket::{PingReq, PingResp};

use super::*;

const TICK: Duration = Duration::from_millis(100);

/// A line with an unlimited buffer, and a broker that answers what has crossed it.
struct SlowLink {
    talk: ClientHarness,
    bytes_per_tick: usize,
    answers_messages: bool,
    /// Packets with the number of their bytes that have not crossed yet.
    buffer: VecDeque<(usize, codec::RawPacket)>,
    pings: usize,
    arrived: usize,
}

impl SlowLink {
    fn of_kbit(kbit: usize) -> Self {
        Self {
            talk: ClientHarness::new(Protocol::V5),
            bytes_per_tick: kbit * 100 / 8,
            answers_messages: true,
            buffer: VecDeque::new(),
            pings: 0,
            arrived: 0,
        }
    }

    /// A line that carries nothing, after the broker has needed `delay` to accept the connection.
    fn with_connack_after(delay: Duration) -> Self {
        let mut talk = ClientHarness::before(Protocol::V5);
        talk.client.connect(&Connect::new("c"), true, talk.now);
        talk.said();
        talk.now += delay;
        let mut line = Self {
            talk,
            ..Self::of_kbit(0)
        };
        line.hears(&codec::RawPacket::ConnAck(codec::RawConnAck::default()));
        line
    }

    fn publish(&mut self, qos: QoS, bytes: usize) {
        let message = Message {
            payload: vec![0; bytes].into(),
            ..message(qos, 0)
        };
        self.talk.client.publish(&message, 0, self.talk.now);
    }

    fn hears(&mut self, packet: &codec::RawPacket) {
        self.talk.client.bytes_received(self.talk.now);
        self.talk.hears(packet);
    }

    fn receive(&mut self, messages: usize) {
        for _ in 0..messages {
            self.hears(&codec::RawPacket::Publish(
                codec::RawPublish::new("t", "x").qos(0),
            ));
        }
    }

    /// Calls `each` at every tick. Returns how the connection has ended, and in which second.
    fn run(&mut self, seconds: u32, each: impl Fn(&mut Self)) -> Option<(KeepAliveStatus, u32)> {
        for tick in 1..=seconds * 10 {
            each(self);
            for packet in self.talk.said() {
                self.pings += usize::from(packet == PingReq);
                let bytes = packet.encode_as(testkit_protocol(Protocol::V5)).len();
                self.buffer.push_back((bytes, packet));
            }
            let talk = &mut self.talk;
            talk.client.written(talk.written, talk.now).for_each(drop);
            talk.now += TICK;
            self.carry();
            match self.talk.client.check_deadlines(self.talk.now, true) {
                KeepAliveStatus::Alive(_) => {}
                end => return Some((end, tick / 10)),
            }
        }
        None
    }

    fn carry(&mut self) {
        let mut budget = self.bytes_per_tick;
        while let Some((bytes, packet)) = self.buffer.pop_front() {
            if bytes > budget {
                return self.buffer.push_front((bytes - budget, packet));
            }
            budget -= bytes;
            if let codec::RawPacket::Publish(publish) = packet {
                self.arrived += 1;
                if publish.qos > 0 && self.answers_messages {
                    self.hears(&ack(codec::RawAckKind::PubAck, publish.id));
                }
            } else {
                self.hears(&PingResp);
            }
        }
    }

    fn wait(&mut self, seconds: u32) -> Option<(KeepAliveStatus, u32)> {
        self.run(seconds, |_| {})
    }

    fn flood(&mut self) {
        while self.talk.client.next_send_at(self.talk.now) == Some(self.talk.now) {
            self.publish(QoS::AtMostOnce, 1_000);
        }
    }
}

#[test]
fn large_messages_cross_a_busy_slow_network_whose_buffer_takes_them_at_once() {
    for qos in [QoS::AtMostOnce, QoS::AtLeastOnce] {
        for (kbit, bytes) in [(256, 1_000_000), (128, 2_000_000), (16, 100_000)] {
            let mut line = SlowLink::of_kbit(kbit);
            line.receive(100);
            for bytes in [bytes, 1, bytes, 1] {
                line.publish(qos, bytes);
            }
            assert_eq!((line.wait(300), line.arrived), (None, 4), "{kbit} {qos:?}");
        }
    }
}

#[test]
fn qos_0_fills_the_line_and_not_its_buffers() {
    for (kbit, seconds) in [(128, 130), (8_000, 10)] {
        let mut line = SlowLink::of_kbit(kbit);
        assert_eq!(line.run(seconds, SlowLink::flood), None);
        let per_second = kbit / 8;
        assert!(line.arrived > per_second * seconds as usize * 9 / 10);
        assert!(line.buffer.len() < per_second * 3, "{}", line.buffer.len());
    }
}

#[test]
fn each_written_part_of_the_next_message_is_progress_until_the_writes_stall() {
    let mut line = SlowLink::of_kbit(0);
    line.publish(QoS::AtLeastOnce, 4 << 20);
    let client = &mut line.talk.client;
    for second in 1..1_000 {
        client
            .written(u64::from(second) * 4_000, SECOND * second)
            .for_each(drop);
        assert!(matches!(
            client.check_deadlines(SECOND * second, true),
            KeepAliveStatus::Alive(_)
        ));
    }
    assert!(matches!(
        client.check_deadlines(SECOND * 1_220, true),
        KeepAliveStatus::Dead(_)
    ));
}

#[test]
fn a_slow_broker_that_answers_older_messages_times_out_only_the_one_that_it_ignores() {
    let mut line = SlowLink::of_kbit(128);
    line.answers_messages = false;
    for _ in 0..4 {
        line.publish(QoS::AtLeastOnce, 1);
    }
    for id in 1..=3 {
        assert_eq!(line.wait(18), None);
        line.hears(&ack(codec::RawAckKind::PubAck, id));
    }
    assert_eq!(line.wait(60), Some((KeepAliveStatus::Overdue, 20)));
}

#[test]
fn a_broker_that_halts_before_or_after_reading_a_message_is_an_outage() {
    for alive in [0, 10] {
        let mut line = SlowLink::of_kbit(128);
        line.answers_messages = false;
        line.publish(QoS::AtLeastOnce, 1);
        line.wait(alive);
        line.bytes_per_tick = 0;
        assert!(matches!(line.wait(90), Some((KeepAliveStatus::Dead(_), _))));
    }
}

#[test]
fn a_busy_source_that_falls_silent_is_dead_after_seven_seconds() {
    let mut line = SlowLink::of_kbit(0);
    assert_eq!(
        (line.run(5, |line| line.receive(10)), line.pings),
        (None, 0)
    );
    assert!(matches!(
        line.wait(60),
        Some((KeepAliveStatus::Dead(_), 6..=7))
    ));
}

#[test]
fn a_late_connack_does_not_delay_the_end_of_a_connection_that_falls_silent_later() {
    for (still_slow_for, pings) in [(0, 1), (8, 2)] {
        let mut line = SlowLink::with_connack_after(SECOND * 8);
        line.run(still_slow_for, |line| line.receive(10));
        line.bytes_per_tick = 1_000;
        let end = line.run(30, |line| line.receive(10));
        assert_eq!((end, line.pings), (None, pings));
        line.bytes_per_tick = 0;
        assert!(matches!(line.wait(60), Some((_, 6..=7))));
    }
}

#[test]
fn a_source_is_still_busy_after_a_reconnect_until_it_has_been_silent_twice() {
    let mut line = SlowLink::of_kbit(0);
    line.receive(100);
    let noticed_after = [(); 3].map(|()| {
        line.talk.now += SECOND * 60;
        line.talk.resume();
        line.wait(20).map(|(_, second)| second)
    });
    assert_eq!(noticed_after, [Some(7), Some(7), None]);
}

#[test]
fn a_source_that_is_assumed_busy_is_dead_after_seven_seconds_without_any_message() {
    let mut line = SlowLink::of_kbit(0);
    line.talk.client.assume_busy(line.talk.now);
    assert!(matches!(line.wait(20), Some((_, 7))));
}

#[test]
fn a_source_is_still_busy_while_a_large_message_arrives() {
    let mut line = SlowLink::of_kbit(0);
    line.receive(100);
    line.run(25, |line| line.talk.client.bytes_received(line.talk.now));
    assert!(matches!(line.wait(60), Some((_, 6..=7))));
}

#[test]
fn qos_0_stops_within_seconds_in_a_dead_line_that_is_kept_for_the_keep_alive() {
    let mut line = SlowLink::of_kbit(128);
    let publish = |line: &mut SlowLink| {
        if line.talk.client.next_send_at(line.talk.now).is_some() {
            line.publish(QoS::AtMostOnce, 10);
        }
    };
    line.run(5, publish);
    line.wait(3);
    assert_eq!(line.talk.client.unconfirmed_qos0(), 0);
    line.bytes_per_tick = 0;
    assert!(matches!(
        line.run(90, publish),
        Some((KeepAliveStatus::Dead(_), 62))
    ));
    assert!((1..30).contains(&line.talk.client.unconfirmed_qos0()));
    let lost = line.buffer.iter().filter(|(_, packet)| *packet != PingReq);
    assert_eq!(line.talk.client.unconfirmed_qos0(), lost.count() as u64);
}

#[test]
fn an_answer_confirms_only_the_messages_before_its_request() {
    let mut line = SlowLink::of_kbit(128);
    for qos in [
        QoS::AtLeastOnce,
        QoS::AtMostOnce,
        QoS::AtLeastOnce,
        QoS::AtMostOnce,
    ] {
        line.publish(qos, 1);
    }
    line.wait(1);
    line.hears(&PingResp);
    assert_eq!((line.talk.client.unconfirmed_qos0(), line.pings), (1, 0));
}

#[test]
fn rare_messages_cause_no_ping_in_a_packet_of_its_own_also_after_a_burst() {
    let mut line = SlowLink::of_kbit(128);
    line.receive(1_000);
    assert_eq!(line.wait(20), None);
    line.pings = 0;
    for qos in [QoS::AtMostOnce, QoS::AtLeastOnce].repeat(20) {
        line.receive(1);
        line.publish(qos, 100);
        line.wait(1);
        assert_eq!(
            std::mem::take(&mut line.pings),
            usize::from(qos == QoS::AtMostOnce)
        );
        assert_eq!((line.wait(2), line.pings), (None, 0));
    }
}

#[test]
fn i28_a_session_that_only_publishes_waits_for_its_keep_alive() {
    let mut line = SlowLink::of_kbit(128);
    line.run(10, |line| line.publish(QoS::AtLeastOnce, 10));
    line.bytes_per_tick = 0;
    line.publish(QoS::AtLeastOnce, 10);
    assert!(matches!(
        line.wait(90),
        Some((KeepAliveStatus::Dead(_), 62))
    ));
}

#[test]
fn i28_a_write_that_the_other_end_keeps_taking_extends_the_deadline_of_a_busy_source() {
    let mut line = SlowLink::of_kbit(0);
    line.receive(100);
    line.publish(QoS::AtLeastOnce, 10);
    let progresses = |line: &mut SlowLink| line.talk.client.write_progressed(line.talk.now);
    assert_eq!(line.run(10, progresses), None);
    assert!(matches!(line.wait(60), Some((_, 4..=5))));
}

#[test]
fn a_size_is_too_slow_for_ten_minutes_after_two_closes_during_a_long_transfer() {
    let mut line = SlowLink::of_kbit(8);
    let mut closes_after = |seconds, bytes| {
        line.talk.resume();
        line.publish(QoS::AtLeastOnce, bytes);
        line.talk.now += SECOND * seconds;
        line.talk.client.closed_by_broker(line.talk.now);
        line.talk.client.too_slow_from(line.talk.now).is_some()
    };
    let closes = [
        (90, 500_000),
        (10, 500_000),
        (90, 100),
        (90, 500_000),
        (601, 100),
    ];
    let is_too_slow = closes.map(|(seconds, bytes)| closes_after(seconds, bytes));
    assert_eq!(is_too_slow, [false, false, false, true, false]);
}

#[test]
fn i28_a_far_broker_gets_more_time_for_its_answer() {
    let mut line = SlowLink::with_connack_after(SECOND * 6);
    // A second measurement shows that the broker is really far away.
    line.run(7, |line| line.receive(10));
    line.hears(&PingResp);
    line.run(9, |line| line.receive(10));
    assert_eq!(line.pings, 1);
    line.receive(1);
    assert!(matches!(
        line.wait(60),
        Some((KeepAliveStatus::Dead(_), 19))
    ));
}

#[test]
fn i28_a_busy_source_that_is_not_read_only_seems_silent() {
    let mut line = SlowLink::of_kbit(0);
    line.receive(100);
    line.publish(QoS::AtLeastOnce, 1);
    for second in 1..300 {
        assert!(matches!(
            line.talk.client.check_deadlines(SECOND * second, false),
            KeepAliveStatus::Alive(_)
        ));
    }
}

#[test]
fn a_ping_may_wait_behind_a_large_message_that_follows_an_unanswered_one() {
    let mut line = SlowLink::of_kbit(256);
    line.answers_messages = false;
    line.receive(100);
    line.publish(QoS::AtLeastOnce, 1);
    line.publish(QoS::AtLeastOnce, 1_000_000);
    assert_eq!((line.wait(40), line.arrived), (None, 2));
}

#[test]
fn an_ignored_message_is_overdue_also_while_messages_arrive() {
    let mut line = SlowLink::of_kbit(128);
    line.answers_messages = false;
    line.publish(QoS::AtLeastOnce, 1);
    assert_eq!(
        (line.run(20, |line| line.receive(1)), line.pings),
        (None, 1)
    );
    assert_eq!(
        line.run(20, |line| line.receive(1)),
        Some((KeepAliveStatus::Overdue, 2))
    );
}

#[test]
fn i32_messages_of_the_broker_explain_a_missing_answer_only_while_they_need_the_line() {
    let transfer_time = |bytes| {
        let mut line = SlowLink::of_kbit(0);
        line.publish(QoS::AtLeastOnce, 10);
        for _ in 0..10 {
            line.talk.now += Duration::from_secs(1);
            let publish = codec::RawPublish::new("t", vec![0; bytes]).qos(0);
            line.hears(&codec::RawPacket::Publish(publish));
        }
        line.talk.client.transfer_time().as_secs()
    };
    assert_eq!([10, 5_000].map(transfer_time), [0, 10]);
}
