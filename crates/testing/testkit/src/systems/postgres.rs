//! A table of PostgreSQL, and `psql`.

use std::ops::Range;

use super::{EndlessAnswer, ServerMessage, SystemUnderTest, SystemWithAnswers, SystemWithLogin};
use crate::{Postgres, Proxy, RawPublish};

const CREATE: &str = "CREATE ROLE rotating LOGIN IN ROLE bridge; SET ROLE bridge; \
    CREATE TABLE numbers (n bigserial, id uuid UNIQUE, payload integer, unit text, origin text, key text); \
    CREATE TABLE disk_full (); \
    CREATE FUNCTION check_disk() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN \
        IF EXISTS (SELECT FROM disk_full) THEN RAISE disk_full; END IF; RETURN NULL; END $$; \
    CREATE TRIGGER check_disk BEFORE INSERT ON numbers EXECUTE FUNCTION check_disk()";

/// A running PostgreSQL with the table `numbers`. Only the user `rotating` needs a password.
#[derive(Debug)]
pub struct PostgresTable {
    /// The server.
    pub server: Postgres,
    proxy: Proxy,
}

impl SystemWithLogin for PostgresTable {
    const LOGIN_REFUSAL: &str = "does not exist";

    fn rotating_login(&self, file: &str) -> String {
        let url = self.destination().0.replace("bridge@", "rotating@");
        format!("url: '{url}', password_file: '{file}'")
    }

    async fn set_password(&mut self, password: &str) {
        self.server
            .sql(&format!("ALTER ROLE rotating PASSWORD '{password}'"))
            .await;
    }

    fn wrong_login(url: &str) -> String {
        format!("url: '{}'", url.replace("bridge@", "nobody@"))
    }
}

impl SystemWithAnswers for PostgresTable {
    const URL: &str = "postgres://bridge@127.0.0.1:PORT/bridge?sslmode=disable";
    const ENDLESS_ANSWERS: &[EndlessAnswer] = &[
        EndlessAnswer::after(b"R\x7f\xff\xff\xf0"),
        EndlessAnswer {
            beginning: b"R\0\0\0\x08\0\0\0\0",
            repeated: b"N\0\0\0\x10SNOTICE\0Ma\0\0",
        },
    ];
}

impl SystemUnderTest for PostgresTable {
    const BINDING: &str = "table: '{topic}', columns: { id: '{id}', payload: '{payload}', \
        unit: '{header[unit]}', origin: '{session}/{topic}', key: '{header[key]}' }";
    const UNACKNOWLEDGED: u64 = 0;
    const REFUSAL: (&str, &str) = ("rejected", "invalid input syntax for type integer");

    async fn start() -> Self {
        let mut server = Postgres::start().await;
        server.require_no_password().await;
        server.sql(CREATE).await;
        let proxy = Proxy::start(server.port()).await;
        Self { server, proxy }
    }

    fn destination(&self) -> (String, &Proxy) {
        let port = self.proxy.port();
        (
            format!("postgres://bridge@127.0.0.1:{port}/bridge"),
            &self.proxy,
        )
    }

    fn bad_message() -> RawPublish {
        RawPublish::new("numbers", "bad")
    }

    async fn kill(&mut self) {
        self.server.kill().await;
    }

    async fn restart(&mut self) {
        self.server.restart().await;
    }

    /// A test cannot fill a disk, so a trigger raises the error of a full one.
    async fn set_full(&self, full: bool) {
        let statement = if full {
            "INSERT INTO disk_full DEFAULT VALUES"
        } else {
            "DELETE FROM disk_full"
        };
        self.server.sql(statement).await;
    }

    async fn set_missing(&self, topic: &'static str, missing: bool) {
        let statement = if missing {
            format!("DROP TABLE IF EXISTS {topic}")
        } else {
            format!("SET ROLE bridge; CREATE TABLE {topic} (LIKE numbers INCLUDING ALL)")
        };
        self.server.sql(&statement).await;
    }

    async fn arrivals_at(&self, topic: &str) -> Vec<ServerMessage> {
        let query = format!("SELECT payload, id, unit, origin, key FROM {topic} ORDER BY n");
        let arrival = |row: &str| {
            let mut values = row.split('|').map(str::to_owned);
            let names = ["bridge-message-id", "unit", "origin", "key"].map(str::to_owned);
            ServerMessage {
                payload: values.next().unwrap(),
                headers: names.into_iter().zip(values).collect(),
            }
        };
        self.server.sql(&query).await.lines().map(arrival).collect()
    }

    async fn feed(&mut self, _: Range<u64>) {
        panic!("PostgreSQL is only a destination");
    }
}
