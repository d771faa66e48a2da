//! The judge on histories that are written by hand.

use std::ops::Range;

use super::*;
use crate::chaos::history::{
    DENIED_TOPIC, ExportedLetter, ObservedMessage, PublishRecord, SourceTransfer, StatusSample,
    digest, payload,
};
use crate::chaos::profile::Node;

const SECONDS: usize = 60;

fn second(number: usize) -> Duration {
    Duration::from_secs(number as u64)
}

/// Judges a minute in which each message is delivered at once, after `change`. One message is
/// published each second, unless the scenario has another rate.
fn judged(scenario: &str, change: impl FnOnce(&mut RunHistory)) -> Judgement {
    let plan: ChaosPlan = format!("rate 1/s\n{scenario}").parse().unwrap();
    let messages = SECONDS * plan.rate as usize;
    let mut history = RunHistory {
        faults: plan.faults.clone(),
        ..RunHistory::default()
    };
    history.recovered = Some(history.end_of_faults());
    history.server(Node::Plant).reference = Some((0..messages).collect());
    for number in 0..messages {
        let (at, payload) = (second(number) / plan.rate, payload(number, 0));
        history
            .trail
            .insert(("up/cloud".to_owned(), digest(&payload)));
        let receipt = ObservedMessage {
            at: Some(at),
            topic: "site/a".to_owned(),
            payload: payload.clone(),
        };
        history.server(Node::Cloud).receipts.push(receipt);
        let sent = PublishRecord {
            at,
            topic: "a".to_owned(),
            payload,
            retain: false,
            acknowledged: true,
        };
        history.server(Node::Plant).published.push(sent);
    }
    change(&mut history);
    judge(&plan, &history)
}

fn failures(scenario: &str, change: impl FnOnce(&mut RunHistory)) -> Vec<Anomaly> {
    judged(scenario, change).failures.into_keys().collect()
}

fn receipts(history: &mut RunHistory) -> &mut Vec<ObservedMessage> {
    &mut history.server(Node::Cloud).receipts
}

/// The bridge never delivers the messages `lost`, and the plain subscriber never gets `missed`.
fn lose(lost: Range<usize>, missed: Range<usize>) -> impl Fn(&mut RunHistory) {
    move |history| {
        receipts(history).drain(lost.clone());
        let reference = history.server(Node::Plant).reference.as_mut().unwrap();
        reference.retain(|number| !missed.contains(number));
    }
}

/// These messages arrive again at the end. Each has passed the line from the source like `transfer`.
fn repeat_all(numbers: Range<usize>, transfer: SourceTransfer) -> impl Fn(&mut RunHistory) {
    move |history| {
        for number in numbers.clone() {
            let mut copy = receipts(history)[number].clone();
            copy.at = Some(second(SECONDS));
            receipts(history).push(copy);
            let transfers = &mut history.server(Node::Plant).transfers;
            transfers.insert(number, transfer.clone());
        }
    }
}

fn transfer(sent: &[usize], acknowledged: usize) -> SourceTransfer {
    SourceTransfer {
        sent: sent.iter().copied().map(second).collect(),
        acknowledged: Some(second(acknowledged)),
        acknowledged_by_first_session: Some(second(acknowledged)),
    }
}

fn status(at: usize, conditions: &[&str]) -> StatusSample {
    let condition = |kind: &&str| ((*kind).to_owned(), Duration::ZERO);
    StatusSample {
        at: second(at),
        bridge: Node::Bridge,
        conditions: conditions.iter().map(condition).collect(),
    }
}

#[test]
fn a_perfect_history_needs_no_exception() {
    let judgement = judged("", |_| {});
    assert!(judgement.passed(), "{judgement}");
    assert_eq!(judgement.exceptions, ExceptionCounts::default());
}

#[test]
fn a_loss_is_excused_only_if_the_plain_subscriber_of_a_stock_source_had_one_at_that_time() {
    let exceptions = judged("", lose(30..31, 30..31)).exceptions;
    assert_eq!(exceptions.uses(Exception::SourceQueueOverflow), 1);
    assert_eq!(failures("", lose(30..31, 40..41)), [Anomaly::Lost]);
    for scenario in ["source prepared", "expect no loss"] {
        assert_eq!(failures(scenario, lose(30..31, 30..31)), [Anomaly::Lost]);
    }
}

