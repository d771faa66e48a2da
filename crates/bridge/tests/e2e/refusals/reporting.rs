//! What the commands and the log report about refused messages.

use bridge_testkit::{
    Behaviour, Mosquitto, PublishReply, RawAck, RawAckKind, RawPacket, RawProperty, RawPublish,
    ReceivedPublish, ScriptedBroker, TestConfig,
};
use serde_json::Value;

use crate::fixture::{
    BridgeBuilder, DENYING, Fixture, SHORT_DEFERRAL, eventually, json_of, messages, publish,
    stdout_of,
};

/// Refuses two topics, with a reason string.
fn explaining() -> Behaviour {
    Behaviour::new().reply(|received: &ReceivedPublish| {
        let (code, why) = match received.publish.topic.as_str() {
            "denied" => (0x87, "ACL plant-7: no write"),
            "bad" => (0x99, "not JSON"),
            _ => return PublishReply::Accept,
        };
        let mut ack = RawAck::new(RawAckKind::PubAck, received.publish.id, code);
        ack.properties = vec![RawProperty::ReasonString(why.to_owned())];
        PublishReply::Packet(Box::new(RawPacket::Ack(ack)))
    })
}

fn letter<'a>(list: &'a Value, topic: &str) -> &'a Value {
    let letters = list["dead_letters"].as_array().unwrap();
    letters
        .iter()
        .find(|letter| letter["topic"] == topic)
        .unwrap()
}

#[tokio::test]
async fn the_commands_show_all_details_of_refused_messages() {
    let mut env = Fixture::scripted(explaining(), |config| config.binding(SHORT_DEFERRAL)).await;
    env.publish_to_the_queue(&["a", "denied", "bad", "b"]).await;
    env.uplink_mut().accept().await;
    env.until("both are given up", |ledger| ledger.dead_letters == 2)
        .await;
    // Add queued and deferred messages, which still wait when the bridge ends.
    env.bridge.stop().await;
    let longer = TestConfig::between(env.source.url(), env.uplink().url());
    env.installation.reconfigure(&longer);
    env.bridge.start_again().await;
    env.publish_to_the_queue(&["denied"]).await;
    env.uplink_mut().accept().await;
    env.until("it is deferred", |ledger| ledger.deferred == 1)
        .await;
    env.cut_uplink().await;
    env.publish(messages(&["c", "d"])).await;
    env.until("they are queued", |ledger| ledger.queued == 2)
        .await;
    env.bridge.kill().await;

    let status = json_of(&env.installation, "status DATA").await;
    assert_eq!(status["bridge"]["running"], false, "{status}");
    let binding = &status["bindings"][0];
    assert_eq!(
        (&binding["route"], &binding["binding"]),
        (&"all".into(), &"out@cloud@test".into())
    );
    for (view, entries) in [("queue", 2), ("deferred", 1), ("dead_letters", 2)] {
        assert_eq!(binding[view]["entries"], entries, "{status}");
    }
    let deferred = &binding["deferred"];
    assert!(
        deferred["first_refusal"].as_str() > deferred["oldest"].as_str(),
        "{status}"
    );

    let list = json_of(&env.installation, "dead-letters list DATA").await;
    assert_eq!(list["total"], 2, "{list}");
    for (topic, reason, code, why) in [
        ("denied", "not_authorized", 0x87, "ACL plant-7: no write"),
        ("bad", "payload_format_invalid", 0x99, "not JSON"),
    ] {
        let letter = letter(&list, topic);
        assert_eq!(letter["reason"], reason, "{letter}");
        assert_eq!(letter["code"], code, "{letter}");
        assert_eq!(letter["reason_string"], why, "{letter}");
        assert_eq!(letter["route"], "all", "{letter}");
        assert_eq!(letter["binding"], "out", "{letter}");
        assert_eq!(letter["session"], "plant", "{letter}");
        assert_eq!(letter["cause"], Value::Null, "{letter}");
        let attempts = letter["attempts"].as_u64().unwrap();
        let (began, latest) = (
            letter["first_refusal"].as_str(),
            letter["last_refusal"].as_str(),
        );
        if topic == "denied" {
            assert!(attempts >= 2 && began < latest, "{letter}");
        } else {
            assert!(attempts == 1 && began == latest, "{letter}");
        }
        assert!(letter["received"].as_str() <= began, "{letter}");

        let id = letter["message_id"].as_str().unwrap();
        let entry = letter["id"].as_str().unwrap();
        let whole = json_of(&env.installation, &format!("dead-letters show DATA {id}")).await;
        let whole = &whole["dead_letters"][0];
        for field in [
            "id",
            "reason",
            "code",
            "reason_string",
            "first_refusal",
            "attempts",
        ] {
            assert_eq!(whole[field], letter[field], "{whole}");
        }
        assert_eq!(whole["payload_text"], "x", "{whole}");
        let text = stdout_of(&env.installation, &format!("dead-letters show DATA {id}")).await;
        for fact in [
            id,
            entry,
            reason,
            why,
            "all/out",
            "from plant",
            topic,
            began.unwrap(),
            latest.unwrap(),
        ] {
            assert!(text.contains(fact), "{fact} is not in\n{text}");
        }
        assert!(text.contains(&format!("(0x{code:02x})")), "{text}");
        let command = format!("dead-letters list DATA --reason {reason} {topic}");
        let listed = stdout_of(&env.installation, &command).await;
        assert_eq!(listed.matches(entry).count(), 1, "{listed}");
        let command = format!("dead-letters show DATA {entry}");
        assert_eq!(stdout_of(&env.installation, &command).await, text);
    }
}

