//! Shows how many messages wait at each binding of a data folder.

use std::collections::BTreeMap;

use bridge_core::{Clock as _, SystemClock, Timestamp};
use bridge_queue::{BindingInfo, JournalSnapshot, ViewInfo};
use bridge_runtime::is_state_queue;
use serde_json::{Value, json};

use crate::output::{self, Column, FolderStatus, format};

/// Shows how many messages wait at each binding of a data folder.
pub(super) fn print(snapshot: &JournalSnapshot, json: bool) -> anyhow::Result<()> {
    let (folder, bindings) = (FolderStatus::of(snapshot), snapshot.inspection().bindings);
    let now = SystemClock::new().wall();
    if json {
        let bindings: Vec<_> = bindings.iter().map(|info| to_json(info, now)).collect();
        return output::write_json(&json!({
            "bridge": folder.holder_json(),
            "undamaged": folder.undamaged,
            "bindings": bindings,
        }));
    }
    let columns = [
        Column::Left("binding"),
        Column::Right("queued"),
        Column::Right("bytes"),
        Column::Right("oldest"),
        Column::Right("deferred"),
        Column::Right("for"),
        Column::Right("dead letters"),
    ];
    let (states, bindings): (Vec<_>, Vec<_>) =
        (bindings.iter()).partition(|info| is_state_queue(&info.binding));
    let mut text = folder.header();
    text.table(columns, bindings.iter().map(|info| row(info, now)));
    if bindings.is_empty() {
        text.line("nothing waits at any binding");
    }
    for state in states {
        let (route, size) = (
            &state.binding.route,
            format::size(state.queue.quantity.bytes),
        );
        text.line(format!("the steps of route {route} have {size} of state"));
    }
    text.raw(folder.damage_warning());
    output::write_stdout(text).map(drop)
}

fn row(info: &BindingInfo, now: Timestamp) -> [String; 7] {
    let age =
        |since: Option<Timestamp>| format::or_dash(since.map(|at| format::age(now.since(at))));
    [
        info.binding.to_string(),
        info.queue.quantity.entries.to_string(),
        format::size(info.queue.quantity.bytes),
        age(info.queue.oldest),
        info.deferred.quantity.entries.to_string(),
        age(info.first_refusal),
        info.dead_letters.quantity.entries.to_string(),
    ]
}

fn to_json(info: &BindingInfo, now: Timestamp) -> Value {
    let view = |view: &ViewInfo| {
        BTreeMap::from([
            ("entries", json!(view.quantity.entries)),
            ("bytes", json!(view.quantity.bytes)),
            ("oldest", json!(view.oldest.map(|at| at.to_string()))),
            (
                "oldest_age_seconds",
                json!(view.oldest.map(|at| now.since(at).as_secs())),
            ),
        ])
    };
    let mut deferred = view(&info.deferred);
    deferred.insert(
        "first_refusal",
        json!(info.first_refusal.map(|at| at.to_string())),
    );
    json!({
        "route": info.binding.route.as_str(),
        "binding": info.binding.binding.as_str(),
        "queue": view(&info.queue),
        "deferred": deferred,
        "dead_letters": view(&info.dead_letters),
    })
}
