//! The test with a server that sends without end.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::{ConformanceSetup, TIMEOUT};
use crate::systems::{EndlessAnswer, SystemWithAnswers};
use crate::{Acceptor, PortLease, RawPublish, port, wait_until};

/// The smallest budget that a bridge can have.
const BUDGET_MIB: u64 = 64;
/// A connection ends when the bridge has taken this much.
const MAX_BYTES: usize = 300 << 20;

/// A server sends an answer without an end. The bridge closes the connection before its memory is full.
pub async fn i34_an_answer_that_never_ends_stays_within_the_memory_budget<S: SystemWithAnswers>(
    program: &str,
) {
    for answer in S::ENDLESS_ANSWERS {
        let (port, ended) = (PortLease::take(), Arc::new(AtomicUsize::new(0)));
        let counter = ended.clone();
        let _server = Acceptor::start(port::listen(&port).await, move |stream| {
            let counter = counter.clone();
            async move {
                let flooded = flood(stream, *answer).await;
                counter.fetch_add(1, Ordering::Relaxed);
                flooded
            }
        });
        let url = S::URL.replace("PORT", &port.port().to_string());
        let session = format!("{}, connect_timeout: 3s", S::session(&url));
        let site = ConformanceSetup::sending(program, &session, S::BINDING).await;
        site.publish([RawPublish::new("numbers", "1")]).await;
        wait_until("a connection ends", TIMEOUT, || {
            ended.load(Ordering::Relaxed) > 0
        })
        .await;
        let peak = site.bridge.peak_memory_mib();
        let beginning = answer.beginning.escape_ascii();
        assert!(peak < BUDGET_MIB, "{peak} MiB for `{beginning}`");
        site.api("GET", "conditions").await;
    }
}

async fn flood(mut stream: TcpStream, answer: EndlessAnswer) -> std::io::Result<()> {
    stream.read_u8().await?;
    stream.write_all(answer.beginning).await?;
    let piece = answer.repeated.repeat((1 << 16) / answer.repeated.len());
    for _ in 0..MAX_BYTES / piece.len() {
        stream.write_all(&piece).await?;
    }
    Ok(())
}
