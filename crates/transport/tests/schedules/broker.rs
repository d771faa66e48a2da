//! The broker of a schedule. At random it accepts, refuses, delays or ignores messages, or ends
//! connections, and it records its answers.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bridge_testkit::{
    BrokerConnection, ProtocolLevel, RawAck, RawAckKind, RawConnAck, RawDisconnect, RawPacket,
    RawProperty, RawPublish, ScriptedBroker,
};

use crate::rng::ScheduleRng;

/// The number of an attempt to publish a message. It is in the first four bytes of the payload.
pub(crate) type Attempt = u32;

/// The state that all connections of the broker share.
#[derive(Debug)]
pub(crate) struct Mood {
    chance: ScheduleRng,
    /// Whether the broker reads every connection to its end, so that no written bytes are lost.
    thorough: bool,
    /// How many more faults the broker may cause.
    mischief: AtomicU64,
    said: Mutex<HashMap<Attempt, u8>>,
    /// How often the broker has stopped reading for a while, so that the client may have ended the
    /// connection in the middle of a message.
    stalls: AtomicUsize,
    leaves: AtomicUsize,
}

/// What the broker does with a message.
enum Fate {
    Accept,
    Refuse(u8),
    Silence,
    /// Stops reading for a while, and then continues or leaves.
    Stall(Duration, Option<Leave>),
    Leave(Leave),
}

enum Leave {
    /// Sends a FIN, and reads everything that the client still sends.
    Finish,
    /// Sends a DISCONNECT first, and then does the same.
    Disconnect(u8),
    /// Closes the socket without reading the rest.
    Abrupt,
}

impl Mood {
    pub(crate) fn new(chance: ScheduleRng, thorough: bool, mischief: u64) -> Arc<Self> {
        Arc::new(Self {
            chance,
            thorough,
            mischief: AtomicU64::new(mischief),
            said: Mutex::default(),
            stalls: AtomicUsize::new(0),
            leaves: AtomicUsize::new(0),
        })
    }

    /// Accepts everything from now on.
    pub(crate) fn calm_down(&self) {
        self.mischief.store(0, Ordering::SeqCst);
    }

    /// The final answer to an attempt, if there was one.
    pub(crate) fn said(&self, attempt: Attempt) -> Option<u8> {
        self.said.lock().unwrap().get(&attempt).copied()
    }

    /// How many connections may have ended in the middle of a message.
    pub(crate) fn stalls(&self) -> usize {
        self.stalls.load(Ordering::SeqCst)
    }

    /// How many connections the broker itself has ended.
    pub(crate) fn leaves(&self) -> usize {
        self.leaves.load(Ordering::SeqCst)
    }

    fn leave(&self, how: Leave) -> Leave {
        self.leaves.fetch_add(1, Ordering::SeqCst);
        how
    }

    async fn stall(&self, stall: Duration) {
        self.stalls.fetch_add(1, Ordering::SeqCst);
        tokio::time::sleep(stall).await;
    }

    fn says(&self, attempt: Attempt, code: u8) {
        self.said.lock().unwrap().insert(attempt, code);
    }

    /// Whether to cause a fault now, with a probability of `percent`.
    fn mischief(&self, chance: &mut ScheduleRng, percent: u64) -> bool {
        let spend = |left: u64| left.checked_sub(1);
        chance.percent(percent)
            && self
                .mischief
                .try_update(Ordering::SeqCst, Ordering::SeqCst, spend)
                .is_ok()
    }

    fn fate(&self, chance: &mut ScheduleRng) -> Fate {
        if !self.mischief(chance, 25) {
            return Fate::Accept;
        }
        match chance.below(12) {
            0..5 => Fate::Refuse(u8::try_from(chance.between(0x80, 0xFF)).unwrap()),
            5 => Fate::Silence,
            6 | 7 => Fate::Leave(Leave::Finish),
            // Any code except that of a takeover, because the delays of the session would grow too
            // much.
            8 => match u8::try_from(chance.below(256)).unwrap() {
                0x8E => Fate::Leave(Leave::Finish),
                code => Fate::Leave(Leave::Disconnect(code)),
            },
            9 | 10 => {
                let stall = Duration::from_millis(chance.between(5, 200));
                let leave = chance.percent(50).then_some(Leave::Finish);
                Fate::Stall(stall, leave)
            }
            _ if self.thorough => Fate::Leave(Leave::Finish),
            _ => Fate::Leave(Leave::Abrupt),
        }
    }
}

pub(crate) fn start(mood: &Arc<Mood>) -> ScriptedBroker {
    let mood = Arc::clone(mood);
    ScriptedBroker::in_memory(move |connection| serve(connection, Arc::clone(&mood)))
}

