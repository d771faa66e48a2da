//! Decides who may use the API: a client needs a bearer token, or a page session that was opened
//! with one.

mod role;
mod sessions;
mod token;

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, header};
use bridge_core::{Clock, Name, Timestamp};
use bridge_net::http::Throttle;
use bridge_net::keys::Reload;
use bridge_trail::Actor;
use cookie::{Cookie, SameSite};
use parking_lot::Mutex;
use rustix::process::geteuid;
use serde::{Deserialize, Serialize};
use tracing::{error, info};

pub(crate) use self::sessions::Logouts;
use self::sessions::{CookieKey, PageSession};
use self::token::WatchedToken;
use crate::error::FileError;
use crate::listener::Peer;

/// Follows the name of a client whose call has come through the database.
pub(crate) const PASSED_ON: &str = " (passed on)";

pub use self::role::AccessRole;
pub use self::token::{NamedToken, Token, TokenOrigin};

/// The header that the page sends with each change. Neither a form nor a script of another site can
/// send it.
pub(crate) const PAGE_HEADER: HeaderName = HeaderName::from_static("x-bridge-page");

/// The client of a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Principal {
    /// The name of the token, or of the user of the operating system.
    pub(crate) name: String,
    /// What the client may do.
    pub(crate) role: AccessRole,
    /// The fingerprint of the token, and the name of the page session if there is one.
    pub(crate) via: String,
    /// Where the request came from.
    peer: Peer,
    access: ClientAccess,
    /// Whether another replica has checked the login, and has passed the request on.
    pub(crate) is_forwarded: bool,
}

/// A client as one replica describes it to another.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct ForwardedClient {
    name: String,
    role: AccessRole,
    via: String,
    /// The address of a client with a token.
    address: Option<IpAddr>,
}

/// How a client has reached the API.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ClientAccess {
    Token,
    Socket,
    /// A command works on the data folder, and no bridge runs.
    Offline,
}

impl Principal {
    /// The user who runs this process.
    pub(crate) fn offline() -> Self {
        let who = Self::user(geteuid().as_raw(), ClientAccess::Offline);
        who.with_sudo(std::env::var("SUDO_USER").ok().as_deref())
    }

    /// The user `uid` at the socket; `None` unless this is root or the user of this process.
    pub(crate) fn of_socket(uid: u32) -> Option<Self> {
        [0, geteuid().as_raw()]
            .contains(&uid)
            .then(|| Self::user(uid, ClientAccess::Socket))
    }

    /// Adds the user who has called `sudo`, as the command reports it.
    pub(crate) fn with_sudo(mut self, caller: Option<&str>) -> Self {
        self.via
            .extend(caller.map(|caller| format!(", sudo by {caller:.64}")));
        self
    }

    fn user(uid: u32, access: ClientAccess) -> Self {
        let name = match uid {
            0 => "root".to_owned(),
            _ => whoami::username().unwrap_or_else(|_| format!("user {uid}")),
        };
        let peer = Peer {
            address: SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0),
            encrypted: true,
        };
        Self {
            name,
            role: AccessRole::Admin,
            via: format!("uid {uid}"),
            peer,
            access,
            is_forwarded: false,
        }
    }

    /// The client of a request that `replica` passes on.
    pub(crate) fn forwarded_by(&self, replica: &str) -> ForwardedClient {
        ForwardedClient {
            name: self.name.clone(),
            role: self.role,
            via: format!("{}, at replica {replica}", self.via),
            address: (self.access == ClientAccess::Token).then(|| self.peer.address.ip()),
        }
    }

    /// The client as the log and the trail record it.
    pub(crate) fn actor(&self) -> Actor {
        Actor {
            name: self.name.clone(),
            via: self.via.clone(),
            role: (self.access == ClientAccess::Token).then(|| self.role.to_string()),
            peer: (self.access == ClientAccess::Token).then(|| self.peer.address.ip().to_string()),
            offline: self.access == ClientAccess::Offline,
        }
    }

    /// Whether the client has come over the network.
    pub(crate) fn has_token(&self) -> bool {
        self.access == ClientAccess::Token
    }

    /// Whether the client may learn anything about payloads and headers.
    pub(crate) fn reads_content(&self) -> bool {
        self.role >= AccessRole::Reader
    }

    /// Refuses a client whose role is less than `needed`. `what` is the subject of the error.
    pub(crate) fn require(&self, needed: AccessRole, what: &'static str) -> Result<(), AuthError> {
        if self.role >= needed {
            return Ok(());
        }
        let role = self.role;
        Err(AuthError::RoleNeeded { what, needed, role })
    }

    /// Where the request came from.
    pub(crate) const fn peer(&self) -> &Peer {
        &self.peer
    }
}

