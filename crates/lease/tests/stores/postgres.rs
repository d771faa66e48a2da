//! Tests of the lease in PostgreSQL.

use std::fs;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bridge_core::{Clock, Name, SystemClock};
use bridge_lease::{AcquireError, LeaseStore, LeaseStoreError, PostgresLease, RenewError};
use bridge_net::keys::{ClientCertificate, Password, Secret};
use bridge_postgres::PostgresSettings;
use bridge_testkit::{CertificateAuthority, CertifiedKeyFiles, Postgres, wait_for};

use super::contract::{self, LONG, LeaseBackend, LeaseCandidate, clock, requirements};

const TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) struct PostgresBackend<'a> {
    pub(crate) url: String,
    pub(crate) server: &'a Postgres,
}

impl<'a> PostgresBackend<'a> {
    pub(crate) fn of(server: &'a Postgres) -> Self {
        Self {
            url: server.url(),
            server,
        }
    }

    fn settings(&self) -> PostgresSettings {
        let password = Password::File(self.server.password_file());
        PostgresSettings::parse(&self.url)
            .unwrap()
            .with_password(password)
    }
}

impl LeaseBackend for PostgresBackend<'_> {
    fn open(&self, clock: Arc<dyn Clock>) -> Arc<dyn LeaseStore> {
        Arc::new(PostgresLease::new(self.settings(), clock))
    }
}

impl LeaseBackend for PostgresSettings {
    fn open(&self, clock: Arc<dyn Clock>) -> Arc<dyn LeaseStore> {
        Arc::new(PostgresLease::new(self.clone(), clock))
    }
}

#[expect(
    clippy::needless_pass_by_value,
    reason = "each caller builds the settings for this call"
)]
fn with(settings: PostgresSettings) -> LeaseCandidate {
    LeaseCandidate::for_long(&settings, "plant-7")
}

/// One server for all contract tests; each test creates a new table.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn it_passes_the_contract_tests() {
    let server = Postgres::start().await;
    let place = PostgresBackend::of(&server);
    macro_rules! conforms {
        ($($requirement:ident),* $(,)?) => {
            $(println!("{}", stringify!($requirement));
            server.sql("DROP TABLE IF EXISTS bridge_lease").await;
            contract::$requirement(&place, stringify!($requirement)).await;)*
        };
    }
    requirements!(conforms);
}

