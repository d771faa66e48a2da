//! Runs one world from its start to the judgement.

mod group;

use std::time::Duration;

use bridge_testkit::ExceptionCounts;
use bridge_testkit::codec::RawPublish;
use tokio::time::Instant;

use crate::bridge::{Bridge, OTHER_FILTER, RETRY_INTERVAL};
use crate::broker::{Policy, Quota};
use crate::judge::{self, Finding, Times};
use crate::machine;
use crate::network::{Direction, Reach};
use crate::operator::{Operator, attend};
use crate::plan::{BEFORE, Bottleneck, Fault, MemberFault, Plan, SOURCE, Trouble};
use crate::surroundings::Surroundings;

/// How long a world stays quiet before it is judged. Most of its CPU time goes to idle timers, so this
/// is no longer than the bridge may need.
const QUIET: Duration = Duration::from_secs(300);
/// The same if the windows of deferred messages have to end.
const LONG_QUIET: Duration = Duration::from_secs(1800);
/// The same for a world under load or with changes.
const SHORT_QUIET: Duration = Duration::from_secs(60);
/// The time between two messages that are sent after the faults.
const PACE: Duration = Duration::from_secs(30);

/// The result of a world.
#[derive(Debug)]
pub struct WorldOutcome {
    /// The broken promises that have no excuse.
    pub findings: Vec<Finding>,
    /// The exceptions that have excused the others.
    pub exceptions: ExceptionCounts,
    /// The duration in virtual time.
    pub lasted: Duration,
    /// The digest of all events.
    pub digest: u64,
}

/// Runs a world and judges it. It needs a new thread that has run nothing else.
pub fn run(plan: &Plan, shown: bool) -> std::io::Result<WorldOutcome> {
    machine::seed(plan.seed);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()?;
    Ok(runtime.block_on(run_world(plan, shown)))
}

async fn run_world(plan: &Plan, shown: bool) -> WorldOutcome {
    machine::follow_virtual_time();
    let around = Surroundings::new(plan, shown);
    if let Some(group) = plan.group {
        return group::run_world(plan, group, &around).await;
    }
    let instances = 0..1 + u32::from(plan.pair || plan.spare);
    let mut bridges: Vec<_> = instances
        .map(|instance| Bridge::new(plan, &around, instance))
        .collect();
    for bridge in &mut bridges {
        bridge.start().await;
    }
    attend(&mut bridges, Instant::now() + BEFORE).await;
    let start = Instant::now();
    bridges.iter_mut().for_each(Bridge::count_writes_from_now);
    let mut operator = Operator::new(plan, around.trace.clone());
    tokio::join!(
        around.publish(plan, start),
        around.publish_back(plan, start),
        around.disturb(plan, start, &mut bridges, &mut operator)
    );
    around.note(format_args!("all faults have ended"));
    let times = Times {
        begun: start,
        mended: Instant::now(),
    };
    if plan.two_way.is_some() {
        attend(&mut bridges, Instant::now() + RETRY_INTERVAL + SHORT_QUIET).await;
        for bridge in &bridges {
            bridge.redrive_all();
        }
        attend(&mut bridges, Instant::now() + SHORT_QUIET).await;
        let findings = judge::judge_two_way(plan, &bridges, &around, times);
        return WorldOutcome::new(findings, &around, start);
    }
    let mut pace = PACE;
    if plan.changes.is_some() {
        operator.follow_advice(&mut bridges).await;
        pace = Duration::ZERO;
    }
    for number in plan.witnesses() {
        around.publish_one(&RawPublish::new(
            plan.witness_topic(number),
            number.to_string(),
        ));
        attend(&mut bridges, Instant::now() + pace).await;
    }
    if plan.meters.as_ref().is_some_and(|meters| meters.retires) {
        for bridge in &mut bridges {
            bridge.retire_routes().await;
        }
    }
    let is_short = plan
        .bottleneck
        .is_some_and(|it| it != Bottleneck::ClosesAtSize)
        || plan.changes.is_some();
    let quiet = if is_short {
        SHORT_QUIET
    } else if plan.refuses_for_good() {
        LONG_QUIET
    } else {
        QUIET
    };
    attend(&mut bridges, Instant::now() + quiet).await;
    let mut findings = match &bridges[..] {
        _ if plan.has_states() => judge::judge_states(plan, &around),
        _ if plan.has_equal_payloads() => judge::judge_count(plan, &around),
        all if plan.meters.is_some() => judge::judge_meters(plan, all, &around),
        all if plan.has_steps => judge::judge_steps(plan, all, &around).await,
        all if plan.changes.is_some() => judge::judge_changes(plan, &operator, all, &around, times),
        [bridge] if plan.server.is_some() => {
            judge::judge_server(plan, bridge, &around, times).await
        }
        [bridge] => judge::judge(plan, bridge, &around, times).await,
        pair => judge::judge_pair(plan, pair, &around, times).await,
    };
    findings.extend(judge::judge_way_back(plan, &bridges, &around, times).await);
    WorldOutcome::new(findings, &around, start)
}

