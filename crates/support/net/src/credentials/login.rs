//! The credentials for one server over time.

pub(super) mod oauth2;

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bridge_core::secrets::mask_password;
use bridge_core::{BoxFuture, Timestamp};
use parking_lot::Mutex;
use rustls_native_certs::load_native_certs;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_rustls::rustls::ClientConfig;
use tokio_util::either::Either;

use self::oauth2::TokenCache;
use super::fallback::{Fallback, Presented, TimedSecret};
use super::files::LoadedFiles;
use super::{CredentialSource, Credentials, LoginError, RenewalFault, SecretSource};
use crate::dial::{Deadline, DialError, DialTarget, MaybeTlsStream, Resolver, connect, encrypt};
use crate::keys::{CertificateExpiry, CertificateKind, KeyError, KeyPair, ServerExpiry};

/// How often the files are read and compared. Kubernetes changes a mounted folder through a symlink, which a
/// file watch would not notice.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// The delay until the next check, if a file has just changed or a request for a token is running.
pub(super) const RECHECK_DELAY: Duration = Duration::from_millis(200);

/// The credentials for one server. They are renewed from their sources, and fall back to the last ones that
/// worked. Clones share everything.
#[derive(Clone)]
pub struct Login(Arc<LoginParts>);

struct LoginParts {
    source: CredentialSource,
    tokens: Option<TokenCache>,
    server: ServerExpiry,
    /// Held while the files are read, so that an older result never replaces a newer one.
    reading: tokio::sync::Mutex<()>,
    state: Mutex<LoginState>,
    accepted: watch::Sender<Option<Arc<Credentials>>>,
}

#[derive(Default)]
struct LoginState {
    files: LoadedFiles,
    fallback: Fallback,
    /// The TLS settings for each certificate in use. They are kept, so that connections can resume a TLS session.
    configs: Vec<(Option<KeyPair>, Arc<ClientConfig>)>,
}

/// The credentials for one login, in the order in which they are tried.
#[derive(Debug)]
pub struct LoginAttempts {
    login: Login,
    newest: Presented,
    current: Arc<Credentials>,
    rest: VecDeque<Arc<Credentials>>,
    /// The error of the attempt with the newest credentials.
    refusal: Option<String>,
}

// === impl Login ===

impl Login {
    /// The files are not read yet.
    pub fn new(source: CredentialSource) -> Self {
        Self::after(source, None)
    }

    /// Falls back to what has worked for the `earlier` settings, which must be for the same server.
    pub(super) fn after(source: CredentialSource, earlier: Option<&Self>) -> Self {
        let proxy = |source: &CredentialSource| Some(source.proxy.as_ref()?.address.clone());
        let earlier = earlier.filter(|earlier| proxy(earlier.source()) == proxy(&source));
        let mut state = LoginState::default();
        state.fallback.worked = earlier.and_then(|it| it.0.state.lock().fallback.worked.clone());
        let tokens = match &source.secret {
            Some(SecretSource::OAuth2(client)) => {
                let earlier = earlier.and_then(|it| it.0.tokens.as_ref());
                Some(TokenCache::new(client, source.proxy.clone(), earlier))
            }
            Some(SecretSource::Given(_)) | None => None,
        };
        // A password must not be sent as a token, nor a token as a password.
        if let Some((worked, earlier)) = state.fallback.worked.as_mut().zip(earlier)
            && earlier.0.tokens.is_some() != tokens.is_some()
        {
            worked.secret = None;
        }
        Self(Arc::new(LoginParts {
            source,
            tokens,
            server: ServerExpiry::default(),
            reading: tokio::sync::Mutex::default(),
            state: Mutex::new(state),
            accepted: watch::Sender::new(None),
        }))
    }

    /// Where the credentials come from.
    pub fn source(&self) -> &CredentialSource {
        &self.0.source
    }

    /// Reads the files, and runs `attempt` like [`Self::with_fallback`].
    ///
    /// # Errors
    /// Those of [`Self::with_fallback`].
    pub async fn log_in<T, E: LoginError, F: Future<Output = Result<T, E>>>(
        &self,
        attempt: impl FnMut(Arc<Credentials>) -> F,
    ) -> Result<T, E> {
        self.reload().await;
        self.with_fallback(attempt).await
    }

