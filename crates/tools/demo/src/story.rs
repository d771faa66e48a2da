//! The story of the demo, as a state machine. It gets snapshots of the state, goes to the next
//! chapter when the current one is complete, and returns the next step for the demo.

use std::time::Duration;

use super::arrivals::Counts;
use super::ledger::Ledger;
use super::text::{counted, grouped};
use super::traffic::Count;

/// How many messages are published that the destination refuses.
pub(super) const REFUSED_MESSAGES: u32 = 5;
/// How many messages the first chapter delivers at least, also on a slow machine.
const LIVE_MESSAGES: u64 = 100;

/// The state of the demo at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Snapshot {
    /// The time since the story began.
    pub(crate) at: Duration,
    /// Whether the sensors still publish.
    pub(crate) publishing: bool,
    pub(crate) published: Count,
    pub(crate) arrived: Counts,
    pub(crate) ledger: Ledger,
    /// The state of the binding: `live`, `replaying`, `blocked`, `link_down` or `recalling`.
    pub(crate) state: &'static str,
    /// Whether the first message of the queue could not be published at the latest attempt.
    pub(crate) blocked: bool,
    /// Whether the bridge is connected to the destination.
    pub(crate) link_up: bool,
}

/// The chapters, in their order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Chapter {
    Live,
    Away,
    Restart,
    Back,
    Refused,
    Redrive,
    Balance,
    End,
}

impl Chapter {
    /// All chapters except the end.
    pub(crate) const ALL: [Self; 7] = [
        Self::Live,
        Self::Away,
        Self::Restart,
        Self::Back,
        Self::Refused,
        Self::Redrive,
        Self::Balance,
    ];

    /// The title of the chapter.
    pub(crate) const fn title(self) -> &'static str {
        match self {
            Self::Live => "Live",
            Self::Away => "Away",
            Self::Restart => "Restart",
            Self::Back => "Back",
            Self::Refused => "Refused",
            Self::Redrive => "Redrive",
            Self::Balance | Self::End => "Balance",
        }
    }

    /// What happens in the chapter.
    pub(crate) const fn narration(self) -> &'static str {
        match self {
            Self::Live => "each message is delivered as it arrives",
            Self::Away => "the cloud is gone: messages wait on disk",
            Self::Restart => "the bridge has restarted with its queue",
            Self::Back => "the cloud is back: the queue drains in order",
            Self::Refused => "audit/login is refused, the others are sent",
            Self::Redrive => "the ACL is corrected: redrive dead letters",
            Self::Balance | Self::End => "the sensors stop: where is every message?",
        }
    }

    const fn next(self) -> Self {
        match self {
            Self::Live => Self::Away,
            Self::Away => Self::Restart,
            Self::Restart => Self::Back,
            Self::Back => Self::Refused,
            Self::Refused => Self::Redrive,
            Self::Redrive => Self::Balance,
            Self::Balance | Self::End => Self::End,
        }
    }
}

/// The next step for the demo.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cue {
    /// Cut the connection to the destination.
    TakeAway,
    /// Stop the bridge, and start it again with the same data folder.
    Restart,
    /// Restore the connection to the destination.
    GiveBack,
    /// Publish messages that the destination refuses.
    PublishRefused,
    /// Correct the access rule of the destination, and redrive the dead letters.
    Redrive,
    /// Stop the sensors.
    StopPublishing,
    /// End the demo.
    End,
}

/// After this time, chapters no longer wait, so that the demo ends within a minute.
const LATEST: Duration = Duration::from_secs(45);

/// How long each chapter takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Pace {
    pub(crate) live: Duration,
    pub(crate) away: Duration,
    pub(crate) restart: Duration,
    /// At least this long. The chapter ends when the queue is empty.
    pub(crate) back: Duration,
    /// At least this long. The chapter ends when every refused message is a dead letter.
    pub(crate) refused: Duration,
    /// At least this long. The chapter ends when the refused messages have arrived.
    pub(crate) redrive: Duration,
    /// At least this long. The chapter ends when every message has arrived.
    pub(crate) balance: Duration,
    /// How much longer a chapter may take while it waits for something.
    pub(crate) timeout: Duration,
}

impl Pace {
    /// Slow enough for people to follow.
    pub(crate) const NORMAL: Self = Self {
        live: Duration::from_secs(5),
        away: Duration::from_secs(6),
        restart: Duration::from_secs(3),
        back: Duration::from_secs(4),
        refused: Duration::from_secs(5),
        redrive: Duration::from_secs(3),
        balance: Duration::from_secs(2),
        timeout: Duration::from_secs(12),
    };
    /// For tests.
    pub(crate) const FAST: Self = Self {
        live: Duration::from_millis(700),
        away: Duration::from_millis(900),
        restart: Duration::from_millis(500),
        back: Duration::from_millis(300),
        refused: Duration::from_millis(900),
        redrive: Duration::from_millis(200),
        balance: Duration::from_millis(200),
        timeout: Duration::from_secs(12),
    };