impl From<ForwardedClient> for Principal {
    fn from(client: ForwardedClient) -> Self {
        let address = client.address.unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST));
        Self {
            // The database vouches for this client, and no token does. Every record shows that.
            name: format!("{}{PASSED_ON}", client.name),
            role: client.role,
            via: client.via,
            peer: Peer {
                address: SocketAddr::new(address, 0),
                encrypted: true,
            },
            access: client
                .address
                .map_or(ClientAccess::Socket, |_| ClientAccess::Token),
            is_forwarded: true,
        }
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.name, self.via)
    }
}

/// Why a request is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AuthError {
    /// The request has neither a token nor a cookie.
    Anonymous,
    /// Its token is wrong.
    WrongToken,
    /// Its token is that of a published example.
    PublishedToken,
    /// Its cookie is not valid, or its page session has ended.
    NoLogin,
    /// Its role does not allow the request.
    RoleNeeded {
        what: &'static str,
        needed: AccessRole,
        role: AccessRole,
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
    credentials: Mutex<Vec<Arc<TokenEntry>>>,
    clock: Arc<dyn Clock>,
    throttle: Throttle,
    /// A cookie is valid only where this text is the same: in one process, or at all replicas of a bridge.
    realm: Mutex<String>,
    logouts: Mutex<Logouts>,
    /// The start of this process, until it has read the logouts of the other replicas. Older page sessions
    /// may have logged out.
    logouts_unknown_before: Mutex<Option<Timestamp>>,
}

/// A token of the configuration, with its present text.
#[derive(Debug)]
struct TokenEntry {
    settings: NamedToken,
    token: WatchedToken,
}

/// An open page session, with the token that has opened it.
struct PageLogin {
    credential: Arc<TokenEntry>,
    token: Arc<Token>,
    session: PageSession,
}

impl PageLogin {
    fn who(&self, peer: Peer) -> Principal {
        let via = format!(
            "{} of token {}",
            self.session.name(),
            self.token.fingerprint()
        );
        self.credential.who(via, peer)
    }
}

impl TokenEntry {
    fn open(settings: &NamedToken) -> Arc<Self> {
        Arc::new(Self {
            settings: settings.clone(),
            token: settings.origin.open(),
        })
    }

    fn current(&self) -> Result<Arc<Token>, FileError> {
        (*self.token.current()).clone()
    }

    fn log_unusable(&self, why: &FileError) {
        error!(
            event = "admin_token_unusable",
            error = %why,
            name = self.settings.name,
            "this token and its page sessions are refused until it is replaced by a valid one"
        );
    }

    fn who(&self, via: String, peer: Peer) -> Principal {
        Principal {
            name: self.settings.name.clone(),
            role: self.settings.role,
            via,
            peer,
            access: ClientAccess::Token,
            is_forwarded: false,
        }
    }
}

impl Auth {
    /// Accepts these tokens. If two of them are the same, the first one counts.
    pub(crate) fn open(tokens: &[NamedToken], clock: Arc<dyn Clock>) -> Result<Self, FileError> {
        let auth = Self::closed(clock);
        for entry in tokens.iter().map(TokenEntry::open) {
            match entry.current() {
                // The check of the file warns of this. It must not stop the delivery after an upgrade.
                Ok(_) | Err(FileError::PublishedToken) => auth.credentials.lock().push(entry),
                Err(error) => return Err(error),
            }
        }
        Ok(auth)
    }

    /// Lets nobody in.
    pub(crate) fn closed(clock: Arc<dyn Clock>) -> Self {
        Self {
            credentials: Mutex::default(),
            clock,
            throttle: Throttle::default(),
            realm: Mutex::new(format!("process {:032x}", rand::random::<u128>())),
            logouts: Mutex::default(),
            logouts_unknown_before: Mutex::default(),
        }
    }

    /// Accepts the page sessions of all replicas of `bridge`. The caller has to exchange the logouts with them.
    pub(crate) fn share_sessions(&self, bridge: &Name) {
        *self.realm.lock() = format!("bridge {bridge}");
        *self.logouts_unknown_before.lock() = Some(self.clock.wall());
    }