#[test]
fn the_bridge_may_lose_other_messages_than_the_plain_subscriber_but_not_more() {
    let rate = "rate 100/s";
    assert_eq!(failures(rate, lose(3_000..3_100, 3_050..3_150)), []);
    assert_eq!(
        failures(rate, lose(3_000..3_101, 3_050..3_150)),
        [Anomaly::Lost]
    );
}

#[test]
fn the_report_names_the_fault_that_explains_more_losses_than_the_plain_subscriber_had() {
    let silence = "source prepared\nat 30s for 0s half-open plant";
    let scenario = format!("{silence}\nat 36s for 1s kill plant");
    let judgement = judged(&scenario, lose(30..38, 36..38));
    assert!(judgement.passed(), "{judgement}");
    let explanation = "up/cloud: `at 30.0s for 0.0s half-open plant` explains 6 losses";
    assert!(judgement.to_string().contains(explanation), "{judgement}");

    assert_eq!(failures(&scenario, lose(29..38, 36..38)), [Anomaly::Lost]);
    let late_kill = format!("{silence}\nat 50s for 1s kill plant");
    assert_eq!(failures(&late_kill, lose(30..31, 50..52)), [Anomaly::Lost]);
}

#[test]
fn a_line_that_flaps_explains_only_the_losses_just_before_a_kill_of_the_source() {
    let kill = "at 36s for 1s kill plant";
    let scenario = format!("source prepared\nat 10s for 30s flap plant 2000ms\n{kill}");
    assert_eq!(failures(&scenario, lose(34..35, 0..0)), []);
    assert_eq!(failures(&scenario, lose(32..33, 0..0)), [Anomaly::Lost]);
    assert_eq!(failures(kill, lose(34..35, 0..0)), [Anomaly::Lost]);
}

#[test]
fn a_silent_database_explains_only_the_losses_between_its_start_and_a_prompt_kill_of_the_source() {
    let scenario = |kill| {
        format!(
            "profile replicas\nsource prepared\nat 20s for 0s half-open database\nat {kill}s for 1s kill plant"
        )
    };
    assert_eq!(failures(&scenario(24), lose(21..24, 0..0)), []);
    assert_eq!(failures(&scenario(24), lose(18..24, 0..0)), [Anomaly::Lost]);
    assert_eq!(failures(&scenario(30), lose(26..29, 0..0)), [Anomaly::Lost]);
}

#[test]
fn a_plain_subscriber_without_any_message_excuses_losses_only_after_a_kill() {
    assert_eq!(failures("", lose(30..31, 0..SECONDS)), [Anomaly::Lost]);
    let kill = "at 35s for 1s kill plant";
    assert_eq!(failures(kill, lose(30..31, 0..SECONDS)), []);
}

#[test]
fn a_message_that_no_client_can_receive_explains_losses_only_if_the_plain_subscriber_has_missed_it()
{
    let scenario = |size| {
        format!(
            "source stock\nat 10s for 30s narrow plant 512kbit/s\nat 10s for 30s flap plant 1200ms\n\
             at 12s for 0s large plant {size}kB"
        )
    };
    assert_eq!(failures(&scenario(250), lose(25..40, 12..13)), []);
    for (size, lost, missed) in [
        (250, 25..40, 0..0),
        (30, 25..40, 12..13),
        (250, 25..42, 12..13),
    ] {
        assert_eq!(
            failures(&scenario(size), lose(lost, missed)),
            [Anomaly::Lost]
        );
    }
}

#[test]
fn a_large_message_on_a_slow_network_explains_the_losses_behind_it_at_a_kill_of_the_source() {
    let scenario = |size| {
        format!(
            "source prepared\nat 20s for 30s narrow plant 64kbit/s\n\
             at 21s for 0s large plant {size}kB\nat 27s for 1s kill plant"
        )
    };
    assert_eq!(failures(&scenario(250), lose(22..27, 0..0)), []);
    assert_eq!(
        failures(&scenario(250), lose(20..27, 0..0)),
        [Anomaly::Lost]
    );
    assert_eq!(failures(&scenario(30), lose(22..27, 0..0)), [Anomaly::Lost]);
}

#[test]
fn nothing_excuses_the_loss_of_a_message_that_the_bridge_has_acknowledged() {
    let found = failures("at 30s for 1s kill plant", |history| {
        lose(30..31, 30..31)(history);
        let transfers = &mut history.server(Node::Plant).transfers;
        transfers.insert(30, transfer(&[30], 30));
    });
    assert_eq!(found, [Anomaly::Lost]);
}

