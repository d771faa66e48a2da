//! PostgreSQL: the conformance suite, and what only a database has.

use bridge_system_tests::transports::{assert_hidden_from_viewers, command};
use bridge_testkit::systems::{PostgresTable, SystemUnderTest as _};
use bridge_testkit::transport_conformance::{ConformanceSetup, TIMEOUT};
use bridge_testkit::{CutMode, PgBouncer, Postgres, RawProperty, RawPublish, executable, wait_for};

bridge_testkit::transport_conformance!(PostgresTable, executable(), memory);
bridge_testkit::transport_conformance!(PostgresTable, executable(), destination);
bridge_testkit::transport_conformance!(PostgresTable, executable(), login);
bridge_testkit::transport_conformance!(PostgresTable, executable(), closing);

/// A bridge that logs in at `url` with the password of `server`.
async fn inserting(server: &Postgres, url: &str, binding: &str) -> ConformanceSetup {
    let file = server.password_file();
    let session = format!("url: '{url}', password_file: {}", file.display());
    ConformanceSetup::sending(executable(), &session, binding).await
}

/// The reason and the words of each dead letter, in one text.
async fn dead_letters(site: &ConformanceSetup) -> String {
    site.api("GET", "dead-letters").await["items"].to_string()
}

/// Waits until a condition has these words.
async fn has_condition(site: &ConformanceSetup, words: &str) {
    wait_for(words, TIMEOUT, async || {
        let conditions = site.api("GET", "conditions").await.to_string();
        conditions.contains(words).then_some(())
    })
    .await;
}

#[tokio::test]
async fn readings_become_typed_rows_and_a_bad_one_costs_only_itself() {
    let server = Postgres::start().await;
    readings_become_typed_rows(&server, &server.url()).await;
}

#[tokio::test]
#[ignore = "long suite: it needs PgBouncer"]
async fn readings_become_typed_rows_through_pgbouncer() {
    let server = Postgres::start().await;
    let pooler = PgBouncer::start(&server).await;
    readings_become_typed_rows(&server, &pooler.url()).await;
}