    /// Learns the logouts in `shared`, and adds those of this replica to it.
    pub(crate) fn exchange_logouts(&self, shared: &mut Logouts) {
        let mut own = self.logouts.lock();
        own.merge(shared, self.clock.wall());
        shared.clone_from(&own);
        *self.logouts_unknown_before.lock() = None;
    }

    /// Returns the client of a request, if it may use the API.
    pub(crate) async fn identify(
        &self,
        method: &Method,
        headers: &HeaderMap,
        peer: Peer,
    ) -> Result<Principal, AuthError> {
        if let Some(value) = headers.get(header::AUTHORIZATION) {
            let (credential, token) = self.check(bearer(value).unwrap_or_default(), peer).await?;
            return Ok(credential.who(format!("token {}", token.fingerprint()), peer));
        }
        if cookies(headers, peer).next().is_none() {
            return Err(AuthError::Anonymous);
        }
        check_origin(method, headers, peer)?;
        let login = self.login(headers, peer).ok_or(AuthError::NoLogin)?;
        Ok(login.who(peer))
    }

    /// A newer cookie for the page session of these headers, if one is due. It keeps the session from ending
    /// as an idle one.
    pub(crate) fn renewed_cookie(&self, headers: &HeaderMap, peer: Peer) -> Option<HeaderValue> {
        let login = self.login(headers, peer)?;
        let session = login.session.renewed(self.clock.wall())?;
        Some(self.cookie_of(&PageLogin { session, ..login }, headers, peer))
    }

    /// The page session of these headers, if it is open.
    fn login(&self, headers: &HeaderMap, peer: Peer) -> Option<PageLogin> {
        cookies(headers, peer).find_map(|cookie| self.login_of(cookie))
    }

    fn login_of(&self, cookie: &str) -> Option<PageLogin> {
        let credentials = self.credentials.lock().clone();
        let login = credentials.into_iter().find_map(|credential| {
            let token = credential.current().ok()?;
            let session = self.cookie_key(&credential, &token).verify(cookie)?;
            Some(PageLogin {
                credential,
                token,
                session,
            })
        })?;
        let is_unknown = Some(login.session.opened()) < *self.logouts_unknown_before.lock();
        let has_logged_out =
            (self.logouts.lock()).contains(&login.token.fingerprint(), login.session);
        (login.session.is_open(self.clock.wall()) && !has_logged_out && !is_unknown)
            .then_some(login)
    }

    fn cookie_of(&self, login: &PageLogin, headers: &HeaderMap, peer: Peer) -> HeaderValue {
        let value = self
            .cookie_key(&login.credential, &login.token)
            .sign(login.session);
        set_cookie(&value, headers, peer, sessions::LIFETIME)
    }

    fn cookie_key(&self, credential: &TokenEntry, token: &Token) -> CookieKey {
        let NamedToken { name, role, .. } = &credential.settings;
        CookieKey {
            key: token.signing_key(),
            context: format!("{}\0{name}\0{role}", self.realm.lock()),
        }
    }

    /// Whether the token of a client that was identified earlier is still valid, with the same role.
    pub(crate) fn still_accepts(&self, who: &Principal) -> bool {
        let is_theirs = |credential: &Arc<TokenEntry>| {
            let NamedToken { name, role, .. } = &credential.settings;
            let is_same =
                |it: Arc<Token>| who.via.ends_with(&format!("token {}", it.fingerprint()));
            *name == who.name && *role == who.role && credential.current().is_ok_and(is_same)
        };
        who.access != ClientAccess::Token || self.credentials.lock().iter().any(is_theirs)
    }

    /// Opens a page session for a client that knows a token.
    pub(crate) async fn log_in(
        &self,
        presented: &str,
        headers: &HeaderMap,
        peer: Peer,
    ) -> Result<NewSession, AuthError> {
        same_site(headers, peer)?;
        let (credential, token) = self.check(presented, peer).await?;
        let session = PageSession::open(self.clock.wall(), rand::random());
        let login = PageLogin {
            credential,
            token,
            session,
        };
        Ok(NewSession {
            cookie: self.cookie_of(&login, headers, peer),
            who: login.who(peer),
        })
    }

    /// Ends the page session of these headers, if there is one. Returns the header that removes its
    /// cookie.
    pub(crate) fn log_out(&self, headers: &HeaderMap, peer: Peer) -> HeaderValue {
        if let Some(login) = self.login(headers, peer) {
            let logout = Logouts::of(login.token.fingerprint(), login.session);
            self.logouts.lock().merge(&logout, self.clock.wall());
        }
        set_cookie("", headers, peer, Duration::ZERO)
    }