    /// Runs `attempt` with each of the [credentials](Self::attempts), until it succeeds. A success has to mean
    /// that the server has accepted them.
    ///
    /// # Errors
    /// The error of the first attempt, or the reason why there are no credentials.
    pub async fn with_fallback<T, E: LoginError, F: Future<Output = Result<T, E>>>(
        &self,
        mut attempt: impl FnMut(Arc<Credentials>) -> F,
    ) -> Result<T, E> {
        let (mut attempts, mut first) = (self.attempts().await?, None);
        loop {
            let error = match attempt(attempts.current().clone()).await {
                Ok(value) => {
                    attempts.accepted();
                    return Ok(value);
                }
                Err(error) if !error.may_be_refusal() => return Err(error),
                Err(error) => error,
            };
            if !attempts.failed(&error) {
                return Err(first.unwrap_or(error));
            }
            first.get_or_insert(error);
        }
    }

    /// Reads the files now.
    pub async fn reload(&self) {
        self.read_files(false).await;
    }

    /// The credentials to try, with the files as they were read last. This waits for the token server only if
    /// there is no valid token.
    ///
    /// # Errors
    /// If a file has never been usable, if the trusted certificates are not usable, or if there is no valid token.
    pub fn attempts(&self) -> BoxFuture<'_, Result<LoginAttempts, KeyError>> {
        Box::pin(async {
            let token = match &self.0.tokens {
                // After a reload, the token of the earlier settings may still be valid.
                Some(tokens) => Some(tokens.get().await.or_else(|error| {
                    let worked = self
                        .0
                        .state
                        .lock()
                        .fallback
                        .valid_secret(Instant::now())
                        .cloned();
                    worked.ok_or(error)
                })?),
                None => None,
            };
            if !self.is_ready() {
                self.reload().await;
            }
            let mut state = self.0.state.lock();
            let files = &state.files;
            if let Some(error) = files.error.clone().filter(|_| files.is_incomplete) {
                return Err(error);
            }
            let newest = state.newest(token);
            let order = state.fallback.order(&newest, Instant::now());
            let is_in_use = |own: &Option<KeyPair>| order.iter().any(|it| it.certificate == *own);
            state.configs.retain(|(own, _)| is_in_use(own));
            let complete = |presented| state.complete(self.source(), presented);
            let mut rest: VecDeque<_> =
                order.into_iter().map(complete).collect::<Result<_, _>>()?;
            let missing = || KeyError::Defect("there are no credentials to try".to_owned());
            Ok(LoginAttempts {
                login: self.clone(),
                newest,
                current: rest.pop_front().ok_or_else(missing)?,
                rest,
                refusal: None,
            })
        })
    }

    /// The credentials that would be tried first, after the files were read.
    ///
    /// # Errors
    /// Those of [`Self::attempts`].
    pub async fn current(&self) -> Result<Arc<Credentials>, KeyError> {
        self.reload().await;
        Ok(self.attempts().await?.current)
    }

    /// The same secrets and client certificate, with the certificates that are trusted now.
    ///
    /// # Errors
    /// Those of [`Self::attempts`].
    pub async fn with_current_trust(
        &self,
        credentials: &Credentials,
    ) -> Result<Arc<Credentials>, KeyError> {
        self.current().await?;
        let presented = credentials.presented.clone();
        self.0.state.lock().complete(self.source(), presented)
    }

    /// Completes when other credentials than those `in_use` should be tried.
    pub async fn next(&self, in_use: &Credentials) -> Arc<Credentials> {
        if !self.can_change() {
            return std::future::pending().await;
        }
        loop {
            sleep(self.check_delay()).await;
            if let Some(attempts) = self.check().await
                && *attempts.current != *in_use
            {
                return attempts.current;
            }
        }
    }

    /// Completes when the token `in_use` has expired. Its server may return it again with a later expiry.
    pub async fn expired(&self, in_use: &Credentials) {
        let mut expiry = in_use.expires_at();
        while let Some(at) = expiry {
            sleep_until(at).await;
            let latest = self.0.tokens.as_ref().and_then(TokenCache::latest);
            let same = latest.filter(|token| Some(&token.value) == in_use.secret());
            expiry = same.and_then(|token| token.expires_at);
            if expiry <= Some(at) {
                return;
            }
        }
        std::future::pending::<()>().await;
    }

    /// Whether there are several credentials to try, because a new part has not worked yet.
    pub fn has_fallback(&self) -> bool {
        let token = self.0.tokens.as_ref().and_then(TokenCache::latest);
        let state = self.0.state.lock();
        state
            .fallback
            .order(&state.newest(token), Instant::now())
            .len()
            > 1
    }

    /// Records that the server has accepted these credentials.
    pub fn accepted(&self, credentials: &Arc<Credentials>) {
        let mut state = self.0.state.lock();
        state.fallback.accepted(&credentials.presented);
        self.0.accepted.send_if_modified(|latest| {
            latest.replace(credentials.clone()).as_ref() != Some(credentials)
        });
        drop(state);
        self.0.tokens.iter().for_each(TokenCache::accepted);
    }

    /// The credentials that the server has accepted last. The receiver sees a change when it accepts others.
    pub fn watch_accepted(&self) -> watch::Receiver<Option<Arc<Credentials>>> {
        self.0.accepted.subscribe()
    }

    /// Makes the next connection load the trusted certificates again, and resume no TLS session. This is for a
    /// server with an unknown authority, which an administrator may add to the trust store of the system.
    pub fn reload_trust_store(&self) {
        self.0.state.lock().files.trust = None;
    }

    /// Whether the caller should open a new connection now, to see whether the server has renewed a certificate
    /// that expires soon. An open connection does not show this. The result is `true` at most once a day.
    pub fn take_due_handshake(&self) -> bool {
        let is_due = self.0.server.take_due();
        if is_due {
            self.reload_trust_store();
        }
        is_due
    }

    /// Connects to the server with `credentials` of this login.
    pub(crate) async fn dial(
        &self,
        target: DialTarget<'_>,
        resolver: &Resolver,
        credentials: &Credentials,
        deadline: &Deadline,
    ) -> Result<MaybeTlsStream, DialError> {
        let proxy = target
            .proxy
            .map(|proxy| (proxy, credentials.proxy_password()));
        let socket = connect(target.address, proxy, resolver, deadline, |tcp| tcp).await?;
        let Some(tls) = target.tls else {
            return Ok(Either::Left(socket));
        };
        let stream = encrypt(
            socket,
            &target.address.host,
            tls,
            credentials.tls(),
            deadline,
        )
        .await;
        if matches!(stream, Err(DialError::UnknownIssuer)) {
            self.reload_trust_store();
        }
        stream.map(Either::Right)
    }

    /// Checks the sources. `None` if there are no credentials, which [`Self::faults`] explains.
    pub(super) async fn check(&self) -> Option<LoginAttempts> {
        self.read_files(true).await;
        if let Some(tokens) = &self.0.tokens {
            tokens.check().await;
        }
        self.attempts().await.ok()
    }

    /// How long the next [check](Self::check) can wait.
    pub(super) fn check_delay(&self) -> Duration {
        if self.0.state.lock().files.unconfirmed.is_some() {
            return RECHECK_DELAY;
        }
        (self.0.tokens.as_ref()).map_or(CHECK_INTERVAL, TokenCache::check_delay)
    }

    /// Whether the newest credentials can differ from those that worked last.
    pub(super) fn can_change(&self) -> bool {
        let state = self.0.state.lock();
        self.0.tokens.is_some()
            || self.0.source.files().next().is_some()
            || (state.fallback.worked.as_ref()).is_some_and(|it| *it != state.files.presented)
    }

    pub(super) fn faults(&self) -> Vec<RenewalFault> {
        let mut faults = self
            .0
            .tokens
            .as_ref()
            .map_or_else(Vec::new, TokenCache::faults);
        let token = self.0.tokens.as_ref().and_then(TokenCache::latest);
        let state = self.0.state.lock();
        let newest = state.newest(token);
        faults.extend(state.files.error.clone().map(RenewalFault::UnusableFile));
        faults.extend(state.fallback.fault(&newest));
        faults
    }

    /// See [`CredentialStore::mask`](super::CredentialStore::mask).
    pub(super) fn mask(&self, text: &str) -> String {
        let token = self.0.tokens.as_ref().and_then(TokenCache::latest);
        let state = self.0.state.lock();
        let newest = state.newest(token);
        let mut text = text.to_owned();
        for presented in state.fallback.worked.iter().chain([&newest]) {
            let secret = presented.secret.iter().map(|it| &it.value);
            for secret in secret.chain(&presented.proxy_password) {
                text = mask_password(&text, secret.expose());
            }
        }
        text
    }

    /// The certificates that the bridge depends on, and that are in no file.
    pub(super) fn certificates(&self) -> Vec<CertificateExpiry> {
        let state = self.0.state.lock();
        let worked = state.fallback.worked.as_ref();
        let replaced = worked.and_then(|it| it.certificate.as_ref());
        let replaced = replaced.filter(|it| state.files.presented.certificate.as_ref() != Some(it));
        let of_tokens = self
            .0
            .tokens
            .as_ref()
            .and_then(|it| it.login.0.server.get());
        let all: [(_, Option<Timestamp>); 3] = [
            (
                CertificateKind::Replaced,
                replaced.and_then(KeyPair::expiry),
            ),
            (CertificateKind::Server, self.0.server.get()),
            (CertificateKind::TokenServer, of_tokens),
        ];
        let known = |(kind, at): (_, Option<_>)| Some(CertificateExpiry { kind, at: at? });
        all.into_iter().filter_map(known).collect()
    }

    fn is_ready(&self) -> bool {
        let files = &self.0.state.lock().files;
        let has_trust = files.trust.is_some() && !files.is_store_due(Instant::now());
        files.is_read() && has_trust == self.0.source.tls.is_some()
    }

    async fn read_files(&self, needs_confirmation: bool) {
        let has_files = self.0.source.files().next().is_some();
        if !has_files && self.is_ready() {
            return;
        }
        let _turn = self.0.reading.lock().await;
        let (parts, mut files) = (self.0.clone(), self.0.state.lock().files.clone());
        let before = (files.trust_id(), files.trust.is_some());
        let now = Instant::now();
        let update = move || {
            files.update(
                &parts.source,
                &parts.server,
                needs_confirmation,
                now,
                load_native_certs,
            );
            files
        };
        // A disk may hang. Without I/O there is no thread, which a test in simulated time could not wait for.
        let updated = if has_files || self.0.source.tls.is_some() {
            tokio::task::spawn_blocking(update).await
        } else {
            Ok(update())
        };
        let mut state = self.0.state.lock();
        match updated {
            Ok(files) => state.files = files,
            Err(defect) => {
                state.files.error = Some(KeyError::Defect(defect.to_string()));
                state.files.is_incomplete = true;
            }
        }
        if before != (state.files.trust_id(), true) {
            state.configs.clear();
        }
    }
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Login").field(&self.0.source).finish()
    }
}

