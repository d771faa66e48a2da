//! Replicas with a shared queue behind a balancer that gives each request to the next one (I41).

use std::collections::BTreeSet;

use bridge_testkit::http::{self, Response};
use bridge_testkit::{Balancer, RawClient, RawPublish, wait_for};
use serde_json::{Value, json};

use crate::replicas::group::{ALLOWED, Group, Reading, TIMEOUT, TOKEN};

const REPLICAS: usize = 3;

/// A group, and the address that leads to all its replicas.
pub(crate) struct BalancedGroup {
    pub(crate) group: Group,
    pub(crate) balancer: Balancer,
}

impl BalancedGroup {
    /// Starts three members with an archive, and waits until each one knows the others.
    pub(crate) async fn start() -> Self {
        let mut group = Group::prepare(Reading::Shared).await;
        (group.top, group.route) = ("archive: { keep: 1h }", "trail_key: .customer");
        Self::of(group, REPLICAS).await
    }

    async fn of(mut group: Group, replicas: usize) -> Self {
        for _ in 0..replicas {
            group.add().await;
        }
        for number in 0..replicas {
            wait_for("it knows the others", TIMEOUT, async || {
                let others = group.ask(number, "GET", "replicas", "").await;
                (others["items"].as_array()?.len() == replicas - 1).then_some(())
            })
            .await;
        }
        let balancer = group.balancer().await;
        Self { group, balancer }
    }

    async fn send(&self, method: &str, path: &str, header: (&str, &str), body: &str) -> Response {
        let headers = [
            header,
            ("content-type", "application/json"),
            ("x-bridge-page", "1"),
        ];
        let path = format!("/api/v1/{path}");
        http::request(self.balancer.port(), method, &path, &headers, body)
            .await
            .unwrap()
    }

    /// Sends a request with the token. Returns the status and the body.
    async fn call(&self, method: &str, path: &str, body: Value) -> (u16, Value) {
        let bearer = format!("Bearer {TOKEN}");
        let response = self
            .send(method, path, ("authorization", &bearer), &body.to_string())
            .await;
        (
            response.status,
            serde_json::from_str(&response.body).unwrap(),
        )
    }

    async fn get(&self, path: &str) -> Value {
        let bearer = format!("Bearer {TOKEN}");
        let response = self.send("GET", path, ("authorization", &bearer), "").await;
        assert_eq!(response.status, 200, "{path}: {}", response.body);
        serde_json::from_str(&response.body).unwrap()
    }

    /// The status of a request with `cookie` at each replica.
    async fn statuses_with(&self, cookie: &str) -> Vec<u16> {
        let mut statuses = Vec::new();
        for _ in 0..REPLICAS {
            statuses.push(
                self.send("GET", "session", ("cookie", cookie), "")
                    .await
                    .status,
            );
        }
        statuses
    }

    /// Returns the cookie of a new page session.
    async fn log_in(&self) -> String {
        let token = json!({ "token": TOKEN }).to_string();
        let opened = self
            .send("POST", "session", ("accept", "*/*"), &token)
            .await;
        let cookie = opened.header("set-cookie").unwrap();
        cookie.split(';').next().unwrap().to_owned()
    }

    /// Pauses the binding, and lets `count` orders of each customer wait, spread over all replicas.
    async fn queue_orders(&self, customers: &[&str], count: u64) {
        let (status, paused) = self
            .call("POST", "bindings/all/out/pause", Value::Null)
            .await;
        assert_eq!(status, 200, "{paused}");
        for customer in customers {
            let order = |number| json!({ "customer": customer, "number": number }).to_string();
            self.group
                .publish((0..count).map(|it| RawPublish::new("t/orders", order(it))))
                .await;
        }
        self.group
            .until_stored(count * customers.len() as u64)
            .await;
    }

    async fn until_ended(&self, job: &Value) -> Value {
        let path = format!(
            "jobs/{}",
            job["id"].as_str().unwrap_or_else(|| panic!("{job}"))
        );
        wait_for("the job ends", TIMEOUT, async || {
            Some(self.get(&path).await).filter(|job| job["state"] != "running")
        })
        .await
    }

