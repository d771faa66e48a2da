//! The permit of sessions that are not exclusive: they publish unless the process was halted.
//!
//! A process that was halted for longer than its lease still has messages in memory. By then, another
//! replica may have sent them. So nothing is published until the database has been asked again who
//! owns the queues. If another replica owns them, the bindings forget these messages, and the
//! connections that have some of them in their buffers end.
//!
//! Messages pass also without the database. So while it does not answer, a process that was not halted
//! goes on. One that was halted goes on if there is no answer for the time of a whole lease.

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BoxFuture, Clock, Permission, Permit};
use bridge_lease::LeaseSettings;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

/// Permits publishing for some time after each question to the database.
#[derive(Debug)]
pub(super) struct FencingGuard {
    times: LeaseSettings,
    clock: Arc<dyn Clock>,
    /// When the latest question was asked that has ended, and the token of the permission.
    asked: watch::Sender<(Duration, u64)>,
}

impl FencingGuard {
    /// Permits publishing from now on, also if the database is unavailable.
    pub(super) fn new(times: LeaseSettings, clock: Arc<dyn Clock>) -> Self {
        Self {
            times,
            asked: watch::Sender::new((clock.monotonic(), 0)),
            clock,
        }
    }

    /// Asks again and again how often the queues were lost.
    pub(super) async fn keep_asking<Answer>(&self, losses: impl Fn() -> Answer)
    where
        Answer: Future<Output = u64>,
    {
        // Two questions and a pause are shorter than a permission, which is at least half of the
        // lease.
        let pause = self.times.lease_ttl() / 8;
        let (mut away, mut known, mut token) = (false, 0, 0);
        loop {
            let asked = self.clock.monotonic();
            let halted = self.now().to_connect(asked).is_none();
            // After a halt, a slow answer is better than none.
            let limit = if halted && !away {
                self.times.lease_ttl()
            } else {
                pause
            };
            let answer = timeout(limit, losses()).await;
            if let Ok(losses) = answer {
                let halted = self.now().to_connect(self.clock.monotonic()).is_none();
                token += u64::from(halted && losses != known);
                known = losses;
            }
            away = answer.is_err();
            self.asked.send_replace((asked, token));
            sleep(pause).await;
        }
    }

    /// The permission ends before the lease, whose latest renewal may be older than the question.
    fn permission(&self, (asked, token): (Duration, u64)) -> Permission {
        let lasts = self.times.lease_ttl();
        let lasts = lasts.saturating_sub(self.times.renew_interval());
        Permission::Granted {
            token,
            until: asked + lasts,
            fence: asked + lasts,
        }
    }
}

impl Permit for FencingGuard {
    fn now(&self) -> Permission {
        self.permission(*self.asked.borrow())
    }

    fn changed(&self, seen: Permission) -> BoxFuture<'_, Permission> {
        let mut asked = self.asked.subscribe();
        Box::pin(async move {
            let changed = asked.wait_for(|asked| self.permission(*asked) != seen);
            // The channel is open as long as `self` exists.
            changed.await.map_or(seen, |asked| self.permission(*asked))
        })
    }

    fn is_exclusive(&self) -> bool {
        false
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use bridge_core::{ManualClock, Timestamp};

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// A permit with a lease of 15 s, renewed every 4 s.
    fn guard() -> (FencingGuard, Arc<ManualClock>) {
        let clock = Arc::new(ManualClock::new(Timestamp::from_millis(0)));
        (
            FencingGuard::new(LeaseSettings::default(), clock.clone()),
            clock,
        )
    }

    fn may_write(guard: &FencingGuard) -> bool {
        guard.now().may_write(0, guard.clock.monotonic())
    }

    /// Asks for ten minutes. The clock of the process runs with the timers.
    async fn ask_for_long<Answer: Future<Output = u64>>(
        guard: &FencingGuard,
        clock: &ManualClock,
        lost: impl Fn() -> Answer,
    ) {
        let running = async {
            for _ in 0..6_000 {
                sleep(SECOND / 10).await;
                clock.advance(SECOND / 10);
                assert!(may_write(guard), "at {:?}", clock.monotonic());
            }
        };
        tokio::select! {
            () = running => {}
            () = guard.keep_asking(lost) => panic!("it asks for ever"),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_process_that_runs_may_always_publish_whether_the_database_answers_or_not() {
        let (guard, clock) = guard();
        ask_for_long(&guard, &clock, || ready(0)).await;
        ask_for_long(&guard, &clock, pending).await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_process_that_was_halted_waits_one_lease_for_a_database_that_does_not_answer() {
        let (guard, clock) = guard();
        clock.advance(SECOND * 11);
        let running = async {
            for second in 0..60 {
                assert!(second > 15 || !may_write(&guard), "after {second} s");
                assert!(second < 20 || may_write(&guard), "after {second} s");
                sleep(SECOND).await;
                clock.advance(SECOND);
            }
        };
        tokio::select! {
            () = running => {}
            () = guard.keep_asking(pending) => panic!("it asks for ever"),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_process_that_was_halted_publishes_only_after_the_next_question() {
        let (guard, clock) = guard();
        ask_for_long(&guard, &clock, || ready(0)).await;
        clock.advance(SECOND * 11);
        assert!(!may_write(&guard));
        let seen = guard.now();
        tokio::select! {
            _ = guard.changed(seen) => {}
            () = guard.keep_asking(|| ready(0)) => panic!("it asks for ever"),
        }
        assert!(may_write(&guard));

        // A question that was asked before the halt says nothing about the time after it.
        let halted = || {
            clock.advance(SECOND * 15);
            pending()
        };
        let asking = timeout(SECOND * 3, guard.keep_asking(halted));
        assert!(asking.await.is_err());
        assert!(!may_write(&guard));

        let asking = timeout(SECOND, guard.keep_asking(|| ready(1)));
        assert!(asking.await.is_err());
        assert!(!may_write(&guard), "another replica has the queues");
        let now = clock.monotonic();
        assert!(
            guard.now().to_connect(now).is_some(),
            "a new connection may"
        );
    }
}