#[test]
fn the_second_session_of_a_move_acknowledges_only_for_the_route_that_moves() {
    let unexcused = |acknowledged_by_first_session| {
        let judgement = judged("profile fan-out", |history| {
            let sent = history.server(Node::Plant).published.clone();
            for (number, sent) in sent.into_iter().enumerate() {
                for prefix in ["copy", "events"] {
                    if (number, prefix) != (30, "events") {
                        history.server(Node::Mirror).receipts.push(ObservedMessage {
                            at: Some(sent.at),
                            topic: format!("{prefix}/a"),
                            payload: sent.payload.clone(),
                        });
                    }
                }
            }
            let plant = history.server(Node::Plant);
            plant.reference.as_mut().unwrap().remove(&30);
            let transfer = SourceTransfer {
                acknowledged_by_first_session,
                ..transfer(&[30], 30)
            };
            plant.transfers.insert(30, transfer);
        });
        judgement.failures.contains_key(&Anomaly::Lost)
    };
    assert!(!unexcused(None));
    assert!(unexcused(Some(second(30))));
}

#[test]
fn a_store_that_hangs_excuses_no_loss_no_delay_and_no_failed_stop() {
    let scenario = "profile replicas\nat 1s for 0s half-open database";
    let found = failures(scenario, |history| {
        lose(30..31, 0..0)(history);
        history.statuses.push(status(50, &["store_failing"]));
        history.recovered = None;
        let incident = "the bridge has stopped with exit status: 1";
        history.incidents.push(incident.to_owned());
    });
    assert_eq!(found, [Anomaly::Lost, Anomaly::Slow, Anomaly::Malfunction]);
}

#[test]
fn the_end_of_a_bridge_explains_one_window_of_copies_and_what_the_source_has_sent_again() {
    for fault in [
        "at 30s for 1s kill bridge",
        "at 30s for 1s stop bridge",
        "profile replicas\nat 30s for 1s halt bridge",
        "profile replicas\nat 30s for 1s cut database",
    ] {
        let scenario = format!("rate 100/s\n{fault}");
        let found = |numbers, transfer| failures(&scenario, repeat_all(numbers, transfer));
        assert_eq!(found(2_870..2_890, transfer(&[28], 29)), [], "{fault}");
        let one_more = found(2_869..2_890, transfer(&[28], 29));
        assert_eq!(one_more, [Anomaly::Doubled], "{fault}");
        assert_eq!(found(2_850..3_000, transfer(&[28, 31], 31)), [], "{fault}");
    }
}

#[test]
fn a_cut_of_the_source_explains_a_copy_of_each_message_that_the_source_repeats() {
    let found = |node, sent: &[usize], copies: usize| {
        let scenario = format!(
            "profile replicas\nrate 100/s\n\
             at 20s for 11s narrow database 64kbit/s\nat 30s for 1s cut {node}"
        );
        failures(&scenario, |history| {
            (0..copies).for_each(|_| repeat_all(2_500..3_000, transfer(sent, 31))(history));
        })
    };
    assert_eq!(found("plant", &[25, 31], 1), []);
    assert_eq!(found("plant", &[25, 31], 2), [Anomaly::Doubled]);
    assert_eq!(found("plant", &[25], 1), [Anomaly::Doubled]);
    assert_eq!(found("plant", &[25, 26], 1), [Anomaly::Doubled]);
    assert_eq!(found("cloud", &[25, 31], 1), [Anomaly::Doubled]);
}

#[test]
fn the_repeats_of_a_source_use_up_the_window_of_copies_that_its_cut_explains() {
    let scenario = "profile replicas\nrate 100/s\n\
                    at 20s for 11s narrow database 64kbit/s\nat 30s for 1s cut plant";
    let found = failures(scenario, |history| {
        repeat_all(2_500..2_800, transfer(&[25, 31], 31))(history);
        repeat_all(2_800..2_801, transfer(&[28], 31))(history);
    });
    assert_eq!(found, [Anomaly::Doubled]);
}

#[test]
fn only_a_kill_explains_copies_of_acknowledged_messages_and_only_of_the_last_second() {
    let found = |kind, numbers| {
        let scenario = format!("rate 100/s\nat 30s for 1s {kind} bridge");
        failures(&scenario, repeat_all(numbers, transfer(&[10], 10)))
    };
    assert_eq!(found("kill", 2_900..3_000), []);
    assert_eq!(found("kill", 2_850..3_000), [Anomaly::Doubled]);
    assert_eq!(found("stop", 2_900..3_000), [Anomaly::Doubled]);
}