    /// About how long the whole demo takes.
    pub(crate) fn total(&self) -> Duration {
        self.live
            + self.away
            + self.restart
            + self.back
            + self.refused
            + self.redrive
            + self.balance
    }

    const fn of(&self, chapter: Chapter) -> Duration {
        match chapter {
            Chapter::Live => self.live,
            Chapter::Away => self.away,
            Chapter::Restart => self.restart,
            Chapter::Back => self.back,
            Chapter::Refused => self.refused,
            Chapter::Redrive => self.redrive,
            Chapter::Balance | Chapter::End => self.balance,
        }
    }
}

/// The story so far.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Story {
    pace: Pace,
    chapter: Chapter,
    /// The state when the chapter began.
    opening: Snapshot,
    outcomes: Vec<String>,
    /// The greatest length of the queue so far.
    pub(crate) waited: u64,
    /// When the queue became empty in the chapter `Back`.
    drained: Option<Duration>,
}

impl Story {
    /// A story that begins with the first chapter.
    pub(crate) fn new(pace: Pace) -> Self {
        Self {
            pace,
            chapter: Chapter::Live,
            opening: Snapshot::default(),
            outcomes: Vec::new(),
            waited: 0,
            drained: None,
        }
    }

    /// The current chapter.
    pub(crate) const fn chapter(&self) -> Chapter {
        self.chapter
    }

    /// The results of the completed chapters.
    pub(crate) fn outcomes(&self) -> &[String] {
        &self.outcomes
    }

    /// About how long the whole demo takes.
    pub(crate) fn total(&self) -> Duration {
        self.pace.total()
    }

    /// Takes a snapshot. If the chapter is complete, goes to the next one and returns the next
    /// step. A chapter that waits for too long ends as well; then the check at the end shows what
    /// is wrong.
    pub(crate) fn on_snapshot(&mut self, now: &Snapshot) -> Option<Cue> {
        self.waited = self.waited.max(now.ledger.queued);
        let drains = self.chapter == Chapter::Back && now.ledger.queued == 0 && now.link_up;
        if drains && self.drained.is_none() {
            self.drained = Some(now.at);
        }
        let lasted = now.at.saturating_sub(self.opening.at);
        let least = self.pace.of(self.chapter);
        let waits =
            lasted < least || (!self.is_fulfilled(now) && lasted < least + self.pace.timeout);
        if waits && now.at < LATEST {
            return None;
        }
        let cue = match self.chapter {
            Chapter::Live => Cue::TakeAway,
            Chapter::Away => Cue::Restart,
            Chapter::Restart => Cue::GiveBack,
            Chapter::Back => Cue::PublishRefused,
            Chapter::Refused => Cue::Redrive,
            Chapter::Redrive => Cue::StopPublishing,
            Chapter::Balance => Cue::End,
            Chapter::End => return None,
        };
        self.outcomes.push(self.outcome(now));
        self.chapter = self.chapter.next();
        self.opening = *now;
        Some(cue)
    }

    /// Whether the condition for the end of the chapter is true.
    fn is_fulfilled(&self, now: &Snapshot) -> bool {
        let ledger = &now.ledger;
        match self.chapter {
            Chapter::Live => ledger.delivered >= LIVE_MESSAGES,
            Chapter::Away => ledger.queued > 0,
            Chapter::Restart => {
                ledger.carried_over >= self.opening.ledger.queued
                    && ledger.queued > ledger.carried_over
            }
            Chapter::Back => now.link_up && now.state == "live" && ledger.queued == 0,
            Chapter::Refused => {
                now.published.audits >= u64::from(REFUSED_MESSAGES)
                    && ledger.refused() >= now.published.audits
            }
            Chapter::Redrive => ledger.refused() == 0 && now.arrived.audits >= now.published.audits,
            Chapter::Balance => {
                !now.publishing
                    && ledger.received >= now.published.all()
                    && ledger.in_flight == 0
                    && ledger.queued == 0
                    && now.arrived.distinct >= now.published.all()
            }
            Chapter::End => true,
        }
    }