async fn readings_become_typed_rows(server: &Postgres, url: &str) {
    server
        .sql(
            "SET ROLE bridge; CREATE SCHEMA plant; CREATE DOMAIN unit AS varchar(3); \
             CREATE TABLE plant.\"Readings\" (id uuid, at timestamptz NOT NULL, arrived timestamptz, \
                sensor text, value numeric CHECK (value > 0), unit unit, note text UNIQUE, doc jsonb, \
                raw bytea, PRIMARY KEY (at, id))",
        )
        .await;
    let binding = "table: plant.Readings, columns: { id: '{id}', \
        at: \"{.ms|unix_time('ms')}\", arrived: '{received}', sensor: '{topic[0]}', \
        value: '{.v}', unit: '{header[unit]}', note: '{.note}', doc: '{payload}', \
        raw: '{payload}' }";
    let site = inserting(server, url, binding).await;
    let reading = |rest: &str| RawPublish::new("boiler", format!(r#"{{"ms": 1500, {rest}}}"#));
    let deep = format!(r#""x": {}{}"#, "[".repeat(100_000), "]".repeat(100_000));
    site.pause(true).await;
    site.publish([
        reading(r#""v": 12345678901234567890.5, "note": "'); DROP TABLE x; --""#)
            .with(RawProperty::user("unit", "K")),
        reading(r#""v": "warm""#),
        reading(r#""v": -1"#),
        reading(r#""v": 1"#).with(RawProperty::user("unit", "Kelvin")),
        reading(r#""v": null, "note": """#),
        reading(r#""v": 2, "note": """#),
        reading(r#""note": "\u0000""#),
        reading(&deep),
        RawPublish::new("boiler", "{}"),
        RawPublish::new("boiler", "21.5"),
        reading(r#""v": "3""#),
    ])
    .await;
    site.until(|ledger| ledger.queued == 11).await;
    site.pause(false).await;
    site.until(|ledger| ledger.delivered == 3 && ledger.dead_letters == 8)
        .await;
    let rows = "SELECT sensor, value, unit, quote_nullable(note), extract(epoch FROM at)::float, \
        arrived > now() - interval '1h', convert_from(raw, 'UTF8')::jsonb = doc \
        FROM plant.\"Readings\" ORDER BY value";
    assert_eq!(
        server.sql(rows).await,
        "boiler|3||NULL|1.5|t|t\n\
         boiler|12345678901234567890.5|K|'''); DROP TABLE x; --'|1.5|t|t\n\
         boiler|||''|1.5|t|t"
    );
    let letters = dead_letters(&site).await;
    for words in [
        "invalid input syntax for type numeric",
        "violates check constraint",
        "value too long",
        "violates unique constraint",
        "invalid byte sequence",
        "stack depth limit",
        "violates not-null constraint",
        "`columns.at` has no value: the payload is not a valid JSON object",
    ] {
        assert!(letters.contains(words), "{words}: {letters}");
    }
    assert!(!site.bridge.output().contains("session_connection_lost"));

    // The bridge has read the old type, and must not blame a message for it.
    let change = "ALTER TABLE plant.\"Readings\" DROP CONSTRAINT \"Readings_value_check\", \
        ALTER value TYPE text";
    server.sql(change).await;
    site.publish([reading(r#""v": "warm""#)]).await;
    site.until(|ledger| ledger.delivered == 4).await;
}

#[tokio::test]
async fn i43_only_a_reader_sees_a_value_that_the_database_quotes() {
    let server = Postgres::start().await;
    server.sql("SET ROLE bridge; CREATE TABLE t (v int)").await;
    let binding = "table: t, columns: { v: '{payload}' }";
    let site = inserting(&server, &server.url(), binding).await;
    site.publish([RawPublish::new("t", "top-secret")]).await;
    site.until(|ledger| ledger.dead_letters == 1).await;
    assert_hidden_from_viewers(&site, "top-secret").await;
    assert!(site.bridge.stderr().contains("SQLSTATE 22P02"));
}

#[tokio::test]
async fn ten_thousand_messages_become_one_row_each_although_answers_are_lost() {
    const COUNT: u64 = 10_000;
    let database = PostgresTable::start().await;
    let (url, proxy) = database.destination();
    let session = format!("url: '{url}'");
    let site = ConformanceSetup::sending(executable(), &session, PostgresTable::BINDING).await;
    let number = |number: u64| RawPublish::new("numbers", number.to_string());
    site.publish([number(0)]).await;
    site.until(|ledger| ledger.delivered == 1).await;
    site.pause(true).await;
    let bad = |at| (at % 2_500 == 1_234).then(PostgresTable::bad_message);
    site.publish((1..COUNT).flat_map(|at| bad(at).into_iter().chain([number(at)])))
        .await;
    site.until(|ledger| ledger.queued == COUNT + 3).await;
    proxy.stall_answers();
    site.pause(false).await;
    wait_for("a batch is committed", TIMEOUT, async || {
        (database.stored().await > 1).then_some(())
    })
    .await;
    proxy.cut(CutMode::Reset);
    proxy.resume();
    site.until(|ledger| ledger.delivered == COUNT && ledger.dead_letters == 4)
        .await;
    let rows = database.arrivals().await;
    let numbers = rows.iter().map(|row| row.payload.parse::<u64>().unwrap());
    assert!(numbers.eq(0..COUNT), "each once and in order");
    let transactions = "SELECT count(DISTINCT xmin::text) < 500 FROM numbers";
    assert_eq!(database.server.sql(transactions).await, "t", "batches");
}

#[tokio::test]
async fn i11_a_connection_that_falls_silent_in_a_statement_is_replaced_and_ended_at_the_server() {
    let database = PostgresTable::start().await;
    let (url, proxy) = database.destination();
    let session = format!("url: '{url}', answer_timeout: 10m");
    let site = ConformanceSetup::sending(executable(), &session, PostgresTable::BINDING).await;
    let until_half_sent = async |count: &str| {
        let half_sent = "SELECT count(*) FROM pg_stat_activity \
            WHERE state = 'active' AND wait_event = 'ClientRead' AND query LIKE '%INSERT%'";
        wait_for("the number of half sent statements", TIMEOUT, async || {
            (database.server.sql(half_sent).await == count).then_some(())
        })
        .await;
    };
    site.publish([RawPublish::new("numbers", "1")]).await;
    site.until(|ledger| ledger.delivered == 1).await;
    proxy.bandwidth(Some(32_000));
    let large = RawProperty::user("unit", &"x".repeat(60_000));
    site.publish([RawPublish::new("numbers", "2").with(large)])
        .await;
    until_half_sent("1").await;
    let connections = "SELECT string_agg(pid::text, ',') FROM pg_stat_activity \
        WHERE application_name LIKE 'bridge%'";
    let old = database.server.sql(connections).await;
    proxy.cut(CutMode::HalfOpen);
    proxy.bandwidth(None);
    site.until(|ledger| ledger.delivered == 2).await;
    until_half_sent("0").await;
    // Idle connections count towards `max_connections`, so they have to end too.
    let left = format!("SELECT count(*) FROM pg_stat_activity WHERE pid IN ({old})");
    wait_for("the end of the old connections", TIMEOUT, async || {
        (database.server.sql(&left).await == "0").then_some(())
    })
    .await;
    assert_eq!(database.stored().await, 2);
}

#[tokio::test]
#[ignore = "long suite: its statement takes longer than the search for a silent connection"]
async fn a_slow_statement_ends_no_connection() {
    let server = Postgres::start().await;
    let create = "SET ROLE bridge; CREATE TABLE slow (v int); \
        CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS \
        $$ BEGIN PERFORM pg_sleep(10); RETURN NEW; END $$; \
        CREATE TRIGGER wait BEFORE INSERT ON slow EXECUTE FUNCTION wait()";
    server.sql(create).await;
    let url = server.socket_url(Postgres::USER);
    let session = format!("url: '{url}', answer_timeout: 10m");
    let binding = "table: slow, columns: { v: '{payload}' }";
    let site = ConformanceSetup::sending(executable(), &session, binding).await;
    site.publish([RawPublish::new("a", "1")]).await;
    site.until(|ledger| ledger.delivered == 1).await;
    let log = site.bridge.output();
    assert!(!log.contains("database_connections_replaced"), "{log}");
}

#[tokio::test]
async fn the_table_that_the_check_prints_for_an_upsert_refuses_a_reading_without_a_value() {
    let server = Postgres::start().await;
    let binding = "table: latest, upsert: { key: [sensor], newest: at }, \
        columns: { sensor: '{topic}', at: '{received}', value: '{.v}' }";
    let site = inserting(&server, &server.url(), binding).await;
    let (_, output) = command(&site, "check --connect").await;
    assert!(output.contains(r#""value" text NOT NULL"#), "{output}");
    let (_, rest) = output.rsplit_once("CREATE TABLE").unwrap();
    let table = rest.lines().next().unwrap();
    assert!(table.contains("; -- Remove NOT NULL"), "{output}");
    server.sql(&format!("CREATE TABLE{table}")).await;
}

#[tokio::test]
async fn i35_a_table_that_does_not_fit_holds_the_binding_and_the_check_says_what_to_do() {
    let server = Postgres::start().await;
    let binding = "table: readings, max_attempts: 1, deferred: { retry_interval: 1s }, \
        columns: { id: '{id}', at: '{received}', value: '{.v}' }";
    let site = inserting(&server, &server.url(), binding).await;
    let fails_with = async |words: &str| {
        let (succeeded, output) = command(&site, "check --connect").await;
        assert!(!succeeded && output.contains(words), "{words}: {output}");
        output
    };
    let run_from = async |output: &str, first: &str| {
        let rest = &output[output.rfind(first).unwrap()..];
        server.sql(rest.lines().next().unwrap()).await;
    };
    site.publish((0..20).map(|_| RawPublish::new("a", r#"{"v": 1}"#)))
        .await;
    has_condition(&site, "does not exist").await;
    let create =
        r#"CREATE TABLE "readings" ("id" uuid PRIMARY KEY, "at" timestamptz, "value" text);"#;
    run_from(&fails_with(create).await, "CREATE TABLE").await;
    for (change, words) in [
        ("RENAME value TO v", r#"has no column "value""#),
        (
            "ADD value text, ADD site text NOT NULL",
            r#"needs a value for "site""#,
        ),
    ] {
        server.sql(&format!("ALTER TABLE readings {change}")).await;
        fails_with(words).await;
    }
    server
        .sql("ALTER TABLE readings DROP site, ADD n serial")
        .await;
    has_condition(&site, "lacks a right").await;
    run_from(&fails_with("lacks a right").await, "GRANT INSERT").await;
    site.until(|ledger| ledger.delivered == 20 && ledger.dead_letters == 0)
        .await;

    server
        .sql("ALTER TABLE readings DROP CONSTRAINT readings_pkey")
        .await;
    let (succeeded, output) = command(&site, "check --connect --publish").await;
    assert!(
        succeeded && output.contains("has no unique index"),
        "{output}"
    );
    assert_eq!(server.sql("SELECT count(*) FROM readings").await, "20");
}

#[tokio::test]
async fn the_rights_that_the_check_advises_are_enough_for_an_upsert() {
    let server = Postgres::start().await;
    let create = "CREATE TABLE t (k text PRIMARY KEY, at timestamptz)";
    server.sql(create).await;
    let binding = "table: t, deferred: { retry_interval: 1s }, \
        columns: { k: '{topic}', at: '{received}' }, upsert: { key: k, newest: at }";
    let site = inserting(&server, &server.url(), binding).await;
    let (_, output) = command(&site, "check --connect").await;
    let advice = &output[output.rfind("GRANT INSERT").unwrap()..];
    server.sql(advice.lines().next().unwrap()).await;
    site.publish([RawPublish::new("a", "1")]).await;
    site.until(|ledger| ledger.delivered == 1).await;
}

#[tokio::test]
async fn i35_a_table_from_the_message_is_only_a_name_and_delays_only_its_key() {
    let server = Postgres::start().await;
    server
        .sql("SET ROLE bridge; CREATE TABLE t_a (v bytea); CREATE TABLE t_locked (v text)")
        .await;
    let binding = "table: 't_{topic}', max_attempts: 1, deferred: { retry_interval: 1s }, \
        columns: { v: '{payload}' }";
    let site = inserting(&server, &server.url(), binding).await;
    let (succeeded, output) = command(&site, "check --connect").await;
    assert!(succeeded && output.contains("CREATE TABLE"), "{output}");
    // The lock lasts until `t_a` has its two rows.
    let lock = server.sql(
        "DO $$ BEGIN LOCK t_locked; WHILE (SELECT count(*) FROM t_a) < 2 LOOP \
         PERFORM pg_sleep(0.05); END LOOP; END $$",
    );
    let publish = async {
        let locks = "SELECT granted FROM pg_locks WHERE relation = 't_locked'::regclass";
        wait_for("the table is locked", TIMEOUT, async || {
            (server.sql(locks).await == "t").then_some(())
        })
        .await;
        site.publish([
            RawPublish::new("locked", "1"),
            RawPublish::new("a\" (v) VALUES ('x'); --", "1"),
            RawPublish::new("a".repeat(70), "1"),
            RawPublish::new("a", vec![0, 255]),
        ])
        .await;
        wait_for("the bridge meets the lock", TIMEOUT, async || {
            server.log().contains("lock timeout").then_some(())
        })
        .await;
        site.publish([RawPublish::new("a", "")]).await;
    };
    tokio::join!(lock, publish);
    site.until(|it| (it.delivered, it.deferred, it.dead_letters) == (3, 1, 1))
        .await;
    let rows = server.sql("SELECT v FROM t_a ORDER BY v").await;
    assert_eq!(rows, "\\x\n\\x00ff");
}

#[tokio::test]
async fn i35_a_table_with_a_slow_trigger_does_not_stop_another_binding() {
    let server = Postgres::start().await;
    // The trigger runs until the other binding has inserted all rows.
    let create = "SET ROLE bridge; CREATE TABLE slow (v int); CREATE TABLE fast (n serial, v int); \
        CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE LOG 'waiting'; \
        WHILE (SELECT count(*) FROM fast) < 2000 LOOP PERFORM pg_sleep(0.05); END LOOP; RETURN NEW; END $$; \
        CREATE TRIGGER wait BEFORE INSERT ON slow EXECUTE FUNCTION wait()";
    server.sql(create).await;
    let binding =
        |table| format!("{{ session: other, table: {table}, columns: {{ v: '{{payload}}' }} }}");
    let route = format!(
        "from: {{ session: mqtt, topics: ['+'] }}, bindings: {{ out: {}, fast: {} }}",
        binding("slow"),
        binding("fast")
    );
    let session = format!(
        "url: '{}', answer_timeout: 10m",
        server.socket_url(Postgres::USER)
    );
    let site = ConformanceSetup::start(executable(), &session, &route).await;
    site.subscribed().await;
    let number = |number: u32| RawPublish::new("a", number.to_string());
    site.publish([number(1)]).await;
    wait_for("the trigger runs", TIMEOUT, async || {
        server.log().contains("LOG:  waiting").then_some(())
    })
    .await;
    site.publish((2..=2_000).map(number)).await;
    site.until(|ledger| ledger.delivered == 2_000).await;
    let in_order = "SELECT count(*), bool_and(n = v) FROM fast";
    assert_eq!(server.sql(in_order).await, "2000|t");
}

#[tokio::test]
async fn i35_a_sequence_that_is_behind_or_at_its_end_makes_no_dead_letter() {
    let server = Postgres::start().await;
    let create = "SET ROLE bridge; CREATE TABLE t (n smallserial PRIMARY KEY, v text); \
        INSERT INTO t (n) SELECT generate_series(1, 30000)";
    server.sql(create).await;
    let binding = "table: t, max_attempts: 1, columns: { v: '{payload}' }";
    let site = inserting(&server, &server.url(), binding).await;
    site.publish((0..20).map(|_| RawPublish::new("a", "1")))
        .await;
    for (words, next) in [("duplicate key", 32_767), ("reached maximum", 30_000)] {
        wait_for(words, TIMEOUT, async || {
            server.log().contains(words).then_some(())
        })
        .await;
        let set = format!("SELECT setval('t_n_seq', {next})");
        server.sql(&set).await;
    }
    let ledger = site.until(|it| it.delivered + it.dead_letters == 20).await;
    assert_eq!(ledger.dead_letters, 0);
}

#[tokio::test]
async fn the_check_finds_a_key_with_a_default_and_a_forbidden_schema() {
    let server = Postgres::start().await;
    let create = "CREATE SCHEMA closed; SET ROLE bridge; \
        CREATE TABLE t (id uuid, at timestamptz DEFAULT now(), PRIMARY KEY (id, at))";
    server.sql(create).await;
    for (table, is_good, words) in [
        ("t", true, "a repeated send adds a second row"),
        ("closed.{topic}", false, "permission denied for schema"),
    ] {
        let binding = format!("table: '{table}', columns: {{ id: '{{id}}' }}");
        let site = inserting(&server, &server.url(), &binding).await;
        let (succeeded, output) = command(&site, "check --connect").await;
        assert!(succeeded == is_good && output.contains(words), "{output}");
    }
}

#[test]
fn i25_mistakes_in_a_session_or_a_binding_are_named() {
    let folder = tempfile::tempdir().unwrap();
    let text = r#"bridge: { id: b }
data_dir: data
sessions:
  m: { url: "mqtt://localhost", client_id: m }
  db: { url: "postgres://me@localhost/plant" }
  open: { url: "postgres://me@db/plant?sslmode=disable", password: hunter2 }
routes:
  out:
    from: { session: m, topics: ["s/#"] }
    bindings:
      a: { session: db, table: "plant.", columns: { v: "{payload}" }, id_column: id }
      b: { session: db, table: t, columns: { v: "{route}" }, id_column: v, headers: { a: b } }
      c: { session: open, table: t, columns: { v: "{value}" } }
  in:
    from: { session: db, topics: [t] }
    bindings: { a: { session: m, topic: "t/{topic}" } }
"#;
    std::fs::write(folder.path().join("bridge.yaml"), text).unwrap();
    let mut check = std::process::Command::new(executable());
    let output = check.args(["check", "bridge.yaml"]).current_dir(&folder);
    let report = String::from_utf8(output.output().unwrap().stdout).unwrap();
    for words in [
        "remove `sslmode=disable`",
        "this is not the name of a table",
        "`columns` does not have this column",
        "the same value for all messages",
        "`headers` has no effect",
        "unknown placeholder `{value}`",
        "PostgreSQL is only a destination",
    ] {
        assert!(report.contains(words), "{words}: {report}");
    }
    assert!(!report.contains("hunter2"), "{report}");
}

#[tokio::test]
async fn the_newest_reading_wins_an_upsert_and_an_older_one_counts_as_skipped() {
    let server = Postgres::start().await;
    server
        .sql(
            "SET ROLE bridge; CREATE TABLE t (sensor text PRIMARY KEY, at timestamptz, v smallint)",
        )
        .await;
    let binding = "table: t, columns: { sensor: '{topic}', at: '{.at}', v: '{.v}' }, upsert: { key: sensor, newest: at }";
    let site = inserting(&server, &server.url(), binding).await;
    let reading = |sensor, time: &str, value: &str| {
        RawPublish::new(
            sensor,
            format!(r#"{{"at": "2026-07-15T{time}", "v": {value}}}"#),
        )
    };
    site.pause(true).await;
    site.publish([
        reading("a", "12:00Z", "1"),
        reading("a", "12:02Z", "21.0"),
        reading("a", "12:01Z", "3"),
        reading("b", "12:00Z", "4"),
    ])
    .await;
    site.until(|ledger| ledger.queued == 4).await;
    site.pause(false).await;
    site.until(|ledger| (ledger.delivered, ledger.dropped) == (2, 2))
        .await;
    site.publish([
        reading("a", "14:01+02:00", "5"),
        reading("b", "12:00Z", "-6e1"),
        reading("c", "12:00Z", "21.5"),
        reading("d", "12:00Z", "40000.0"),
        reading("e", "12:00", "7"),
    ])
    .await;
    site.until(|ledger| (ledger.delivered, ledger.dropped, ledger.dead_letters) == (3, 3, 3))
        .await;
    assert_eq!(
        server.sql("SELECT sensor, v FROM t ORDER BY 1").await,
        "a|21\nb|-60"
    );
    let letters = dead_letters(&site).await;
    for words in [
        "invalid input syntax for type smallint",
        "out of range",
        "has no zone",
    ] {
        assert!(letters.contains(words), "{words}: {letters}");
    }
    let (_, found) = command(&site, "find a").await;
    assert_eq!(found.matches("has skipped it").count(), 3, "{found}");
}

#[tokio::test]
async fn i43_a_time_a_list_and_nan_keep_their_meaning_in_their_columns() {
    let server = Postgres::start().await;
    let table = "CREATE DOMAIN level AS double precision; \
        CREATE TABLE t (at timestamp, day date, v double precision, list level[], words text[])";
    server.sql(&format!("SET ROLE bridge; {table}")).await;
    let columns = "{ at: '{.at}', day: '{.at}', v: '{.v}', list: '{.list}', words: '{.words}' }";
    let site = inserting(
        &server,
        &server.url(),
        &format!("table: t, columns: {columns}"),
    )
    .await;
    let payloads = [
        r#"{"at": "2026-07-16T01:00+02:00", "v": 20, "list": [1.5, "nan"], "words": ["a,\"b"]}"#,
        r#"{"at": "01/02/2026", "v": 0}"#,
        r#"{"at": "2026-07-15T23:00Z", "v": "nan", "list": []}"#,
    ];
    site.publish(payloads.map(|it| RawPublish::new("t", it)))
        .await;
    site.until(|ledger| (ledger.delivered, ledger.dead_letters) == (2, 1))
        .await;
    let query = "SELECT at, day, count(*), avg(v), max(list), max(words[1]) FROM t GROUP BY 1, 2";
    assert_eq!(
        server.sql(query).await,
        r#"2026-07-15 23:00:00|2026-07-15|2|20|{1.5,NULL}|a,"b"#
    );
    assert!(dead_letters(&site).await.contains("in several ways"));
}

#[tokio::test]
async fn a_repeated_id_counts_as_skipped_and_a_missing_one_is_no_repeat() {
    let server = Postgres::start().await;
    server
        .sql("SET ROLE bridge; CREATE TABLE t (id text UNIQUE, v int)")
        .await;
    let site = inserting(
        &server,
        &server.url(),
        "table: t, columns: { id: '{.id}', v: '{.v}' }, id_column: id",
    )
    .await;
    let ids = ["1", "null", "1", "null", "2"].into_iter().zip(1..);
    site.pause(true).await;
    site.publish(
        ids.map(|(id, value)| RawPublish::new("t", format!(r#"{{"id": {id}, "v": {value}}}"#))),
    )
    .await;
    site.until(|ledger| ledger.queued == 5).await;
    site.pause(false).await;
    site.until(|ledger| (ledger.delivered, ledger.dropped) == (4, 1))
        .await;
    assert_eq!(
        server.sql("SELECT array_agg(v ORDER BY v) FROM t").await,
        "{1,2,4,5}"
    );
}

#[tokio::test]
async fn a_row_whose_key_the_database_changes_is_not_skipped_and_a_wrong_clock_blocks_no_key() {
    let server = Postgres::start().await;
    server
        .sql("SET ROLE bridge; CREATE TABLE t (k numeric(5, 1) PRIMARY KEY, at timestamptz)")
        .await;
    let binding =
        "table: t, columns: { k: '{topic}', at: '{payload}' }, upsert: { key: k, newest: at }";
    let site = inserting(&server, &server.url(), binding).await;
    site.pause(true).await;
    site.publish(
        [("1.04", "2020"), ("2", "2019"), ("2", "2999")]
            .map(|(key, year)| RawPublish::new(key, format!("{year}-01-01T00:00Z"))),
    )
    .await;
    site.until(|ledger| ledger.queued == 3).await;
    site.pause(false).await;
    site.until(|ledger| (ledger.delivered, ledger.dropped) == (2, 1))
        .await;
    site.publish([RawPublish::new("2", "2021-01-01T00:00Z")])
        .await;
    site.until(|ledger| ledger.delivered == 3).await;
    assert_eq!(
        server.sql("SELECT count(*) FROM t WHERE at < now()").await,
        "2"
    );
}
