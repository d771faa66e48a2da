//! The pauses and the declared edits of an operator, who follows the book while other faults go on.

use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{fs, io};

use serde_json::{Value, json};
use tokio::time::sleep;

use super::POLL;
use super::clients::HistoryWriter;
use super::operator::{OperatorApi, text};
use crate::chaos::plan::{FaultKind, TimedFault};
use crate::chaos::profile::{OPERATED_BINDING, SECOND_SOURCE};

const ROUTE: &str = OPERATED_BINDING.0;
/// The route moves back and forth between these sessions.
const SOURCES: [&str; 2] = ["plant", SECOND_SOURCE];

/// The configuration file of one bridge.
#[derive(Debug, Clone)]
pub(super) struct ReplicaFile {
    path: PathBuf,
    content: Arc<Mutex<Value>>,
}

/// The admin API and the file of one replica.
#[derive(Debug, Clone)]
pub(super) struct ReplicaAccess {
    pub(super) api: OperatorApi,
    pub(super) file: ReplicaFile,
}

/// One pause or edit.
pub(super) struct Operation {
    pub(super) fault: TimedFault,
    /// The first one is the node of the fault.
    pub(super) replicas: Vec<ReplicaAccess>,
    pub(super) history: HistoryWriter,
    /// The operator repeats each step that fails, until this time.
    pub(super) deadline: Duration,
}

// === impl ReplicaFile ===

impl ReplicaFile {
    pub(super) fn new(path: PathBuf, content: Value) -> Self {
        let content = Arc::new(Mutex::new(content));
        Self { path, content }
    }

    pub(super) fn content(&self) -> Value {
        self.content.lock().unwrap().clone()
    }

    /// Replaces the file by a rename.
    pub(super) fn edit(&self, change: impl FnOnce(&mut Value)) {
        let (mut content, new) = (
            self.content.lock().unwrap(),
            self.path.with_extension("new"),
        );
        change(&mut content);
        fs::write(&new, format!("{content:#}")).unwrap();
        fs::rename(new, &self.path).unwrap();
    }
}

// === impl Operation ===

impl Operation {
    /// Returns when the operation is complete. If it cannot be completed, that is an incident.
    pub(super) async fn run(self) {
        let done = match self.fault.kind {
            FaultKind::Pause => self.pause().await,
            FaultKind::Move => self.move_route().await,
            FaultKind::Rename => self.rename().await,
            FaultKind::Replace => self.replace().await,
            other => unreachable!("{other:?} is no operation"),
        };
        if let Err(error) = done {
            let incident = format!("the operator cannot complete `{}`: {error}", self.fault);
            self.history.lock().incidents.push(incident);
        }
    }

    async fn pause(&self) -> io::Result<()> {
        let path = |order| format!("bindings/{ROUTE}/{}/{order}", self.binding());
        let (told, other) = (&self.replicas[0], self.replicas.last().unwrap());
        let pause = path("pause");
        let is_confirmed = loop {
            match told.api.call("POST", &pause, "").await {
                Err(_) if self.history.now() < self.fault.end => sleep(POLL).await,
                answer => break answer.is_ok(),
            }
        };
        let since = self.history.now();
        sleep(self.fault.end.saturating_sub(since)).await;
        if is_confirmed {
            let until = self.history.now();
            self.history.lock().pauses.push(since..until);
        }
        // After an error, the pause may hold at the replica that was told, and only there.
        let api = if is_confirmed { other.api } else { told.api };
        let resume = path("resume");
        self.repeat(|| api.call("POST", &resume, "")).await
    }

    async fn move_route(&self) -> io::Result<()> {
        let content = self.replicas[0].file.content();
        let old = text(&content["routes"][ROUTE]["from"], "session");
        let new = SOURCES[usize::from(old == SOURCES[0])];
        self.apply(|config| {
            if config["sessions"].get(new).is_none() {
                config["sessions"][new] = config["sessions"][&old].clone();
                config["sessions"][new]["client_id"] = json!(new);
            }
            let from = &mut config["routes"][ROUTE]["from"];
            (from["session"], from["moved_from"]) = (json!(new), json!(old));
        })
        .await?;
        self.repeat(|| self.check_removable()).await?;
        self.apply(|config| drop(remove(&mut config["routes"][ROUTE]["from"], "moved_from")))
            .await
    }

    async fn rename(&self) -> io::Result<()> {
        let (old, new) = (self.binding(), self.new_binding());
        self.apply(|config| {
            let bindings = &mut config["routes"][ROUTE]["bindings"];
            bindings[&new] = remove(bindings, &old);
            if bindings[&new].get("id").is_none() {
                bindings[&new]["id"] = json!(format!("{ROUTE}/{old}"));
            }
        })
        .await
    }

    async fn replace(&self) -> io::Result<()> {
        let (old, new) = (self.binding(), self.new_binding());
        self.apply(|config| {
            let bindings = &mut config["routes"][ROUTE]["bindings"];
            bindings[&new] = bindings[&old].clone();
            remove(&mut bindings[&new], "id");
            bindings[&old]["retired"] = json!(true);
        })
        .await?;
        self.repeat(|| async {
            // A binding with refused messages is not removable.
            for replica in &self.replicas {
                let letters = replica.api.redrive().await?;
                self.history.lock().dead_letters.extend(letters);
                replica.api.try_deferred().await?;
            }
            self.check_removable().await
        })
        .await?;
        self.apply(|config| drop(remove(&mut config["routes"][ROUTE]["bindings"], &old)))
            .await
    }

    /// The present name of [`OPERATED_BINDING`].
    fn binding(&self) -> String {
        let content = self.replicas[0].file.content();
        let mut names = content["routes"][ROUTE]["bindings"]
            .as_object()
            .unwrap()
            .keys();
        let name = names.find(|name| name.starts_with(OPERATED_BINDING.1));
        name.unwrap().clone()
    }

    fn new_binding(&self) -> String {
        format!("{}-{}", OPERATED_BINDING.1, self.fault.start.as_millis())
    }

    /// Changes the file of each replica, and waits until each one runs it.
    async fn apply(&self, change: impl Fn(&mut Value)) -> io::Result<()> {
        for replica in &self.replicas {
            replica.file.edit(&change);
        }
        for replica in &self.replicas {
            self.repeat(|| replica.api.call("POST", "config/reload", ""))
                .await?;
        }
        Ok(())
    }

    /// The remedy of `removable`: no replica reports `retiring`, and not all of them are on standby.
    async fn check_removable(&self) -> io::Result<()> {
        let mut all = Vec::new();
        for replica in &self.replicas {
            all.append(&mut replica.api.list("conditions").await?);
        }
        if let Some(retiring) = all.iter().find(|it| it["type"] == "retiring") {
            return Err(io::Error::other(text(retiring, "text")));
        }
        let is_removable =
            |it: &Value| it["type"] == "removable" && !text(it, "text").contains("on standby");
        let found = all.iter().any(is_removable).then_some(());
        found.ok_or_else(|| io::Error::other("no active replica reports `removable`"))
    }

    async fn repeat<T, F>(&self, step: impl Fn() -> F) -> io::Result<()>
    where
        F: Future<Output = io::Result<T>>,
    {
        loop {
            match step().await.map(drop) {
                Err(_) if self.history.now() < self.deadline => sleep(POLL).await,
                result => return result,
            }
        }
    }
}

/// Takes a field out of an object.
fn remove(object: &mut Value, field: &str) -> Value {
    let removed = object.as_object_mut().unwrap().remove(field);
    removed.unwrap_or_default()
}