impl WorldOutcome {
    fn new(mut findings: Vec<Finding>, around: &Surroundings, start: Instant) -> Self {
        let mut exceptions = ExceptionCounts::default();
        for exception in findings.iter().filter_map(|finding| finding.excuse) {
            exceptions.add(exception, 1);
        }
        findings.retain(|finding| finding.excuse.is_none());
        Self {
            findings,
            exceptions,
            lasted: BEFORE + start.elapsed(),
            digest: around.trace.digest(),
        }
    }
}

impl Surroundings {
    /// Starts and ends every fault when it is due. Samples the metrics at the last message, and
    /// before a fault ends.
    async fn disturb(
        &self,
        plan: &Plan,
        start: Instant,
        bridges: &mut [Bridge],
        operator: &mut Operator<'_>,
    ) {
        let turns = plan.faults.iter().enumerate().flat_map(|(index, fault)| {
            let Fault { at, lasts, .. } = fault;
            // A fault ends at the same instance at which it began.
            let instance = usize::try_from(at.subsec_millis()).unwrap_or(0) % bridges.len();
            [
                (*at, Some((true, index, instance))),
                (*at + *lasts, Some((false, index, instance))),
            ]
        });
        let mut turns: Vec<_> = turns.collect();
        turns.extend(plan.messages.last().map(|(at, _)| (*at, None)));
        turns.sort_by_key(|(at, ..)| *at);
        for (at, turn) in turns {
            attend(bridges, start + at).await;
            let Some((begins, index, instance)) = turn else {
                bridges.iter_mut().for_each(Bridge::sample);
                continue;
            };
            let fault = &plan.faults[index];
            if !begins {
                bridges[instance].sample();
            }
            if plan.unfenced && !begins && fault.trouble == Trouble::Halt {
                bridges[instance].hide(fault.lasts);
            }
            let trouble = &fault.trouble;
            let what = if begins { "begins" } else { "ends" };
            self.note(format_args!("{trouble:?} {what}"));
            match trouble {
                Trouble::Change(rollout) if begins => {
                    operator.begin(*rollout, bridges, instance).await;
                }
                Trouble::Change(rollout) => operator.finish(rollout.by, bridges, instance).await,
                Trouble::TwoWayEdit(edit) => {
                    for bridge in &mut *bridges {
                        bridge.edit_two_way(*edit, begins).await;
                    }
                }
                Trouble::GatewayPowerCut(behind) if begins => {
                    bridges[instance].cut_power(false).await;
                    self.network.cut(SOURCE);
                    self.brokers[SOURCE].return_to_saved_queues();
                    self.clock.jump(-behind);
                }
                _ => {
                    self.turn(trouble, begins);
                    turn_bridge(trouble, begins, &mut bridges[instance]).await;
                }
            }
        }
    }