    /// Accepts only these tokens from now on. Page sessions end unless the name, the role and the
    /// text of their token are unchanged. This blocks, because it reads the files of new tokens.
    pub(crate) fn set_tokens(&self, tokens: &[NamedToken]) {
        let old = self.credentials.lock().clone();
        let credentials = tokens.iter().map(|token| {
            let kept = old
                .iter()
                .find(|credential| credential.settings == *token)
                .cloned();
            kept.unwrap_or_else(|| {
                let opened = TokenEntry::open(token);
                if let Err(why) = opened.current() {
                    opened.log_unusable(&why);
                }
                opened
            })
        });
        let credentials = credentials.collect();
        *self.credentials.lock() = credentials;
    }

    /// Checks whether the files of the tokens have changed. This blocks, because a disk may be
    /// slow.
    pub(crate) fn reload_tokens(&self) {
        let credentials = self.credentials.lock().clone();
        for credential in credentials {
            if credential.token.reload() == Reload::Unchanged {
                continue;
            }
            match credential.current() {
                Ok(token) => info!(
                    event = "admin_token_renewed",
                    token = %token.fingerprint(),
                    name = credential.settings.name,
                    "the old token and its page sessions are not valid any more"
                ),
                Err(why) => credential.log_unusable(&why),
            }
        }
    }

    /// Returns the credential whose token is `presented`.
    async fn check(
        &self,
        presented: &str,
        peer: Peer,
    ) -> Result<(Arc<TokenEntry>, Arc<Token>), AuthError> {
        let look = || {
            self.credentials.lock().iter().find_map(|credential| {
                let token = credential.current().ok()?;
                token.is(presented).then(|| (credential.clone(), token))
            })
        };
        let (address, now) = (peer.address.ip(), self.clock.monotonic());
        let found = self.throttle.check(address, now, look).await;
        found.map_err(|wrong| {
            if let Some(not_logged) = wrong.not_logged {
                tracing::warn!(target: "audit", event = "login_failed", peer = %address, not_logged, "a wrong token");
            }
            if Token::parse(presented).is_ok_and(|token| token.is_published()) {
                AuthError::PublishedToken
            } else {
                AuthError::WrongToken
            }
        })
    }
}

fn bearer(value: &HeaderValue) -> Option<&str> {
    let (scheme, token) = value.to_str().ok()?.split_once(' ')?;
    scheme
        .eq_ignore_ascii_case("bearer")
        .then(|| token.trim_matches(' '))
}

/// A browser accepts a cookie with the prefix `__Host-` only over TLS, and only from this host.
const fn cookie_prefix(peer: Peer) -> &'static str {
    if peer.encrypted {
        "__Host-bridge"
    } else {
        "bridge"
    }
}

/// The cookies of all bridges on the host of the request.
fn cookies(headers: &HeaderMap, peer: Peer) -> impl Iterator<Item = &str> {
    let prefix = cookie_prefix(peer);
    let values = headers.get_all(header::COOKIE).into_iter();
    values
        .filter_map(|value| value.to_str().ok())
        .flat_map(Cookie::split_parse)
        .filter_map(Result::ok)
        .filter(move |cookie| cookie.name().starts_with(prefix))
        .filter_map(|cookie| cookie.value_raw())
}

/// A browser has one set of cookies for all ports of a host (RFC 6265 §8.5). So the name has the port, or else a login
/// would replace the one at another bridge on that host.
fn set_cookie(secret: &str, request: &HeaderMap, peer: Peer, lifetime: Duration) -> HeaderValue {
    let host = request.get(header::HOST).and_then(|it| it.to_str().ok());
    let port = host.and_then(|host| host.rsplit_once(':')?.1.parse::<u16>().ok());
    let port = port.map_or_default(|port| format!("-{port}"));
    let name = format!("{}{port}", cookie_prefix(peer));
    let cookie = Cookie::build((name, secret))
        .path("/")
        .http_only(true)
        .same_site(SameSite::Strict)
        .secure(peer.encrypted)
        .max_age(lifetime.try_into().unwrap_or_default())
        .build();
    HeaderValue::from_str(&cookie.to_string()).unwrap_or_else(|_| HeaderValue::from_static(""))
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
