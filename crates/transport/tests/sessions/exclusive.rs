//! An exclusive session is only connected while it is permitted, and writes nothing after the fence
//! (I18).

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{
    AdmissionError, Answer, Backoff, Clock, LinkState, ManualClock, Permit, QoS, Sink, Source,
    SourceConnection, SourceState, Timestamp, Unanswered,
};
use bridge_testkit::{
    Behaviour, PublishReply, RawAckKind, RawConnAck, RawPacket, RawPublish, ScriptedBroker,
    ScriptedPermit, wait_until,
};
use bridge_transport::{MqttReader, MqttWriter, SessionConfig, WriterIdentity};

use crate::common::{
    DEADLINE, admit, code, config, message, next, publish, subscription, up, within,
};
use crate::lines::Lines;
use crate::world::{behaving, clock};

const LONG: Duration = Duration::from_secs(3600);
const GRACE: Duration = Duration::from_secs(20);

struct Stage {
    broker: ScriptedBroker,
    permit: Arc<ScriptedPermit>,
    clock: Arc<dyn Clock>,
}

impl Stage {
    fn new(behaviour: Behaviour) -> Self {
        Self {
            broker: behaving(behaviour),
            permit: Arc::default(),
            clock: clock(),
        }
    }

    fn writer(&self) -> MqttWriter {
        MqttWriter::start_with_permit(
            config(self.broker.port(), "w"),
            WriterIdentity::ClientId,
            self.clock.clone(),
            self.permit.clone(),
        )
    }

    fn reader(&self) -> MqttReader {
        MqttReader::start_with_permit(
            config(self.broker.port(), "r"),
            vec![subscription("t", QoS::ExactlyOnce)],
            self.clock.clone(),
            self.permit.clone(),
        )
    }

    /// Grants the permission for a long time.
    fn grant(&self, token: u64) {
        self.permit.grant(token, LONG, GRACE);
    }

    /// Ends the permission, with enough time to disconnect.
    fn let_lapse(&self, token: u64) {
        self.permit.grant(token, self.clock.monotonic(), GRACE);
    }

    /// The number of connections that sent a DISCONNECT.
    fn goodbyes(&self) -> usize {
        let packets = self.broker.packets();
        let goodbyes = packets
            .iter()
            .filter(|(_, packet)| matches!(packet, RawPacket::Disconnect(_)));
        goodbyes.count()
    }

    async fn no_connection_is_open(&self) {
        wait_until("the connection is closed", DEADLINE, || {
            self.broker.open_connections() == 0
        })
        .await;
    }

    fn acks(&self) -> Vec<(usize, RawAckKind, u16)> {
        let packets = self.broker.packets().into_iter();
        packets
            .filter_map(|(connection, packet)| match packet {
                RawPacket::Ack(ack) => Some((connection, ack.kind, ack.id)),
                _ => None,
            })
            .collect()
    }
}

/// A clock that the test stops. A halted process notices nothing, and then sees all changes at
/// once.
fn stopped(stage: &mut Stage) -> Arc<ManualClock> {
    let clock = Arc::new(ManualClock::new(Timestamp::from_millis(0)));
    stage.clock = clock.clone();
    clock
}

async fn down(writer: &MqttWriter) {
    within("the link goes down", async {
        let mut link = writer.link();
        while link != LinkState::Down {
            link = writer.changed(link).await;
        }
    })
    .await;
}