#[test]
fn a_broker_that_has_lost_its_data_explains_few_replays() {
    let replay = |copies| {
        move |history: &mut RunHistory| {
            history.server(Node::Plant).published[4].retain = true;
            let retained = &mut history.server(Node::Cloud).retained;
            retained.insert("site/a".to_owned(), payload(4, 0));
            (0..copies).for_each(|_| repeat_all(4..5, transfer(&[4], 4))(history));
        }
    };
    let kill = "at 30s for 1s kill cloud";
    assert_eq!(failures(kill, replay(2)), []);
    // The lost connection explains two more copies.
    assert_eq!(failures(kill, replay(5)), [Anomaly::Doubled]);
}

#[test]
fn only_a_fault_soon_after_the_kill_of_a_destination_interrupts_its_restore() {
    let unrestored = |history: &mut RunHistory| {
        let source = history.server(Node::Plant);
        source.published[4].retain = true;
        source.retained.insert("a".to_owned(), payload(4, 0));
    };
    let cut_at = |second| format!("at 10s for 1s kill cloud\nat {second}s for 1s cut cloud");
    assert_eq!(failures(&cut_at(12), unrestored), []);
    assert_eq!(
        failures(&cut_at(40), unrestored),
        [Anomaly::WrongRetainedValue]
    );
}

#[test]
fn a_kill_explains_only_the_last_seconds_of_the_trail() {
    let forget = |number, has_times: bool| {
        move |history: &mut RunHistory| {
            let record = ("up/cloud".to_owned(), digest(&payload(number, 0)));
            history.trail.remove(&record);
            receipts(history)[number].at.take_if(|_| !has_times);
            let transfers = &mut history.server(Node::Plant).transfers;
            transfers.insert(number, transfer(&[number], number));
            history.statuses = (0..SECONDS).map(|at| status(at, &[])).collect();
        }
    };
    let kill = "at 30s for 1s kill bridge";
    for has_times in [true, false] {
        assert_eq!(failures(kill, forget(29, has_times)), []);
        assert_eq!(failures(kill, forget(10, has_times)), [Anomaly::NotInTrail]);
    }
    let stop =
        |cut| format!("profile replicas\nat 30s for 9s stop bridge\nat {cut}s for 1s cut database");
    assert_eq!(failures(&stop(31), forget(29, true)), []);
    assert_eq!(failures(&stop(35), forget(29, true)), [Anomaly::NotInTrail]);
    let narrow = format!("at 5s for 25s narrow cloud 64kbit/s\n{kill}");
    assert_eq!(failures(&narrow, forget(10, true)), [Anomaly::NotInTrail]);

    let arrives_again_at = |at| {
        let found = failures(&format!("at 10s for 19s stop cloud\n{kill}"), |history| {
            forget(10, true)(history);
            let mut again = receipts(history)[10].clone();
            again.at = Some(second(at));
            receipts(history).insert(at + 1, again);
        });
        found.contains(&Anomaly::NotInTrail)
    };
    assert!(!arrives_again_at(29) && arrives_again_at(33));
}

#[test]
fn an_acl_explains_no_other_order_before_it_denies() {
    let swap = |history: &mut RunHistory| {
        history.server(Node::Plant).published[30].topic = DENIED_TOPIC.to_owned();
        receipts(history)[30].topic = format!("site/{DENIED_TOPIC}");
        receipts(history).swap(30, 31);
    };
    assert_eq!(failures("at 25s for 9s deny cloud", swap), []);
    assert_eq!(
        failures("at 40s for 9s deny cloud", swap),
        [Anomaly::Reordered]
    );
}

#[test]
fn a_scenario_can_demand_a_quicker_recovery() {
    let late = |history: &mut RunHistory| history.recovered = Some(second(11));
    assert_eq!(failures("", late), []);
    assert_eq!(
        failures("expect recovery within 10s", late),
        [Anomaly::Slow]
    );
}

#[test]
fn a_kill_explains_few_copies_and_only_of_recent_messages() {
    let repeat = |number: usize, copies| {
        move |history: &mut RunHistory| {
            let copy = ObservedMessage {
                at: Some(second(60)),
                ..receipts(history)[number].clone()
            };
            receipts(history).extend(vec![copy; copies]);
        }
    };
    let kill = "at 30s for 1s kill bridge";
    assert_eq!(failures(kill, repeat(30, 2)), []);
    for (number, copies) in [(30, 3), (20, 1), (40, 1)] {
        assert_eq!(failures(kill, repeat(number, copies)), [Anomaly::Doubled]);
    }
}

