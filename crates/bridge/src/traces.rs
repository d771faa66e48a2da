//! Distributed traces: the bridge exports a span for each message at each binding, by OTLP over HTTP.
//!
//! A span is made when the binding is done with the message. Before that, [`propagate`] has put the id of the span into the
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
pub(crate) use self::context::propagate;
use self::settings::OtlpSettings;

/// At most this many ended messages wait until their spans are made. Further ones get no span.
const ENDED: usize = 1_024;
/// At most this many spans wait for the collector. Further ones are dropped.
const WAITING: usize = 4_096;
/// At most this many spans go in one request. Even with the longest texts, a request is smaller than the 20 MiB that an
/// OpenTelemetry Collector accepts.
const MAX_SPANS_PER_REQUEST: usize = 512;
/// How long the first span of a request waits for others.
const PAUSE: Duration = Duration::from_secs(1);
/// How long a stop waits for the collector.
const LAST: Duration = Duration::from_secs(2);

/// Exports spans to the collector that the environment names.
#[derive(Debug)]
struct Otlp(OtlpSettings);

/// The exporter for the service, if the environment names a collector.
pub(crate) fn exporter() -> Option<Arc<dyn TraceExporter>> {
    let settings = OtlpSettings::read(|name| std::env::var(name).ok());
    let settings = settings.map_err(|error| log_off(&error.into())).ok()??;
    Some(Arc::new(Otlp(settings)))
}

/// A failure here costs the traces, and not the messages.
fn log_off(error: &anyhow::Error) {
    let problem = format!("{error:#}");
    error!(
        event = "traces_off",
        problem, "no traces are exported until the next start"
    );
}

impl TraceExporter for Otlp {
    fn annotate(&self) -> Annotate {
        propagate
    }

    fn start(
        &self,
        bridge: &Name,
        control: &Control,
        metrics: &Registry,
        runtime: &Handle,
    ) -> BoxFuture<'static, ()> {
        let stop = CancellationToken::new();
        let task = self.export(bridge, control, metrics, runtime, &stop);
        let task = task.inspect_err(log_off);
        // At a stop, the spans that are left are sent if the collector takes them soon.
        Box::pin(async move {
            stop.cancel();
            if let Ok(task) = task {
                let _ = timeout(LAST, task).await;
            }
        })
    }
}

impl Otlp {
    /// Exports what `control` shows, on the threads of `listeners`, until `stop` is cancelled.
    fn export(
        &self,
        bridge: &Name,
        control: &Control,
        registry: &Registry,
        listeners: &Handle,
        stop: &CancellationToken,
    ) -> anyhow::Result<JoinHandle<()>> {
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
        let Self(settings) = self;
        let mut otlp = SpanExporter::builder()
            .with_http()
            .with_endpoint(settings.url.to_string())
            .with_protocol(settings.protocol)
            .with_http_client(Collector::new(settings, stop.clone()))
            .with_retry_policy(RetryPolicy::disabled())
            .build()?;
        otlp.set_resource(&resource(settings, bridge));
        info!(event = "traces_on", collector = %settings.url, "traces are exported");
        let (to_export, spans) = mpsc::channel(WAITING);
        let make = make_spans(
            control.tap_outcomes(ENDED)?,
            to_export,
            dropped.clone(),
            stop.clone(),
        );
        Ok(listeners.spawn(async move {
            tokio::join!(make, export_spans(spans, otlp, exported, dropped));
        }))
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
        while batch.len() < MAX_SPANS_PER_REQUEST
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
fn resource(settings: &OtlpSettings, bridge: &Name) -> Resource {
    let given = settings.resource.clone().into_iter();
    Resource::builder_empty()
        .with_service_name(settings.service.clone())
        .with_attribute(KeyValue::new("service.version", env!("CARGO_PKG_VERSION")))
        .with_attribute(KeyValue::new("service.instance.id", bridge.to_string()))
        .with_attributes(given.map(|(name, value)| KeyValue::new(name, value)))
        .build()
}
