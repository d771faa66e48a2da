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

use bridge_control::Control;
use bridge_core::{BoxFuture, Name};
use bridge_runtime::{Annotate, TapReceiver};
use bridge_service::TraceExporter;
use opentelemetry::KeyValue;
use opentelemetry_otlp::{RetryPolicy, SpanExporter, WithExportConfig as _, WithHttpConfig as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::{OTelSdkError, OTelSdkResult};
use opentelemetry_sdk::trace::{
    self, BatchConfigBuilder, BatchSpanProcessor, SpanData, SpanExporter as _, SpanProcessor as _,
};
use prometheus::{IntCounter, Registry};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::timeout;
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
/// How long a span waits for others, at most.
const PAUSE: Duration = Duration::from_secs(1);
/// How long a stop waits for the collector.
const LAST: Duration = Duration::from_secs(2);

/// Exports spans to the collector that the environment names.
#[derive(Debug)]
struct Otlp(OtlpSettings);

/// Sends the batches of the SDK on a thread of tokio, and counts their spans.
#[derive(Debug, Clone)]
struct CountingExporter {
    otlp: Arc<SpanExporter>,
    threads: Handle,
    /// One permit for each span that may still wait. The SDK does not say when it drops a span, so it
    /// gets only as many as it has room for.
    room: Arc<Semaphore>,
    exported: IntCounter,
    dropped: IntCounter,
}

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
        let counting = CountingExporter {
            otlp: Arc::new(otlp),
            threads: listeners.clone(),
            room: Arc::new(Semaphore::new(WAITING)),
            exported,
            dropped,
        };
        let ended = control.tap_outcomes(ENDED)?;
        Ok(listeners.spawn(make_spans(ended, counting, stop.clone())))
    }
}

impl trace::SpanExporter for CountingExporter {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let (count, otlp) = (batch.len(), self.otlp.clone());
        self.room.add_permits(count);
        let sent = self.threads.spawn(async move { otlp.export(batch).await });
        let result = sent.await.unwrap_or(Err(OTelSdkError::AlreadyShutdown));
        match result {
            Ok(()) => self.exported.inc_by(count as u64),
            // The `Collector` has logged why.
            Err(_) => self.dropped.inc_by(count as u64),
        }
        result
    }
}

/// Makes the span of each ended message at once: a message that waited for the collector would need much more memory.
async fn make_spans(mut ended: TapReceiver, exporter: CountingExporter, stop: CancellationToken) {
    let batches = BatchConfigBuilder::default()
        .with_max_queue_size(WAITING)
        .with_max_export_batch_size(MAX_SPANS_PER_REQUEST)
        .with_scheduled_delay(PAUSE);
    let processor = BatchSpanProcessor::new(exporter.clone(), batches.build());
    loop {
        let passed = tokio::select! {
            biased;
            () = stop.cancelled(), if !ended.is_closed() => {
                ended.close();
                continue;
            }
            passed = ended.next() => passed,
        };
        let Some(passed) = passed else { break };
        exporter.dropped.inc_by(passed.left_out + ended.left_out());
        let Some(span) = span::of(&passed) else {
            continue;
        };
        if exporter.room.forget_permits(1) == 1 {
            processor.on_end(span);
        } else {
            exporter.dropped.inc();
        }
    }
    // The `Collector` has logged a failure, and the stop goes on without the last spans.
    let _ = spawn_blocking(move || processor.shutdown_with_timeout(LAST)).await;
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