#[test]
fn a_cut_explains_no_other_order_within_a_topic() {
    let swap = |history: &mut RunHistory| receipts(history).swap(30, 31);
    assert_eq!(
        failures("at 30s for 1s cut cloud", swap),
        [Anomaly::Reordered]
    );
}

#[test]
fn a_wrong_topic_a_wrong_payload_and_an_echo_are_misdelivered() {
    let both = [Anomaly::Lost, Anomaly::Misdelivered];
    assert_eq!(
        failures("", |history| receipts(history)[3].topic.push('x')),
        both
    );
    assert_eq!(
        failures("", |history| receipts(history)[3].payload.push('x')),
        both
    );
    let echo = |history: &mut RunHistory| {
        let own = ObservedMessage {
            topic: "a".to_owned(),
            ..receipts(history)[3].clone()
        };
        history.server(Node::Plant).receipts = vec![own; 2];
    };
    assert_eq!(failures("", echo), [Anomaly::Misdelivered]);
}

#[test]
fn an_acl_explains_no_dead_letter_of_a_permitted_topic() {
    let [route, binding, reason] = ["up", "cloud", "not_authorized"].map(str::to_owned);
    let letter = ExportedLetter {
        route,
        binding,
        reason,
        number: Some(3),
    };
    let found = failures("at 1s for 9s deny cloud", |history| {
        history.dead_letters.push(letter);
    });
    assert_eq!(found, [Anomaly::DeadLettered]);
}

#[test]
fn an_older_retained_message_and_a_gap_in_the_trail_fail() {
    let stale = |history: &mut RunHistory| {
        history.server(Node::Plant).published[4].retain = true;
        history
            .server(Node::Cloud)
            .retained
            .insert("site/a".to_owned(), payload(3, 0));
    };
    assert_eq!(failures("", stale), [Anomaly::WrongRetainedValue]);
    assert_eq!(
        failures("", |history| drop(history.trail.pop_first())),
        [Anomaly::NotInTrail]
    );
}

#[test]
fn an_outage_has_to_be_reported_and_a_slow_recovery_announced() {
    let outage = "at 1s for 20s cut cloud";
    let announce = |wait| {
        move |history: &mut RunHistory| {
            let conditions = vec![("destination_down".to_owned(), second(wait))];
            history.statuses.push(StatusSample {
                at: second(20),
                bridge: Node::Bridge,
                conditions,
            });
            history.recovered = Some(second(80));
        }
    };
    assert_eq!(failures(outage, |_| {}), [Anomaly::Unreported]);
    assert_eq!(failures(outage, announce(1)), [Anomaly::Slow]);
    assert_eq!(failures(outage, announce(59)), []);
    let flapping = "at 1s for 20s flap cloud 2000ms";
    assert_eq!(failures(flapping, announce(59)), [Anomaly::Slow]);
}

#[test]
fn an_outage_behind_a_silent_line_has_to_be_reported_once_the_pause_ends() {
    let is_unreported = |plan: &str| failures(plan, |_| {}).contains(&Anomaly::Unreported);
    let (silence, outage) = ("at 1s for 0s half-open cloud", "at 2s for 20s cut cloud");
    let (long, short) = ("at 0s for 22s pause bridge", "at 0s for 3s pause bridge");
    assert!(!is_unreported(&format!("{long}\n{silence}\n{outage}")));
    assert!(is_unreported(&format!("{short}\n{silence}\n{outage}")));
    assert!(is_unreported(&format!("{long}\n{outage}")));
    let halt = "at 2s for 20s halt cloud";
    assert!(!is_unreported(&format!("{long}\n{halt}")));
    assert!(is_unreported(&format!("{short}\n{halt}")));
    assert!(is_unreported(&format!(
        "{halt}\nat 3s for 19s pause bridge"
    )));
}

#[test]
fn an_outage_that_only_a_request_shows_has_to_be_reported_once_the_pause_ends() {
    for profile in ["http", "s3"] {
        let is_unreported = |pause: &str| {
            let plan = format!("profile {profile}\n{pause}\nat 2s for 20s cut cloud");
            failures(&plan, |_| {}).contains(&Anomaly::Unreported)
        };
        assert!(!is_unreported("at 0s for 22s pause bridge"), "{profile}");
        assert!(is_unreported("at 0s for 3s pause bridge"), "{profile}");
        assert!(is_unreported("at 3s for 19s pause bridge"), "{profile}");
    }
}

