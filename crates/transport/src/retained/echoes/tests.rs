use std::collections::VecDeque;

use bridge_core::{ManualClock, Name, REPAIR_PROPERTY, Subscription, Timestamp};

use super::*;

const REGULAR: ArrivalPath = ArrivalPath::Regular {
    replay: None,
    is_repeated: false,
    if_unchanged: None,
};
const SKIP_KNOWN: ReplayRule = ReplayRule {
    skips_forwarded: true,
    own_receivers: None,
    is_resync: false,
    cause: ReplayCause::Renewal,
};

fn value(payload: &'static str) -> Message {
    let mut message = Message::new(Topic::parse("a/1").unwrap(), payload);
    message.retain = true;
    message
}

fn binding(name: &str) -> Arc<[BindingKey]> {
    let name = Name::parse(name).unwrap();
    [BindingKey::new(name.clone(), name)].into()
}

fn two_way(filter: &str) -> DesiredSubscriptions {
    let filter = TopicFilter::parse(filter).unwrap();
    DesiredSubscriptions {
        paired: [filter.clone()].into(),
        ..vec![Subscription {
            filter,
            qos: QoS::AtLeastOnce,
            no_local: true,
        }]
        .into()
    }
}

fn ordered() -> DesiredSubscriptions {
    let mut wanted = two_way("a/#");
    wanted.subscriptions[0].no_local = false;
    (wanted.ordered, wanted.ordered_bindings) =
        (wanted.filters().into_iter().collect(), binding("back"));
    wanted
}

fn start(
    all: Arc<RetainedRecords>,
    client_id: &str,
    wanted: &DesiredSubscriptions,
) -> TwoWayTopics {
    let records = SessionRecords {
        all,
        session: 1,
        clock: Arc::new(ManualClock::new(Timestamp::from_millis(1))),
    };
    let mut topics = TwoWayTopics::new(records, client_id.to_owned(), false);
    topics.set_wanted(wanted);
    topics.connected();
    topics
}

fn session() -> TwoWayTopics {
    start(Arc::default(), "own", &two_way("a/#"))
}

impl TwoWayTopics {
    /// The next process, which has the same records.
    fn restarted(&self, wanted: &DesiredSubscriptions) -> Self {
        start(self.records.all.clone(), "own", wanted)
    }

    fn publish(&mut self, payload: &'static str, answer: Option<bool>) {
        let offer = self.offer(&mut value(payload)).unwrap();
        self.sending(offer);
        if let Some(is_accepted) = answer {
            self.answered(offer, is_accepted);
        }
    }

    fn subscribe(&mut self, rule: ReplayRule) {
        self.expect_replays(&"a/#".parse().unwrap(), rule);
    }

    /// Whether a binding gets the message. It settles at once.
    fn takes(&mut self, mut message: Message, arrival: ArrivalPath) -> bool {
        match self.receive(&mut message, arrival) {
            ForwardDecision::Echo | ForwardDecision::Compared => false,
            ForwardDecision::Known(replay) => replay.bindings.is_none_or(|it| !it.is_empty()),
            ForwardDecision::Forward(_, forwarded) => {
                if let Some(forwarded) = forwarded {
                    forwarded.follow(Receipt::NONE, false).settled();
                }
                true
            }
        }
    }

