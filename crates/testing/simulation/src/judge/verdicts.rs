//! Checks each message in both directions: every dead letter has a cause at the destination, and
//! every answer of the destination has its consequence.

use std::time::Duration;

use bridge_core::Reason;
use bridge_runtime::{DeliveryMode, OnExpired};
use bridge_testkit::{Exception, ProtocolLevel};

use super::duplicates::is_answered_during_a_stop;
use super::{AT_ONCE, Judge, MessageHistory};
use crate::bridge::{Bridge, RETRY_INTERVAL, WINDOW};
use crate::broker::{Arrival, BrokerRefusal, NOT_AUTHORIZED, QUOTA_EXCEEDED};
use crate::plan::{Fault, SOURCE, Trouble};

/// How much the times at the bridge and at a broker may differ: a slow broker answers this late.
const SLACK: Duration = Duration::from_secs(20);

/// A binding is idle this long after its latest answer: the store has had time for several syncs.
const IDLE: Duration = Duration::from_millis(200);

/// The failed checks of one message: each with its excuse, its promise, and what happened.
#[derive(Default)]
struct Checks(Vec<(Option<Exception>, &'static str, &'static str)>);

impl Checks {
    fn ensure(&mut self, holds: bool, promise: &'static str, otherwise: &'static str) {
        self.ensure_unless(None, holds, promise, otherwise);
    }

    fn ensure_unless(
        &mut self,
        excuse: Option<Exception>,
        holds: bool,
        promise: &'static str,
        otherwise: &'static str,
    ) {
        self.0
            .extend((!holds).then_some((excuse, promise, otherwise)));
    }
}

/// Whether a reason code refuses a message for good.
pub(super) const fn is_final(code: u8) -> bool {
    code >= 0x80 && !matches!(code, NOT_AUTHORIZED | QUOTA_EXCEEDED)
}