#[test]
fn a_message_that_is_published_and_delivered_during_a_pause_is_a_failure() {
    let paused = |until, resumed| {
        move |history: &mut RunHistory| {
            history.pauses.push(second(10)..second(until));
            for receipt in &mut receipts(history)[11..resumed] {
                receipt.at = Some(second(resumed));
            }
        }
    };
    let scenario = "at 10s for 10s pause bridge";
    assert_eq!(failures(scenario, paused(20, 20)), []);
    assert_eq!(failures(scenario, paused(20, 18)), [Anomaly::PauseIgnored]);
}

#[test]
fn a_move_excuses_only_duplicates_of_its_own_time() {
    let scenario = "at 10s for 10s move bridge";
    let repeat = |numbers| repeat_all(numbers, SourceTransfer::default());
    assert_eq!(failures(scenario, repeat(10..20)), []);
    assert_eq!(failures(scenario, repeat(2..3)), [Anomaly::Doubled]);
    assert_eq!(failures(scenario, repeat(30..31)), [Anomaly::Doubled]);
}

#[test]
fn a_successor_may_pass_the_old_queue_but_that_queue_keeps_its_order() {
    let backlog = |numbers: [usize; 2]| {
        move |history: &mut RunHistory| {
            let late = numbers.map(|number| receipts(history)[number].clone());
            receipts(history).drain(5..7);
            for (number, mut receipt) in numbers.into_iter().zip(late) {
                receipt.at = Some(second(SECONDS));
                receipts(history).push(receipt);
                let transfers = &mut history.server(Node::Plant).transfers;
                transfers.insert(number, transfer(&[number], number));
            }
        }
    };
    let scenario = "at 10s for 10s replace bridge";
    assert_eq!(failures(scenario, backlog([5, 6])), []);
    assert_eq!(failures(scenario, backlog([6, 5])), [Anomaly::Reordered]);
}

#[test]
fn the_old_queue_of_a_change_keeps_only_the_order_of_each_topic_at_rabbitmq() {
    let swapped_backlog = |topic: &'static str| {
        move |history: &mut RunHistory| {
            history.server(Node::Plant).published[6].topic = topic.to_owned();
            receipts(history)[6].topic = format!("site/{topic}");
            let late: Vec<_> = receipts(history).drain(5..7).rev().collect();
            receipts(history).extend(late);
            for receipt in receipts(history) {
                receipt.at = None;
            }
            let transfers = [5, 6].map(|number| (number, transfer(&[number], number)));
            history.server(Node::Plant).transfers.extend(transfers);
        }
    };
    let scenario = "profile amqp\nat 10s for 10s replace bridge";
    assert_eq!(failures(scenario, swapped_backlog("b")), []);
    assert_eq!(
        failures(scenario, swapped_backlog("a")),
        [Anomaly::Reordered]
    );
}

#[test]
fn a_silent_line_to_rabbitmq_explains_another_order_only_with_a_restart_of_the_bridge() {
    let swap = |late: usize| {
        move |history: &mut RunHistory| {
            let mut published = history.server(Node::Plant).published.clone();
            for sent in &mut published {
                sent.topic = "b".to_owned();
            }
            let mut down = receipts(history).clone();
            for receipt in &mut down {
                receipt.topic = "down/b".to_owned();
                let record = ("down/plant".to_owned(), digest(&receipt.payload));
                history.trail.insert(record);
            }
            down.swap(late, late + 1);
            history.server(Node::Cloud).published = published;
            history.server(Node::Plant).receipts = down;
        }
    };
    let silence = "profile amqp\nat 30s for 0s half-open cloud";
    let restart = format!("{silence}\nat 35s for 1s kill bridge");
    assert_eq!(failures(&restart, swap(32)), []);
    assert_eq!(failures(&restart, swap(5)), [Anomaly::Reordered]);
    assert_eq!(failures(silence, swap(32)), [Anomaly::Reordered]);
}

#[test]
fn only_a_long_backlog_with_strict_order_gets_more_time() {
    for (profile, length, expected) in [
        ("amqp", 180, &[][..]),
        ("amqp", 60, &[Anomaly::Slow]),
        ("redis", 180, &[Anomaly::Slow]),
    ] {
        let scenario = format!("profile {profile}\nat 0s for {length}s narrow cloud 64kbit/s");
        let late = |history: &mut RunHistory| history.recovered = Some(second(length + 100));
        assert_eq!(failures(&scenario, late), expected, "{scenario}");
    }
}
