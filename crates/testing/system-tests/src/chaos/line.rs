//! The bridge and Mosquitto's bridge on twin lines that carry IP packets. See `docs/dev/testing.md`.
//!
//! ```text
//! publisher ─► gateway's broker ─► the bridge ══ line ══► cloud's broker ─► receiver
//! publisher ─► gateway's broker with a bridge ══ line ══► cloud's broker ─► receiver
//!                                   plain TCP ══ line ══►
//! ```
//!
//! All three get the same [`LinePlan`] at the same time, and both bridges have their default settings.

mod judge;
mod plan;
mod world;

use std::fs;
use std::path::Path;

pub use self::judge::{LineFault, LineJudgement, LineTotals};
pub use self::plan::LinePlan;

/// Runs `plan` with the executable `program`, and judges the result. The plan and the logs are written
/// to the folder `evidence`.
///
/// # Panics
/// Without [`bridge_testkit::enter_own_network`], or if a server does not start.
pub async fn run(program: &Path, plan: &LinePlan, evidence: &Path) -> LineJudgement {
    let save = |name, text: &str| fs::write(evidence.join(name), text).unwrap();
    fs::create_dir_all(evidence).unwrap();
    save("scenario.txt", &plan.to_string());
    let (ours, theirs, tcp) = tokio::join!(
        Box::pin(world::play(Some(program), plan)),
        Box::pin(world::play(None, plan)),
        Box::pin(world::plain_tcp(plan)),
    );
    save("bridge.log", &ours.log);
    save("times.txt", &ours.times(plan));
    save("mosquitto.log", &theirs.log);
    judge::judge(plan, &ours, &theirs, tcp)
}