async fn state(reader: &MqttReader, wanted: SourceState) {
    within("the state is reached", async {
        let mut state = reader.state();
        while state != wanted {
            state = reader.state_changed(state).await;
        }
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn i18_it_connects_when_it_is_permitted_and_not_before() {
    let lines = Lines::listen();
    let stage = Stage::new(Behaviour::new());
    let (reader, writer) = (stage.reader(), stage.writer());
    wait_until("both wait", DEADLINE, || {
        let told = lines.names();
        told.iter()
            .filter(|name| *name == "session_standby")
            .count()
            == 2
    })
    .await;
    tokio::time::sleep(LONG / 2).await;
    assert_eq!(stage.broker.connections(), 0);
    assert!(matches!(
        writer
            .publish(message("t", "early", QoS::AtLeastOnce).into())
            .await,
        Err(AdmissionError::Unavailable)
    ));
    stage.grant(1);
    up(&writer, 0).await;
    state(&reader, SourceState::Subscribed).await;
    assert_eq!(stage.broker.connections(), 2);
    reader.close().await;
    writer.close().await;
}

#[tokio::test(start_paused = true)]
async fn i18_it_steps_down_with_last_answers_and_a_disconnect_and_comes_back_in_the_same_process() {
    let lines = Lines::listen();
    let stage = Stage::new(Behaviour::new());
    stage.grant(1);
    let (reader, writer) = (stage.reader(), stage.writer());
    let epoch = up(&writer, 0).await;
    state(&reader, SourceState::Subscribed).await;
    let in_flight = admit(&writer, message("t", "last", QoS::AtLeastOnce)).await;
    stage.let_lapse(1);
    assert!(code(&within("its answer comes", in_flight).await).get() < 0x80);
    down(&writer).await;
    state(&reader, SourceState::Down).await;
    stage.no_connection_is_open().await;
    assert_eq!(stage.goodbyes(), 2);
    assert!(
        stage.permit.now().may_write(1, stage.clock.monotonic()),
        "all of it before the fence"
    );
    assert_eq!(stage.broker.connections(), 2, "and nobody tries again");
    wait_until("both stand by", DEADLINE, || {
        let told = lines.names().into_iter();
        told.filter(|name| name == "session_standby").count() >= 2
    })
    .await;

    stage.grant(2);
    up(&writer, epoch).await;
    state(&reader, SourceState::Subscribed).await;
    publish(&writer, message("t", "again", QoS::AtLeastOnce)).await;
    let told = lines.names();
    for event in [
        "session_stepped_down",
        "session_standby",
        "session_admitted",
    ] {
        let count = told.iter().filter(|name| *name == event).count();
        assert!(count >= 2, "{event}: {told:?}");
    }
    assert!(!told.contains(&"session_connection_lost".to_owned()));
    reader.close().await;
    writer.close().await;
}

#[tokio::test(start_paused = true)]
async fn i18_what_is_not_answered_when_it_steps_down_is_no_fault_of_the_message() {
    let stage = Stage::new(Behaviour::new().reply(|_| PublishReply::Silence));
    stage.grant(1);
    let writer = stage.writer();
    up(&writer, 0).await;
    let in_flight = admit(&writer, message("t", "1", QoS::AtLeastOnce)).await;
    wait_until("it is sent", DEADLINE, || stage.broker.publish_count() == 1).await;
    let now = stage.clock.monotonic();
    stage.permit.grant(1, now, Duration::from_secs(1));
    let answer = within("it is told", in_flight).await;
    assert_eq!(answer, Answer::Unanswered(Unanswered::SteppedDown));
    writer.close().await;
}

#[tokio::test(start_paused = true)]
async fn i18_without_time_for_a_disconnect_the_connection_is_cut() {
    let stage = Stage::new(Behaviour::new());
    stage.grant(1);
    let (reader, writer) = (stage.reader(), stage.writer());
    up(&writer, 0).await;
    state(&reader, SourceState::Subscribed).await;
    stage.permit.withhold();
    down(&writer).await;
    state(&reader, SourceState::Down).await;
    stage.no_connection_is_open().await;
    assert_eq!(stage.goodbyes(), 0);
    reader.close().await;
    writer.close().await;
}

#[tokio::test(start_paused = true)]
async fn i18_a_connection_belongs_to_one_token() {
    let stage = Stage::new(Behaviour::new());
    stage.grant(1);
    let writer = stage.writer();
    let epoch = up(&writer, 0).await;
    stage.grant(2);
    up(&writer, epoch).await;
    assert_eq!((stage.broker.connections(), stage.goodbyes()), (2, 0));
    writer.close().await;
}

/// The permit expires while the process is halted, and the process has not noticed this when it
/// continues.
#[tokio::test(start_paused = true)]
async fn i18_behind_the_fence_nothing_is_published() {
    let mut stage = Stage::new(Behaviour::new());
    let clock = stopped(&mut stage);
    stage.grant(1);
    let writer = stage.writer();
    up(&writer, 0).await;
    publish(&writer, message("t", "before", QoS::AtLeastOnce)).await;
    clock.advance(LONG + GRACE);
    let late = admit(&writer, message("t", "behind", QoS::AtLeastOnce)).await;
    let answer = within("it is told", late).await;
    assert_eq!(answer, Answer::Unanswered(Unanswered::NeverSent));
    down(&writer).await;
    stage.no_connection_is_open().await;
    assert_eq!((stage.broker.publish_count(), stage.goodbyes()), (1, 0));
    assert_eq!(stage.broker.connections(), 1);
    writer.close().await;
    assert_eq!(stage.broker.connections(), 1);
}

#[tokio::test(start_paused = true)]
async fn i18_behind_the_fence_nothing_is_acknowledged() {
    let messages = [1, 2].map(|id| RawPublish::new("t", id.to_string()).id(id));
    let mut stage = Stage::new(Behaviour::new().after_subscribe(messages));
    let clock = stopped(&mut stage);
    stage.grant(1);
    let reader = stage.reader();
    let (first, second) = (next(&reader).await, next(&reader).await);
    first.acknowledge.settled();
    wait_until("the first is acknowledged", DEADLINE, || {
        stage.acks().len() == 1
    })
    .await;
    clock.advance(LONG + GRACE);
    second.acknowledge.settled();
    state(&reader, SourceState::Down).await;
    stage.no_connection_is_open().await;
    assert_eq!(stage.acks(), [(0, RawAckKind::PubAck, 1)]);
    assert_eq!((stage.broker.connections(), stage.goodbyes()), (1, 0));
    reader.close().await;
}

/// Even an orderly stop must not write after the fence.
#[tokio::test(start_paused = true)]
async fn i18_no_disconnect_is_sent_after_the_fence() {
    let mut stage = Stage::new(Behaviour::new());
    let clock = stopped(&mut stage);
    stage.grant(1);
    let (reader, writer) = (stage.reader(), stage.writer());
    up(&writer, 0).await;
    state(&reader, SourceState::Subscribed).await;
    clock.advance(LONG + GRACE);
    within("both are closed", async {
        reader.close().await;
        writer.close().await;
    })
    .await;
    stage.no_connection_is_open().await;
    assert_eq!(stage.goodbyes(), 0);
}

/// A broker that sends a QoS 2 message on each connection, always with the same packet id and
/// marked as sent before.
fn reusing_a_packet_id() -> Stage {
    let broker = ScriptedBroker::in_memory(|mut connection| async move {
        let number = connection.number();
        connection.expect_connect().await;
        let connack = RawConnAck::with_session(number > 0);
        connection.send_packet(&RawPacket::ConnAck(connack)).await;
        let subscribe = connection.expect_subscribe().await;
        connection.suback(subscribe.id, &[2]).await;
        let mut message = RawPublish::new("t", number.to_string()).qos(2).id(5);
        message.dup = number > 0;
        connection.publish(message).await;
        assert_eq!(connection.expect_ack(RawAckKind::PubRec).await.id, 5);
        connection.behave(&Behaviour::new()).await;
    });
    Stage {
        broker,
        permit: Arc::default(),
        clock: clock(),
    }
}

/// Takes and settles the next message, which must be that of this connection.
async fn settle(stage: &Stage, reader: &MqttReader, connection: usize) {
    let delivery = next(reader).await;
    assert_eq!(delivery.message.payload, connection.to_string());
    delivery.acknowledge.settled();
    wait_until("it is acknowledged", DEADLINE, || {
        stage.acks().len() == connection + 1
    })
    .await;
}

/// Another replica had the session in between, and the broker used the packet id for another
/// message.
#[tokio::test(start_paused = true)]
async fn packet_ids_are_forgotten_after_stepping_down() {
    let stage = reusing_a_packet_id();
    let reader = stage.reader();
    for (connection, token) in [(0, 1), (1, 2)] {
        stage.grant(token);
        settle(&stage, &reader, connection).await;
        stage.let_lapse(token);
        state(&reader, SourceState::Down).await;
        stage.no_connection_is_open().await;
    }
    reader.close().await;
}

/// The same if another replica had the lease between two connections, and gave it back.
#[tokio::test(start_paused = true)]
async fn packet_ids_are_forgotten_if_another_replica_had_the_lease() {
    let stage = reusing_a_packet_id();
    stage.grant(1);
    let second = Duration::from_secs(1);
    let slow_reconnect = SessionConfig {
        backoff: Backoff::try_new(second, second).unwrap(),
        ..config(stage.broker.port(), "r")
    };
    let reader = MqttReader::start_with_permit(
        slow_reconnect,
        vec![subscription("t", QoS::ExactlyOnce)],
        stage.clock.clone(),
        stage.permit.clone(),
    );
    settle(&stage, &reader, 0).await;
    stage.broker.close_all();
    state(&reader, SourceState::Down).await;
    stage.permit.withhold();
    stage.grant(3);
    settle(&stage, &reader, 1).await;
    reader.close().await;
}

#[tokio::test(start_paused = true)]
async fn a_session_that_has_its_lease_no_longer_says_that_it_waits_for_it() {
    let mut stage = Stage::new(Behaviour::default());
    // This broker never answers the CONNECT.
    stage.broker = ScriptedBroker::in_memory(|mut connection| async move {
        while connection.read_packet().await.is_some() {}
    });
    let reader = stage.reader();
    let says = |start| reader.outage().unwrap().reason.starts_with(start);
    wait_until("it waits", DEADLINE, || says("waiting for the lease")).await;
    stage.grant(1);
    wait_until("it connects", DEADLINE, || says("connecting")).await;
}
