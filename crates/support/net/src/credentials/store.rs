//! The logins of one session or database.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::sleep;

use super::login::CHECK_INTERVAL;
use super::{CredentialSource, Login, LoginError, RenewalFault};
use crate::keys::CertificateExpiry;

type SharedLogins = Arc<Mutex<BTreeMap<&'static str, Login>>>;

/// The logins of one session or database, each for one purpose. Clones share them.
///
/// All stores are equal, so that settings that contain one can be compared.
#[derive(Clone, Default)]
pub struct CredentialStore(Arc<Mutex<SharedLogins>>);

impl CredentialStore {
    /// The purpose of the login at the server of the URL.
    pub const SERVER: &str = "server";

    /// The login for `purpose`. If its source has changed, it still falls back to what worked last.
    pub fn login(&self, purpose: &'static str, source: CredentialSource) -> Login {
        let logins = self.shared();
        let mut logins = logins.lock();
        let earlier = logins.get(purpose);
        if let Some(login) = earlier.filter(|login| *login.source() == source) {
            return login.clone();
        }
        let login = Login::after(source, earlier);
        logins.insert(purpose, login.clone());
        login
    }

    /// Shares the logins of the settings before a reload. Call this only if both are for the same servers,
    /// because this store may then send the old password.
    pub fn continue_from(&self, earlier: &Self) {
        let logins = earlier.shared();
        *self.0.lock() = logins;
    }

    /// Why credentials are not renewed.
    pub fn faults(&self) -> Vec<RenewalFault> {
        self.logins().iter().flat_map(Login::faults).collect()
    }

    /// Removes the passwords and tokens in use from the text of a server.
    pub fn mask(&self, text: &str) -> String {
        let logins = self.logins();
        logins
            .iter()
            .fold(text.to_owned(), |text, it| it.mask(&text))
    }

    /// The certificates that are in no file: those of servers, and a replaced one that is still in use.
    pub fn certificates(&self) -> Vec<CertificateExpiry> {
        self.logins().iter().flat_map(Login::certificates).collect()
    }

    /// Renews the credentials for ever. When there are new ones, it calls `trial`, which should
    /// [log in](Login::log_in) on a second connection. So the working connection is not disturbed.
    ///
    /// `trial` returns `None` if it cannot be made now.
    pub async fn keep_renewing<E: LoginError, F: Future<Output = Option<Result<(), E>>>>(
        &self,
        trial: impl Fn() -> F,
    ) {
        loop {
            let delay = self.logins().iter().map(Login::check_delay).min();
            sleep(delay.unwrap_or(CHECK_INTERVAL)).await;
            for login in self.logins() {
                let attempts = if login.can_change() {
                    login.check().await.filter(super::LoginAttempts::is_due)
                } else {
                    None
                };
                if (attempts.is_some() || login.take_due_handshake())
                    && let Some(Err(error)) = trial().await
                    && let Some(attempts) = attempts
                {
                    attempts.refused(error.to_string());
                }
            }
        }
    }

    fn shared(&self) -> SharedLogins {
        self.0.lock().clone()
    }

    fn logins(&self) -> Vec<Login> {
        self.shared().lock().values().cloned().collect()
    }
}

impl PartialEq for CredentialStore {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for CredentialStore {}

impl fmt::Debug for CredentialStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CredentialStore").finish_non_exhaustive()
    }
}
