//! A store, a network and some keepers, in simulated time.

use std::collections::BTreeSet;
use std::time::Duration;

use bridge_core::Name;

use super::super::{LeaseRequest, LeaseResponse, LeaseState, TimedRequest};
use super::{ms, unreachable};
use crate::observation::ObservedValue;
use crate::store::{
    AcquireError, CurrentHolder, FencingToken, LeaseClaim, LeaseStoreError, RenewError,
};
use crate::{LeaseOwner, LeaseSettings, LeaseStats, Role};

/// The length of a step in ms.
pub(super) const TICK: u64 = 5;

/// The faults in the simulation.
#[derive(Debug, Clone, Copy)]
pub(super) struct StoreFaults {
    /// The longest delivery time of a request or an answer, in ms.
    pub(super) delay: u64,
    /// The percentage of requests that get lost, and of answers.
    pub(super) loss: u64,
    /// How many of 10,000 steps of a keeper begin a pause.
    pub(super) pauses: u64,
}

/// The record in the store.
#[derive(Debug, Clone)]
struct ModelRecord {
    owner: LeaseOwner,
    token: FencingToken,
    renewals: u64,
    expires: Duration,
}

/// A request on its way to the store. It takes effect even if the keeper has stopped waiting for
/// it.
#[derive(Debug)]
struct InFlightRequest {
    from: usize,
    number: u64,
    request: LeaseRequest,
    arrives: u64,
}

/// A response of the store that has not reached the replica yet.
#[derive(Debug)]
struct InFlightResponse {
    to: usize,
    number: u64,
    outcome: LeaseResponse,
    arrives: u64,
}

#[derive(Debug)]
struct ModelReplica {
    lease_state: LeaseState,
    claim: LeaseClaim,
    seen: ObservedValue<(FencingToken, u64)>,
    /// The clock of this replica: its start value, and how many ms it counts in a million ms.
    offset: Duration,
    pace: u64,
    paused_until: u64,
    waiting: Option<(u64, Duration)>,
}

impl ModelReplica {
    fn clock(&self, now: u64) -> Duration {
        self.offset + Duration::from_micros(now * self.pace / 1_000)
    }
}

#[derive(Debug)]
pub(super) struct LeaseWorld {
    now: u64,
    chance: u64,
    numbers: u64,
    by_database: bool,
    faults: StoreFaults,
    record: Option<ModelRecord>,
    letters: Vec<InFlightRequest>,
    replies: Vec<InFlightResponse>,
    instances: Vec<ModelReplica>,
    /// The latest token that was used to write, and the replicas that have ever written.
    wrote: FencingToken,
    writers: BTreeSet<usize>,
}

impl LeaseWorld {
    pub(super) fn new(
        seed: u64,
        keepers: usize,
        by_database: bool,
        faults: StoreFaults,
        settings: LeaseSettings,
        name: &Name,
    ) -> Self {
        let mut world = Self {
            now: 0,
            chance: seed | 1,
            numbers: 0,
            by_database,
            faults,
            record: None,
            letters: Vec::new(),
            replies: Vec::new(),
            instances: Vec::new(),
            wrote: 0,
            writers: BTreeSet::new(),
        };
        for _ in 0..keepers {
            let offset = ms(world.below(1_000_000));
            // Up to a thousandth too fast or too slow, which is far worse than any real clock.
            let pace = 999_000 + world.below(2_000);
            world.instances.push(ModelReplica {
                lease_state: LeaseState::new(settings, offset),
                claim: LeaseClaim {
                    name: name.clone(),
                    owner: LeaseOwner::new("copied").unwrap(),
                    ttl: settings.lease_ttl(),
                },
                seen: ObservedValue::new(),
                offset,
                pace,
                paused_until: 0,
                waiting: None,
            });
        }
        world
    }

    fn below(&mut self, bound: u64) -> u64 {
        // xorshift64*
        self.chance ^= self.chance >> 12;
        self.chance ^= self.chance << 25;
        self.chance ^= self.chance >> 27;
        (self.chance.wrapping_mul(0x2545_F491_4F6C_DD1D) >> 32) % bound
    }

    /// The delivery time of a letter. Most are fast, so that the slow ones are a surprise.
    fn way(&mut self) -> u64 {
        if self.below(3) > 0 {
            self.below(2)
        } else {
            self.below(self.faults.delay)
        }
    }

    /// Ends all faults.
    pub(super) fn mend(&mut self) {
        self.faults = StoreFaults {
            delay: 2,
            loss: 0,
            pauses: 0,
        };
        for instance in &mut self.instances {
            instance.paused_until = self.now;
        }
    }

    pub(super) fn step(&mut self) {
        self.now += TICK;
        self.deliver();
        for at in 0..self.instances.len() {
            self.run(at);
        }
        self.check();
    }

    /// Runs one process, unless it is halted.
    fn run(&mut self, at: usize) {
        if self.below(10_000) < self.faults.pauses {
            self.instances[at].paused_until = self.now + self.below(3_000);
        }
        if self.now < self.instances[at].paused_until {
            return;
        }
        self.answer(at);
        let instance = &mut self.instances[at];
        let local = instance.clock(self.now);
        let Some(TimedRequest { request, timeout }) = instance.lease_state.next(local) else {
            return;
        };
        self.numbers += 1;
        instance.waiting = Some((self.numbers, local + timeout));
        let letter = InFlightRequest {
            from: at,
            number: self.numbers,
            request,
            arrives: self.now + self.way(),
        };
        if self.below(100) >= self.faults.loss {
            self.letters.push(letter);
        }
    }

