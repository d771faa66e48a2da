//! The times at which a lane has something to do without an event.

use std::time::Duration;

use super::Lane;
use super::storing::EXPIRY_INTERVAL;
use crate::delivery::order::{EntryGroup, KeyClass};

/// A lane looks for work at least this often, even if no event comes (I11).
const MAX_IDLE: Duration = Duration::from_secs(30);

/// A reason to wake up.
#[derive(Debug, Clone, Copy)]
enum LaneTimer {
    /// The oldest message in memory is written.
    Write,
    /// A write is retried.
    WriteRetry,
    /// Failed writes are forgotten.
    WriteFailuresEnd,
    /// A read is retried.
    ReadRetry,
    /// A full queue looks for expired messages.
    ExpiryWhenFull,
    /// A queue looks for expired messages during an outage.
    ExpiryInOutage,
    /// A key is retried.
    KeyRetry,
    /// A probe or a bypass is offered, to find out whether a message or the destination is at
    /// fault.
    Diagnostic,
    /// A probe stops waiting for an answer.
    ProbeTimeout,
    /// A reduced window stops waiting for an answer.
    BurstTimeout,
    /// A pause of the window ends.
    Pause,
    /// The rate of `catch_up` allows the next message.
    CatchUp,
    /// A stop ends its wait for answers.
    Stop,
}

impl LaneTimer {
    const ALL: [Self; 13] = [
        Self::Write,
        Self::WriteRetry,
        Self::WriteFailuresEnd,
        Self::ReadRetry,
        Self::ExpiryWhenFull,
        Self::ExpiryInOutage,
        Self::KeyRetry,
        Self::Diagnostic,
        Self::ProbeTimeout,
        Self::BurstTimeout,
        Self::Pause,
        Self::CatchUp,
        Self::Stop,
    ];

    /// When the timer fires, on the monotonic clock. The time may have passed.
    fn due(self, lane: &Lane, now: Duration) -> Option<Duration> {
        match self {
            Self::Write => lane.write_at(lane.entries.first(EntryGroup::Unwritten)?.1),
            Self::WriteRetry => Some(lane.writer.retry_at()),
            Self::WriteFailuresEnd => lane.writer.failures_end_at(),
            Self::ReadRetry => Some(lane.prefetcher.retry_at()),
            Self::ExpiryWhenFull => Some(lane.writer.next_expiry_check()),
            Self::ExpiryInOutage => lane.expires_in_outage().then(|| now + EXPIRY_INTERVAL),
            Self::KeyRetry => lane.scheduler.first(KeyClass::Safe).map(|next| next.at),
            Self::Diagnostic => {
                let times = lane.diagnostic_offers().into_iter().map(|offer| offer.at);
                times.filter(|at| *at > now).min()
            }
            Self::ProbeTimeout => lane.blame.deadline(now),
            Self::BurstTimeout => lane.window.burst_deadline(lane.entries.oldest_offer()),
            Self::Pause => Some(lane.window.retry_at()),
            Self::CatchUp => Some(lane.window.paced_until()),
            Self::Stop => lane.stop_deadline(),
        }
    }
}

impl Lane {
    /// When to call [`Lane::next`] again if no event comes, on the monotonic clock.
    pub(crate) fn wakes_at(&self) -> Duration {
        let now = self.now();
        let times = LaneTimer::ALL
            .into_iter()
            .filter_map(|it| it.due(self, now));
        times
            .filter(|at| *at > now)
            .fold(now + MAX_IDLE, Duration::min)
    }
}