impl LoginState {
    fn newest(&self, token: Option<TimedSecret>) -> Presented {
        let mut newest = self.files.presented.clone();
        newest.secret = token.or(newest.secret);
        newest
    }

    /// Adds the certificates that are trusted now. Only what the bridge presents can be old.
    fn complete(
        &mut self,
        source: &CredentialSource,
        presented: Presented,
    ) -> Result<Arc<Credentials>, KeyError> {
        let own = &presented.certificate;
        let known = self.configs.iter().find(|(known, _)| known == own);
        let tls = known.map(|(_, config)| config.clone()).or_else(|| {
            let config = Arc::new(KeyPair::add_to(own.as_ref(), self.files.trust.clone()?));
            self.configs.push((own.clone(), config.clone()));
            Some(config)
        });
        // Without this, a library would connect without TLS.
        if tls.is_none() && source.tls.is_some() {
            return Err(self.files.error.clone().unwrap_or(KeyError::TrustNotRead));
        }
        Ok(Arc::new(Credentials {
            presented,
            tls,
            trust_version: self.files.trust_version,
        }))
    }
}

// === impl LoginAttempts ===

impl LoginAttempts {
    /// The credentials for the next attempt.
    pub const fn current(&self) -> &Arc<Credentials> {
        &self.current
    }

    /// Records that the attempt has failed, perhaps because of its credentials. Returns whether there are others.
    pub fn failed(&mut self, error: &impl fmt::Display) -> bool {
        if self.current.presented == self.newest {
            self.refusal = Some(self.login.mask(&error.to_string()));
        }
        if let Some(next) = self.rest.pop_front() {
            self.current = next;
            return true;
        }
        if let Some((tokens, token)) = self
            .login
            .0
            .tokens
            .as_ref()
            .zip(self.newest.secret.as_ref())
        {
            tokens.may_be_revoked(token);
        }
        false
    }

    /// Records that the server has accepted the current credentials.
    pub fn accepted(mut self) {
        self.login.accepted(&self.current);
        if let Some(reason) = self.refusal.take() {
            self.refused(reason);
        }
    }

    /// Whether the newest credentials have not worked yet, and should be tried now.
    pub(super) fn is_due(&self) -> bool {
        let state = self.login.0.state.lock();
        state.fallback.is_due(&self.newest, Instant::now())
    }

    /// Records that the newest credentials have failed, while others are in use.
    pub(super) fn refused(self, reason: String) {
        let mut state = self.login.0.state.lock();
        state.fallback.refused(&self.newest, reason, Instant::now());
    }
}
