//! Decides who may use the API: a client needs a bearer token, or a page session that was opened
//! with one.

mod sessions;
mod throttle;
mod token;

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, header};
use bridge_core::Clock;
use bridge_net::keys::{Reload, Reloading};
use tracing::{error, info, warn};

use self::sessions::{PageSessionId, PageSessions};
use self::throttle::Throttle;
use crate::error::FileError;
use crate::listener::Peer;

pub use self::token::{Token, TokenOrigin};

/// The header that the page sends with each change. Neither a form nor a script of another site can
/// send it.
pub(crate) const PAGE_HEADER: HeaderName = HeaderName::from_static("x-bridge-page");

/// The client of a request. Its name has the fingerprint of the token, never the token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Principal {
    /// The fingerprint of the token, and the number of the page session if there is one.
    name: String,
    /// Where the request came from.
    peer: Peer,
    /// Whether it may change something.
    may_change: bool,
}

impl Principal {
    /// The user who runs this process.
    pub(crate) const fn local(name: String) -> Self {
        let peer = Peer {
            address: SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0),
            encrypted: true,
        };
        Self {
            name,
            peer,
            may_change: true,
        }
    }

    /// Whether it may send a request with this method.
    pub(crate) fn may(&self, method: &Method) -> bool {
        self.may_change || method.is_safe()
    }

    /// Where the request came from.
    pub(crate) const fn peer(&self) -> &Peer {
        &self.peer
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// Why a request is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AuthError {
    /// The request has neither a token nor a cookie.
    Anonymous,
    /// Its token is wrong.
    WrongToken,
    /// Its page session is unknown, or has ended.
    NoLogin,
    /// There were too many wrong tokens from its address.
    RateLimited {
        /// When the next token is checked.
        retry_after: Duration,
    },
    /// The request may have been caused by another site.
    Foreign(&'static str),
}

/// A page session that was just opened.
pub(crate) struct NewSession {
    /// The cookie of the session.
    pub(crate) cookie: HeaderValue,
    /// The client that has logged in.
    pub(crate) who: Principal,
}

/// Decides who may use the API.
#[derive(Debug)]
pub(crate) struct Auth {
    keys: Vec<Credential>,
    clock: Arc<dyn Clock>,
    throttle: Mutex<Throttle>,
}

/// A token, and the page sessions that were opened with it.
#[derive(Debug)]
struct Credential {
    token: Reloading<Token, FileError>,
    may_change: bool,
    sessions: Mutex<PageSessions>,
}

impl Credential {
    fn new(token: Reloading<Token, FileError>, may_change: bool) -> Self {
        Self {
            token,
            may_change,
            sessions: Mutex::default(),
        }
    }

    fn who(&self, name: String, peer: Peer) -> Principal {
        Principal {
            name,
            peer,
            may_change: self.may_change,
        }
    }
}

impl Auth {
    /// Accepts the token for every request, and the `read_only` one for requests that change
    /// nothing.
    pub(crate) fn open(
        origin: &TokenOrigin,
        read_only: Option<&TokenOrigin>,
        clock: Arc<dyn Clock>,
    ) -> Result<Self, FileError> {
        let mut keys = vec![Credential::new(origin.open()?, true)];
        if let Some(origin) = read_only {
            keys.push(Credential::new(origin.open()?, false));
        }
        Ok(Self::with(keys, clock))
    }

    /// Lets nobody in.
    pub(crate) fn closed(clock: Arc<dyn Clock>) -> Self {
        Self::with(Vec::new(), clock)
    }

    fn with(keys: Vec<Credential>, clock: Arc<dyn Clock>) -> Self {
        Self {
            keys,
            clock,
            throttle: Mutex::default(),
        }
    }

    /// Returns the client of a request, if it may use the API.
    pub(crate) fn identify(
        &self,
        method: &Method,
        headers: &HeaderMap,
        peer: Peer,
    ) -> Result<Principal, AuthError> {
        if let Some(value) = headers.get(header::AUTHORIZATION) {
            let (key, token) = self.check(bearer(value).unwrap_or_default(), peer)?;
            return Ok(key.who(format!("token {}", token.fingerprint()), peer));
        }
        let Some(id) = cookie(headers, peer) else {
            return Err(AuthError::Anonymous);
        };
        check_origin(method, headers, peer)?;
        let (now, id) = (self.clock.monotonic(), PageSessionId::of(id));
        let who = self.keys.iter().find_map(|key| {
            let name = guard(&key.sessions).find(&id, &key.token.current(), now)?;
            Some(key.who(name, peer))
        });
        who.ok_or(AuthError::NoLogin)
    }

    /// Opens a page session for a client that knows a token.
    pub(crate) fn log_in(
        &self,
        presented: &str,
        headers: &HeaderMap,
        peer: Peer,
    ) -> Result<NewSession, AuthError> {
        same_site(headers, peer)?;
        let (key, token) = self.check(presented, peer)?;
        let secret = random_id();
        let now = self.clock.monotonic();
        let name = guard(&key.sessions).open(PageSessionId::of(&secret), token, now);
        let cookie = set_cookie(&secret, peer, sessions::LIFETIME);
        let who = key.who(name, peer);
        Ok(NewSession { cookie, who })
    }

    /// Ends the page session of these headers, if there is one. Returns the header that removes its
    /// cookie.
    pub(crate) fn log_out(&self, headers: &HeaderMap, peer: Peer) -> HeaderValue {
        if let Some(id) = cookie(headers, peer) {
            for key in &self.keys {
                guard(&key.sessions).close(&PageSessionId::of(id));
            }
        }
        set_cookie("", peer, Duration::ZERO)
    }

    /// Checks whether the files of the tokens have changed. This blocks, because a disk may be
    /// slow.
    pub(crate) fn reload_tokens(&self) {
        for key in &self.keys {
            match key.token.reload() {
                Reload::Unchanged => {}
                Reload::Renewed => info!(
                    event = "admin_token_renewed",
                    token = %key.token.current().fingerprint(),
                    read_only = !key.may_change,
                    "the old token and its page sessions are not valid any more"
                ),
                Reload::Unusable(why) => error!(
                    event = "admin_token_unusable",
                    error = %why,
                    read_only = !key.may_change,
                    "the new token cannot be used, and the old one stays valid: correct the file that the \
                     configuration names under `admin`"
                ),
            }
        }
    }

    /// Returns the key whose token is `presented`.
    fn check(&self, presented: &str, peer: Peer) -> Result<(&Credential, Arc<Token>), AuthError> {
        let now = self.clock.monotonic();
        let address = peer.address.ip();
        let mut found = None;
        let judged = guard(&self.throttle).check(address, now, || {
            let mut keys = self.keys.iter().map(|key| (key, key.token.current()));
            found = keys.find(|(_, token)| token.is(presented));
            found.is_some()
        });
        match judged {
            Ok(_) if let Some(found) = found => Ok(found),
            Ok(_) => {
                warn!(target: "audit", event = "login_failed", peer = %address, "a wrong token");
                Err(AuthError::WrongToken)
            }
            Err(slowed) => {
                if slowed.first {
                    warn!(
                        target: "audit",
                        event = "logins_slowed",
                        peer = %address,
                        "too many wrong tokens: for a while, no token from this address is checked"
                    );
                }
                let retry_after = slowed.retry_after;
                Err(AuthError::RateLimited { retry_after })
            }
        }
    }
}

fn guard<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn bearer(value: &HeaderValue) -> Option<&str> {
    let (scheme, token) = value.to_str().ok()?.split_once(' ')?;
    scheme
        .eq_ignore_ascii_case("bearer")
        .then(|| token.trim_matches(' '))
}

/// A browser accepts a cookie with the prefix `__Host-` only over TLS, and only from this host.
const fn cookie_name(peer: Peer) -> &'static str {
    if peer.encrypted {
        "__Host-bridge"
    } else {
        "bridge"
    }
}

