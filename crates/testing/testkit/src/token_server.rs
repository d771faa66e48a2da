//! The OAuth 2 server `oidc-provider`, and JSON Web Tokens.

use std::fs;
use std::path::PathBuf;
use std::time::UNIX_EPOCH;

use bridge_test_programs::npm_folder;
use data_encoding::BASE64URL_NOPAD;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::program::{Server, installed, provided};
use crate::{PortLease, Proxy};

/// What a token allows at RabbitMQ. For topics, a scope needs three parts.
const SCOPES: &str = "rabbitmq.read:*/*/* rabbitmq.write:*/*/* rabbitmq.configure:*/*/*";

/// A running server with the client `bridge`. It is killed on drop.
#[derive(Debug)]
pub struct TokenServer {
    /// The bridge reaches the server through this.
    pub proxy: Proxy,
    _server: Server,
    _port: PortLease,
    folder: TempDir,
}

impl TokenServer {
    /// The secret of the client.
    pub const SECRET: &str = "the-secret-of-the-client";

    /// Starts a server whose tokens are valid for this many seconds.
    pub async fn start(lifetime: u32) -> Self {
        let package = npm_folder().join("node_modules/oidc-provider");
        provided(package.join("package.json"), "aedes");
        let (port, folder) = (PortLease::take(), TempDir::new().unwrap());
        let mut node = installed("node");
        node.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/src/token_server.mjs"));
        node.arg(package)
            .args([port.port().to_string(), lifetime.to_string()]);
        node.arg(folder.path()).arg(SCOPES);
        Self {
            _server: Server::listening(&mut node, &folder.path().join("log"), port.port()).await,
            proxy: Proxy::start(port.port()).await,
            _port: port,
            folder,
        }
    }

    /// The field `oauth2` of a session.
    pub fn settings(&self) -> String {
        let url = format!("http://127.0.0.1:{}/token", self.proxy.port());
        let client = format!("client_id: bridge, client_secret: {}", Self::SECRET);
        format!("oauth2: {{ token_url: '{url}', {client}, scope: '{SCOPES}' }}")
    }

    /// The file with the key that has signed the tokens. Its id is `only`.
    pub fn public_key(&self) -> PathBuf {
        self.folder.path().join("public.pem")
    }

    /// All tokens so far.
    pub fn issued(&self) -> Vec<String> {
        let text = fs::read_to_string(self.folder.path().join("issued"));
        text.unwrap_or_default()
            .lines()
            .map(str::to_owned)
            .collect()
    }
}

/// A token for `subject` without a signature (RFC 7519 §6), which expires in this many seconds.
pub fn unsigned_token(subject: &str, lifetime: i64) -> String {
    let encode = |value: Value| BASE64URL_NOPAD.encode(value.to_string().as_bytes());
    let claims = json!({ "sub": subject, "iat": now() - 60, "exp": now() + lifetime });
    format!("{}.{}.", encode(json!({ "alg": "none" })), encode(claims))
}

/// Whether `token` is a JWT that has not expired.
pub fn is_current_token(token: &str) -> bool {
    let expiry = || {
        let claims = BASE64URL_NOPAD.decode(token.split('.').nth(1)?.as_bytes());
        serde_json::from_slice::<Value>(&claims.ok()?).ok()?["exp"].as_i64()
    };
    expiry() > Some(now())
}

fn now() -> i64 {
    UNIX_EPOCH.elapsed().unwrap().as_secs().cast_signed()
}