    fn outcome(&self, now: &Snapshot) -> String {
        let opening = &self.opening;
        match self.chapter {
            Chapter::Live => {
                format!(
                    "{} delivered as they arrived",
                    counted(now.ledger.delivered, "message")
                )
            }
            Chapter::Away => format!("{} wait on disk", counted(now.ledger.queued, "message")),
            Chapter::Restart => format!(
                "{} read from disk, {} new ones added",
                grouped(now.ledger.carried_over),
                grouped(now.ledger.queued.saturating_sub(now.ledger.carried_over))
            ),
            Chapter::Back => match self.drained {
                Some(at) => format!(
                    "{} sent in {:.1} s, then the new ones",
                    grouped(self.waited),
                    at.saturating_sub(opening.at).as_secs_f64()
                ),
                None => "the queue has not drained".to_owned(),
            },
            Chapter::Refused => format!(
                "{}{}; {} others delivered",
                counted(now.ledger.dead_lettered, "dead letter"),
                match now.ledger.deferred {
                    0 => String::new(),
                    deferred => format!(", {deferred} deferred"),
                },
                grouped(
                    now.ledger
                        .delivered
                        .saturating_sub(opening.ledger.delivered)
                )
            ),
            Chapter::Redrive => format!(
                "ACL corrected; {} arrived",
                counted(now.arrived.audits, "refused message")
            ),
            Chapter::Balance | Chapter::End => {
                format!(
                    "{} accounted for",
                    counted(now.ledger.accounted(), "message")
                )
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PACE: Pace = Pace {
        live: Duration::from_secs(1),
        away: Duration::from_secs(1),
        restart: Duration::from_secs(1),
        back: Duration::from_secs(1),
        refused: Duration::from_secs(1),
        redrive: Duration::from_secs(1),
        balance: Duration::from_secs(1),
        timeout: Duration::from_secs(10),
    };

    fn at(seconds: u64, change: impl FnOnce(&mut Snapshot)) -> Snapshot {
        let mut snapshot = Snapshot {
            at: Duration::from_secs(seconds),
            publishing: true,
            state: "live",
            link_up: true,
            ..Snapshot::default()
        };
        snapshot.ledger.delivered = 100 * seconds;
        change(&mut snapshot);
        snapshot
    }

    #[test]
    fn each_chapter_waits_for_its_condition() {
        let mut story = Story::new(PACE);
        assert_eq!(story.on_snapshot(&at(0, |_| ())), None);
        assert_eq!(story.on_snapshot(&at(1, |_| ())), Some(Cue::TakeAway));

        let away = at(2, |now| now.link_up = false);
        assert_eq!(story.on_snapshot(&away), None, "nothing has been queued");
        let queueing = at(3, |now| {
            now.link_up = false;
            now.ledger.queued = 200;
        });
        assert_eq!(story.on_snapshot(&queueing), Some(Cue::Restart));

        let nothing_back = at(4, |now| {
            now.link_up = false;
            now.ledger.queued = 50;
        });
        assert_eq!(story.on_snapshot(&nothing_back), None, "the queue is gone");
        let restarted = at(4, |now| {
            now.link_up = false;
            now.ledger.carried_over = 200;
            now.ledger.queued = 250;
        });
        assert_eq!(story.on_snapshot(&restarted), Some(Cue::GiveBack));

        let draining = at(5, |now| now.ledger.queued = 10);
        assert_eq!(story.on_snapshot(&draining), None);
        assert_eq!(story.on_snapshot(&at(6, |_| ())), Some(Cue::PublishRefused));

        let not_all = at(7, |now| {
            now.published.audits = 2;
            now.ledger.dead_lettered = 2;
        });
        assert_eq!(story.on_snapshot(&not_all), None, "more are to come");
        let not_yet = at(7, |now| now.published.audits = 5);
        assert_eq!(story.on_snapshot(&not_yet), None, "no dead letter yet");
        let refused = at(8, |now| {
            now.published.audits = 5;
            now.ledger.dead_lettered = 5;
        });
        assert_eq!(story.on_snapshot(&refused), Some(Cue::Redrive));

        let on_their_way = at(9, |now| now.published.audits = 5);
        assert_eq!(story.on_snapshot(&on_their_way), None, "none has arrived");
        let arrived = at(9, |now| {
            now.published.audits = 5;
            now.arrived.audits = 5;
        });
        assert_eq!(story.on_snapshot(&arrived), Some(Cue::StopPublishing));

        assert_eq!(story.on_snapshot(&at(10, |_| ())), None, "still publishing");
        let quiet = at(10, |now| now.publishing = false);
        assert_eq!(story.on_snapshot(&quiet), Some(Cue::End));
        assert_eq!(story.on_snapshot(&at(11, |_| ())), None);

        assert_eq!(story.waited, 250);
        assert_eq!(
            story.outcomes(),
            [
                "100 messages delivered as they arrived",
                "200 messages wait on disk",
                "200 read from disk, 50 new ones added",
                "250 sent in 2.0 s, then the new ones",
                "5 dead letters; 200 others delivered",
                "ACL corrected; 5 refused messages arrived",
                "1,000 messages accounted for",
            ]
        );
    }

    #[test]
    fn a_chapter_ends_when_it_has_waited_too_long() {
        let mut story = Story::new(PACE);
        let silent = |seconds| at(seconds, |now| now.ledger.delivered = 0);
        assert_eq!(story.on_snapshot(&silent(10)), None);
        assert_eq!(story.on_snapshot(&silent(11)), Some(Cue::TakeAway));
    }

    #[test]
    fn the_demo_ends_within_a_minute_even_if_no_condition_becomes_true() {
        let mut story = Story::new(Pace::NORMAL);
        let mut ends = None;
        for tenth in 0..600 {
            let now = Snapshot {
                at: Duration::from_millis(100 * tenth),
                publishing: true,
                ..Snapshot::default()
            };
            if story.on_snapshot(&now) == Some(Cue::End) {
                ends = Some(now.at);
            }
        }
        assert!(ends.unwrap() < Duration::from_secs(46), "{ends:?}");
        assert!(Pace::NORMAL.total() < Duration::from_secs(30));
    }
}
