//! What an operator asks of a bridge and does with it, through the admin API.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use bridge_testkit::http;
use serde_json::Value;
use tokio::time::sleep;

use super::clients::HistoryWriter;
use crate::chaos::history::{ExportedLetter, StatusSample, number_in};
use crate::chaos::profile::Node;

pub(super) const TOKEN: &str = "chaos-0123456789abcdef";

/// The admin API at this port.
#[derive(Debug, Clone, Copy)]
pub(super) struct OperatorApi(pub(super) u16);

impl OperatorApi {
    /// Records the conditions of the bridge once a second, while it answers.
    pub(super) async fn watch(self, bridge: Node, history: HistoryWriter) {
        loop {
            if let Ok(conditions) = self.list("conditions").await {
                let condition = |condition: &Value| {
                    let next = text(condition, "next_attempt")
                        .parse::<jiff::Timestamp>()
                        .ok();
                    let wait = next.and_then(|next| {
                        next.duration_since(jiff::Timestamp::now()).try_into().ok()
                    });
                    (text(condition, "type"), wait.unwrap_or_default())
                };
                let conditions = conditions.iter().map(condition).collect();
                let at = history.now();
                history.lock().statuses.push(StatusSample {
                    at,
                    bridge,
                    conditions,
                });
            }
            sleep(Duration::from_secs(1)).await;
        }
    }

    /// All items of a list. A list with pages needs a query in its `path`.
    pub(super) async fn list(self, path: &str) -> io::Result<Vec<Value>> {
        let (mut items, mut cursor) = (Vec::new(), String::new());
        loop {
            let page = self.call("GET", &format!("{path}{cursor}"), "").await?;
            let mut page: Value = serde_json::from_str(&page)?;
            items.append(page["items"].as_array_mut().expect("a list"));
            match page["next"].as_str() {
                Some(next) => cursor = format!("&cursor={next}"),
                None => return Ok(items),
            }
        }
    }

    /// Redrives all dead letters, and returns them.
    pub(super) async fn redrive(self) -> io::Result<Vec<ExportedLetter>> {
        let (mut letters, mut ids) = (Vec::new(), Vec::new());
        for line in self.call("GET", "dead-letters/export", "").await?.lines() {
            let letter: Value = serde_json::from_str(line)?;
            let payload = data_encoding::BASE64.decode(text(&letter, "payload").as_bytes());
            ids.push(text(&letter, "id"));
            letters.push(ExportedLetter {
                route: text(&letter, "route"),
                binding: first_name(&letter),
                reason: text(&letter, "reason"),
                number: number_in(&String::from_utf8_lossy(
                    &payload.map_err(io::Error::other)?,
                )),
            });
        }
        for ids in ids.chunks(1_000) {
            let request = serde_json::json!({ "ids": ids }).to_string();
            self.call("POST", "dead-letters/redrive", &request).await?;
        }
        Ok(letters)
    }

    /// Asks for the next attempt of the deferred messages now, which would come within two minutes.
    pub(super) async fn try_deferred(self) -> io::Result<()> {
        let mut tried = BTreeSet::new();
        for message in self.list("messages?state=deferred&limit=1000").await? {
            if tried.insert(["route", "binding", "topic"].map(|field| text(&message, field))) {
                // The message may have left meanwhile. If it stays, the caller asks again.
                let _ = self
                    .call(
                        "POST",
                        &format!("messages/{}/try", text(&message, "entry")),
                        "",
                    )
                    .await;
            }
        }
        Ok(())
    }

    /// The binding and the digest of each delivery in the trail.
    pub(super) async fn trail(self) -> io::Result<Vec<(String, String)>> {
        let delivery = |message: &Value| {
            let binding = format!("{}/{}", text(message, "route"), first_name(message));
            (binding, text(message, "payload_b3sum_start"))
        };
        Ok(self
            .list("messages?state=delivered&limit=1000")
            .await?
            .iter()
            .map(delivery)
            .collect())
    }

    pub(super) async fn call(self, method: &str, path: &str, body: &str) -> io::Result<String> {
        let (bearer, path) = (format!("Bearer {TOKEN}"), format!("/api/v1/{path}"));
        let headers = [
            ("authorization", &*bearer),
            ("content-type", "application/json"),
        ];
        let limit = Duration::from_secs(60);
        let response = http::request_within(limit, self.0, method, &path, &headers, body).await?;
        match response.status {
            200 => Ok(response.body),
            status => Err(io::Error::other(format!(
                "{method} {path}: {status} {:.300}",
                response.body
            ))),
        }
    }
}

pub(super) fn text(object: &Value, field: &str) -> String {
    object[field].as_str().unwrap_or_default().to_owned()
}

/// The name of the binding of `object` before any edit.
fn first_name(object: &Value) -> String {
    let name = text(object, "binding");
    name.split('-').next().unwrap_or_default().to_owned()
}
