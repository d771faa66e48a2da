//! Checks a `$share` group, from the publisher to the destination. No exception excuses a lost message.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bridge_runtime::ConditionType;
use bridge_testkit::{BindingLedger, Exception};
use tokio::time::Instant;

use super::duplicates::RECORDED;
use super::{AT_ONCE, Finding, Times, few};
use crate::bridge::{Bridge, READER, SHARED_FILTERS, member_client_id};
use crate::broker::{Arrival, Record, number_of};
use crate::network::{DATABASE, LIVES};
use crate::plan::{Binding, Exit, Fault, GroupSetup, MemberFault, Plan, Return, SOURCE, Trouble};
use crate::surroundings::Surroundings;

/// How long a member may need to use the database again. It first waits for an unanswered request.
const RECOVERY: Duration = Duration::from_secs(45);
/// The last heartbeat of a member may be this much older than its fault.
const HEARTBEAT: Duration = Duration::from_secs(5);
/// How long the members may need to tell each other that they have lost the destination.
const NOTICE: Duration = Duration::from_secs(5);
/// The broker has to keep the session of a member for at least this long.
const SESSION_EXPIRY: Duration = Duration::from_secs(24 * 3600);

/// Checks all promises of a group when its world has become quiet.
pub fn judge_group(
    plan: &Plan,
    group: GroupSetup,
    members: &[Bridge],
    around: &Surroundings,
    times: Times,
) -> Vec<Finding> {
    let mut judge = GroupJudge {
        plan,
        group,
        members,
        around,
        begun: times.begun,
        source: around.brokers[SOURCE].with_record(Record::clone),
        early_dead_letters: Vec::new(),
        findings: Vec::new(),
    };
    judge.find_early_dead_letters();
    judge.nothing_is_stranded();
    judge.only_absent_members_are_drained();
    judge.nothing_moves_in_vain();
    for (member, bridge) in (0..).zip(members) {
        judge.the_session_is_kept(member, bridge);
        judge.the_member_is_healthy(member, bridge);
    }
    for binding in &plan.bindings {
        let destination = around.brokers[binding.host].with_record(Record::clone);
        let prefix = format!("{}/", binding.name);
        let mut copies = BTreeMap::<_, Vec<_>>::new();
        for arrival in &destination.arrivals {
            if arrival.topic.starts_with(&prefix) && arrival.refusal.is_none() {
                let number = arrival.number.expect("a message with a number");
                copies.entry(number).or_default().push(arrival);
            }
        }
        judge.everything_arrives(binding, &copies);
        judge.each_duplicate_has_a_cause(binding, &copies, &destination);
        judge.retained_values_are_the_newest(binding, &copies, &destination);
    }
    judge.findings
}

/// The copies of each message that a destination has accepted from one binding.
type Copies<'a> = BTreeMap<u64, Vec<&'a Arrival>>;

struct GroupJudge<'a> {
    plan: &'a Plan,
    group: GroupSetup,
    members: &'a [Bridge],
    around: &'a Surroundings,
    begun: Instant,
    source: Record,
    early_dead_letters: Vec<u64>,
    findings: Vec<Finding>,
}

