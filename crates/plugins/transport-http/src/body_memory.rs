//! The memory for request bodies on their way into the inbox (I34).
//!
//! A body has only as many bytes of a pool as have arrived or have been decoded. If it does not fit,
//! it waits for room or for the overdraft of the pool. One body at a time has the overdraft, and that
//! body never waits for memory. So incomplete bodies cannot block each other for ever.
//!
//! Ordinary and large bodies have separate pools. A body never waits for one pool while it has memory
//! of the other, so large bodies that wait do not delay ordinary ones.

use std::pin::pin;

use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore, SemaphorePermit};

/// A body of this size needs no pool: the number of connections limits such bodies.
const SMALL_BODY: u64 = 8 << 10;
/// A body above this size is large.
const ORDINARY_BODY: u64 = 4 << 20;

/// The memory for all bodies of one source.
#[derive(Default)]
pub(crate) struct BodyPools {
    ordinary: Pool,
    large: Pool,
}

/// The memory of one request. Dropping it frees the memory.
pub(crate) struct BodyMemory<'a> {
    pools: &'a BodyPools,
    reservation: PoolReservation<'a>,
    is_large: bool,
    /// The length that the client has declared, or 0.
    declared: u64,
    /// The bytes of the encoded body and of its decoder.
    encoded: u64,
}

/// The body cannot get its memory now.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct NoMemory;

struct Pool {
    used: Mutex<u64>,
    freed: Notify,
    overdraft: Semaphore,
}

/// What one body has of a pool: some bytes, or the overdraft.
struct PoolReservation<'a> {
    pool: &'a Pool,
    bytes: u64,
    overdraft: Option<SemaphorePermit<'a>>,
}

/// What a body asks of a pool, in bytes.
#[derive(Clone, Copy)]
struct Demand {
    present: u64,
    /// The size of the complete body, as far as it is known. At least `present`.
    complete: u64,
    /// The size of the pool.
    capacity: u64,
}

// === impl BodyPools ===

impl BodyPools {
    /// Begins a body with the `declared` length, which is 0 if the length is unknown.
    pub(crate) fn begin(&self, declared: u64) -> BodyMemory<'_> {
        let is_large = declared > ORDINARY_BODY;
        let pool = if is_large {
            &self.large
        } else {
            &self.ordinary
        };
        BodyMemory {
            pools: self,
            reservation: PoolReservation::new(pool),
            is_large,
            declared,
            encoded: 0,
        }
    }
}

// === impl BodyMemory ===

impl BodyMemory<'_> {
    /// From now on, [`Self::grow`] gets the size of the decoded body. The `encoded` bytes stay in use.
    pub(crate) fn begin_decoding(&mut self, encoded: u64) {
        self.declared = 0;
        self.encoded = encoded;
    }

    /// Waits until the body may have `size` bytes. Each pool has `capacity` bytes.
    ///
    /// Fails at once if the body turns out to be large, and the pool for large bodies is full.
    pub(crate) async fn grow(&mut self, size: u64, capacity: u64) -> Result<(), NoMemory> {
        let demand = Demand {
            present: self.encoded + size,
            complete: self.encoded + size.max(self.declared),
            capacity,
        };
        if demand.present <= SMALL_BODY {
            return Ok(());
        }
        if self.is_large || size <= ORDINARY_BODY {
            return self.reservation.grow(demand).await;
        }
        let mut reservation = PoolReservation::new(&self.pools.large);
        if !reservation.try_grow(demand) {
            return Err(NoMemory);
        }
        self.reservation = reservation;
        self.is_large = true;
        Ok(())
    }
}

// === impl Pool ===

impl Default for Pool {
    fn default() -> Self {
        Self {
            used: Mutex::new(0),
            freed: Notify::new(),
            overdraft: Semaphore::new(1),
        }
    }
}

// === impl PoolReservation ===

impl<'a> PoolReservation<'a> {
    fn new(pool: &'a Pool) -> Self {
        Self {
            pool,
            bytes: 0,
            overdraft: None,
        }
    }

    async fn grow(&mut self, demand: Demand) -> Result<(), NoMemory> {
        let pool = self.pool;
        // The body keeps its place in the queue for the overdraft, so smaller bodies cannot starve it.
        let mut overdraft = pin!(pool.overdraft.acquire());
        loop {
            let freed = pool.freed.notified();
            if self.try_grow(demand) {
                return Ok(());
            }
            tokio::select! {
                permit = &mut overdraft => {
                    self.use_overdraft(permit.map_err(|_| NoMemory)?);
                    return Ok(());
                }
                () = freed => {}
            }
        }
    }

    fn try_grow(&mut self, demand: Demand) -> bool {
        if self.overdraft.is_some() || self.take_bytes(demand) {
            return true;
        }
        let pool = self.pool;
        let Ok(permit) = pool.overdraft.try_acquire() else {
            return false;
        };
        self.use_overdraft(permit);
        true
    }