pub(crate) fn attempt_of(publish: &RawPublish) -> Attempt {
    u32::from_be_bytes(
        *publish
            .payload
            .first_chunk()
            .expect("a number of four bytes"),
    )
}

async fn serve(mut connection: BrokerConnection, mood: Arc<Mood>) {
    let mut chance = mood.chance.branch(connection.number() as u64);
    let Some(RawPacket::Connect(_)) = connection.read_packet().await else {
        return;
    };
    if mood.mischief(&mut chance, 20) {
        match chance.below(3) {
            0 => connection.until_closed().await,
            1 => {
                let code = match connection.protocol() {
                    ProtocolLevel::V5 => 0x88,
                    ProtocolLevel::V311 => 3,
                };
                let connack = RawConnAck {
                    code,
                    ..RawConnAck::default()
                };
                connection.send_packet(&RawPacket::ConnAck(connack)).await;
                connection.finish().await;
            }
            _ => connection.finish().await,
        }
        return;
    }
    let receive_maximum = match chance.below(4) {
        0 => 1,
        1 => 3,
        2 => 20,
        _ => u16::MAX,
    };
    connection
        .connack(&[RawProperty::ReceiveMaximum(receive_maximum)])
        .await;
    if let Some(leave) = converse(&mut connection, &mood, &mut chance).await {
        match leave {
            Leave::Finish => connection.finish().await,
            Leave::Disconnect(code) => {
                let properties = vec![RawProperty::ReasonString("by chance".to_owned())];
                connection
                    .disconnect_with(RawDisconnect { code, properties })
                    .await;
                connection.finish().await;
            }
            Leave::Abrupt => connection.close(),
        }
    }
}

/// Answers packets until the client is gone, or until the broker decides to leave.
async fn converse(
    connection: &mut BrokerConnection,
    mood: &Mood,
    chance: &mut ScheduleRng,
) -> Option<Leave> {
    // Delayed answers, so that messages arrive in between and the order of the answers changes.
    let mut waiting: Vec<(RawAck, Option<Attempt>)> = Vec::new();
    let mut released: HashMap<u16, Attempt> = HashMap::new();
    loop {
        let dawdled = tokio::time::sleep(Duration::from_millis(2));
        let packet = tokio::select! {
            packet = connection.read_packet() => Some(packet?),
            () = dawdled, if !waiting.is_empty() => None,
        };
        let answer = match packet {
            None => None,
            Some(RawPacket::Publish(publish)) => {
                let attempt = attempt_of(&publish);
                let (kind, last) = match publish.qos {
                    0 => continue,
                    1 => (RawAckKind::PubAck, true),
                    _ => (RawAckKind::PubRec, false),
                };
                let mut fate = mood.fate(chance);
                if let Fate::Stall(stall, leave) = fate {
                    mood.stall(stall).await;
                    fate = leave.map_or(Fate::Accept, Fate::Leave);
                }
                match fate {
                    Fate::Accept | Fate::Stall(..) => {
                        released.insert(publish.id, attempt);
                        Some((RawAck::new(kind, publish.id, 0), last.then_some(attempt)))
                    }
                    Fate::Refuse(_) if connection.protocol() == ProtocolLevel::V311 => {
                        return Some(mood.leave(Leave::Finish));
                    }
                    Fate::Refuse(code) => {
                        Some((RawAck::new(kind, publish.id, code), Some(attempt)))
                    }
                    Fate::Silence => continue,
                    Fate::Leave(leave) => return Some(mood.leave(leave)),
                }
            }
            Some(RawPacket::Ack(ack)) if ack.kind == RawAckKind::PubRel => {
                match mood.fate(chance) {
                    Fate::Silence => continue,
                    Fate::Leave(leave) => return Some(mood.leave(leave)),
                    Fate::Refuse(code) if connection.protocol() == ProtocolLevel::V5 => Some((
                        RawAck::new(RawAckKind::PubComp, ack.id, code),
                        released.remove(&ack.id),
                    )),
                    Fate::Accept | Fate::Refuse(_) | Fate::Stall(..) => Some((
                        RawAck::new(RawAckKind::PubComp, ack.id, 0),
                        released.remove(&ack.id),
                    )),
                }
            }
            Some(RawPacket::PingReq) => {
                connection.send_packet(&RawPacket::PingResp).await;
                continue;
            }
            Some(RawPacket::Disconnect(_)) => return Some(Leave::Finish),
            Some(other) => panic!("no writer sends {other:?}"),
        };
        let dawdle = answer.is_some() && chance.percent(30);
        waiting.extend(answer);
        if dawdle {
            continue;
        }
        chance.shuffle(&mut waiting);
        for (ack, last_of) in waiting.drain(..) {
            if let Some(attempt) = last_of {
                mood.says(attempt, ack.code);
            }
            connection.send_packet(&RawPacket::Ack(ack)).await;
        }
    }
}