impl GroupJudge<'_> {
    fn find(&mut self, promise: &'static str, seen: String) {
        self.findings.push(Finding::new(promise, seen));
    }

    /// With little memory, a member can defer only a few messages of a refused topic.
    fn find_early_dead_letters(&mut self) {
        let refuses = self.plan.has(|it| matches!(it, Trouble::Denied(..)));
        if refuses && self.plan.cache_limit.is_some() {
            self.early_dead_letters = self.around.database.dead_letters();
        }
        let findings = self.early_dead_letters.iter().map(|number| {
            let finding = Finding::new("I04", format!("{number} is a dead letter"));
            finding.unless(Some(Exception::DeadLetterEarly))
        });
        self.findings.extend(findings);
    }

    /// I07, I13: every message arrives, and no member has dropped one.
    fn everything_arrives(&mut self, binding: &Binding, copies: &Copies<'_>) {
        let (name, messages) = (binding.name, self.plan.messages.iter());
        let numbers = messages.filter_map(|(_, publish)| number_of(&publish.payload));
        let mut missing: Vec<_> = numbers.chain(self.plan.witnesses()).collect();
        missing.retain(|it| !copies.contains_key(it) && !self.early_dead_letters.contains(it));
        if !missing.is_empty() {
            let missing = few(&missing);
            self.find("I07", format!("binding {name}: {missing} have not arrived"));
        }
        let dropped: u64 = self.members.iter().map(|it| it.dropped(name)).sum();
        if dropped > 0 {
            self.find("I13", format!("binding {name}: {dropped} were dropped"));
        }
    }

    /// I11: neither the source nor the database has a message left, whoever owns it.
    fn nothing_is_stranded(&mut self) {
        let mut places = self.around.brokers[SOURCE].unacknowledged();
        let mut stored = self.around.database.stored();
        stored.retain(|number| !self.early_dead_letters.contains(number));
        places.insert("the database".to_owned(), stored);
        for (place, left) in places.iter().filter(|(_, left)| !left.is_empty()) {
            self.find("I11", format!("{} are stranded in {place}", few(left)));
        }
    }

    /// I33: nobody deletes the session of a member. It is subscribed exactly if its member runs, and
    /// then that member has received a witness.
    fn the_session_is_kept(&mut self, member: u32, bridge: &Bridge) {
        let id = member_client_id(READER, member);
        let sessions = self.source.new_sessions.iter().filter(|it| **it == id);
        let filters = self.around.brokers[SOURCE].filters_kept_for(&id, SESSION_EXPIRY);
        if sessions.count() != usize::from(filters.is_some()) {
            self.find("I33", format!("the session of {id} was not kept"));
        }
        let (filters, runs) = (filters.unwrap_or_default(), bridge.runs());
        if filters != if runs { &SHARED_FILTERS[..] } else { &[] } {
            let state = if runs { "runs" } else { "is gone" };
            let seen =
                format!("member {member} {state}, and its session has the filters {filters:?}");
            self.find("I11", seen);
        }
        let mut witnesses = self.plan.witnesses();
        if runs && !witnesses.any(|number| self.receivers(number).any(|it| it / LIVES == member)) {
            self.find("I11", format!("member {member} runs, but receives nothing"));
        }
    }

    /// I24, I31, I32: no queue was ever full. At the end the ledger balances, and each condition has a cause.
    fn the_member_is_healthy(&mut self, member: u32, bridge: &Bridge) {
        let mut shown = bridge.conditions().into_values().flatten();
        if let Some(full) = shown.find(|it| it.kind == ConditionType::QueueFull) {
            self.find("I31", format!("member {member} has shown: {full}"));
        }
        let Some(metrics) = bridge.metrics() else {
            return;
        };
        for Binding { route, name, .. } in &self.plan.bindings {
            let ledger = BindingLedger::of(&metrics, route, name);
            let open = ledger.in_progress + ledger.queued + ledger.deferred;
            if open > 0 || !ledger.balances() {
                let seen = format!("member {member} ends with this ledger of {name}: {ledger}");
                self.find("I24", seen);
            }
        }
        let mut faults = self.plan.faults_of(member);
        let is_cut_off = faults.any(|(_, it)| matches!(it, MemberFault::CutOffForGood(..)));
        // This condition stays for ten minutes after another member has disconnected the process.
        let (id, life) = (
            member_client_id(READER, member),
            member * LIVES + bridge.lives(),
        );
        let users = self.source.processes.values().filter(|(_, it)| *it == id);
        let mut users = users.skip_while(|(user, _)| *user != life);
        let was_displaced = users.any(|(user, _)| *user != life);
        for condition in bridge.present_conditions() {
            let has_cause = match condition.kind {
                ConditionType::DestinationDown => is_cut_off,
                ConditionType::DeadLetters => !self.early_dead_letters.is_empty(),
                ConditionType::ClientIdTaken => was_displaced,
                ConditionType::RetainedRecordsFull => self.plan.cache_limit.is_some(),
                _ => false,
            };
            if !has_cause {
                self.find("I32", format!("member {member} still shows: {condition}"));
            }
        }
    }

    /// I17: a member uses the client id of another one only if that one has been away, or without its
    /// database, for `member_timeout`. It does not reconnect when it is disconnected.
    fn only_absent_members_are_drained(&mut self) {
        let (mut early, mut latest) = (Vec::new(), BTreeMap::new());
        for (connection, (life, id)) in &self.source.processes {
            let mut members = 0..self.group.members;
            let owner = members.find(|it| *id == member_client_id(READER, *it));
            let Some(owner) = owner.filter(|owner| *owner != life / LIVES) else {
                continue;
            };
            let after = self.source.opened[connection].duration_since(self.begun);
            let before = latest.insert((life, id), after);
            if before.is_some_and(|before| before + self.group.member_timeout > after + HEARTBEAT) {
                early.push(format!("life {life} reconnected as {id} after {after:?}"));
            }
            let silences = self.plan.faults.iter().filter_map(|fault| {
                let end = match fault.trouble {
                    Trouble::Member(of, MemberFault::Away(_, Return::Never)) if of == owner => {
                        after
                    }
                    Trouble::Member(of, MemberFault::Away(..)) if of == owner => {
                        fault.at + fault.lasts
                    }
                    _ if cuts_the_database(fault, owner) => fault.at + fault.lasts,
                    _ => return None,
                };
                Some((fault.at, end + RECOVERY))
            });
            // Faults that follow each other closely are one silence.
            let silences = silences.filter(|(from, _)| *from <= after);
            let silence = silences.reduce(|all, next| match all {
                (from, to) if next.0 <= to => (from, to.max(next.1)),
                _ => next,
            });
            let is_due = silence.is_some_and(|(from, to)| {
                from + self.group.member_timeout <= after + HEARTBEAT && after <= to
            });
            let is_running = self
                .plan
                .faults_of(owner)
                .all(|(_, it)| !matches!(it, MemberFault::Away(..)));
            let whose = if is_running { "a running" } else { "an absent" };
            self.around.note(format_args!(
                "the session of {whose} member was drained after {after:?}"
            ));
            early.extend((!is_due).then(|| {
                format!(
                    "life {life} connected as {id} after {after:?}, but that member was not away"
                )
            }));
        }
        for seen in early {
            self.find("I17", seen);
        }
    }

    /// I41: while no member reaches the destination, a transfer only returns messages to their member.
    fn nothing_moves_in_vain(&mut self) {
        for moved in self.around.database.moves() {
            let (after, from, to) = (moved.at.duration_since(self.begun), &moved.from, &moved.to);
            let how = match &moved.of {
                None => "adopted",
                Some(of) if of == to => "given back",
                Some(_) => "given away",
            };
            let what = if moved.has_deferred {
                "deferred"
            } else {
                "queued"
            };
            let seen = format!("{what} messages were {how} after {after:?}, from {from} to {to}");
            self.around.note(format_args!("{seen}"));
            // A member without its database cannot say that it has lost the destination too.
            let may_be_stale = |it: &Fault| {
                (0..self.group.members).any(|member| cuts_the_database(it, member))
                    || matches!(
                        it.trouble,
                        Trouble::Member(_, MemberFault::Away(..)) | Trouble::AnswersLost
                    )
            };
            let is_outage = self.plan.faults.iter().any(|it| {
                let mut others = self.plan.faults.iter();
                matches!(it.trouble, Trouble::Refused(host) | Trouble::Silent(host) if host != SOURCE)
                    && (it.at + NOTICE..it.at + it.lasts).contains(&after)
                    && !others.any(|other| {
                        // The end of an earlier outage of the same host also ends this one.
                        let ends_it = other.trouble == it.trouble
                            && (it.at..after).contains(&(other.at + other.lasts));
                        ends_it || may_be_stale(other) && lasts_during(other, it.at, it.at + NOTICE)
                    })
            });
            if is_outage && moved.of.as_ref().is_some_and(|of| of != to) {
                self.find("I41", format!("{seen}, although no member could deliver"));
            }
        }
    }

    /// I09: a copy is repeated only after a fault of the member that has sent it, or by the source.
    fn each_duplicate_has_a_cause(
        &mut self,
        binding: &Binding,
        copies: &Copies<'_>,
        destination: &Record,
    ) {
        for (number, copies) in copies {
            let resent = self.receivers(*number).count().saturating_sub(1);
            let mut from_source = std::iter::repeat_n(Exception::DuplicateFromSource, resent);
            let takeovers = self.takeovers_during_write(*number);
            let mut stored_again = std::iter::repeat_n(Exception::DuplicateAfterKill, takeovers);
            for (before, again) in copies.iter().zip(&copies[1..]) {
                let [first, second] = [before, again].map(|it| (it.at - self.begun, &it.client));
                let seen = format!(
                    "binding {}: {number} was accepted at {first:?}, and again at {second:?}",
                    binding.name
                );
                let excuse = self.excuse_for_repeating(before, destination);
                let excuse = excuse.or_else(|| stored_again.next());
                let finding =
                    Finding::new("I09", seen).unless(excuse.or_else(|| from_source.next()));
                self.findings.push(finding);
            }
        }
    }

    /// How often a member has lost its queue to another one while it had not acknowledged this message. It
    /// cannot learn whether its write took place, so it stores the message again.
    fn takeovers_during_write(&self, number: u64) -> usize {
        let moves = self.around.database.moves();
        let adoptions = moves.iter().filter(|moved| moved.of.is_none());
        let during_write = adoptions.filter(|moved| {
            let mut transfers = self.source.transfers.get(&number).into_iter().flatten();
            transfers.any(|it| {
                it.client.ends_with(moved.from.as_str())
                    && it
                        .acknowledged
                        .is_some_and(|at| (it.sent..at).contains(&moved.at))
            })
        });
        during_write.count()
    }

    fn excuse_for_repeating(&self, copy: &Arrival, destination: &Record) -> Option<Exception> {
        let member = destination.processes[&copy.connection].0 / LIVES;
        let bridge = &self.members[member as usize];
        let recorded = copy.answered + RECORDED + 2 * self.plan.longest_sync;
        let is_killed = bridge
            .kills()
            .iter()
            .any(|at| (copy.at - AT_ONCE..recorded).contains(at));
        let is_unrecorded = self.plan.faults.iter().any(|fault| {
            (cuts_the_database(fault, member) || fault.trouble == Trouble::AnswersLost)
                && lasts_during(fault, copy.at - self.begun, recorded - self.begun)
        });
        let ended = destination.ended.get(&copy.connection);
        let is_unconfirmed = ended.is_some_and(|ended| *ended <= copy.answered + AT_ONCE);
        // A retained message is repeated after an older one of its topic, so that it stays the value.
        let is_overwritten = copy.retain
            && destination
                .arrivals
                .iter()
                .any(|it| it.at >= copy.at && it.topic == copy.topic && it.number < copy.number);
        Exception::first_of([
            (is_killed || is_unrecorded, Exception::DuplicateAfterKill),
            (
                is_unconfirmed || is_overwritten,
                Exception::DuplicateAfterLostConnection,
            ),
        ])
    }

    /// I08: the destination ends with the newest retained message of each topic. A group keeps no
    /// order, so an older one may stay if the two have not gone through one process, one after the other.
    fn retained_values_are_the_newest(
        &mut self,
        binding: &Binding,
        copies: &Copies<'_>,
        destination: &Record,
    ) {
        let values = self.around.brokers[binding.host].retained();
        for (topic, newest) in self.around.brokers[SOURCE].retained() {
            let value = values.get(&format!("{}/{topic}", binding.name));
            let value = value.and_then(|it| number_of(&it.payload));
            let newest = number_of(&newest.payload);
            let Some((value, newest)) = value.zip(newest).filter(|(value, newest)| value != newest)
            else {
                if value.is_none() {
                    self.find(
                        "I08",
                        format!("binding {}: {topic} has no value", binding.name),
                    );
                }
                continue;
            };
            let ways = [value, newest].into_iter().flat_map(|number| {
                let sent = copies.get(&number).into_iter().flatten();
                let senders = sent.map(|it| destination.processes[&it.connection].0);
                let sessions = self.source.transfers.get(&number).into_iter().flatten();
                let session = sessions.map(|it| it.client.clone()).next();
                senders
                    .chain(self.receivers(number))
                    .map(move |life| (life, session.clone()))
            });
            let is_of_several = ways.collect::<BTreeSet<_>>().len() > 1;
            let seen = format!(
                "binding {}: {topic} ends with {value}, and not with {newest}",
                binding.name
            );
            let excuse = is_of_several.then_some(Exception::RetainedAfterTakeover);
            self.findings.push(Finding::new("I08", seen).unless(excuse));
        }
    }

    /// The processes to which the source has sent a message, once for each time.
    fn receivers(&self, number: u64) -> impl Iterator<Item = u32> {
        let transfers = self.source.transfers.get(&number).into_iter().flatten();
        transfers.map(|it| self.source.processes[&it.connection].0)
    }
}

/// Whether a fault keeps a process of this member from writing to the database.
fn cuts_the_database(fault: &Fault, member: u32) -> bool {
    match fault.trouble {
        Trouble::Member(of, MemberFault::Away(Exit::Halt, _)) => of == member,
        Trouble::DatabaseAway(_) => true,
        Trouble::Member(of, MemberFault::CutOff(host, _)) => of == member && host == DATABASE,
        _ => false,
    }
}

/// Whether a fault, or the recovery from it, lasts at some time between `from` and `to`.
fn lasts_during(fault: &Fault, from: Duration, to: Duration) -> bool {
    fault.at <= to && from <= fault.at + fault.lasts + RECOVERY
}