    /// Takes the present bytes, but only if the complete body would fit. Otherwise a burst would fill
    /// the pool with incomplete bodies, which all depend on the speed of the body with the overdraft.
    fn take_bytes(&mut self, demand: Demand) -> bool {
        let mut used = self.pool.used.lock();
        let of_others = *used - self.bytes;
        if of_others + demand.complete > demand.capacity {
            return false;
        }
        self.bytes = self.bytes.max(demand.present);
        *used = of_others + self.bytes;
        true
    }

    fn use_overdraft(&mut self, permit: SemaphorePermit<'a>) {
        self.overdraft = Some(permit);
        self.free_bytes();
    }

    fn free_bytes(&mut self) {
        if self.bytes > 0 {
            *self.pool.used.lock() -= self.bytes;
            self.bytes = 0;
            self.pool.freed.notify_waiters();
        }
    }
}

impl Drop for PoolReservation<'_> {
    fn drop(&mut self) {
        self.free_bytes();
    }
}

#[cfg(test)]
mod tests {
    use std::task::{Context, Poll, Waker};

    use super::*;

    const MIB: u64 = 1 << 20;
    const CAPACITY: u64 = 12 * MIB;
    const GROWN: Poll<Result<(), NoMemory>> = Poll::Ready(Ok(()));

    fn poll<F: Future>(future: F) -> Poll<F::Output> {
        pin!(future).poll(&mut Context::from_waker(Waker::noop()))
    }

    /// A body of which `size` bytes have arrived without a wait.
    fn arrived(pools: &BodyPools, declared: u64, size: u64) -> BodyMemory<'_> {
        let mut body = pools.begin(declared);
        assert_eq!(poll(body.grow(size, CAPACITY)), GROWN, "{size} bytes");
        body
    }

    #[test]
    fn i34_slow_bodies_have_only_the_memory_for_what_has_arrived() {
        let pools = BodyPools::default();
        let _chunked = [(); 100].map(|()| arrived(&pools, 0, 9_000));
        let _declared = [(); 100].map(|()| arrived(&pools, 4 * MIB, 9_000));
        assert_eq!(*pools.ordinary.used.lock(), 1_800_000);
        let _ordinary = [(); 3].map(|()| arrived(&pools, 4 * MIB, 4 * MIB));
    }

    #[test]
    fn i34_a_slow_large_body_leaves_room_for_a_chunked_one() {
        let pools = BodyPools::default();
        let _slow = arrived(&pools, 5 * MIB, 20_000);
        let mut chunked = arrived(&pools, 0, 4 * MIB);
        assert_eq!(poll(chunked.grow(5 * MIB, CAPACITY)), GROWN);
        assert_eq!(*pools.ordinary.used.lock(), 0);
    }

    #[test]
    fn i34_a_large_body_never_waits_with_the_memory_of_ordinary_ones() {
        let pools = BodyPools::default();
        let _stalled = [(); 2].map(|()| arrived(&pools, 0, 11 * MIB));
        let mut declared = pools.begin(5 * MIB);
        assert!(poll(declared.grow(20_000, CAPACITY)).is_pending());
        let mut chunked = arrived(&pools, 0, 4 * MIB);
        let grown = poll(chunked.grow(5 * MIB, CAPACITY));
        assert_eq!(grown, Poll::Ready(Err(NoMemory)));
        drop(chunked);
        assert_eq!(*pools.ordinary.used.lock(), 0);
    }

    #[test]
    fn i34_a_body_that_waits_gets_freed_memory_and_lets_smaller_ones_pass() {
        let pools = BodyPools::default();
        let [first, _others @ ..] = [(); 5].map(|()| arrived(&pools, 0, 5 * MIB / 2));
        let mut body = pools.begin(3 * MIB);
        let mut waiting = pin!(body.grow(MIB, CAPACITY));
        assert!(poll(&mut waiting).is_pending());
        let _smaller = arrived(&pools, 20_000, 20_000);
        drop(first);
        assert_eq!(poll(&mut waiting), GROWN);
    }

    #[test]
    fn i34_a_burst_of_bodies_completes_within_the_pool_and_one_overdraft() {
        const STEP: u64 = MIB / 16;
        for declared in [0, MIB] {
            let pools = BodyPools::default();
            let mut bodies: Vec<_> = (0..100).map(|_| (pools.begin(declared), 0)).collect();
            while !bodies.is_empty() {
                let mut has_grown = false;
                for (body, size) in &mut bodies {
                    if poll(body.grow(*size + STEP, CAPACITY)) == GROWN {
                        *size += STEP;
                        has_grown = true;
                    }
                }
                assert!(has_grown, "all bodies wait for each other");
                let total: u64 = bodies.iter().map(|(_, size)| size).sum();
                assert!(total <= CAPACITY + MIB, "{total}");
                bodies.retain(|(_, size)| *size < MIB);
            }
        }
    }
}
