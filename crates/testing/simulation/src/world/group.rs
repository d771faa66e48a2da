//! Runs a world with a group. Each member follows its own faults, so one can start while another stops.

use std::slice;
use std::time::Duration;

use bridge_testkit::RawPublish;
use futures_util::future::join_all;
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::WorldOutcome;
use crate::bridge::{Bridge, READER, instance_id, member_client_id};
use crate::judge::{Times, judge_group};
use crate::operator::attend;
use crate::plan::{BEFORE, Exit, GroupSetup, MemberFault, Plan, Return, SOURCE};
use crate::surroundings::Surroundings;

/// How long a group may need after the faults: for the next retry of deferred messages, or for the
/// adoption of a queue and the drain of a session.
const RECOVERY: Duration = Duration::from_secs(150);
/// How long the witnesses may take. A member without a line to the destination has to give them away.
const LAST_WAIT: Duration = Duration::from_secs(10);

pub(super) async fn run_world(
    plan: &Plan,
    group: GroupSetup,
    around: &Surroundings,
) -> WorldOutcome {
    let mut members: Vec<_> = (0..group.members)
        .map(|member| Bridge::new(plan, around, member))
        .collect();
    let begun = Instant::now() + BEFORE;
    let end = begun + plan.end();
    let each = (0..).zip(&mut members).map(async |(member, bridge)| {
        around.run_member(plan, begun, member, bridge).await;
        attend(slice::from_mut(bridge), end).await;
    });
    tokio::join!(
        around.publish(plan, begun),
        around.disturb_group(plan, begun),
        join_all(each)
    );
    around.note(format_args!("all faults have ended"));
    let mended = Instant::now();
    attend(&mut members, mended + RECOVERY).await;
    for number in plan.witnesses() {
        let topic = plan.witness_topic(number);
        around.publish_one(&RawPublish::new(topic, number.to_string()));
    }
    attend(&mut members, Instant::now() + LAST_WAIT).await;
    let findings = judge_group(plan, group, &members, around, Times { begun, mended });
    WorldOutcome::new(findings, around, begun)
}

impl Surroundings {
    /// Begins and ends the faults that are outside the processes.
    async fn disturb_group(&self, plan: &Plan, begun: Instant) {
        let each = plan.faults.iter().map(async |fault| {
            for (at, begins) in [(fault.at, true), (fault.at + fault.lasts, false)] {
                sleep_until(begun + at).await;
                let what = if begins { "begins" } else { "ends" };
                self.note(format_args!("{:?} {what}", fault.trouble));
                self.turn(&fault.trouble, begins);
            }
        });
        join_all(each).await;
    }

    /// Starts and ends the processes of one member. A fault waits until the one before it has ended.
    async fn run_member(&self, plan: &Plan, begun: Instant, member: u32, bridge: &mut Bridge) {
        let mut faults = plan.faults_of(member);
        if let Some((joins, _)) = faults.find(|(_, it)| *it == MemberFault::Joins) {
            sleep_until(begun + joins.at).await;
        }
        bridge.start().await;
        for (fault, kind) in plan.faults_of(member) {
            let MemberFault::Away(exit, returns) = kind else {
                continue;
            };
            attend(slice::from_mut(bridge), begun + fault.at).await;
            match exit {
                Exit::Stop => bridge.stop().await,
                Exit::Kill => bridge.kill().await,
                Exit::Halt => bridge.halt(),
            }
            if returns == Return::Never {
                return;
            }
            let end = begun + fault.at + fault.lasts;
            let _ = timeout_at(end, self.worst_moment(member, returns)).await;
            match exit {
                Exit::Stop | Exit::Kill => bridge.start().await,
                Exit::Halt => bridge.go_on(),
            }
        }
    }

    /// Waits for the event at which a member returns.
    async fn worst_moment(&self, member: u32, returns: Return) {
        let (delay, event) = match returns {
            Return::AtAdoption(delay) => {
                self.database.adoption_of(&instance_id(member)).await;
                (delay, "an adoption")
            }
            Return::AtDrain(delay) => {
                let client_id = member_client_id(READER, member);
                self.brokers[SOURCE].connection_of(&client_id).await;
                (delay, "a drain")
            }
            Return::AtEnd | Return::Never => std::future::pending().await,
        };
        sleep(delay).await;
        self.note(format_args!("member {member} returns at {event}"));
    }
}