fn cookie(headers: &HeaderMap, peer: Peer) -> Option<&str> {
    let name = cookie_name(peer);
    let values = headers.get_all(header::COOKIE).into_iter();
    values
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(';'))
        .filter_map(|pair| pair.trim().split_once('='))
        .find_map(|(key, value)| (key == name).then_some(value))
}

fn set_cookie(secret: &str, peer: Peer, lifetime: Duration) -> HeaderValue {
    let name = cookie_name(peer);
    let secure = if peer.encrypted { "; Secure" } else { "" };
    let seconds = lifetime.as_secs();
    let text =
        format!("{name}={secret}; Path=/; HttpOnly; SameSite=Strict; Max-Age={seconds}{secure}");
    HeaderValue::from_str(&text).unwrap_or_else(|_| HeaderValue::from_static(""))
}

fn random_id() -> String {
    use std::fmt::Write as _;
    let bytes: [u8; 32] = rand::random();
    bytes.iter().fold(String::new(), |mut text, byte| {
        // Writing into a String cannot fail.
        let _ = write!(text, "{byte:02x}");
        text
    })
}

/// A browser sends the cookie with every request, even if another site has caused the request. So a
/// change also needs a header that another site cannot send.
fn check_origin(method: &Method, headers: &HeaderMap, peer: Peer) -> Result<(), AuthError> {
    same_site(headers, peer)?;
    if !method.is_safe() && !headers.contains_key(PAGE_HEADER) {
        return Err(AuthError::Foreign(
            "a change with a cookie needs the header X-Bridge-Page",
        ));
    }
    Ok(())
}

/// Refuses a request if the browser says that another site has caused it.
fn same_site(headers: &HeaderMap, peer: Peer) -> Result<(), AuthError> {
    let text = |name: &str| headers.get(name).map(|value| value.to_str().unwrap_or("?"));
    if let Some(site) = text("sec-fetch-site")
        && !matches!(site, "same-origin" | "none")
    {
        return Err(AuthError::Foreign("the request comes from another site"));
    }
    if let Some(origin) = text("origin") {
        let scheme = if peer.encrypted { "https" } else { "http" };
        let own = text("host").map(|host| format!("{scheme}://{host}"));
        // A proxy in front may add the encryption.
        let proxied = text("host").map(|host| format!("https://{host}"));
        if Some(origin) != own.as_deref() && Some(origin) != proxied.as_deref() {
            return Err(AuthError::Foreign("the request comes from another origin"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
