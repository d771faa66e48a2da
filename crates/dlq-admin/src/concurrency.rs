//! Lets calls that need much memory take turns, so that many calls at once cannot burst the budget (I34).

use std::sync::Arc;

use axum::body::{Body, HttpBody as _, to_bytes};
use axum::extract::{Request, State};
use axum::http::{Method, header};
use axum::middleware::Next;
use axum::response::Response;
use futures_util::stream;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::auth::Principal;
use crate::problem::Problem;

/// The paths whose calls read messages or the trail.
const SEARCHES: [&str; 6] = [
    "/api/v1/messages",
    "/api/v1/topics",
    "/api/v1/dead-letters",
    "/api/v1/actions",
    "/api/v1/incidents",
    "/api/v1/history",
];
const SEARCHES_AT_ONCE: usize = 2;
/// The other reads have turns of their own, so that the status never waits for a search.
const READS_AT_ONCE: usize = 4;
/// The bodies of all running requests have at most this many MiB. A larger body has its turn alone.
const UPLOAD_MIB: u32 = 4;
/// The large responses that clients are still reading have at most this many KiB. A larger one is sent alone.
const SENDING_KIB: u32 = 8 << 10;
/// Each export of dead letters has some of them in memory.
const EXPORTS_AT_ONCE: usize = 4;
/// A body up to this size costs no more than the buffers of its connection.
pub(crate) const SMALL_BYTES: usize = 16 << 10;

/// The turns of all clients.
#[derive(Debug)]
pub(crate) struct ConcurrencyLimits {
    searches: Arc<Semaphore>,
    reads: Arc<Semaphore>,
    upload_mib: Arc<Semaphore>,
    sending_kib: Arc<Semaphore>,
    pub(crate) exports: Arc<Semaphore>,
}

impl Default for ConcurrencyLimits {
    fn default() -> Self {
        Self {
            searches: Arc::new(Semaphore::new(SEARCHES_AT_ONCE)),
            reads: Arc::new(Semaphore::new(READS_AT_ONCE)),
            upload_mib: Arc::new(Semaphore::new(UPLOAD_MIB as usize)),
            sending_kib: Arc::new(Semaphore::new(SENDING_KIB as usize)),
            exports: Arc::new(Semaphore::new(EXPORTS_AT_ONCE)),
        }
    }
}

impl ConcurrencyLimits {
    /// What `request` has to wait for, and how much of it.
    fn needed_by(
        &self,
        request: &Request,
        may_be_forwarded: bool,
    ) -> Option<(Arc<Semaphore>, u32)> {
        if [Method::GET, Method::HEAD].contains(request.method()) {
            let path = request.uri().path();
            let is_search = SEARCHES.iter().any(|it| path.starts_with(it));
            let turns = if is_search {
                &self.searches
            } else {
                &self.reads
            };
            // Such a call may wait for another replica.
            return (!may_be_forwarded).then(|| (turns.clone(), 1));
        }
        let bytes = request.body().size_hint().upper().unwrap_or(u64::MAX);
        let mib = u32::try_from(bytes.div_ceil(1 << 20)).unwrap_or(u32::MAX);
        (bytes > SMALL_BYTES as u64).then(|| (self.upload_mib.clone(), mib.min(UPLOAD_MIB)))
    }
}

/// Runs the call when it has its turn. A stream limits its own memory, so its turn ends when it begins.
pub(crate) async fn limit_concurrency(
    State(may_be_forwarded): State<bool>,
    who: Principal,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let limits = request
        .extensions()
        .get::<Arc<ConcurrencyLimits>>()
        .cloned();
    let limits = limits.ok_or_else(Problem::defect)?;
    // The mailbox limits the calls of other replicas. Two that ask each other must not wait for each other's turns.
    // And no client on the network may hold up an operator at the local socket.
    let needed = limits
        .needed_by(&request, may_be_forwarded)
        .filter(|_| !who.is_forwarded && who.has_token());
    let Some((turns, count)) = needed else {
        return Ok(next.run(request).await);
    };
    let turn = turns.acquire_many_owned(count).await;
    let _turn = turn.map_err(|_| Problem::defect())?;
    let response = next.run(request).await;
    let length = response.body().size_hint().exact();
    let Some(length) = length.filter(|length| *length > SMALL_BYTES as u64) else {
        return Ok(response);
    };
    // A client on a slow line keeps only the memory of its response, and no turn.
    let kib = u32::try_from(length >> 10).map_or(SENDING_KIB, |kib| kib.min(SENDING_KIB));
    let memory = limits.sending_kib.clone().acquire_many_owned(kib).await;
    send_in_pieces(response, memory.map_err(|_| Problem::defect())?).await
}

/// The connection takes the next piece only when the client has read the earlier ones.
async fn send_in_pieces(
    response: Response,
    memory: OwnedSemaphorePermit,
) -> Result<Response, Problem> {
    let (mut head, body) = response.into_parts();
    let rest = to_bytes(body, usize::MAX).await;
    let mut rest = rest.map_err(|_| Problem::defect())?;
    (head.headers).insert(header::CONTENT_LENGTH, rest.len().into());
    let pieces = std::iter::from_fn(move || {
        let _memory = &memory;
        let piece = rest.split_to(rest.len().min(SMALL_BYTES));
        // A copy, because the last piece would keep the whole response in memory.
        (!piece.is_empty()).then(|| Ok::<_, !>(piece.to_vec()))
    });
    let body = Body::from_stream(stream::iter(pieces));
    Ok(Response::from_parts(head, body))
}
