//! The process that controls the browser, and one session with it.

use std::time::Duration;

use fantoccini::wd::{Capabilities, WebDriverCompatibleCommand};
use fantoccini::{Client, ClientBuilder};
use hyper::Method;
use hyper_util::client::legacy::connect::HttpConnector;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::TcpStream;
use tokio::process::Command;
use url::{ParseError, Url};

use crate::port::PortLease;
use crate::program::{Server, require_program};
use crate::wait::wait_for;

/// How long the driver may take to start.
const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(super) struct Driver {
    pub(super) client: Client,
    _port: PortLease,
    /// This field comes before the folder, so that the process is killed before its folder is
    /// deleted.
    _server: Server,
    _folder: TempDir,
}

impl Driver {
    pub(super) async fn start() -> Self {
        let browser = require_program("chromium");
        let program = require_program("chromedriver");
        let port = PortLease::take();
        let folder = tempfile::Builder::new().prefix("bridge-browser-").tempdir();
        let folder = folder.expect("a temporary folder");
        let mut command = Command::new(program);
        command
            .arg(format!("--port={}", port.port()))
            .env("HOME", folder.path());
        let server = Server::start(&mut command, &folder.path().join("log"));
        wait_for("chromedriver is ready", TIMEOUT, async || {
            TcpStream::connect(("127.0.0.1", port.port())).await.ok()
        })
        .await;
        let mut builder = ClientBuilder::new(HttpConnector::new());
        builder.capabilities(capabilities(&browser, &folder.path().join("profile")));
        let client = builder
            .connect(&format!("http://127.0.0.1:{}", port.port()))
            .await;
        let client = client
            .unwrap_or_else(|error| panic!("cannot start the browser: {error}\n{}", server.log()));
        // The browser ends with its driver.
        client.persist().await.expect("a session");
        Self {
            client,
            _port: port,
            _server: server,
            _folder: folder,
        }
    }

    /// Sends a command that only chromedriver has.
    pub(super) async fn extension(&self, path: &'static str, body: Value) -> Value {
        let answer = self.client.issue_cmd(ChromeCommand { path, body }).await;
        answer.unwrap_or_else(|error| panic!("{path}: {error}"))
    }
}

#[derive(Debug)]
struct ChromeCommand {
    path: &'static str,
    body: Value,
}

impl WebDriverCompatibleCommand for ChromeCommand {
    fn endpoint(&self, base: &Url, session: Option<&str>) -> Result<Url, ParseError> {
        base.join(&format!(
            "session/{}/{}",
            session.unwrap_or_default(),
            self.path
        ))
    }

    fn method_and_body(&self, _: &Url) -> (Method, Option<String>) {
        (Method::POST, Some(self.body.to_string()))
    }
}

/// The options of the browser. Its sandbox is off: containers rarely allow it, and the page is our
/// own.
fn capabilities(browser: &std::path::Path, profile: &std::path::Path) -> Capabilities {
    let arguments = [
        "--headless=new".to_owned(),
        "--no-sandbox".to_owned(),
        "--disable-dev-shm-usage".to_owned(),
        "--disable-gpu".to_owned(),
        "--hide-scrollbars".to_owned(),
        "--no-first-run".to_owned(),
        // The browser must not send anything to the internet.
        "--disable-background-networking".to_owned(),
        "--disable-component-update".to_owned(),
        "--window-size=1280,800".to_owned(),
        format!("--user-data-dir={}", profile.display()),
    ];
    Capabilities::from_iter([
        ("goog:loggingPrefs".to_owned(), json!({ "browser": "ALL" })),
        (
            "goog:chromeOptions".to_owned(),
            json!({ "binary": browser, "args": arguments }),
        ),
    ])
}
