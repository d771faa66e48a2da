//! Many reloads under load.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use bridge_testkit::{ClientOptions, RawClient, RawPublish, wait_for};
use tokio::task::JoinHandle;
use tokio::time::{interval, sleep};

use super::{connects, reload, route, start};
use crate::fixture::TIMEOUT;

const ROUTES: usize = 10;
/// The time between two batches of messages.
const BEAT: Duration = Duration::from_millis(10);
const BEATS_A_SECOND: u64 = 100;

/// The messages that arrived through each route, and how long they took.
#[derive(Default)]
struct Arrivals {
    /// How often each message arrived, by route.
    came: Vec<Vec<u8>>,
    /// The delays of messages that were sent before the reloads, and of those sent during them.
    took: [Vec<Duration>; 2],
}

impl Arrivals {
    fn record(&mut self, message: &RawPublish, began: Instant) {
        let text = str::from_utf8(&message.payload).unwrap();
        let mut numbers = text
            .split(' ')
            .map(|number| number.parse::<usize>().unwrap());
        let (route, number, phase, at) = (|| {
            Some((
                numbers.next()?,
                numbers.next()?,
                numbers.next()?,
                numbers.next()?,
            ))
        })()
        .unwrap();
        self.came.resize_with(ROUTES, Vec::new);
        let came = &mut self.came[route];
        came.resize(came.len().max(number + 1), 0);
        came[number] += 1;
        // Leave out the last route: its messages have to wait while it changes.
        if route != ROUTES - 1 {
            let sent = Duration::from_nanos(at as u64);
            self.took[phase].push(began.elapsed().saturating_sub(sent));
        }
    }

    fn total(&self) -> u64 {
        self.came
            .iter()
            .flatten()
            .map(|times| u64::from(*times > 0))
            .sum()
    }

    fn percentile(&mut self, phase: usize, share: f64) -> Duration {
        let took = &mut self.took[phase];
        took.sort_unstable();
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            clippy::cast_precision_loss,
            reason = "an index"
        )]
        let index = (took.len() as f64 * share) as usize;
        took[index.min(took.len() - 1)]
    }
}

/// Publishes `rate` messages per second, in turn for each route, until `over` is true. Returns the
/// number of messages.
fn feed(
    port: u16,
    rate: u64,
    began: Instant,
    reloading: Arc<AtomicBool>,
    over: Arc<AtomicBool>,
) -> JoinHandle<u64> {
    tokio::spawn(async move {
        let mut client = RawClient::connect(port, "feeder").await.unwrap();
        let mut beats = interval(BEAT);
        let mut sent = 0;
        let batch = rate / BEATS_A_SECOND;
        while !over.load(Ordering::SeqCst) {
            beats.tick().await;
            let phase = u8::from(reloading.load(Ordering::SeqCst));
            let messages = (sent..sent + batch).map(|n| {
                let (route, number) = (n % ROUTES as u64, n / ROUTES as u64);
                let at = began.elapsed().as_nanos();
                RawPublish::new(
                    format!("r{route}/t"),
                    format!("{route} {number} {phase} {at}"),
                )
            });
            client
                .publish_all(messages, 200)
                .await
                .expect_all_accepted();
            sent += batch;
        }
        sent
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it publishes at a fixed rate for seconds"]
async fn reloads_under_load_cost_no_message_and_the_other_routes_nothing() {
    let (reloads, rate): (u64, u64) = (20, 1_000);
    let routes = |round: u64| -> String {
        let routes = (0..ROUTES).map(|n| {
            let (session, topic) = if n == ROUTES - 1 {
                ("spare", round)
            } else {
                ("cloud", 0)
            };
            let binding = format!("{{ session: {session}, topic: \"v{topic}/{{topic}}\" }}");
            route(&format!("r{n}"), &format!("r{n}/#"), &binding)
        });
        routes.collect()
    };
    let env = start(&routes(0)).await;
    let base = env.yaml();
    let (head, _) = base.split_once("routes:\n").unwrap();
    let began = Instant::now();
    let mut subscriber = ClientOptions::new("subscriber")
        .connect(env.destination.port())
        .await
        .unwrap();
    subscriber.subscribe(&[("#", 1)]).await.unwrap();
    let [reloading, over, all] = [(); 3].map(|()| Arc::new(AtomicBool::new(false)));
    let feeder = feed(
        env.source.port(),
        rate,
        began,
        reloading.clone(),
        over.clone(),
    );
    let taken = all.clone();
    let taking = tokio::spawn(async move {
        let mut arrivals = Arrivals::default();
        loop {
            match subscriber.recv(Duration::from_millis(500)).await {
                Ok(message) => arrivals.record(&message, began),
                // Everything was delivered, so no more messages will arrive.
                Err(_) if taken.load(Ordering::SeqCst) => break,
                Err(_) => {}
            }
        }
        arrivals
    });
    let quiet = Duration::from_millis(100) * u32::try_from(reloads).unwrap();
    sleep(quiet).await;
    reloading.store(true, Ordering::SeqCst);
    for round in 1..=reloads {
        let next = Instant::now() + Duration::from_millis(100);
        if round % 2 == 0 {
            reload(
                &env,
                &format!("{head}routes:\n{}  broken: 1\n", routes(round)),
                false,
            )
            .await;
        } else {
            // In one of ten reloads, the session of the route reconnects as well.
            let keep_alive = if round % 10 == 1 { 40 + round % 3 } else { 30 };
            let head = head.replace("keep_alive: 30s", &format!("keep_alive: {keep_alive}s"));
            reload(&env, &format!("{head}routes:\n{}", routes(round)), true).await;
        }
        sleep(next.saturating_duration_since(Instant::now())).await;
    }
    over.store(true, Ordering::SeqCst);
    let sent = feeder.await.unwrap();
    wait_for("everything is delivered", TIMEOUT, async || {
        let metrics = env.metrics().await;
        (metrics.whole("bridge_delivered_total", &[]) >= Some(sent)).then_some(())
    })
    .await;
    all.store(true, Ordering::SeqCst);
    let mut arrivals = taking.await.unwrap();
    let twice: Vec<usize> = arrivals
        .came
        .iter()
        .map(|came| came.iter().filter(|times| **times > 1).count())
        .collect();
    let [before, during] = [0, 1].map(|phase| arrivals.percentile(phase, 0.99));
    println!(
        "{reloads} reloads under {rate} messages/s: {} of {sent} came, twice {twice:?}, p99 of the routes that \
         stay {before:?} before and {during:?} during the reloads",
        arrivals.total()
    );
    assert_eq!(arrivals.total(), sent, "nothing is lost");
    assert_eq!(twice, [0; ROUTES]);
    assert_eq!(connects(&env.source, "plant"), 1);
    assert_eq!(connects(&env.destination, "cloud"), 1);
    assert!(connects(&env.destination, "spare") > 1);
}