    /// Begins or ends a fault of the network, a broker, the clock or the database.
    fn turn(&self, trouble: &Trouble, begins: bool) {
        let network = &self.network;
        let broker = |host: &str, change: &dyn Fn(&mut Policy)| {
            if let Some(broker) = self.brokers.get(host) {
                broker.set_policy(change);
            }
        };
        match trouble {
            Trouble::Refused(host) | Trouble::Silent(host) => {
                let away = match trouble {
                    Trouble::Refused(_) => Reach::Refused,
                    _ => Reach::Silent,
                };
                network.set_reach(host, if begins { away } else { Reach::Open });
                if begins {
                    network.cut(host);
                }
            }
            Trouble::Cut(host) if begins => network.cut(host),
            Trouble::Held(host, way) => network.hold(host, *way, begins),
            Trouble::Restart(host, keeping) if begins => {
                network.cut(host);
                if let Some(broker) = self.brokers.get(host) {
                    broker.restart(*keeping);
                }
            }
            Trouble::OlderSave(host) if begins => {
                network.cut(host);
                self.brokers[host].return_to_save();
            }
            Trouble::Denied(host, rule) | Trouble::DeniedForGood(host, rule) if begins => {
                broker(host, &|policy| policy.rules.push(rule.clone()));
            }
            Trouble::Denied(host, rule) => broker(host, &|policy| {
                let at = policy.rules.iter().position(|other| other == rule);
                if let Some(at) = at {
                    policy.rules.remove(at);
                }
            }),
            Trouble::Slow(host, delay) => broker(host, &|policy| {
                policy.answers_after = if begins { *delay } else { Duration::ZERO };
            }),
            Trouble::Throttled(host, interval) => broker(host, &|policy| {
                policy.answer_interval = if begins { *interval } else { Duration::ZERO };
            }),
            Trouble::RateLimit(host, per_second) => broker(host, &|policy| {
                policy.quota = begins.then(|| Quota::new(*per_second));
            }),
            Trouble::BrokerHalted(host) => {
                network.set_reach(host, if begins { Reach::Silent } else { Reach::Open });
                network.hold(host, Direction::ToBroker, begins);
                network.hold(host, Direction::ToBridge, begins);
            }
            Trouble::SourceSaves if begins => self.brokers[SOURCE].save_queues(),
            Trouble::Jump(seconds) if begins => self.clock.jump(*seconds),
            Trouble::Ungranted(closes) => {
                broker(SOURCE, &|policy| {
                    policy.ungranted.clear();
                    if begins {
                        policy.ungranted.push((OTHER_FILTER.to_owned(), *closes));
                    }
                });
                if begins {
                    network.cut(SOURCE);
                    self.brokers[SOURCE].restart(false);
                }
            }
            Trouble::TakenOver(host) if begins => self.brokers[host].take_over(),
            Trouble::Server(fault) => self
                .server
                .iter()
                .for_each(|it| it.set_fault(*fault, begins)),
            Trouble::LeaseAway => self.leases.set_away(begins),
            Trouble::DatabaseAway(reach) => {
                self.leases.set_away(begins);
                let reach = if begins { *reach } else { Reach::Open };
                self.database.set_reach(reach);
            }
            Trouble::AnswersLost => self.database.lose_answers(begins),
            Trouble::Member(member, MemberFault::CutOff(host, reach)) => {
                network.set_reach_from(*member, host, if begins { *reach } else { Reach::Open });
            }
            Trouble::Member(member, MemberFault::CutOffForGood(host, reach)) if begins => {
                network.set_reach_from(*member, host, *reach);
            }
            _ => {}
        }
    }
}

/// Begins or ends a fault of the bridge or its machine.
async fn turn_bridge(trouble: &Trouble, begins: bool, bridge: &mut Bridge) {
    match trouble {
        Trouble::Kill if begins && bridge.runs() => bridge.kill().await,
        Trouble::Stop if begins && bridge.runs() => bridge.stop().await,
        _ if trouble.ends_the_process() && !begins && !bridge.runs() => bridge.start().await,
        Trouble::Halt if begins => bridge.halt(),
        Trouble::Halt => bridge.go_on(),
        Trouble::DiskFull => bridge.fill_disk(begins),
        Trouble::SyncsFail(count) if begins => bridge.fail_syncs(*count),
        Trouble::PowerCut(damages) if begins => bridge.cut_power(*damages).await,
        Trouble::Paused(binding) => bridge.set_paused(binding, begins),
        Trouble::SessionChanges(host) => bridge.reload_session(&session_to(host)).await,
        Trouble::BindingChanges(binding) => bridge.reload_binding(binding).await,
        Trouble::Redrive if begins => {
            bridge.correct_steps().await;
            bridge.redrive_all();
        }
        Trouble::Delete if begins => bridge.delete_all(),
        _ => {}
    }
}

/// The session that reads from the source, or the session that several bindings to a destination
/// share.
fn session_to(host: &str) -> String {
    if host == SOURCE {
        "from-source".to_owned()
    } else {
        format!("to-{host}")
    }
}
