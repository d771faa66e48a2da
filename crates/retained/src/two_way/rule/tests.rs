use super::*;
use crate::BrokerScope;
use PairSide::{From, To};
use TopicDecision::{CopyFrom, DeleteAt, Equal, Leave, Report};

/// A topic from words: the value (`-` for none), and then the record, such as `copied=a` or `written`.
fn topic(text: &str) -> TopicAtBroker {
    let digest = |name: &str| Some(RetainedDigest::of(name.trim_matches('-').as_bytes()));
    let (mut words, mut record) = (text.split(' '), TwoWayState::default());
    let value = words.next().filter(|it| *it != "-").and_then(digest);
    for word in words {
        let (name, payload) = word.split_once('=').unwrap_or((word, ""));
        match name {
            "copied" => (record.origin, record.payload) = (RetainedOrigin::Bridge, digest(payload)),
            "sent" => {
                (record.origin, record.payload) = (RetainedOrigin::Forwarded, digest(payload));
            }
            "refused" => record.pending = digest(payload),
            "open" => (record.offer, record.pending) = (OfferState::Open, digest(payload)),
            "written" => record.is_written = true,
            "found" => record.predates_bridge = true,
            "hidden" => record.is_hidden = true,
            _ => panic!("{word}"),
        }
    }
    TopicAtBroker::new(value, record)
}

fn decision(from: &str, to: &str, facts: &str) -> TopicDecision {
    let has = |word: &str| facts.split(' ').any(|it| it == word);
    let counterpart = Counterpart {
        topic: 0,
        is_fetched: !has("one_way"),
        is_comparable: !(has("steps") || has("one_way")),
        ordered_by: has("ordered").then_some(From),
    };
    let scope = PairScope {
        brokers: BySide::new(|_| BrokerScope {
            has_lost_session: has("lost"),
            is_cut_off: has("cut_off"),
            restores: !has("no_restore"),
            ..BrokerScope::default()
        }),
        is_edited: has("edited"),
    };
    let topics = BySide::at(From, topic(from), topic(to));
    decide(&topics, counterpart, &scope)
}

#[test]
fn i44_each_topic_gets_the_decision_of_its_row() {
    let table = [
        // A first start.
        ("a", "a", "lost", Equal),
        ("a", "-", "lost", CopyFrom(From)),
        ("-", "a", "lost no_restore", CopyFrom(To)),
        ("a", "b", "lost", Report),
        ("a", "-", "lost cut_off", Report),
        ("a", "b", "lost ordered", CopyFrom(From)),
        // The route leads to another prefix or broker.
        ("a sent=a written", "b found", "edited", Report),
        ("- sent=- written", "b found", "", Report),
        ("a found", "b sent=b written", "ordered", CopyFrom(From)),
        // A change in a gap.
        ("b sent=a written", "a copied=a", "", CopyFrom(From)),
        ("b sent=a", "a copied=a", "", CopyFrom(From)),
        ("a sent=a", "b sent=a", "lost", CopyFrom(To)),
        ("a sent=a written", "b copied=a written", "", CopyFrom(To)),
        ("b copied=- written", "- sent=- written", "", CopyFrom(From)),
        // The copy returns with an older save.
        ("b sent=b written", "a copied=b", "", CopyFrom(From)),
        ("b sent=b written", "- copied=b", "", CopyFrom(From)),
        ("b sent=b written", "- copied=b hidden", "", Leave),
        ("b sent=b written", "- copied=b", "no_restore", Leave),
        ("- sent=- written", "a copied=-", "", DeleteAt(To)),
        // The writer lacks its message.
        ("- sent=a written", "a copied=a", "lost", CopyFrom(To)),
        ("- sent=a written", "a copied=a", "", Report),
        ("- sent=a", "a copied=a", "", Report),
        ("- sent=a written", "a copied=a", "lost no_restore", Leave),
        (
            "- sent=b written",
            "a copied=a open=b",
            "lost",
            CopyFrom(To),
        ),
        ("- sent=b written", "a copied=a refused=b", "lost", Report),
        (
            "b sent=b written",
            "c copied=a open=b written",
            "",
            CopyFrom(To),
        ),
        // Messages have crossed.
        ("b copied=b written", "a copied=a written", "", CopyFrom(To)),
        ("b written", "a written", "lost", CopyFrom(To)),
        ("a copied=a written", "b copied=b", "", CopyFrom(To)),
        // A refusal.
        ("b sent=b written", "a copied=a refused=b", "", Report),
        ("b sent=b written", "- refused=b", "", Report),
        ("c sent=b written", "a refused=b", "", CopyFrom(From)),
        // No route leads back.
        ("a sent=a written", "-", "one_way", Leave),
        ("a sent=a written", "-", "one_way lost", CopyFrom(From)),
        ("b sent=a written", "-", "one_way", CopyFrom(From)),
        ("a copied=a", "-", "one_way lost", Leave),
        // Steps change the payload, or drop the message.
        ("a sent=a written", "x copied=x", "steps", Leave),
        ("a sent=a written", "-", "steps", Leave),
        ("a sent=a written", "-", "steps edited", CopyFrom(From)),
        ("b sent=a written", "x copied=x", "steps", CopyFrom(From)),
    ];
    for (from, to, facts, expected) in table {
        assert_eq!(
            decision(from, to, facts),
            expected,
            "{from} | {to} | {facts}"
        );
    }
}
