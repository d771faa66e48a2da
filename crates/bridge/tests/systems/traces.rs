//! Traces, as a collector receives them from the built binary.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bridge_testkit::systems::HttpApp;
use bridge_testkit::{
    Behaviour, CertificateAuthority, Installation, Mosquitto, PortLease, PublishReply, RawClient,
    RawProperty, RawPublish, ScriptedBroker, TestConfig, TlsFront, wait_for, wait_until,
};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use crate::PROGRAM;

const TIMEOUT: Duration = Duration::from_secs(30);
const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const PARENT: &str = "00f067aa0ba902b7";

/// A collector that keeps what it receives.
struct Collector {
    requests: Arc<Mutex<Vec<(String, Value)>>>,
    _serving: JoinSet<()>,
}

impl Collector {
    async fn start(port: &PortLease) -> Self {
        let listener = TcpListener::bind(("127.0.0.1", port.port())).await.unwrap();
        let requests = Arc::<Mutex<Vec<_>>>::default();
        let all = requests.clone();
        let mut serving = JoinSet::new();
        serving.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((stream, _)) = listener.accept().await {
                let all = all.clone();
                let answer = service_fn(move |request| receive(all.clone(), request));
                let server = hyper::server::conn::http1::Builder::new();
                let connection = server.serve_connection(TokioIo::new(stream), answer);
                connections.spawn(async move { drop(connection.await) });
            }
        });
        Self {
            requests,
            _serving: serving,
        }
    }

    /// Waits for the span of the message with this topic, and returns it with its resource.
    async fn span(&self, topic: &str) -> (Value, Value) {
        wait_for(&format!("the span of {topic}"), TIMEOUT, async || {
            let requests = self.requests.lock().unwrap();
            let of_request = |(_, body): &(String, Value)| {
                let all = &body["resourceSpans"][0];
                let spans = all["scopeSpans"][0]["spans"].as_array().unwrap();
                let found = spans
                    .iter()
                    .find(|span| text(span, "bridge.topic") == topic);
                found.map(|span| (span.clone(), all["resource"].clone()))
            };
            requests.iter().find_map(of_request)
        })
        .await
    }
}

async fn receive(
    requests: Arc<Mutex<Vec<(String, Value)>>>,
    request: Request<Incoming>,
) -> Result<Response<Full<&'static [u8]>>, !> {
    assert_eq!(request.headers()["content-type"], "application/json");
    let head = format!(
        "{} {} {:?}",
        request.method(),
        request.uri(),
        request.headers().get("x-key")
    );
    let body = request.into_body().collect().await.unwrap().to_bytes();
    let body = serde_json::from_slice(&body).unwrap();
    requests.lock().unwrap().push((head, body));
    let mut response = Response::new(Full::new(&b"{}"[..]));
    *response.status_mut() = StatusCode::OK;
    Ok(response)
}

/// The value of an attribute of a span or a resource.
fn text(of: &Value, key: &str) -> String {
    let attributes = of["attributes"].as_array().unwrap();
    let found = attributes.iter().find(|attribute| attribute["key"] == key);
    let value = found.map(|attribute| &attribute["value"]["stringValue"]);
    value.and_then(Value::as_str).unwrap_or_default().to_owned()
}

async fn publish(port: u16, messages: impl IntoIterator<Item = RawPublish>) {
    let mut client = RawClient::connect(port, "publisher").await.unwrap();
    client
        .publish_all(messages, 100)
        .await
        .expect_all_accepted();
    client.disconnect().await.unwrap();
}

/// The `traceparent` with which the message of that topic has arrived, if it has.
fn named(broker: &ScriptedBroker, topic: &str) -> Option<String> {
    let publishes = broker.publishes().into_iter();
    let mut arrived = publishes.filter(|received| received.publish.topic == topic);
    let properties = arrived.next()?.publish.properties;
    let mut named = properties.iter().filter_map(|property| match property {
        RawProperty::User((name, value)) if name == "traceparent" => Some(value.clone()),
        _ => None,
    });
    let first = named.next();
    assert_eq!(named.next(), None, "there is one at most");
    first
}

