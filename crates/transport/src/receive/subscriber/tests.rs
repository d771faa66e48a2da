use bridge_core::{FetchPurpose, Message, Name, QoS, Topic};

use super::*;
use crate::{Address, Brokers, Endpoint};

/// An event, and the states after it.
type Row = (fn() -> SubscriberEvent, &'static str);

/// A machine, and the shell around it as far as the tests need one.
struct Rig {
    subscriber: SubscriberMachine,
    wanted: Arc<DesiredSubscriptions>,
    recorded: FilterAudiences,
    now: Duration,
    dropped_qos0: u64,
    /// The action that runs.
    action: Option<Action>,
    /// The actions and the other effects so far, in words.
    log: Vec<String>,
}

fn connack(session_present: bool) -> ConnAck {
    ConnAck {
        session_present,
        code: ReasonCode::SUCCESS,
        receive_maximum: 20,
        maximum_packet_size: None,
        maximum_qos: QoS::ExactlyOnce,
        topic_alias_maximum: 0,
        retain_available: true,
        wildcards_available: true,
        shared_available: true,
        subscription_ids_available: true,
        keep_alive: None,
        session_expiry: None,
        client_id: None,
        reason_string: None,
        server_reference: None,
    }
}

fn wanted(filter: &str, no_local: bool) -> Arc<DesiredSubscriptions> {
    let subscription = Subscription {
        filter: filter.parse().unwrap(),
        qos: QoS::AtLeastOnce,
        no_local,
    };
    Arc::new(DesiredSubscriptions {
        audiences: [(filter.to_owned(), "out".to_owned())].into(),
        ..vec![subscription].into()
    })
}

fn connected(connack: ConnAck) -> SubscriberEvent {
    SubscriberEvent::Connected {
        connack,
        repeats_all: true,
        has_records: false,
    }
}

fn start(connack: ConnAck) -> SubscriberEvent {
    SubscriberEvent::Start(BrokerFacts {
        endpoint: "broker".to_owned(),
        client_id: "bridge".to_owned(),
        connack,
        has_bridge_bit: false,
        last_close: CloseCause::LineBroke,
    })
}

fn answered(code: u8) -> SubscriberEvent {
    SubscriberEvent::Answered {
        codes: vec![ReasonCode::new(code); 8],
        reason_string: None,
    }
}

fn request(purpose: FetchPurpose) -> SubscriberEvent {
    let request = RetainedRequest {
        filters: vec!["a/+".parse().unwrap()],
        bindings: Arc::default(),
        unless_sent_since: None,
        written_since: None,
        purpose,
    };
    SubscriberEvent::Request(100, request)
}

impl Rig {
    fn new() -> Self {
        let host = "broker".to_owned();
        let brokers = Brokers::one(Endpoint::tcp(Address { host, port: 1 }));
        let config = SessionConfig::new(Name::parse("plant").unwrap(), brokers, "bridge");
        let (wanted, second) = (wanted("a/+", false), Duration::from_secs(1));
        let backoff = Backoff::try_new(second, second).unwrap();
        Self {
            subscriber: SubscriberMachine::new(Arc::new(config), backoff, &wanted),
            wanted,
            recorded: FilterAudiences::new(),
            now: Duration::ZERO,
            dropped_qos0: 0,
            action: None,
            log: Vec::new(),
        }
    }

    fn handle(&mut self, event: SubscriberEvent) {
        let line = LineFacts {
            now: self.now,
            dropped_qos0: self.dropped_qos0,
            is_acknowledged: true,
            keeps_subscriptions: true,
            wanted: self.wanted.clone(),
            ..LineFacts::default()
        };
        self.subscriber.on_event(event, line);
        while let Some(effect) = self.subscriber.next_effect() {
            self.log.extend(match &effect {
                Effect::Action(Action::Subscribe {
                    subscriptions,
                    retained,
                    ..
                }) => Some(format!(
                    "SUBSCRIBE {} {retained:?}",
                    subscriptions[0].filter
                )),
                Effect::Action(Action::Unsubscribe(it)) => Some(format!("UNSUBSCRIBE {}", it[0])),
                Effect::Action(Action::Stop(Some(reason))) => Some(reason.to_string()),
                Effect::Reply(_, result) => Some(format!("{result:?}")),
                Effect::ExpectReplays(filter, _) => Some(format!("replays of {filter}")),
                Effect::Reconnect | Effect::EndReplays => Some(format!("{effect:?}")),
                _ => None,
            });
            if let Effect::Action(action) = effect {
                self.action = Some(action);
            }
        }
    }

    fn connect(&mut self, connack: ConnAck) {
        self.handle(SubscriberEvent::Disconnected {
            is_uncertain: false,
        });
        self.handle(connected(connack.clone()));
        self.handle(start(connack));
    }

    /// Completes the running action as a broker does that grants everything.
    fn complete(&mut self) {
        let result = match self.action.take().unwrap() {
            Action::Load { .. } => SubscriberEvent::Loaded {
                wanted: self.wanted.clone(),
                recorded: self.recorded.clone(),
                is_complete: true,
            },
            Action::Save { filters, .. } => {
                self.recorded = filters;
                SubscriberEvent::Saved {
                    unrecorded: Vec::new(),
                }
            }
            Action::Subscribe { .. } => {
                self.handle(SubscriberEvent::Sending);
                answered(1)
            }
            Action::Unsubscribe(_) => answered(0),
            Action::Ping | Action::Sleep(_) => SubscriberEvent::Done,
            action => panic!("{action:?} has no result"),
        };
        self.handle(result);
    }

    /// The name of the state.
    fn state(&self) -> String {
        let text = format!("{:?}", self.subscriber.connection.waiting);
        text.split('(').next().unwrap().to_owned()
    }

    fn run_until(&mut self, state: &str) {
        while self.state() != state {
            self.complete();
        }
    }

    /// Runs until the broker would send the retained messages of a fetch, and lets it send one.
    fn fetch_one(&mut self) -> FetchId {
        self.run_until("Done");
        let mut message = Message::new(Topic::parse("a/1").unwrap(), "on");
        (message.retain, message.qos) = (true, QoS::AtMostOnce);
        let identifiers = &mut vec![self.subscriber.fetches.identifier()];
        match (self.subscriber).receive(&message, identifiers, false, Duration::ZERO) {
            ReceivedMessage::Taken(_, Some(fetch)) => fetch,
            other => panic!("{other:?}"),
        }
    }

    /// The log up to the next idle state.
    fn finish(&mut self) -> Vec<String> {
        self.run_until("Idle");
        std::mem::take(&mut self.log)
    }
}

#[test]
fn each_event_in_each_state() {
    const STATES: [&str; 9] = [
        "Connection",
        "Nothing",
        "Load",
        "FirstSave",
        "SubAck",
        "Save",
        "Done",
        "UnsubAck",
        "Idle",
    ];
    // The state after the event, for each of the states above. A dash means that it stays.
    let table: [Row; 17] = [
        (
            || SubscriberEvent::ReplaysInherited(Vec::new()),
            "- - - - - - - - -",
        ),
        (
            || connected(connack(true)),
            "Nothing - Nothing Nothing Nothing Nothing Nothing Nothing Nothing",
        ),
        (|| start(connack(false)), "- Load - - - - - - -"),
        (
            || SubscriberEvent::Drain,
            "- - Nothing Nothing Nothing UnsubAck UnsubAck - Nothing",
        ),
        (
            || SubscriberEvent::Disconnected {
                is_uncertain: false,
            },
            "- Connection Connection Connection Connection Connection Connection Connection Connection",
        ),
        (
            || SubscriberEvent::Loaded {
                wanted: wanted("a/+", false),
                recorded: FilterAudiences::new(),
                is_complete: true,
            },
            "- - FirstSave - - - - - -",
        ),
        (
            || SubscriberEvent::Saved {
                unrecorded: Vec::new(),
            },
            "- - - SubAck - SubAck - - -",
        ),
        (|| SubscriberEvent::Sending, "- - - - - - - - -"),
        (|| answered(0), "- - - - Save - - Save -"),
        (|| SubscriberEvent::Done, "- - - - - - UnsubAck - -"),
        (
            || SubscriberEvent::Failed(SubscribeError::Unanswered),
            "- - - - Nothing - Nothing Nothing -",
        ),
        (|| SubscriberEvent::Changed, "- - - - - - - - Load"),
        (|| SubscriberEvent::BacklogSettled, "- - - - - - - - -"),
        (|| SubscriberEvent::BacklogPassed, "- - - - - - - - -"),
        (
            || SubscriberEvent::Timer(SubscriberTimer::Retry),
            "- - - - - - - - -",
        ),
        (|| request(FetchPurpose::Resync), "- - - - - - - - Save"),
        (
            || SubscriberEvent::Settled {
                fetch: 7,
                is_left: true,
            },
            "- - - - - - - - -",
        ),
    ];
    for (event, expected) in table {
        let after = STATES.map(|state| {
            let mut rig = Rig::new();
            if state != "Connection" {
                rig.handle(connected(connack(false)));
            }
            if rig.state() != state {
                rig.handle(start(connack(false)));
                rig.run_until(state);
            }
            rig.handle(event());
            Some(rig.state())
                .filter(|it| it != state)
                .unwrap_or("-".to_owned())
        });
        assert_eq!(after.join(" "), expected, "{:?}", event());
    }
}

#[test]
fn i07_a_filter_counts_as_served_only_when_its_fetched_messages_have_settled() {
    for (is_left, audience) in [(false, "out"), (true, "unserved")] {
        let mut rig = Rig::new();
        rig.connect(connack(false));
        let fetch = rig.fetch_one();
        assert_eq!(
            rig.finish(),
            [
                "SUBSCRIBE a/+ Never",
                "SUBSCRIBE a/+/# Fetch",
                "UNSUBSCRIBE a/+/#"
            ]
        );
        assert_eq!(rig.recorded["a/+"], "unserved");
        rig.handle(SubscriberEvent::Settled { fetch, is_left });
        assert_eq!(rig.finish().contains(&"Reconnect".to_owned()), is_left);
        assert_eq!(rig.recorded["a/+"], audience);
    }
}

#[test]
fn i44_a_slow_fetch_that_overflows_the_inbox_is_repeated_only_once() {
    let mut rig = Rig::new();
    for is_repeated in [true, false] {
        rig.connect(connack(!is_repeated));
        let (fetch, is_left) = (rig.fetch_one(), true);
        rig.now += Duration::from_secs(10);
        rig.dropped_qos0 += 100;
        rig.finish();
        rig.handle(SubscriberEvent::Settled { fetch, is_left });
        assert_eq!(rig.finish().contains(&"Reconnect".to_owned()), is_repeated);
    }
}

#[test]
fn i33_a_stale_subscription_ends_after_the_new_one_is_granted() {
    let mut rig = Rig::new();
    rig.recorded.insert("old".to_owned(), "out".to_owned());
    rig.connect(connack(true));
    rig.run_until("SubAck");
    assert!(
        rig.recorded.contains_key("a/+"),
        "recorded before the SUBSCRIBE"
    );
    assert_eq!(
        rig.finish()[..2],
        ["SUBSCRIBE a/+ Never", "UNSUBSCRIBE old"]
    );
    assert!(!rig.recorded.contains_key("old") && !rig.subscriber.has_stale());
}

#[test]
fn i27_a_refused_subscription_is_requested_again_when_its_timer_expires() {
    let mut rig = Rig::new();
    rig.connect(connack(false));
    rig.run_until("SubAck");
    rig.handle(answered(0x87));
    rig.handle(request(FetchPurpose::Resync));
    assert_eq!(rig.finish(), ["SUBSCRIBE a/+ Never", "Err(Refused)"]);
    rig.handle(SubscriberEvent::Timer(SubscriberTimer::Retry));
    assert_eq!(rig.finish()[0], "SUBSCRIBE a/+ Never");
    assert!(rig.subscriber.status().refused.is_empty());
}

#[test]
fn a_restore_is_answered_when_its_messages_have_settled_also_after_the_connection() {
    for (is_left, reply) in [(false, "Ok(1)"), (true, "Err(Interrupted)")] {
        let mut rig = Rig::new();
        rig.connect(connack(false));
        rig.finish();
        rig.handle(request(FetchPurpose::Restore));
        let fetch = rig.fetch_one();
        assert_eq!(rig.finish(), ["SUBSCRIBE a/+/# Fetch", "UNSUBSCRIBE a/+/#"]);
        rig.handle(SubscriberEvent::Disconnected {
            is_uncertain: false,
        });
        rig.handle(SubscriberEvent::Settled { fetch, is_left });
        assert_eq!(rig.log, [reply]);
    }
}

#[test]
fn i08_the_record_says_for_as_long_as_replays_of_a_two_way_route_may_wait_at_the_broker() {
    let mut rig = Rig::new();
    rig.wanted = wanted("a/+", true);
    rig.connect(ConnAck {
        subscription_ids_available: false,
        ..connack(false)
    });
    rig.run_until("SubAck");
    assert!(rig.recorded["a/+"].ends_with("replaying"));
    assert_eq!(rig.finish(), ["SUBSCRIBE a/+ IfNew", "replays of a/+"]);
    rig.subscriber.known_replay();
    rig.handle(SubscriberEvent::BacklogPassed);
    assert_eq!(rig.finish(), [""; 0], "more replays may follow");
    rig.handle(SubscriberEvent::BacklogPassed);
    assert_eq!(rig.finish(), ["EndReplays"]);
    assert!(!rig.recorded["a/+"].ends_with("replaying"));
}

#[test]
fn a_request_for_a_filter_that_has_just_been_added_waits_for_its_subscription() {
    let mut rig = Rig::new();
    rig.wanted = wanted("b", false);
    rig.connect(connack(false));
    rig.finish();
    rig.wanted = wanted("a/+", false);
    rig.handle(request(FetchPurpose::Resync));
    let log = rig.finish();
    assert_eq!(
        [&log[0], log.last().unwrap()],
        ["SUBSCRIBE a/+ Never", "Ok(0)"]
    );
}
