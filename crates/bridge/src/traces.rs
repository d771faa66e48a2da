//! Distributed traces: the bridge exports a span for each message at each binding, by OTLP over HTTP.
//!
//! A span is made when the binding is done with the message. Before that, [`pass_on`] has put the id of the span into the
//! outgoing message.

mod collector;
mod context;
mod settings;
mod span;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BoxFuture, Name};
use bridge_runtime::{Annotate, Control, Tapped};
use bridge_service::TraceExporter;
use prometheus::{IntCounter, Registry};
use serde_json::{Value, json};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

use self::collector::{Collector, Posted};
pub(crate) use self::context::pass_on;
use self::settings::Settings;

/// At most this many ended messages wait until their spans are made. Further ones get no span.
const ENDED: usize = 1_024;
/// At most this many spans wait for the collector. Further ones are dropped.
const WAITING: usize = 4_096;
/// At most this many spans go in one request. Even with the longest texts, a request is smaller than the 20 MiB that an
/// OpenTelemetry Collector accepts.
const MOST: usize = 512;
/// How long the first span of a request waits for others.
const PAUSE: Duration = Duration::from_secs(1);
/// Delays before the same spans are sent again.
const RETRY: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(15));
/// How long a stop waits for the collector.
const LAST: Duration = Duration::from_secs(2);

/// The collector that the environment names.
pub(crate) struct Traces(Collector);

/// The exporter for the service, if the environment names a collector.
pub(crate) fn exporter() -> Option<Arc<dyn TraceExporter>> {
    Traces::wanted().map(|_| Arc::new(Otlp) as _)
}

#[derive(Debug)]
struct Otlp;

impl TraceExporter for Otlp {
    fn annotate(&self) -> Annotate {
        pass_on
    }

    fn start(
        &self,
        bridge: &Name,
        control: &Control,
        metrics: &Registry,
        runtime: &Handle,
    ) -> BoxFuture<'static, ()> {
        let exporter = Traces::wanted()
            .and_then(|traces| traces.export(bridge, control, metrics, runtime).ok());
        Box::pin(async {
            if let Some(exporter) = exporter {
                exporter.stop().await;
            }
        })
    }
}

/// Sends spans until it is told to stop.
pub(crate) struct Exporter {
    stop: CancellationToken,
    task: JoinHandle<()>,
}

impl Traces {
    /// Reads the environment. A wrong variable costs the traces, and not the messages.
    pub(crate) fn wanted() -> Option<Self> {
        if !cfg!(feature = "otlp") {
            return None;
        }
        let settings = Settings::read(|name| std::env::var(name).ok());
        let collector = settings
            .map_err(anyhow::Error::from)
            .and_then(|settings| settings.map(Collector::new).transpose());
        match collector {
            Ok(collector) => collector.map(Self),
            Err(problem) => {
                let problem = format!("{problem:#}");
                error!(
                    event = "traces_off",
                    problem, "no traces are exported until the next start"
                );
                None
            }
        }
    }

    /// Begins to export what `control` shows, on the threads of `listeners`.
    pub(crate) fn export(
        self,
        bridge: &Name,
        control: &Control,
        registry: &Registry,
        listeners: &Handle,
    ) -> anyhow::Result<Exporter> {
        let counter = |name: &str, help: &str| -> prometheus::Result<IntCounter> {
            let counter = IntCounter::new(name, help)?;
            registry.register(Box::new(counter.clone()))?;
            Ok(counter)
        };
        let stop = CancellationToken::new();
        let ended = control.ends(ENDED)?;
        let (to_export, spans) = mpsc::channel(WAITING);
        let export = Export {
            spans,
            resource: resource(&self.0.settings, bridge),
            collector: self.0,
            exported: counter(
                "bridge_spans_exported_total",
                "Spans that the collector accepted.",
            )?,
            dropped: counter(
                "bridge_spans_dropped_total",
                "Spans that were not exported, because the collector was too slow, away or refused them.",
            )?,
            fails: false,
            stop: stop.clone(),
        };
        let collector = &export.collector.settings.place;
        info!(event = "traces_on", %collector, "traces are exported");
        let make = make_spans(ended, to_export, export.dropped.clone(), stop.clone());
        let task = listeners.spawn(async move {
            tokio::join!(make, export.run());
        });
        Ok(Exporter { stop, task })
    }
}