#[tokio::test]
async fn a_trace_goes_on_from_the_sender_over_the_bridge_to_the_consumer() {
    let port = PortLease::take();
    let collector = Collector::start(&port).await;
    let source = Mosquitto::start().await;
    let refusing = Behaviour::new().reply(|received| match received.publish.topic.as_str() {
        "refused" => PublishReply::Code(0x99),
        _ => PublishReply::Accept,
    });
    let destination = ScriptedBroker::behaving(refusing).await;
    let installation = Installation::new(&TestConfig::between(source.url(), destination.url()));
    let endpoint = format!("http://127.0.0.1:{}", port.port());
    let process = installation.bridge(PROGRAM);
    let process = process
        .env("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint)
        .env("OTEL_EXPORTER_OTLP_HEADERS", "x-key=a%20b")
        .env("OTEL_SERVICE_NAME", "plant-bridge");
    let mut bridge = process.start().await;

    let traced = |topic: &str, flags: &str| {
        let parent = format!("00-{TRACE}-{PARENT}-{flags}");
        RawPublish::new(topic, "x").with(RawProperty::user("traceparent", &parent))
    };
    let messages = [
        traced("traced", "01"),
        traced("unrecorded", "00"),
        RawPublish::new("new", "x"),
        traced("refused", "01"),
    ];
    publish(source.port(), messages).await;

    let (span, resource) = collector.span("traced").await;
    assert_eq!(text(&resource, "service.name"), "plant-bridge");
    assert_eq!(
        (&span["traceId"], &span["parentSpanId"]),
        (&TRACE.into(), &PARENT.into())
    );
    assert_eq!(text(&span, "bridge.outcome"), "delivered");
    assert_eq!(text(&span, "bridge.binding"), "out");
    let id = span["spanId"].as_str().unwrap();
    let expected = format!("00-{TRACE}-{id}-01");
    assert_eq!(named(&destination, "traced"), Some(expected));

    let (span, _) = collector.span("new").await;
    let message = text(&span, "messaging.message.id").replace('-', "");
    assert_eq!(
        (&span["traceId"], &span["parentSpanId"]),
        (&message.clone().into(), &"".into())
    );
    let id = span["spanId"].as_str().unwrap();
    let expected = format!("00-{message}-{id}-01");
    assert_eq!(named(&destination, "new"), Some(expected));

    let (span, _) = collector.span("refused").await;
    assert_eq!(text(&span, "bridge.outcome"), "dead_letter");
    assert_eq!(text(&span, "bridge.reason"), "payload_format_invalid");
    assert_eq!(span["status"]["code"], 2);

    let unrecorded = format!("00-{TRACE}-{PARENT}-00");
    assert_eq!(named(&destination, "unrecorded"), Some(unrecorded));
    // What ends last is exported before the process ends.
    publish(source.port(), [RawPublish::new("last", "x")]).await;
    wait_until("the last one arrives", TIMEOUT, || {
        named(&destination, "last").is_some()
    })
    .await;
    bridge.sigterm();
    assert!(bridge.wait().await.success());
    collector.span("last").await;
    let requests = collector.requests.lock().unwrap();
    let bodies = requests.iter().map(|(_, body)| body.to_string());
    assert!(!bodies.collect::<String>().contains("unrecorded"));
    for (head, _) in &*requests {
        assert_eq!(head, "POST /v1/traces Some(\"a b\")");
    }
}

#[tokio::test]
async fn a_collector_that_is_away_holds_nothing_up_and_gets_the_spans_later() {
    let port = PortLease::take();
    let authority = CertificateAuthority::new();
    let front = TlsFront::start(authority.server(), port.port()).await;
    let source = Mosquitto::start().await;
    let destination = ScriptedBroker::accepting().await;
    let installation = Installation::new(&TestConfig::between(source.url(), destination.url()));
    let endpoint = format!("https://127.0.0.1:{}/v1/traces", front.port());
    let process = installation.bridge(PROGRAM);
    let process = process
        .env("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", endpoint)
        .env("SSL_CERT_FILE", authority.certificate());
    let bridge = process.start().await;
    let told = |event: &str| bridge.stderr().matches(event).count();

    publish(source.port(), [RawPublish::new("early", "x")]).await;
    wait_until("the log says that the collector is away", TIMEOUT, || {
        told("traces_failed") > 0
    })
    .await;
    let many = (0..5_000).map(|n| RawPublish::new(format!("t/{n}"), "x"));
    publish(source.port(), many).await;
    wait_until("all messages arrive", TIMEOUT, || {
        destination.publish_count() == 5_001
    })
    .await;
    let dropped = async || {
        bridge
            .metrics()
            .await
            .whole("bridge_spans_dropped_total", &[])
    };
    wait_for("spans are dropped", TIMEOUT, async || {
        dropped().await.filter(|dropped| *dropped > 0)
    })
    .await;

    let collector = Collector::start(&port).await;
    collector.span("early").await;
    wait_for("every span is counted", TIMEOUT, async || {
        let exported = bridge
            .metrics()
            .await
            .whole("bridge_spans_exported_total", &[]);
        (exported? + dropped().await? == 5_001).then_some(())
    })
    .await;
    assert_eq!((told("traces_failed"), told("traces_recovered")), (1, 1));
}

#[tokio::test]
async fn spans_are_sent_as_compressed_protobuf_if_the_environment_asks_for_it() {
    let (collector, source) = (HttpApp::start().await, Mosquitto::start().await);
    let destination = ScriptedBroker::accepting().await;
    let installation = Installation::new(&TestConfig::between(source.url(), destination.url()));
    let process = installation
        .bridge(PROGRAM)
        .env(
            "OTEL_EXPORTER_OTLP_ENDPOINT",
            format!("http://127.0.0.1:{}", collector.port()),
        )
        .env("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf")
        .env("OTEL_EXPORTER_OTLP_COMPRESSION", "gzip");
    let _bridge = process.start().await;
    publish(source.port(), [RawPublish::new("t", "x")]).await;
    let (head, _) = wait_for("a request", TIMEOUT, async || collector.accepted().pop()).await;
    assert_eq!(
        ["content-type", "content-encoding"].map(|name| head.header(name)),
        [Some("application/x-protobuf"), Some("gzip")]
    );
}