impl Judge<'_> {
    /// Checks each message.
    pub(super) fn every_verdict_is_followed(&mut self, bridge: &Bridge) {
        let plan = self.plan;
        let dies = plan.has(|trouble| matches!(trouble, Trouble::Kill | Trouble::PowerCut(_)));
        let forgets = bridge.lives() > 1 && (dies || plan.has(Trouble::affects_the_store));
        let mut found = Vec::new();
        for (number, history) in &self.histories {
            let dead = self.places.dead.get(number).copied();
            let checks = &mut Checks::default();
            if let Some(reason) = dead {
                self.has_a_cause(checks, history, reason);
            }
            self.fits_the_wire(checks, history);
            if history.sent_once.is_some() {
                if let Some(reason) = dead {
                    self.had_its_second_chance(checks, history, reason);
                }
                self.expiry_counts_down(checks, history);
                if !forgets && !plan.silences(self.binding.host) {
                    self.ends_at_a_verdict(checks, history, dead);
                    self.is_deferred_by_the_rules(checks, history);
                }
            }
            found.extend(checks.0.drain(..).map(|failure| (*number, failure)));
        }
        for (number, (excuse, promise, what)) in found {
            self.find_unless(excuse, promise, format_args!("{number} {what}"));
        }
    }

    // === from the dead letter to its cause ===

    /// I01, I02, I03, I05, I08: the reason of a dead letter is true.
    fn has_a_cause(&self, checks: &mut Checks, history: &MessageHistory<'_>, reason: Reason) {
        let refused =
            |offer: &Arrival| offer.code() == reason.code().map(bridge_core::ReasonCode::get);
        match reason {
            Reason::Broker(code) if code.get() == QUOTA_EXCEEDED => {
                checks.ensure(
                    false,
                    "I03",
                    "is a dead letter, but was only refused for now",
                );
            }
            Reason::Broker(_) => {
                // These messages share the verdict of their topic.
                let shares = (self.seems_to_close(history) || self.deferred_may_overflow())
                    && self.of_topic(history).any(refused);
                checks.ensure_unless(
                    shares.then_some(Exception::DeadLetterEarly),
                    history.offers.iter().any(refused),
                    "I02",
                    "is a dead letter with a reason code that it never got",
                );
            }
            Reason::SuspectedRefusal | Reason::SuspectedTooLarge => checks.ensure(
                self.of_topic(history).any(|offer| offer.refusal.is_some()),
                "I01",
                "is a suspected refusal, but its topic was never refused",
            ),
            Reason::PacketTooLarge => checks.ensure(
                self.is_too_large(history),
                "I05",
                "was given up as too large, but fits",
            ),
            Reason::Expired => checks.ensure(
                history.expires().is_some() && self.binding.on_expired == OnExpired::DeadLetter,
                "I08",
                "is a dead letter against its expiry or `on_expired`",
            ),
            _ => checks.ensure(
                false,
                "I03",
                "is a dead letter for a reason that no broker gave",
            ),
        }
    }

    /// I10: after a suspected refusal, or 0x87 on the queue path, only a refusal after the window
    /// makes a dead letter.
    fn had_its_second_chance(
        &self,
        checks: &mut Checks,
        history: &MessageHistory<'_>,
        reason: Reason,
    ) {
        let entitled = match reason {
            Reason::SuspectedRefusal | Reason::SuspectedTooLarge => true,
            Reason::Broker(code) if code.get() == NOT_AUTHORIZED => {
                let last = history.offers.last();
                last.is_none_or(|offer| self.is_from_queue(history, offer))
            }
            _ => false,
        };
        if !entitled {
            return;
        }
        let excuse = Exception::first_of([
            (self.deferred_may_overflow(), Exception::DeadLetterEarly),
            (self.clock_jumps(), Exception::ClockWasSet),
        ]);
        // The window of a message may begin when it lines up behind others of its topic.
        let refusals = || self.of_topic(history).filter(|one| one.refusal.is_some());
        let first = refusals().next().map(|one| one.at.max(history.published));
        let last = if self.seems_to_close(history) {
            refusals().last()
        } else {
            history.offers.last()
        };
        // On a line that is held up, the refusal reaches the bridge later.
        let late = self.plan.silences(self.binding.host);
        let mut span = first.zip(last).into_iter();
        checks.ensure_unless(
            excuse,
            late || span.all(|(first, last)| last.at + SLACK >= first + WINDOW),
            "I10",
            "is a dead letter without a refusal after its window",
        );
    }

    // === from the answer to its consequence ===

    /// I03, I09, I20, I21: an accepted message is not sent again. A message that is refused for good
    /// is a dead letter, also if the store failed at first. Each redrive sends it exactly once.
    fn ends_at_a_verdict(
        &self,
        checks: &mut Checks,
        history: &MessageHistory<'_>,
        dead: Option<Reason>,
    ) {
        let Some((last, earlier)) = history.offers.split_last() else {
            return;
        };
        let answers = || earlier.iter().filter_map(|offer| self.heard(offer));
        let stops = self.plan.has(|trouble| {
            trouble.ends_the_process() || matches!(trouble, Trouble::SessionChanges(_))
        });
        // When its lane starts again, a retained message is repeated behind an older one that had not
        // settled.
        checks.ensure_unless(
            (stops && history.publish.retain).then_some(Exception::DuplicateAfterStop),
            answers().all(|code| code != 0),
            "I09",
            "was sent again after it was accepted",
        );
        let faults = self.plan.faults.iter();
        let redrives = faults.filter(|fault| fault.trouble == Trouble::Redrive);
        let mut redrives = redrives.map(|fault| self.times.begun + fault.at);
        let allowed = redrives.clone().count();
        checks.ensure(
            answers().filter(|code| is_final(*code)).count() <= allowed,
            if allowed == 0 { "I03" } else { "I21" },
            "was sent again after it was refused for good",
        );
        let may_vanish = self.binding.max_dead_letters < self.plan.count()
            || self.plan.may_fill(self.binding)
            || self.plan.has(|trouble| *trouble == Trouble::Delete)
            || allowed > 0
                && (history.expires().is_some()
                    || self.may_close()
                    || self.deferred_may_overflow());
        if !self.heard(last).is_some_and(is_final) {
            return;
        }
        let store_fails = self.plan.has(Trouble::affects_the_store);
        let code = dead.and_then(|reason| Some(reason.code()?.get()));
        let excuse = may_vanish.then_some(Exception::DroppedByPolicy);
        checks.ensure_unless(
            excuse,
            code == last.code(),
            if store_fails { "I20" } else { "I03" },
            "was refused for good, but is no dead letter with that code",
        );
        checks.ensure_unless(
            (stops || store_fails)
                .then_some(Exception::RedriveInterrupted)
                .or(excuse),
            redrives.all(|at| at < last.answered + AT_ONCE),
            "I21",
            "was not sent again after a redrive",
        );
    }

    /// I04, I08, I10: after 0x87, only a message from the queue is retried: neither too often, nor
    /// too seldom, nor after its window. Later messages from the queue wait behind it.
    fn is_deferred_by_the_rules(&self, checks: &mut Checks, history: &MessageHistory<'_>) {
        let Some((last, earlier)) = history.offers.split_last() else {
            return;
        };
        let denied = |offer: &&Arrival| self.heard(offer) == Some(NOT_AUTHORIZED);
        let retried: Vec<_> = earlier.iter().filter(denied).collect();
        let redrives = self.plan.has(|trouble| *trouble == Trouble::Redrive);
        let Some(first) = retried.first().filter(|_| !redrives) else {
            return;
        };
        checks.ensure(
            !self.is_live(history, first),
            "I04",
            "was sent again after 0x87 on the live path",
        );
        checks.ensure_unless(
            self.clock_jumps().then_some(Exception::ClockWasSet),
            retried.iter().all(|one| one.at < first.at + WINDOW + SLACK),
            "I10",
            "was sent again after a refusal after its window",
        );
        let overtakes = |later: &MessageHistory<'_>| {
            later.publish.topic == history.publish.topic
                && later.published > first.answered + AT_ONCE
                && later.sent_once.is_some()
                && later.accepted().is_some_and(|offer| {
                    offer.at < history.accepted().unwrap_or(last).at
                        && self.is_from_queue(later, offer)
                })
        };
        let adopts = self.plan.shared && self.plan.has(Trouble::ends_the_process);
        checks.ensure_unless(
            Exception::first_of([
                (adopts, Exception::OrderAfterTakeover),
                (self.deferred_may_overflow(), Exception::OrderDeferred),
            ]),
            !self.histories.values().any(overtakes),
            "I08",
            "was deferred, and a later message of its topic from the queue overtook it",
        );
        let operated = self
            .plan
            .has(|trouble| matches!(trouble, Trouble::Paused(_) | Trouble::BindingChanges(_)));
        let is_disturbed =
            operated || self.may_close() || self.plan.has(Trouble::affects_the_store);
        // The first retry comes with the next sweep, which may be due at once.
        let paced = |three: &[&Arrival]| {
            three[0].connection != three[2].connection
                || three[2].at + SLACK >= three[0].at + RETRY_INTERVAL
        };
        checks.ensure_unless(
            is_disturbed.then_some(Exception::DelayDeferred),
            retried.windows(3).all(paced),
            "I10",
            "was retried too often",
        );
        let swept = |offer: &&Arrival| {
            let next = self.of_topic(history).find(|next| next.at > offer.at);
            next.is_none_or(|next| {
                next.connection != offer.connection || next.at < offer.at + 2 * RETRY_INTERVAL
            })
        };
        let blocked = self
            .arrivals
            .iter()
            .any(|one| one.code() == Some(QUOTA_EXCEEDED));
        checks.ensure_unless(
            (is_disturbed || blocked).then_some(Exception::DelayDeferred),
            retried.iter().all(swept),
            "I10",
            "was retried too seldom",
        );
    }

    /// I05: a message above the announced limit is never sent.
    fn fits_the_wire(&self, checks: &mut Checks, history: &MessageHistory<'_>) {
        checks.ensure(
            history.offers.is_empty() || !self.is_too_large(history),
            "I05",
            "was sent, although it is larger than the broker allows",
        );
    }

    /// I08: a message is sent with the rest of its expiry interval, and not after its end.
    fn expiry_counts_down(&self, checks: &mut Checks, history: &MessageHistory<'_>) {
        let Some((ends, offer)) = history.expires().zip(history.offers.first()) else {
            return;
        };
        let delayed = self.may_delay_offers() || self.plan.silences(SOURCE);
        if self.plan.source_protocol == ProtocolLevel::V311 || delayed {
            return;
        }
        // The next process cannot know whether a stored packet id was used, so it finishes the exchange (I39).
        let ends_meanwhile = |fault: &Fault| {
            let at = self.times.begun + fault.at;
            fault.trouble.ends_the_process() && history.published < at + SLACK && at < ends
        };
        if history.publish.qos == 2 && self.plan.faults.iter().any(ends_meanwhile) {
            return;
        }
        let excuse = self.clock_jumps().then_some(Exception::ClockWasSet);
        checks.ensure_unless(
            excuse,
            offer.at < ends + SLACK,
            "I08",
            "was sent after it had expired",
        );
        let exact = |left: Duration| left.abs_diff(ends - offer.at) < SLACK;
        checks.ensure_unless(
            excuse,
            self.protocol() == ProtocolLevel::V311 || offer.expiry.is_some_and(exact),
            "I08",
            "was sent with a wrong expiry interval",
        );
    }

    // === what is certain from outside ===

    /// The reason code for an offer, if its connection lasted long enough to carry the answer.
    pub(super) fn heard(&self, offer: &Arrival) -> Option<u8> {
        let broker = &self.around.brokers[self.binding.host];
        let ended = broker.with_record(|record| record.ended.get(&offer.connection).copied());
        let lasted = ended.is_none_or(|ended| ended > offer.answered + AT_ONCE);
        let is_ignored = is_answered_during_a_stop(self.plan, self.times.begun, offer);
        offer.code().filter(|_| lasted && !is_ignored)
    }

    /// Whether an offer was certainly on the queue path: the message was stored before.
    fn is_from_queue(&self, history: &MessageHistory<'_>, offer: &Arrival) -> bool {
        let made_after = if self.may_delay_offers() {
            offer.connected
        } else {
            offer.connected.max(offer.at - AT_ONCE)
        };
        self.plan.mode == DeliveryMode::Outbox
            || history.acknowledged.is_some_and(|at| at < made_after)
    }

    /// Whether an offer was certainly live: an idle binding made it as soon as the message came.
    fn is_live(&self, history: &MessageHistory<'_>, offer: &Arrival) -> bool {
        let way = self.plan.link(SOURCE).latency + self.plan.link(self.binding.host).latency;
        let recent = |other: &&Arrival| other.at <= offer.at && offer.at < other.answered + IDLE;
        self.plan.mode != DeliveryMode::Outbox
            && !self.may_close()
            && history.sent_once.is_some_and(|sent| offer.at <= sent + way)
            && self.arrivals.iter().filter(recent).count() == 1
    }

    /// The offers of all messages with the topic of this one.
    fn of_topic(&self, history: &MessageHistory<'_>) -> impl Iterator<Item = &Arrival> {
        let topic = format!("{}/{}", self.binding.name, history.publish.topic);
        self.arrivals.iter().filter(move |one| one.topic == topic)
    }

    fn is_too_large(&self, history: &MessageHistory<'_>) -> bool {
        let size = history.publish.payload.len() as u64;
        let limit = self.plan.max_packet_size;
        self.protocol() == ProtocolLevel::V5 && limit.is_some_and(|limit| size > limit.into())
    }

    /// Whether a refusal of the destination can cost a connection.
    fn may_close(&self) -> bool {
        self.plan.has(|trouble| match trouble {
            Trouble::Denied(host, rule) | Trouble::DeniedForGood(host, rule) => {
                *host == self.binding.host
                    && !matches!(
                        rule.refusal,
                        BrokerRefusal::Code(_) | BrokerRefusal::Silently
                    )
            }
            _ => false,
        })
    }

    /// Like [`Self::may_close`]. An outage just after a refusal of the topic looks the same.
    fn seems_to_close(&self, history: &MessageHistory<'_>) -> bool {
        let broker = &self.around.brokers[self.binding.host];
        let ended_soon = |offer: &Arrival| {
            let ended = broker.with_record(|record| record.ended.get(&offer.connection).copied());
            offer.refusal.is_some() && ended.is_some_and(|at| at < offer.answered + 3 * AT_ONCE)
        };
        self.may_close() || self.of_topic(history).any(ended_soon)
    }

    /// Whether an offer can wait in the session or on the line.
    fn may_delay_offers(&self) -> bool {
        self.plan.silences(self.binding.host)
            || self.may_close()
            || self
                .plan
                .has(|trouble| matches!(trouble, Trouble::Slow(..)))
    }

    fn deferred_may_overflow(&self) -> bool {
        self.binding.max_deferred < self.plan.count() || self.plan.cache_limit.is_some()
    }

    fn clock_jumps(&self) -> bool {
        self.plan.has(|trouble| matches!(trouble, Trouble::Jump(_)))
    }
}