impl Exporter {
    /// Sends what is left, if the collector takes it soon.
    pub(crate) async fn stop(self) {
        self.stop.cancel();
        let _ = timeout(LAST, self.task).await;
    }
}

/// Makes the span of each ended message at once: a message that waited for the collector would need much more memory.
async fn make_spans(
    mut ended: Tapped,
    spans: mpsc::Sender<String>,
    dropped: IntCounter,
    stop: CancellationToken,
) {
    loop {
        let passed = tokio::select! {
            biased;
            () = stop.cancelled(), if !ended.is_closed() => {
                ended.close();
                continue;
            }
            passed = ended.next() => passed,
        };
        let Some(passed) = passed else {
            return;
        };
        dropped.inc_by(passed.left_out + ended.left_out());
        if let Some(span) = span::of(&passed)
            && spans.try_send(span.to_string()).is_err()
        {
            dropped.inc();
        }
    }
}

struct Export {
    /// Each span is JSON.
    spans: mpsc::Receiver<String>,
    resource: Value,
    collector: Collector,
    exported: IntCounter,
    dropped: IntCounter,
    /// Whether the log says last that the collector takes no spans.
    fails: bool,
    stop: CancellationToken,
}

impl Export {
    async fn run(mut self) {
        while let Some(first) = self.spans.recv().await {
            let mut spans = vec![first];
            let until = Instant::now() + PAUSE;
            while spans.len() < MOST {
                match timeout_at(until, self.spans.recv()).await {
                    Ok(Some(span)) => spans.push(span),
                    Ok(None) | Err(_) => break,
                }
            }
            self.send(&spans).await;
        }
    }

    /// Sends spans until the collector accepts or refuses them. Meanwhile, new spans wait, as far as there is room.
    async fn send(&mut self, spans: &[String]) {
        let resource = &self.resource;
        let scope = json!({ "name": "bridge", "version": env!("CARGO_PKG_VERSION") });
        let all = spans.join(",");
        let scopes = format!(r#"[{{"scope":{scope},"spans":[{all}]}}]"#);
        let body =
            format!(r#"{{"resourceSpans":[{{"resource":{resource},"scopeSpans":{scopes}}}]}}"#);
        let body = bytes::Bytes::from(body);
        let count = spans.len() as u64;
        let mut delay = RETRY.0;
        loop {
            let (problem, after) = match self.collector.post(body.clone()).await {
                Ok(Posted::Accepted) => {
                    self.exported.inc_by(count);
                    if std::mem::take(&mut self.fails) {
                        info!(
                            event = "traces_recovered",
                            "the collector takes spans again"
                        );
                    }
                    return;
                }
                Ok(Posted::Refused(status)) => {
                    self.dropped.inc_by(count);
                    if !std::mem::replace(&mut self.fails, true) {
                        warn!(
                            event = "traces_failed",
                            %status,
                            "the collector refuses traces: the bridge drops their spans; messages are not affected"
                        );
                    }
                    return;
                }
                Ok(Posted::Later(status, after)) => {
                    (format!("the collector answers {status}"), after)
                }
                Err(error) => (format!("{error:#}"), Duration::ZERO),
            };
            if !std::mem::replace(&mut self.fails, true) {
                warn!(
                    event = "traces_failed",
                    problem,
                    "cannot export traces: the bridge tries again, and drops spans when too many wait; messages are not affected"
                );
            }
            if self.stop.is_cancelled() {
                return self.dropped.inc_by(count);
            }
            tokio::select! {
                () = sleep(delay.max(after)) => {}
                () = self.stop.cancelled() => {}
            }
            delay = (delay * 2).min(RETRY.1);
        }
    }
}

/// What all spans have in common.
fn resource(settings: &Settings, bridge: &Name) -> Value {
    let own = [
        ("service.name", &*settings.service),
        ("service.version", env!("CARGO_PKG_VERSION")),
        ("service.instance.id", bridge.as_str()),
    ];
    let given = settings.resource.iter();
    let mut attributes = BTreeMap::from(own);
    attributes.extend(given.map(|(name, value)| (&**name, &**value)));
    let attributes = attributes.into_iter();
    let attributes = attributes.map(|(name, value)| span::text(name, value));
    json!({ "attributes": attributes.collect::<Vec<_>>() })
}
