//! The conditions about the clock of this machine (I42).

use std::time::Duration;

use bridge_core::quantity::show_duration;
use bridge_core::{ClockHistory, ClockRepair};

use crate::{ArchivePolicy, ConditionType, RouteSpec, Symptom};

/// Without an archive, no resend can end the condition `clock_corrected`.
const SHOWN_WITHOUT_ARCHIVE: Duration = Duration::from_hours(24);

pub(super) fn symptoms(clock: &ClockHistory, routes: &[RouteSpec]) -> Vec<Symptom> {
    let Some(now) = clock.now() else {
        return Vec::new();
    };
    let behind = now.estimate.map(|estimate| {
        let cause = if estimate > now.time {
            format!(
                "it is about {} before a time that it has already shown",
                rounded(estimate.since(now.time))
            )
        } else {
            "it shows a date before 2020".to_owned()
        };
        let summary = "the clock of this machine is behind";
        Symptom::new(ConditionType::ClockBehind, summary).because(cause)
    });
    let repairs = clock.repairs().into_iter().filter_map(|repair| {
        let route = (routes.iter()).find(|route| route.keys().any(|key| key == repair.binding))?;
        let has_archive = route.archive != ArchivePolicy::Off;
        (has_archive || now.time.since(repair.until) < SHOWN_WITHOUT_ARCHIVE)
            .then(|| spoiled_results(&repair, route))
    });
    behind.into_iter().chain(repairs).collect()
}

fn spoiled_results(repair: &ClockRepair, route: &RouteSpec) -> Symptom {
    let ClockRepair {
        binding,
        shown_since,
        shown_until,
        since,
        until,
    } = repair;
    let (error, direction) = if shown_since < since {
        (since.since(*shown_since), "behind")
    } else {
        (shown_since.since(*since), "ahead")
    };
    let summary = format!(
        "the clock of this machine was {} {direction} while it showed {shown_since} to {shown_until}, and {binding} has used it",
        rounded(error)
    );
    let mut bindings = route
        .keys()
        .zip(&route.bindings)
        .filter(|(key, _)| key == binding);
    let has_windows =
        bindings.any(|(_, it)| route.steps_of(it).any(|it| it.step.revises_results()));
    let cause = if route.archive != ArchivePolicy::Off {
        format!(
            "`mqtt-bridge resend --binding {binding} --since {since} --until {until}` sends these messages with their true times"
        )
    } else if has_windows {
        "its windows cannot be computed again, because the route has no archive; add `archive` for the next time".to_owned()
    } else {
        format!(
            "the route has no archive, so only dead letters can be repaired, with `mqtt-bridge dead-letters redrive --binding {binding} --reason step_failed`"
        )
    };
    let symptom = Symptom::new(ConditionType::ClockCorrected, summary);
    symptom.because(cause).at([binding.clone()])
}

/// In whole minutes.
fn rounded(time: Duration) -> String {
    show_duration(Duration::from_mins((time.as_secs() + 30) / 60))
}