#[tokio::test]
async fn i26_the_log_names_a_refused_topic_once_per_binding_and_reason() {
    const TIMES: usize = 20;
    // The broker first refuses each topic with one code, and later with another one.
    let refusing = || {
        let refused = std::sync::Mutex::new(std::collections::HashMap::<String, usize>::new());
        Behaviour::new().reply(move |received: &ReceivedPublish| {
            let mut refused = refused.lock().unwrap();
            let times = refused.entry(received.publish.topic.clone()).or_default();
            *times += 1;
            PublishReply::Code(if *times <= TIMES / 2 { 0x99 } else { 0x83 })
        })
    };
    let source = Mosquitto::start().await;
    let one = ScriptedBroker::behaving(refusing()).await;
    let other = ScriptedBroker::behaving(refusing()).await;
    let urls = [("one", one.url()), ("other", other.url())];
    let builder = BridgeBuilder::fan_out(&source.url(), &urls, "").ready_at("full");
    let bridge = builder
        .process(|it| it.args(["--log-format", "json"]))
        .start()
        .await;
    let topics = ["t/1", "t/2"];
    let messages = (0..TIMES).flat_map(|_| topics.map(|topic| RawPublish::new(topic, "x")));
    publish(source.port(), messages).await;
    let all = u64::try_from(TIMES * topics.len()).unwrap();
    for binding in ["one", "other"] {
        let ledger = bridge.until_at(("all", binding), "all are refused", |ledger| {
            ledger.dead_letters == all
        });
        assert_eq!(ledger.await.received, all);
        let metrics = bridge.metrics().await;
        for reason in ["payload_format_invalid", "implementation_specific_error"] {
            let labels = [("binding", binding), ("reason", reason)];
            let counted = metrics.whole("bridge_queue_dead_lettered_total", &labels);
            assert_eq!(counted, Some(all / 2), "counters carry the rate");
        }
    }
    let log = bridge.output();
    let lines = log
        .lines()
        .filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let mut announced: Vec<String> = lines
        .filter(|fields| fields["event"] == "refused")
        .map(|fields| {
            let of = |name: &str| fields[name].as_str().unwrap().to_owned();
            [of("binding"), of("topic"), of("reason")].join(" ")
        })
        .collect();
    announced.sort();
    let mut expected = Vec::new();
    for binding in ["all/one", "all/other"] {
        for topic in topics {
            for reason in ["implementation_specific_error", "payload_format_invalid"] {
                expected.push(format!("{binding} {topic} {reason}"));
            }
        }
    }
    assert_eq!(announced, expected, "{log}");
}

#[tokio::test]
async fn i26_many_refusals_of_a_topic_are_one_line_of_the_log() {
    // A busy machine may queue a message before its refusal comes.
    let env = Fixture::to(Mosquitto::builder().acl(DENYING), |config| {
        config.binding(SHORT_DEFERRAL)
    })
    .await;
    env.until_live("all/out", 1).await;
    env.publish(messages(&["denied/1"; 20])).await;
    env.publish(messages(&["denied/2"])).await;
    env.until("all are given up", |it| it.dead_letters == 21)
        .await;
    let naming = |topic| {
        let log = env.stderr();
        log.lines()
            .filter(|line| line.contains("\"refused\"") && line.contains(topic))
            .count()
    };
    eventually("the last refusal is logged", || naming("denied/2") == 1).await;
    assert_eq!(naming("denied/1"), 1, "{}", env.output());
}
