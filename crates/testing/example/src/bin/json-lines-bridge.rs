//! The bridge with a transport that sends each message as one line of JSON, with its headers. The
//! server answers each line with `OK`, `FULL`, `MISSING`, or `NO` and a reason.

use std::collections::BTreeMap;
use std::sync::Arc;

use bridge_core::{Answer, BoxFuture, Message, Refusal};
use bridge_transport_kit::{
    BatchSlot, Batching, Description, LinkFault, MaybeTlsStream, Sender, SessionSettings,
    Transport, UrlScheme,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::sync::Mutex;

static DESCRIPTION: Description = Description {
    name: "JSON lines",
    schemes: &[UrlScheme {
        name: "jsonl",
        port: 7001,
        encrypted: false,
    }],
    several_urls: false,
    proxy: false,
    target: "list",
    batching: Batching::Ordered,
};

/// A session has no fields of its own.
#[derive(Debug, PartialEq, Deserialize, JsonSchema)]
struct JsonLinesOptions {}

#[derive(PartialEq, Deserialize, Serialize, JsonSchema)]
struct JsonLinesBinding {
    /// The list at the server.
    #[schemars(extend("default" = "{topic}"))]
    list: String,
}

#[derive(Debug)]
struct JsonLines;

struct Connection {
    settings: Arc<SessionSettings<JsonLinesOptions>>,
    stream: Mutex<BufReader<MaybeTlsStream>>,
}

impl Transport for JsonLines {
    type Options = JsonLinesOptions;
    type Binding = JsonLinesBinding;

    fn description(&self) -> &'static Description {
        &DESCRIPTION
    }

    fn connect(
        &self,
        settings: Arc<SessionSettings<JsonLinesOptions>>,
    ) -> BoxFuture<'_, Result<Box<dyn Sender>, LinkFault>> {
        Box::pin(async move {
            let stream = settings.dial().await?;
            let stream = Mutex::new(BufReader::new(stream));
            Ok(Box::new(Connection { settings, stream }) as _)
        })
    }
}

impl Connection {
    async fn exchange(&self, message: &Message) -> Result<Answer, LinkFault> {
        let headers: BTreeMap<_, _> = message.properties.user_properties.iter().collect();
        let payload = String::from_utf8_lossy(&message.payload);
        let line = serde_json::json!([message.topic.as_str(), headers, payload]);
        let stream = &mut *self.stream.lock().await;
        stream.write_all(format!("{line}\n").as_bytes()).await?;
        let mut reply = String::new();
        stream.take(1024).read_line(&mut reply).await?;
        match reply.strip_suffix('\n') {
            Some("OK") => Ok(Answer::Accepted),
            Some("FULL") => Err(LinkFault::Overloaded {
                detail: "FULL".into(),
                retry_after: None,
            }),
            Some("MISSING") => Ok(Answer::Refused(Refusal::NotFound, "MISSING".into())),
            Some(words) if words.starts_with("NO") => {
                Ok(Answer::Refused(Refusal::Rejected, words.into()))
            }
            _ => Err(LinkFault::unavailable(
                "the server has closed the connection",
            )),
        }
    }
}

impl Sender for Connection {
    fn send<'a>(&'a self, batch: &'a mut [BatchSlot]) -> BoxFuture<'a, Result<(), LinkFault>> {
        Box::pin(async move {
            for slot in batch {
                let answer = self.exchange(&slot.outgoing.message);
                let answer = self.settings.with_timeout(answer).await??;
                if !slot.answer.insert(answer).is_final() {
                    // A later message of its key must not overtake this one.
                    break;
                }
            }
            Ok(())
        })
    }
}

fn main() -> std::process::ExitCode {
    mqtt_bridge::main(mqtt_bridge::Registry::new(&[&JsonLines]))
}