fn store_failure(error: AcquireError) -> LeaseStoreError {
    match error {
        AcquireError::Store(failure) => failure,
        AcquireError::Held(holder) => panic!("{holder}"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replicas_that_start_at_once_on_an_empty_database_make_one_table() {
    let server = Postgres::start().await;
    let place = PostgresBackend::of(&server);
    for round in 0..5 {
        server.sql("DROP TABLE IF EXISTS bridge_lease").await;
        let asking: Vec<_> = (0..8)
            .map(|_| {
                let party = LeaseCandidate::for_long(&place, "plant-7");
                tokio::spawn(async move { party.acquire().await })
            })
            .collect();
        let mut won = 0;
        for asked in asking {
            match asked.await.unwrap() {
                Ok(_) => won += 1,
                Err(AcquireError::Held(_)) => {}
                Err(error) => panic!("round {round}: {error}"),
            }
        }
        assert_eq!(won, 1, "round {round}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_user_that_may_create_nothing_needs_the_table_and_three_rights() {
    let server = Postgres::start().await;
    server
        .sql("REVOKE CREATE ON SCHEMA public FROM PUBLIC")
        .await;
    server.sql("CREATE USER least").await;
    let settings = PostgresSettings::parse(&server.socket_url("least")).unwrap();
    let clock = clock();
    let least = LeaseCandidate::with_clock(&settings, "plant-7", &clock);
    let failure = store_failure(least.acquire().await.unwrap_err());
    let LeaseStoreError::Unusable { remedy, .. } = &failure else {
        panic!("{failure:?}");
    };
    // The SQL statement in the remedy works.
    let (_, table) = remedy.split_once("beforehand: ").unwrap();
    server.sql(table).await;
    let failure = store_failure(least.acquire().await.unwrap_err());
    assert!(
        matches!(failure, LeaseStoreError::Unusable { .. }),
        "{failure}"
    );
    server
        .sql("GRANT SELECT, INSERT, UPDATE ON bridge_lease TO least")
        .await;
    // Another user created the table and may have deleted a row, so the bridge waits for one `ttl`.
    least.acquire().await.unwrap_err();
    let token = least.acquire_after(&clock, LONG).await;
    least.store.renew(&least.claim, token).await.unwrap();
    least.store.release(&least.claim, token).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i18_a_clock_jump_of_the_database_does_not_take_the_lease_from_a_renewing_holder() {
    let server = Postgres::start().await;
    let place = PostgresBackend::of(&server);
    let clock = clock();
    let [a, b] = [(); 2].map(|()| LeaseCandidate::with_clock(&place, "plant-7", &clock));
    let token = a.acquire().await.unwrap();
    b.refused().await;
    a.store.renew(&a.claim, token).await.unwrap();
    // This has the same effect as a clock that jumps ahead by an hour.
    server
        .sql("UPDATE bridge_lease SET expires_at = expires_at - interval '1 hour'")
        .await;
    assert_eq!(b.refused().await.remaining, LONG);
    // A clock that is set back delays a takeover by one `ttl` at most.
    server
        .sql("UPDATE bridge_lease SET expires_at = expires_at + interval '9 hours'")
        .await;
    assert!(b.acquire_after(&clock, LONG).await > token);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_expired_lease_is_acquired_at_the_first_attempt() {
    let server = Postgres::start().await;
    let place = PostgresBackend::of(&server);
    let first = LeaseCandidate::for_long(&place, "plant-7")
        .acquire()
        .await
        .unwrap();
    server
        .sql("UPDATE bridge_lease SET expires_at = clock_timestamp()")
        .await;
    assert!(
        LeaseCandidate::for_long(&place, "plant-7")
            .acquire()
            .await
            .unwrap()
            > first
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deleted_row_is_not_written_again_under_its_holder() {
    let server = Postgres::start().await;
    let place = PostgresBackend::of(&server);
    let clock = clock();
    let [a, b] = [(); 2].map(|()| LeaseCandidate::with_clock(&place, "plant-7", &clock));
    let token = a.acquire().await.unwrap();
    b.refused().await;
    server.sql("DELETE FROM bridge_lease").await;
    let failure = store_failure(b.acquire().await.unwrap_err());
    assert!(failure.to_string().contains("was deleted"), "{failure}");
    assert!(a.store.renew(&a.claim, token).await.is_err());
    let failure = store_failure(a.acquire().await.unwrap_err());
    assert!(failure.to_string().contains("was deleted"), "{failure}");
    assert!(b.acquire_after(&clock, LONG).await > token);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i18_a_new_candidate_waits_before_it_recreates_a_deleted_row() {
    let server = Postgres::start().await;
    let place = PostgresBackend::of(&server);
    let a = LeaseCandidate::for_long(&place, "plant-7");
    let token = a.acquire().await.unwrap();
    server.sql("DELETE FROM bridge_lease").await;
    let clock = clock();
    let late = LeaseCandidate::with_clock(&place, "plant-7", &clock);
    let failure = store_failure(late.acquire().await.unwrap_err());
    assert!(failure.to_string().contains("was deleted"), "{failure}");
    assert!(late.acquire_after(&clock, LONG).await > token);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i18_a_known_candidate_recreates_a_dropped_table_but_waits_for_the_lease() {
    let server = Postgres::start().await;
    let place = PostgresBackend::of(&server);
    let clock = clock();
    let [a, b] = [(); 2].map(|()| LeaseCandidate::with_clock(&place, "plant-7", &clock));
    let token = a.acquire().await.unwrap();
    b.refused().await;
    server.sql("DROP TABLE bridge_lease").await;
    // The first statement fails; the next connection creates the table.
    let failures = [b.acquire().await, b.acquire().await].map(|r| store_failure(r.unwrap_err()));
    assert!(
        failures[1].to_string().contains("was deleted"),
        "{failures:?}"
    );
    assert!(b.acquire_after(&clock, LONG).await > token);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_process_that_creates_the_table_for_one_lease_frees_the_other_that_it_waits_for() {
    let server = Postgres::start().await;
    let place = PostgresBackend::of(&server);
    let (mut own, shared) = (
        LeaseCandidate::for_long(&place, "replica-1"),
        LeaseCandidate::for_long(&place, "plant-7"),
    );
    let clock = Arc::new(SystemClock::new());
    let store = PostgresLease::new_lease(place.settings(), clock, Some(shared.claim.clone()));
    own.store = Arc::new(store);
    own.acquire().await.unwrap();
    shared.acquire().await.unwrap();

    // This time somebody may rely on the lease whose row is gone.
    server.sql("DROP TABLE bridge_lease").await;
    own.acquire().await.unwrap_err();
    own.acquire().await.unwrap();
    let late = LeaseCandidate::for_long(&place, "plant-7");
    let failure = store_failure(late.acquire().await.unwrap_err());
    assert!(failure.to_string().contains("was deleted"), "{failure}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_document_of_a_lease_is_only_replaced_if_nobody_else_has_changed_it() {
    let server = Postgres::start().await;
    let store = LeaseCandidate::for_long(&PostgresBackend::of(&server), "plant-7").store;
    let of = |lease| store.state(&Name::parse(lease).unwrap()).unwrap();
    server.sql("CREATE USER reader").await;
    let reader = with(PostgresSettings::parse(&server.socket_url("reader")).unwrap());
    let reader = reader.store.state(&reader.claim.name).unwrap();
    assert_eq!(reader.load("a").await.unwrap(), None, "without the table");
    let refused = reader.replace("a", None, Some("1")).await.unwrap_err();
    assert!(refused.to_string().contains("CREATE TABLE"), "{refused}");

    // All of them find no table.
    let racing = [(); 6].map(|()| {
        let state = of("plant-7");
        tokio::spawn(async move { state.replace("a", None, Some("1")).await })
    });
    let mut won = 0;
    for replaced in racing {
        won += u32::from(replaced.await.unwrap().unwrap());
    }
    assert_eq!(won, 1);
    let state = of("plant-7");
    assert!(!state.replace("a", Some("2"), Some("3")).await.unwrap());
    assert!(!state.replace("a", Some("2"), None).await.unwrap());
    assert!(!state.replace("a", None, None).await.unwrap());
    assert!(state.replace("a", Some("1"), Some("3")).await.unwrap());
    assert_eq!(of("plant-8").load("a").await.unwrap(), None);
    server.sql("GRANT SELECT ON bridge_state TO reader").await;
    assert_eq!(reader.load("a").await.unwrap().as_deref(), Some("3"));
    assert!(state.replace("a", Some("3"), None).await.unwrap());
    assert_eq!(state.load("a").await.unwrap(), None);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn i18_a_lease_that_went_back_in_time_is_not_free_and_repeats_no_token() {
    let server = Postgres::start().await;
    let place = PostgresBackend::of(&server);
    let clock = clock();
    let [a, b] = [(); 2].map(|()| LeaseCandidate::with_clock(&place, "plant-7", &clock));
    let first = b.acquire().await.unwrap();
    b.store.release(&b.claim, first).await.unwrap();
    server.back_up().await;
    let lost = a.acquire().await.unwrap();
    b.refused().await;
    server.restore().await;
    // The row says that the lease is free, but `a` may still rely on it.
    wait_for("the database answers", TIMEOUT, async || {
        match b.acquire().await {
            Ok(token) => panic!("it is free at once, with the token {token}"),
            Err(error) => matches!(error, AcquireError::Held(_)).then_some(()),
        }
    })
    .await;
    assert!(b.acquire_after(&clock, LONG).await > lost);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lease_is_never_taken_from_a_former_primary() {
    let old = Postgres::start().await;
    let mut new = old.follower().await;
    let url = old.url_with(&new);
    let both = PostgresBackend { url, server: &old };
    let running = LeaseCandidate::for_long(&both, "plant-7");
    let token = running.acquire().await.unwrap();
    let copied = "SELECT to_regclass('bridge_lease') IS NOT NULL";
    wait_for("the standby has the table", TIMEOUT, async || {
        (new.sql(copied).await == "t").then_some(())
    })
    .await;
    // The former primary goes on, and is the first host of the URL.
    new.promote().await;
    let released = "UPDATE bridge_lease SET held = false";
    new.sql(released).await;
    let started = LeaseCandidate::for_long(&both, "plant-7");
    let next = started.acquire().await.unwrap();
    assert_eq!(
        new.sql("SELECT token FROM bridge_lease").await,
        next.to_string()
    );
    wait_for(
        "the first holder finds the new primary",
        TIMEOUT,
        async || {
            let renewed = running.store.renew(&running.claim, token).await;
            (renewed == Err(RenewError::Lost)).then_some(())
        },
    )
    .await;
    new.kill().await;
    wait_for("the former primary is refused", TIMEOUT, async || {
        let failure = store_failure(started.acquire().await.unwrap_err());
        failure.to_string().contains("former primary").then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_lease_survives_a_stop_a_crash_and_a_hang_of_the_database() {
    let mut server = Postgres::start().await;
    let a = LeaseCandidate::for_long(&PostgresBackend::of(&server), "plant-7");
    let token = a.acquire().await.unwrap();
    for round in 0..3 {
        match round {
            0 => server.stop().await,
            1 => server.kill().await,
            _ => server.pause(),
        }
        let limit = Duration::from_millis(500);
        let renewed = tokio::time::timeout(limit, a.store.renew(&a.claim, token)).await;
        assert!(!matches!(renewed, Ok(Ok(()))), "{renewed:?}");
        match round {
            2 => server.resume(),
            _ => server.restart().await,
        }
        // The database still has the token.
        let again = wait_for("the database answers", TIMEOUT, async || {
            a.store.renew(&a.claim, token).await.ok()
        });
        again.await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it waits for most of a real lease"]
async fn i18_a_write_succeeds_only_when_the_synchronous_standby_has_it() {
    for weak in ["off", "local"] {
        waits_for_the_synchronous_standby(weak).await;
    }
}

/// Checks this with a database whose default for `synchronous_commit` is `weak`.
async fn waits_for_the_synchronous_standby(weak: &str) {
    let server = Postgres::start().await;
    server
        .sql(&format!(
            "ALTER DATABASE bridge SET synchronous_commit = {weak}"
        ))
        .await;
    let mut a = LeaseCandidate::for_long(&PostgresBackend::of(&server), "plant-7");
    a.claim.ttl = Duration::from_secs(2);
    let token = a.acquire().await.unwrap();
    server
        .sql("ALTER SYSTEM SET synchronous_standby_names = 'away'")
        .await;
    server.sql("SELECT pg_reload_conf()").await;
    let setting = "SHOW synchronous_standby_names";
    wait_for("it waits for a standby", TIMEOUT, async || {
        (server.sql(setting).await == "away").then_some(())
    })
    .await;
    // This is longer than any request of a keeper waits, which is less than half of the ttl.
    let renewed = a.store.renew(&a.claim, token);
    let renewed = tokio::time::timeout(a.claim.ttl * 3 / 4, renewed).await;
    assert!(renewed.is_err(), "{weak}: {renewed:?}");
    server
        .sql("ALTER SYSTEM RESET synchronous_standby_names")
        .await;
    server.sql("SELECT pg_reload_conf()").await;
    wait_for("the renewal succeeds", TIMEOUT, async || {
        a.store.renew(&a.claim, token).await.ok()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long suite: it measures how long a silent host is tried"]
async fn a_silent_host_uses_only_its_share_of_the_timeout_and_a_read_only_host_is_skipped() {
    let server = Postgres::start().await;
    // This host accepts connections, like the kernel for a process that hangs, but never answers.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let ports = (silent.local_addr().unwrap().port(), server.port());
    let url = format!(
        "postgres://{}@127.0.0.1:{},127.0.0.1:{}/{}",
        Postgres::USER,
        ports.0,
        ports.1,
        Postgres::DATABASE
    );
    let settings = PostgresSettings::parse(&url).unwrap();
    let settings = settings.with_password(Password::File(server.password_file()));
    let mut a = with(settings);
    a.claim.ttl = Duration::from_secs(30);
    let asked = Instant::now();
    let token = a.acquire().await.unwrap();
    assert!(asked.elapsed() < a.claim.ttl / 2, "{:?}", asked.elapsed());
    a.store.renew(&a.claim, token).await.unwrap();

    server
        .sql("ALTER DATABASE bridge SET default_transaction_read_only = on")
        .await;
    let settings = PostgresSettings::parse(&server.url()).unwrap();
    let settings = settings.with_password(Password::File(server.password_file()));
    let failure = store_failure(with(settings).acquire().await.unwrap_err());
    assert!(failure.to_string().contains("writ"), "{failure}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_attempt_that_was_given_up_at_a_silent_host_is_made_anew_at_the_next() {
    let server = Postgres::start().await;
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!(
        "postgres://{}@127.0.0.1:{},127.0.0.1:{}/{}",
        Postgres::USER,
        silent.local_addr().unwrap().port(),
        server.port(),
        Postgres::DATABASE
    );
    let settings = PostgresSettings::parse(&url).unwrap();
    let settings = settings.with_password(Password::File(server.password_file()));
    let mut a = with(settings);
    // The silent host then has a share that is longer than this test waits.
    a.claim.ttl = Duration::from_secs(300);
    let given_up = tokio::time::timeout(Duration::from_millis(500), a.acquire()).await;
    assert!(given_up.is_err(), "{given_up:?}");
    let again = tokio::time::timeout(TIMEOUT, a.acquire()).await;
    assert!(matches!(again, Ok(Ok(_))), "{again:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_password_is_read_for_each_connection_and_a_wrong_one_is_said_but_not_shown() {
    let mut server = Postgres::start().await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("password");
    fs::write(&file, "wr0ng-s3cr3t\n").unwrap();
    let settings = PostgresSettings::parse(&server.url()).unwrap();
    let a = with(settings.with_password(Password::File(file.clone())));
    let failure = store_failure(a.acquire().await.unwrap_err());
    assert!(
        matches!(failure, LeaseStoreError::Unusable { .. }),
        "{failure}"
    );
    let shown = format!("{failure} {failure:?} {:?} {}", a.store, a.store);
    assert!(!shown.contains("s3cr3t"), "{shown}");
    fs::write(&file, format!("{}\n", Postgres::PASSWORD)).unwrap();
    let token = a.acquire().await.unwrap();

    server.sql("ALTER USER bridge PASSWORD 'another'").await;
    fs::write(&file, "another").unwrap();
    server.restart().await;
    wait_for("the new password is used", TIMEOUT, async || {
        a.store.renew(&a.claim, token).await.ok()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn with_tls_the_server_has_to_be_the_one_that_the_url_names() {
    let authority = CertificateAuthority::new();
    let server = Postgres::start_with_tls(&authority.server()).await;
    let url = format!("{}?sslmode=require", server.url());
    let settings = |url: &str, authority: &CertificateAuthority| {
        PostgresSettings::parse(url)
            .unwrap()
            .with_password(Password::Text(Secret::new(Postgres::PASSWORD.to_owned())))
            .with_ca_file(authority.certificate())
    };
    let token = with(settings(&url, &authority)).acquire().await.unwrap();
    assert!(token > 0);
    let encrypted = "SELECT count(*) FROM pg_stat_ssl WHERE ssl";
    assert_ne!(server.sql(encrypted).await, "", "the server knows of TLS");

    let other = CertificateAuthority::new();
    let failure = store_failure(with(settings(&url, &other)).acquire().await.unwrap_err());
    assert!(failure.to_string().contains("certificate"), "{failure}");

    let stranger = Postgres::start_with_tls(&authority.server_named(&["db.example.com"])).await;
    let url = format!("{}?sslmode=require", stranger.url());
    let failure = store_failure(
        with(settings(&url, &authority))
            .acquire()
            .await
            .unwrap_err(),
    );
    assert!(failure.to_string().contains("certificate"), "{failure}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_server_without_tls_never_gets_the_password_of_a_url_that_asks_for_it() {
    let server = Postgres::start().await;
    let url = format!("{}?sslmode=require", server.url());
    let settings = PostgresSettings::parse(&url).unwrap();
    let password = Password::Text(Secret::new(Postgres::PASSWORD.to_owned()));
    let clock = Arc::new(SystemClock::new());
    let store = PostgresLease::new(settings.with_password(password), clock);
    let claim = LeaseCandidate::for_long(&PostgresBackend::of(&server), "plant-7").claim;
    let failure = store_failure(store.acquire(&claim).await.unwrap_err());
    assert!(failure.to_string().contains("TLS"), "{failure}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_certificate_is_shown_and_the_login_is_bound_to_the_tls_channel() {
    let authority = CertificateAuthority::new();
    let mut server = Postgres::start_with_tls(&authority.server()).await;
    server
        .require_client_certificates(&authority.certificate())
        .await;
    // The name may also have an IPv6 address, on which the server does not listen.
    let url = server.url().replace("127.0.0.1", "localhost");
    let settings = PostgresSettings::parse(&format!("{url}?channel_binding=require"))
        .unwrap()
        .with_password(Password::File(server.password_file()))
        .with_ca_file(authority.certificate());
    let failure = store_failure(with(settings.clone()).acquire().await.unwrap_err());
    assert!(
        failure.to_string().contains("client certificate"),
        "{failure}"
    );

    let CertifiedKeyFiles { certificate, key } = authority.client(Postgres::USER);
    let settings = settings.with_client_certificate(ClientCertificate { certificate, key });
    with(settings).acquire().await.unwrap();
}