    /// All pages of a search. Each page comes from another replica.
    async fn find(&self, query: &str) -> Vec<Value> {
        let (mut items, mut cursor) = (Vec::new(), String::new());
        loop {
            let page = self.get(&format!("messages?{query}{cursor}")).await;
            items.extend_from_slice(page["items"].as_array().unwrap());
            match page["next"].as_str() {
                Some(next) => cursor = format!("&cursor={next}"),
                None => return items,
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i41_a_login_and_a_logout_hold_at_every_replica_and_a_login_needs_no_database() {
    let mut all = BalancedGroup::start().await;
    let (first, second) = (all.log_in().await, all.log_in().await);
    assert_eq!(all.statuses_with(&first).await, [200; REPLICAS]);
    assert_eq!(
        all.send("DELETE", "session", ("cookie", &first), "")
            .await
            .status,
        204
    );
    assert_eq!(all.statuses_with(&first).await, [401; REPLICAS]);

    // Whoever writes to the database can neither undo a logout, nor make a call that is not passed on.
    let document = "FROM bridge_state WHERE name = 'admin.json'";
    let database = &all.group.database;
    let process_id = database
        .sql("SELECT min(shown->>'process_id') FROM bridge_replica")
        .await;
    let call = json!({
        "request": {
            "client": { "name": "mallory", "role": "admin", "via": "", "address": null },
            "method": "POST", "uri": "/api/v1/leave?force=true", "body": "",
        },
        "states": { process_id: "not_taken" },
    });
    let forged = json!({ "calls": { "forged": call } });
    database
        .sql(&format!(
            "UPDATE bridge_state SET document = '{forged}' WHERE name = 'admin.json'"
        ))
        .await;
    let answered = wait_for("the replica answers", TIMEOUT, async || {
        let text = database.sql(&format!("SELECT document {document}")).await;
        text.contains("answered").then_some(text)
    });
    let answered = answered.await;
    assert!(answered.contains(r#""status":404"#), "{answered}");
    assert_eq!(all.statuses_with(&first).await, [401; REPLICAS]);

    all.group.database.stop().await;
    assert_eq!(all.statuses_with(&second).await, [200; REPLICAS]);
    assert_eq!(
        all.statuses_with(&all.log_in().await).await,
        [200; REPLICAS]
    );

    let ended = all.send("DELETE", "session", ("cookie", &second), "").await;
    assert_eq!(ended.status, 207, "the others still accept the login");
    assert_eq!(
        ended.body.matches("replica-").count(),
        REPLICAS - 1,
        "{}",
        ended.body
    );
    assert!(ended.header("set-cookie").unwrap().contains("Max-Age=0"));

    // A replica that starts now cannot know who has logged out.
    let replica = &mut all.group.replicas[0];
    replica.bridge.kill().await;
    replica.bridge = replica.installation.bridge(crate::PROGRAM).spawn();
    let port = replica.admin.port();
    wait_for("it listens", TIMEOUT, async || {
        http::request(port, "GET", "/", &[], "").await.ok()
    })
    .await;
    assert_eq!(all.statuses_with(&first).await, [401; REPLICAS]);
    let third = all.log_in().await;
    assert_eq!(all.statuses_with(&third).await, [200; REPLICAS]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i41_every_replica_finds_shows_and_gives_up_the_messages_of_all() {
    let all = BalancedGroup::start().await;
    all.queue_orders(&["ada"], 30).await;
    let found = all.find("state=queued").await;
    let distinct = |field| {
        found
            .iter()
            .map(|it| it[field].as_str().unwrap())
            .collect::<BTreeSet<_>>()
            .len()
    };
    assert_eq!((distinct("entry"), distinct("replica")), (30, REPLICAS));
    let entries = |items: &[Value]| {
        items
            .iter()
            .map(|it| it["entry"].to_string())
            .collect::<Vec<_>>()
    };
    for _ in 0..REPLICAS {
        assert_eq!(
            entries(&all.find("state=queued&limit=7").await),
            entries(&found)
        );
        wait_for("it counts the messages of all", TIMEOUT, async || {
            (all.get("bridge").await["queued"] == 30).then_some(())
        })
        .await;
    }

    let gaps = all.get("messages?state=in_progress").await["gaps"].to_string();
    assert_eq!(gaps.matches("replica-").count(), REPLICAS - 1, "{gaps}");

    // Three messages of one replica: each request reaches another replica first.
    let of_first = found.iter().filter(|it| it["replica"] == "replica-0");
    let of_first: Vec<_> = of_first
        .take(REPLICAS)
        .map(|it| it["entry"].as_str().unwrap())
        .collect();
    for entry in &of_first {
        let shown = all.get(&format!("messages/{entry}")).await;
        assert!(
            shown["payload_text"].as_str().unwrap().contains("ada"),
            "{shown}"
        );
    }
    for entry in &of_first {
        let answer = all
            .call("POST", &format!("messages/{entry}/give-up"), Value::Null)
            .await;
        assert_eq!(answer, (200, json!({ "dead_letter": entry })));
    }
    for _ in 0..REPLICAS {
        assert_eq!(all.get("dead-letters").await["total"], REPLICAS);
    }
    let again = all
        .call(
            "POST",
            &format!("messages/{}/give-up", of_first[0]),
            Value::Null,
        )
        .await;
    assert_eq!(again.0, 404, "{again:?}");
    let actions = all.get("actions?action=give-up").await;
    assert_eq!(
        actions["items"].as_array().unwrap().len(),
        REPLICAS,
        "{actions}"
    );
    assert!(actions.to_string().contains(" (passed on)"), "{actions}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i41_one_delete_erases_a_customer_at_all_replicas() {
    let all = BalancedGroup::start().await;
    let mut subscriber = RawClient::connect(all.group.destination.port(), "subscriber")
        .await
        .unwrap();
    subscriber.subscribe(&[("t/#", 1)]).await.unwrap();
    all.queue_orders(&["ada", "bob"], 15).await;
    let deleted = json!({ "waiting": 15, "dead_letters": 0, "archived": 15, "with_other_data": 0 });
    for dry_run in [true, false] {
        let request = json!({ "filter": { "key": "ada" }, "dry_run": dry_run });
        let job = all
            .until_ended(&all.call("POST", "messages/delete", request).await.1)
            .await;
        assert_eq!(
            (&job["state"], &job["failed"]),
            (&json!("done"), &json!({})),
            "{job}"
        );
        assert_eq!(
            (&job["deleted"], &job["done"], &job["matched"]),
            (&deleted, &json!(30), &json!(30)),
            "{job}"
        );
    }
    let with_payload = "SELECT count(*) FROM bridge_message WHERE position('ada' IN payload) > 0";
    assert_eq!(all.group.database.sql(with_payload).await, "0");

    all.call("POST", "bindings/all/out/resume", Value::Null)
        .await;
    let came = subscriber.collect(15, TIMEOUT).await.unwrap();
    assert!(came.iter().all(|it| it.text().contains("bob")), "{came:?}");
    all.group.assert_no_more(&mut subscriber).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i41_every_replica_shows_and_cancels_a_job() {
    let all = BalancedGroup::start().await;
    all.queue_orders(&["ada"], 300).await;
    all.call("POST", "bindings/all/out/resume", Value::Null)
        .await;
    let (status, job) = all
        .call(
            "POST",
            "bindings/all/out/resend",
            json!({ "confirm": true, "rate": 1 }),
        )
        .await;
    assert_eq!(status, 202, "{job}");
    let path = format!("jobs/{}", job["id"].as_str().unwrap());
    for _ in 0..REPLICAS {
        assert_eq!(all.get(&path).await["state"], "running");
    }
    for _ in 0..REPLICAS {
        let list = all.get("jobs").await;
        assert_eq!(
            (&list["items"][0]["id"], &list["gaps"]),
            (&job["id"], &Value::Null)
        );
    }
    // After seven requests, the next one reaches another replica than the one with the job.
    assert_eq!(
        all.call("POST", &format!("{path}/cancel"), Value::Null)
            .await
            .0,
        200
    );
    assert_eq!(all.until_ended(&job).await["state"], "cancelled");
    let unknown = all
        .call(
            "POST",
            "jobs/019ad4a2-5614-7707-8707-070707070707/cancel",
            Value::Null,
        )
        .await;
    assert_eq!(unknown.0, 404, "{unknown:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for a replica that does not answer"]
async fn i41_a_replica_that_does_not_answer_is_named() {
    let mut group = Group::prepare(Reading::Shared).await;
    // The halted replica keeps its queue until the end of the test.
    group.lease = TIMEOUT;
    let all = BalancedGroup::of(group, 2).await;
    all.queue_orders(&["ada"], 10).await;
    let found = all.find("state=queued").await;
    let entry = found
        .iter()
        .find(|it| it["replica"] == "replica-1")
        .unwrap();
    let (group, entry) = (&all.group, entry["entry"].as_str().unwrap());
    group.replicas[1].bridge.pause();

    let paused = group.ask(0, "POST", "bindings/all/out/pause", "").await;
    assert_eq!(paused["unconfirmed"], json!(["replica-1"]));
    let refused = group
        .ask(0, "POST", &format!("messages/{entry}/give-up"), "")
        .await;
    assert_eq!(refused["status"], 503, "{refused}");
    assert!(
        refused["detail"].as_str().unwrap().contains("replica-1"),
        "{refused}"
    );
    let gaps = &group.ask(0, "GET", "jobs", "").await["gaps"];
    assert!(gaps[0].as_str().unwrap().contains("replica-1"), "{gaps}");
    let job = group
        .ask(0, "POST", "messages/delete", r#"{"confirm":true}"#)
        .await;
    let path = format!("jobs/{}", job["id"].as_str().unwrap());
    let job = wait_for("the job ends", TIMEOUT, async || {
        Some(group.ask(0, "GET", &path, "").await).filter(|job| job["state"] != "running")
    });
    let job = job.await;
    assert_eq!(job["state"], "incomplete");
    assert_eq!(job["failed"], json!({ "at_other_replica": 5 }));

    let remedy = wait_for("its queue is unattended", TIMEOUT, async || {
        let conditions = group.ask(0, "GET", "conditions", "").await;
        let mut conditions = conditions["items"].as_array()?.iter();
        let unattended = conditions.find(|it| it["type"] == "queue_unattended")?;
        Some(unattended["remedy"].to_string())
    });
    let remedy = remedy.await;
    assert!(!remedy.contains("volume"), "{remedy}");

    // The calls were withdrawn, so the replica does not carry them out later.
    group.replicas[1].bridge.resume();
    wait_for("it answers again", TIMEOUT, async || {
        group.ask(0, "GET", "jobs", "").await["gaps"]
            .is_null()
            .then_some(())
    })
    .await;
    assert_eq!(group.ledger(1).await.queued, 5);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i41_a_standby_passes_a_test_message_and_a_resync_to_the_active_replica() {
    let all = BalancedGroup::of(Group::prepare(Reading::Exclusive).await, 2).await;
    let standby = 1 - all.group.active().await;
    let mut subscriber = RawClient::connect(all.group.destination.port(), "subscriber")
        .await
        .unwrap();
    subscriber.subscribe(&[("t/#", 1)]).await.unwrap();
    let message = r#"{"topic":"t/test","payload":"hello"}"#;
    let injected = all
        .group
        .ask(standby, "POST", "routes/all/inject?wait=20", message)
        .await;
    assert_eq!(
        injected["bindings"][0]["verdict"], "delivered",
        "{injected}"
    );
    assert_eq!(subscriber.recv(TIMEOUT).await.unwrap().text(), "hello");
    all.group.assert_no_more(&mut subscriber).await;
    let resynced = all
        .group
        .ask(standby, "POST", "routes/all/resync", "")
        .await;
    assert_eq!(resynced["values"], 0, "{resynced}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i41_an_answer_of_one_process_names_it_and_a_command_stays_with_that_process() {
    let all = BalancedGroup::start().await;
    let mut names = BTreeSet::new();
    for _ in 0..REPLICAS {
        names.insert(all.get("sessions").await["only_replica"].to_string());
    }
    assert_eq!(names.len(), REPLICAS, "{names:?}");
    assert_eq!(all.get("dead-letters").await["only_replica"], Value::Null);

    all.group
        .destination
        .reload(&format!("{ALLOWED}topic deny t/secret\n"))
        .await;
    all.group
        .publish((0..6).map(|n| RawPublish::new("t/secret", n.to_string())))
        .await;
    wait_for("all are dead letters", TIMEOUT, async || {
        (all.get("dead-letters").await["total"] == 6).then_some(())
    })
    .await;
    let (_, said) = Group::command_at(all.balancer.port(), "dead-letters list").await;
    assert!(!said.contains("only replica"), "{said}");
    let (_, status) = Group::command_at(all.balancer.port(), "status").await;
    let replica = status
        .split(", replica ")
        .nth(1)
        .unwrap()
        .split(',')
        .next()
        .unwrap();
    for line in [
        format!("{replica} (this one)"),
        format!("at replica {replica}:"),
    ] {
        assert!(status.contains(&line), "{line}: {status}");
    }
    let (has_succeeded, said) = Group::command_at(all.balancer.port(), "reconnect cloud").await;
    assert!(
        has_succeeded && said.contains("only replica replica-"),
        "{said}"
    );
}