    /// Gives the keeper its answer, or a failure if the timeout has passed.
    fn answer(&mut self, at: usize) {
        let Some((number, deadline)) = self.instances[at].waiting else {
            return;
        };
        let now = self.now;
        let local = self.instances[at].clock(now);
        let arrived = self
            .replies
            .iter()
            .position(|reply| reply.to == at && reply.number == number && reply.arrives <= now);
        let outcome = match arrived {
            Some(index) => self.replies.swap_remove(index).outcome,
            None if local >= deadline => match self.instances[at].lease_state.token() {
                Some(_) => LeaseResponse::Renewed(Err(unreachable().into())),
                None => LeaseResponse::Acquired(Err(unreachable().into())),
            },
            None => return,
        };
        let spread = 0.9 + f64::from(u32::try_from(self.below(200)).unwrap()) / 1_000.0;
        let instance = &mut self.instances[at];
        instance.waiting = None;
        instance.lease_state.answered(outcome, local, spread);
    }

    fn deliver(&mut self) {
        let now = self.now;
        while let Some(index) = self.letters.iter().position(|letter| letter.arrives <= now) {
            let letter = self.letters.swap_remove(index);
            let outcome = match letter.request {
                LeaseRequest::Acquire => LeaseResponse::Acquired(self.acquire(letter.from)),
                LeaseRequest::Renew(token) => {
                    LeaseResponse::Renewed(self.renew(letter.from, token))
                }
            };
            if self.below(100) >= self.faults.loss {
                let arrives = now + self.way();
                self.replies.push(InFlightResponse {
                    to: letter.from,
                    number: letter.number,
                    outcome,
                    arrives,
                });
            }
        }
    }

    fn acquire(&mut self, from: usize) -> Result<FencingToken, AcquireError> {
        let now = ms(self.now);
        let instance = &mut self.instances[from];
        let claim = &instance.claim;
        if let Some(record) = &self.record
            && record.owner != claim.owner
        {
            let local = instance.offset + Duration::from_micros(self.now * instance.pace / 1_000);
            let version = (record.token, record.renewals);
            let remaining = if self.by_database {
                record.expires.saturating_sub(now)
            } else {
                claim
                    .ttl
                    .saturating_sub(instance.seen.unchanged_for(version, local))
            };
            if !remaining.is_zero() {
                return Err(AcquireError::Held(CurrentHolder {
                    owner: record.owner.clone(),
                    token: record.token,
                    remaining,
                }));
            }
        }
        let token = self.record.as_ref().map_or(1, |record| record.token + 1);
        self.record = Some(ModelRecord {
            owner: claim.owner.clone(),
            token,
            renewals: 0,
            expires: now + claim.ttl,
        });
        Ok(token)
    }

    fn renew(&mut self, from: usize, token: FencingToken) -> Result<(), RenewError> {
        let claim = &self.instances[from].claim;
        match &mut self.record {
            Some(record) if record.owner == claim.owner && record.token == token => {
                record.renewals += 1;
                record.expires = ms(self.now) + claim.ttl;
                Ok(())
            }
            Some(_) => Err(RenewError::Lost),
            None => Err(LeaseStoreError::Unreachable {
                store: "a store".to_owned(),
                why: "it is empty".to_owned(),
            }
            .into()),
        }
    }

    /// Checks that at most one replica may write. Halted processes count too, because a process can
    /// be halted just before a write: what matters is what its own clock permits.
    fn check(&mut self) {
        let now = self.now;
        let may_write = |instance: &ModelReplica| {
            let token = instance.lease_state.token()?;
            let permission = instance.lease_state.permission();
            permission
                .may_write(token, instance.clock(now))
                .then_some(token)
        };
        let writing: Vec<_> = self.instances.iter().map(may_write).collect();
        let tokens: Vec<_> = writing.iter().flatten().copied().collect();
        assert!(tokens.len() < 2, "at {now} ms two may write: {writing:?}");
        if let Some(at) = writing.iter().position(Option::is_some) {
            self.writers.insert(at);
        }
        for token in tokens {
            assert!(token >= self.wrote, "at {now} ms an earlier token writes");
            self.wrote = token;
        }
    }

    pub(super) fn active(&self) -> usize {
        let roles = self
            .instances
            .iter()
            .map(|instance| instance.lease_state.role());
        roles
            .filter(|role| matches!(role, Role::Active { .. }))
            .count()
    }

    /// How many replicas have ever written.
    pub(super) fn holders(&self) -> usize {
        self.writers.len()
    }

    pub(super) fn stats(&self) -> LeaseStats {
        let all = self
            .instances
            .iter()
            .map(|instance| instance.lease_state.stats());
        all.reduce(|a, b| LeaseStats {
            acquired: a.acquired + b.acquired,
            lost: a.lost + b.lost,
            renew_failures: a.renew_failures + b.renew_failures,
            store_errors: a.store_errors + b.store_errors,
        })
        .unwrap_or_default()
    }
}
