//! The bridge is killed while a job runs.

use bridge_testkit::wait_for;
use serde_json::{Value, json};

use super::{Redrive, size};
use crate::fixture::TIMEOUT;

/// Starts a job that redrives all dead letters.
async fn begin(redrive: &Redrive) -> String {
    let body = json!({ "filter": { "binding": "out" }, "job": true }).to_string();
    let admin = redrive.env.admin();
    let answer = admin.ask("POST", "/dead-letters/redrive", &body).await;
    assert_eq!(answer.status, 202, "{}", answer.body);
    let job: Value = serde_json::from_str(&answer.body).unwrap();
    format!("/jobs/{}", job["id"].as_str().unwrap())
}

#[tokio::test]
#[ignore = "long suite: it waits for 2,000 dead letters, and kills the bridge twice"]
async fn i21_a_job_that_is_killed_in_the_middle_loses_none_and_the_next_one_goes_on() {
    let count = size("BRIDGE_REDRIVE_JOB", 2_000);
    let mut redrive = Redrive::with_dead_letters(count).await;
    let admin = redrive.env.admin();
    let mut left = count as u64;
    for _ in 0..2 {
        // Without answers the queue does not become shorter. So the job waits, and does not end
        // before the kill.
        redrive.env.uplink().stall_answers();
        let job = begin(&redrive).await;
        wait_for("it is at work", TIMEOUT, async || {
            let job = admin.get(&job).await;
            (job["done"].as_u64().unwrap() > 0).then_some(())
        })
        .await;
        let now = redrive.kill().await;
        assert!(0 < now && now < left, "{now} of {left}: not in the middle");
        left = now;
        redrive.env.uplink().resume();
        redrive.env.start_again().await;
        redrive
            .env
            .until("what had moved is delivered", |ledger| {
                ledger.is_drained() && ledger.dead_letters == left
            })
            .await;
        assert_eq!(
            admin.ask("GET", &job, "").await.status,
            404,
            "a job ends with its process"
        );
    }
    let job = begin(&redrive).await;
    let ended = wait_for("it ends", TIMEOUT, async || {
        let job = admin.get(&job).await;
        (job["state"] != "running").then_some(job)
    })
    .await;
    assert_eq!(ended["state"], "done", "{ended}");
    for count in ["among", "looked_at", "matched", "done"] {
        assert_eq!(ended[count], left, "{count}: {ended}");
    }
    assert_eq!(ended["failed"], json!({}));
    redrive.all_came(count).await;
}