    fn takes_published<const N: usize>(&mut self, payloads: [&'static str; N]) -> [bool; N] {
        payloads.map(|payload| self.takes(value(payload), REGULAR))
    }

    fn takes_fetched(&mut self, payload: &'static str, rule: ReplayRule) -> bool {
        let replay = RetainedReplay::new(rule.own_receivers.clone(), QoS::AtLeastOnce);
        self.takes(value(payload), ArrivalPath::Fetched(replay, rule))
    }
}

fn restore() -> ReplayRule {
    ReplayRule {
        own_receivers: Some(binding("back")),
        ..ReplayRule::default()
    }
}

#[test]
fn i07_an_equal_payload_alone_drops_no_published_message() {
    let mut session = session();
    session.publish("on", Some(true));
    assert_eq!(
        session.takes_published(["on"]),
        [true],
        "no replay is expected"
    );
    session.subscribe(SKIP_KNOWN);
    assert_eq!(
        session.takes_published(["on", "on", "off", "on"]),
        [false, true, true, true]
    );
    session.subscribe(SKIP_KNOWN);
    session.end_replays();
    assert_eq!(
        session.takes_published(["on"]),
        [true],
        "the replays are over"
    );
}

#[test]
fn i07_several_offers_explain_only_their_own_payloads() {
    for (payload, is_new) in [("a", false), ("b", false), ("c", false), ("d", true)] {
        let mut session = session();
        session.takes_published(["a"]);
        session.subscribe(SKIP_KNOWN);
        session.publish("b", None);
        session.publish("c", None);
        let mut next = session.restarted(&two_way("a/#"));
        next.subscribe(SKIP_KNOWN);
        assert_eq!(next.takes_published([payload]), [is_new], "{payload}");
    }
}

#[test]
fn i07_neither_a_deletion_nor_another_topic_is_taken_for_a_replay() {
    let mut session = session();
    session.publish("", Some(true));
    session.subscribe(SKIP_KNOWN);
    assert_eq!(session.takes_published([""]), [true]);
    session.end_replays();
    session.publish("on", Some(true));
    session.expect_replays(&"b/#".parse().unwrap(), SKIP_KNOWN);
    assert_eq!(session.takes_published(["on"]), [true]);
}

#[test]
fn i08_a_replay_that_the_broker_repeats_is_left_out_again() {
    let mut session = session();
    session.publish("on", Some(true));
    session.subscribe(SKIP_KNOWN);
    let repeated = ArrivalPath::Regular {
        replay: None,
        is_repeated: true,
        if_unchanged: None,
    };
    assert!(!session.takes(value("on"), REGULAR) && !session.takes(value("on"), repeated));
    assert!(session.takes(value("on"), REGULAR));
}

#[test]
fn i08_each_subscribe_brings_a_replay_of_the_value_of_its_time() {
    let mut session = session();
    for payload in ["on", "off"] {
        session.publish(payload, Some(true));
        session.subscribe(SKIP_KNOWN);
    }
    session.publish("newest", Some(true));
    assert_eq!(
        session.takes_published(["on", "off", "off"]),
        [false, false, true]
    );
}

#[test]
fn i08_a_subscribe_that_has_brought_no_replay_takes_none_from_a_later_one() {
    let mut session = session();
    session.subscribe(SKIP_KNOWN);
    session.publish("on", Some(true));
    session.subscribe(SKIP_KNOWN);
    assert_eq!(session.takes_published(["on", "on"]), [false, true]);
    session.subscribe(SKIP_KNOWN);
    session.subscribe(restore());
    assert_eq!(session.takes_published(["on"]), [true]);
}

#[test]
fn i08_after_a_kill_at_any_moment_no_message_of_the_bridge_comes_back() {
    // Each case has the answers to "1", "2" and so on, and the payloads that the broker may have.
    let cases: [(&[Option<bool>], &[&str]); 4] = [
        (&[None], &["1"]),
        (&[Some(true), None], &["1", "2"]),
        (&[Some(true), Some(false)], &["1"]),
        (&[Some(true), None, None, None], &["1", "2", "3", "4"]),
    ];
    for (answers, at_broker) in cases {
        let mut killed = session();
        for (answer, payload) in answers.iter().zip(["1", "2", "3", "4"]) {
            killed.publish(payload, *answer);
        }
        for payload in at_broker {
            let mut session = killed.restarted(&two_way("#"));
            assert!(
                !session.takes_fetched(payload, ReplayRule::default()),
                "{answers:?}"
            );
            session.subscribe(ReplayRule::default());
            assert_eq!(session.takes_published([payload]), [false], "{answers:?}");
        }
    }
}

#[test]
fn i44_a_first_message_that_may_be_a_replay_crosses_only_after_the_replays_of_a_new_subscription() {
    let crosses = |session: &mut TwoWayTopics, payload| {
        let decision = session.receive(&mut value(payload), REGULAR);
        matches!(decision, ForwardDecision::Forward(None, _))
    };
    for (earlier, has_ended, expected) in [
        ("b/#", false, false),
        ("b/#", true, true),
        ("a/+", false, true),
    ] {
        let mut session = session();
        session.subscribe(ReplayRule {
            cause: ReplayCause::NewSubscription([earlier.parse().unwrap()].into()),
            ..SKIP_KNOWN
        });
        if has_ended {
            session.end_causes();
        }
        assert_eq!(
            crosses(&mut session, "on"),
            expected,
            "{earlier}, {has_ended}"
        );
        assert!(crosses(&mut session, "on"), "a SUBSCRIBE brings one replay");
    }
}

#[test]
fn i44_a_repair_without_its_comparison_is_not_published() {
    let mut repair = value("on");
    repair.properties.user_properties.push(REPAIR_PROPERTY, "1");
    let comparison = Repair::take_from(&mut repair).unwrap();
    assert!(!session().permits(&comparison, &repair.topic));
    assert_eq!(repair, value("on"));
    assert!(session().permits(&comparison, &"one/way".parse().unwrap()));
}

#[test]
fn a_forwarded_value_is_left_out_only_for_the_same_receivers() {
    let (mut session, mut other) = (session(), two_way("a/#"));
    session.takes_published(["on"]);
    assert!(!session.takes_fetched("on", SKIP_KNOWN));
    assert!(session.takes_fetched("on", ReplayRule::default()));
    other.audiences.insert("a/#".to_owned(), "new".to_owned());
    assert!(session.restarted(&other).takes_fetched("on", SKIP_KNOWN));
}

#[test]
fn i08_a_value_counts_as_forwarded_only_when_its_latest_arrival_has_settled() {
    let mut session = session();
    let [first, ..] = ["on", "off", "on"].map(|it| session.receive(&mut value(it), REGULAR));
    let ForwardDecision::Forward(_, Some(first)) = first else {
        panic!("{first:?}")
    };
    first.follow(Receipt::NONE, false).settled();
    assert!(session.takes_fetched("on", SKIP_KNOWN));
}

#[test]
fn i08_a_restore_takes_a_value_of_the_bridge_unless_a_newer_one_was_offered() {
    for (newer, is_taken) in [(None, true), (Some(false), false), (Some(true), false)] {
        let mut session = session();
        session.publish("on", Some(true));
        session.subscribe(restore());
        newer.inspect(|it| session.publish("off", Some(*it)));
        assert_eq!(session.takes_fetched("on", restore()), is_taken);
        assert_eq!(session.takes_published(["on"]), [is_taken]);
    }
}

#[test]
fn i08_the_backlog_of_a_retired_route_is_recorded_in_both_directions() {
    let active = two_way("a/#");
    let retired = DesiredSubscriptions {
        subscriptions: Vec::new(),
        ..active.clone()
    };
    let mut session = session().restarted(&retired);
    session.publish("off", Some(true));
    assert!(!session.restarted(&active).takes_fetched("off", SKIP_KNOWN));
    session.takes_published(["foreign"]);
    assert!(session.restarted(&active).takes_fetched("off", SKIP_KNOWN));
}

#[test]
fn i08_a_topic_that_was_one_way_for_a_while_has_no_old_record() {
    let mut session = session();
    session.takes_published(["on"]);
    (session.restarted(&DesiredSubscriptions::default())).takes_published(["off"]);
    assert!(session.takes_fetched("on", SKIP_KNOWN));
}

#[test]
fn a_copied_mark_or_that_of_another_bridge_makes_no_echo() {
    let [mut own, mut other] = ["own", "other"].map(|it| start(Arc::default(), it, &ordered()));
    let (mut request, mut response) = (value("request"), value("response"));
    own.offer(&mut request);
    response.properties = request.properties.clone();
    assert!(other.takes(request.clone(), REGULAR));
    assert!(!own.takes(request, REGULAR) && own.takes(response, REGULAR));
}

#[test]
fn i08_an_echo_amid_the_replays_of_an_ordered_route_does_not_go_back() {
    let mut session = start(Arc::default(), "own", &ordered());
    session.subscribe(restore());
    let mut message = value("on");
    session.offer(&mut message);
    assert!(!session.takes(message, REGULAR));
}

#[test]
fn without_a_complete_record_every_topic_is_contested() {
    let full = Arc::new(RetainedRecords::new(1));
    for topic in 0..2 {
        let key = RetainedKey { session: 2, topic };
        full.note(key, Timestamp::from_millis(1), Timestamp::from_millis(1));
    }
    let mut of_a_pair = start(Arc::default(), "own", &ordered());
    of_a_pair.has_foreign_records = true;
    for mut session in [of_a_pair, start(full, "own", &ordered())] {
        let mut message = value("on");
        session.offer(&mut message);
        assert!(session.takes(message, REGULAR));
    }
}

#[test]
fn i08_both_brokers_of_an_ordered_route_end_equal_in_any_interleaving() {
    for seed in 0..3_000_u32 {
        let mut bridge = start(Arc::default(), "own", &ordered());
        let (mut plant, mut hub) = (value(""), value(""));
        let [mut up, mut echoed, mut down] = [const { VecDeque::<Message>::new() }; 3];
        let mut sent = VecDeque::new();
        let steps = *blake3::hash(&seed.to_le_bytes()).as_bytes();
        for step in steps.into_iter().chain((0..4).cycle().take(160)) {
            let written = value(["", "on", "off"][usize::from(step / 7 % 3)]);
            match step % 7 {
                0 => sent.extend(up.pop_front().map(|mut message| {
                    let offer = bridge.offer(&mut message);
                    bridge.sending(offer.unwrap());
                    (message, offer)
                })),
                1 => echoed.extend(sent.pop_front().map(|(message, offer)| {
                    if let Some(offer) = offer {
                        bridge.answered(offer, true);
                    }
                    hub.clone_from(&message);
                    message
                })),
                2 => down.extend(
                    echoed
                        .pop_front()
                        .filter(|it| bridge.takes(it.clone(), REGULAR)),
                ),
                3 => plant = down.pop_front().unwrap_or(plant),
                4 => {
                    plant = written.clone();
                    up.push_back(written);
                }
                5 => sent.push_front((written, None)),
                _ => bridge = bridge.restarted(&ordered()),
            }
        }
        assert_eq!(plant.payload, hub.payload, "seed {seed}");
    }
}

#[test]
fn the_next_process_knows_the_replay_of_a_message_that_was_replaced_while_replays_were_due() {
    let mut topics = session();
    topics.publish("on", Some(true));
    topics.subscribe(SKIP_KNOWN);
    topics.publish("off", Some(true));
    let mut next = topics.restarted(&two_way("a/#"));
    next.subscribe(SKIP_KNOWN);
    assert_eq!(next.takes_published(["on"]), [false]);

    // When the replays are over, the old payload can only come from a client.
    topics.end_replays();
    assert!(!topics.takes_fetched("off", SKIP_KNOWN));
    assert!(topics.takes_fetched("on", SKIP_KNOWN));
}

#[test]
fn a_restore_does_not_get_the_replay_of_a_message_that_was_published_after_its_request() {
    let mut topics = session();
    topics.subscribe(restore());
    topics.publish("on", Some(true));
    topics.subscribe(SKIP_KNOWN);
    assert_eq!(topics.takes_published(["on"]), [false]);
}
