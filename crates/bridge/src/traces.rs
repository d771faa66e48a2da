//! Distributed traces: the bridge exports a span for each message at each binding, by OTLP over HTTP.
//!
//! A span is made when the binding is done with the message. Before that, [`pass_on`] has put the id of the span into the
//! outgoing message.

mod collector;
mod context;
mod settings;
mod span;

use std::sync::Arc;
use std::time::Duration;

use bridge_core::{BoxFuture, Name};
use bridge_runtime::{Annotate, Control, TapReceiver};
use bridge_service::TraceExporter;
use opentelemetry::KeyValue;
use opentelemetry_otlp::{RetryPolicy, SpanExporter, WithExportConfig as _, WithHttpConfig as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::{SpanData, SpanExporter as _};
use prometheus::{IntCounter, Registry};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_util::sync::CancellationToken;
use tracing::{error, info};

use self::collector::Collector;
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
/// How long a stop waits for the collector.
const LAST: Duration = Duration::from_secs(2);

/// The collector that the environment names.
pub(crate) struct Traces {
    settings: Settings,
    otlp: SpanExporter,
    stop: CancellationToken,
}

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
        Self::new()
            .inspect_err(|problem| {
                let problem = format!("{problem:#}");
                error!(
                    event = "traces_off",
                    problem, "no traces are exported until the next start"
                );
            })
            .ok()?
    }

    fn new() -> anyhow::Result<Option<Self>> {
        let Some(settings) = Settings::read(|name| std::env::var(name).ok())? else {
            return Ok(None);
        };
        let stop = CancellationToken::new();
        let otlp = SpanExporter::builder()
            .with_http()
            .with_endpoint(settings.url.to_string())
            .with_protocol(settings.protocol)
            .with_http_client(Collector::new(&settings, stop.clone()))
            .with_retry_policy(RetryPolicy::disabled())
            .build()?;
        Ok(Some(Self {
            settings,
            otlp,
            stop,
        }))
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
        let exported = counter(
            "bridge_spans_exported_total",
            "Spans that the collector accepted.",
        )?;
        let dropped = counter(
            "bridge_spans_dropped_total",
            "Spans that were not exported, because the collector was too slow, away or refused them.",
        )?;
        let Self {
            settings,
            mut otlp,
            stop,
        } = self;
        otlp.set_resource(&resource(&settings, bridge));
        info!(event = "traces_on", collector = %settings.url, "traces are exported");
        let (to_export, spans) = mpsc::channel(WAITING);
        let make = make_spans(
            control.tap_outcomes(ENDED)?,
            to_export,
            dropped.clone(),
            stop.clone(),
        );
        let task = listeners.spawn(async move {
            tokio::join!(make, export_spans(spans, otlp, exported, dropped));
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
    mut ended: TapReceiver,
    spans: mpsc::Sender<SpanData>,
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
            && spans.try_send(span).is_err()
        {
            dropped.inc();
        }
    }
}

/// Exports spans in batches. While a batch waits for the collector, new spans wait, as far as there is room.
async fn export_spans(
    mut spans: mpsc::Receiver<SpanData>,
    otlp: SpanExporter,
    exported: IntCounter,
    dropped: IntCounter,
) {
    while let Some(first) = spans.recv().await {
        let mut batch = vec![first];
        let until = Instant::now() + PAUSE;
        while batch.len() < MOST
            && let Ok(Some(span)) = timeout_at(until, spans.recv()).await
        {
            batch.push(span);
        }
        let count = batch.len() as u64;
        match otlp.export(batch).await {
            Ok(()) => exported.inc_by(count),
            // The `Collector` has logged why.
            Err(_) => dropped.inc_by(count),
        }
    }
}

/// What all spans have in common.
fn resource(settings: &Settings, bridge: &Name) -> Resource {
    let given = settings.resource.clone().into_iter();
    Resource::builder_empty()
        .with_service_name(settings.service.clone())
        .with_attribute(KeyValue::new("service.version", env!("CARGO_PKG_VERSION")))
        .with_attribute(KeyValue::new("service.instance.id", bridge.to_string()))
        .with_attributes(given.map(|(name, value)| KeyValue::new(name, value)))
        .build()
}
