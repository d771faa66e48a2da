use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use bridge_testkit::{CertificateAuthority, CertifiedKeyFiles};
use tempfile::TempDir;

use super::*;
use crate::keys::{ClientCertificate, FileContents, PemError, Trust};

/// A server that has refused a login.
#[derive(Debug, PartialEq, thiserror::Error)]
enum TestError {
    #[error("wrong password")]
    Refused,
    #[error(transparent)]
    Keys(#[from] KeyError),
}

impl LoginError for TestError {
    fn may_be_refusal(&self) -> bool {
        true
    }
}

fn source(path: &Path) -> CredentialSource {
    CredentialSource {
        secret: Some(Password::File(path.to_owned()).into()),
        ..CredentialSource::default()
    }
}

fn with_file(password: &str) -> (TempDir, PathBuf, Login) {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("password");
    fs::write(&path, password).unwrap();
    let login = Login::new(source(&path));
    (folder, path, login)
}

fn proving(authority: &CertificateAuthority, client: &CertifiedKeyFiles) -> Login {
    let tls = Tls {
        trust: Trust::File(authority.certificate()),
        client: Some(ClientCertificate {
            certificate: client.certificate.clone(),
            key: client.key.clone(),
        }),
        ..Tls::default()
    };
    Login::new(CredentialSource {
        tls: Some(tls),
        ..CredentialSource::default()
    })
}

fn text(credentials: &Credentials) -> String {
    credentials.secret().unwrap().expose().to_owned()
}

/// The password after one check in the background.
async fn checked(login: &Login) -> String {
    text(login.check().await.unwrap().current())
}

/// Logs in at a server that knows one password. Returns the passwords that it has seen, and the result.
async fn log_in(login: &Login, known: &str) -> (Vec<String>, Result<(), TestError>) {
    let mut seen = Vec::new();
    let attempt = |credentials: Arc<Credentials>| {
        seen.push(text(&credentials));
        std::future::ready(
            (text(&credentials) == known)
                .then_some(())
                .ok_or(TestError::Refused),
        )
    };
    let result = login.log_in(attempt).await;
    (seen, result)
}

#[tokio::test]
async fn a_newline_at_its_end_and_a_byte_order_mark_are_not_a_part_of_a_password() {
    let (_folder, path, login) = with_file("");
    for (written, read) in [
        ("secret", "secret"),
        ("secret\n", "secret"),
        ("\u{FEFF}secret\r\n", "secret"),
        ("sec ret \n\n", "sec ret "),
        ("@:/%#ä", "@:/%#ä"),
    ] {
        fs::write(&path, written).unwrap();
        assert_eq!(text(&login.current().await.unwrap()), read);
    }
}

#[tokio::test]
async fn a_file_that_has_never_had_a_password_is_an_error_with_its_name() {
    let (_folder, path, login) = with_file("\n");
    let error = async || {
        let error = login.current().await.unwrap_err();
        assert!(
            error.to_string().contains(path.to_str().unwrap()),
            "{error}"
        );
        error
    };
    assert!(matches!(error().await, KeyError::Empty { .. }));
    fs::write(&path, [0xff, 0xfe]).unwrap();
    assert!(matches!(error().await, KeyError::NotText { .. }));
    fs::write(&path, vec![b'x'; (1 << 20) + 1]).unwrap();
    assert!(matches!(error().await, KeyError::TooLarge { .. }));
    fs::remove_file(&path).unwrap();
    assert!(matches!(error().await, KeyError::Unreadable { .. }));
    fs::write(&path, "now").unwrap();
    assert_eq!(text(&login.current().await.unwrap()), "now");
}

#[tokio::test]
async fn a_check_believes_a_changed_file_when_it_sees_it_twice() {
    let (_folder, path, login) = with_file("old");
    login.reload().await;
    fs::write(&path, "ne").unwrap();
    assert_eq!(checked(&login).await, "old");
    fs::write(&path, "new").unwrap();
    assert_eq!(checked(&login).await, "old");
    assert_eq!(checked(&login).await, "new");
}

#[tokio::test]
async fn a_folder_that_is_swapped_as_a_whole_is_seen() {
    let folder = TempDir::new().unwrap();
    let at = |name: &str| folder.path().join(name);
    for (version, password) in [("1", "old"), ("2", "new")] {
        fs::create_dir(at(version)).unwrap();
        fs::write(at(version).join("password"), password).unwrap();
    }
    // Like a Secret that Kubernetes mounts: the file is a link into a folder that is itself a link.
    symlink("1", at("data")).unwrap();
    symlink("data/password", at("password")).unwrap();
    let login = Login::new(source(&at("password")));
    let old = login.current().await.unwrap();
    symlink("2", at("next")).unwrap();
    fs::rename(at("next"), at("data")).unwrap();
    assert_eq!(text(&*login.next(&old).await), "new");
}

#[tokio::test]
async fn a_password_stays_in_use_without_its_file_and_that_is_a_fault() {
    let (_folder, path, login) = with_file("old");
    login.reload().await;
    fs::remove_file(&path).unwrap();
    assert_eq!(text(&login.current().await.unwrap()), "old");
    assert!(matches!(
        login.faults()[..],
        [RenewalFault::UnusableFile(KeyError::Unreadable { .. })]
    ));
    fs::write(&path, "old").unwrap();
    login.reload().await;
    assert_eq!(login.faults(), []);
}

#[tokio::test]
async fn a_refused_password_falls_back_until_the_server_knows_it() {
    let (_folder, path, login) = with_file("old");
    assert_eq!(
        log_in(&login, "old").await,
        (vec!["old".to_owned()], Ok(()))
    );
    fs::write(&path, "new").unwrap();
    assert_eq!(log_in(&login, "old").await.0, ["new", "old"]);
    assert!(
        matches!(&login.faults()[..], [RenewalFault::Refused { reason, .. }] if reason == "wrong password")
    );
    assert_eq!(log_in(&login, "old").await.0, ["old"], "the back-off runs");
    assert_eq!(log_in(&login, "new").await.0, ["old", "new"]);
    assert_eq!(login.faults(), []);
    let (seen, result) = log_in(&login, "old").await;
    assert_eq!(
        (seen, result),
        (vec!["new".to_owned()], Err(TestError::Refused))
    );
}

#[tokio::test]
async fn an_outage_during_a_rotation_is_no_refusal() {
    let (_folder, path, login) = with_file("old");
    log_in(&login, "old").await.1.unwrap();
    fs::write(&path, "new").unwrap();
    log_in(&login, "").await.1.unwrap_err();
    assert_eq!(login.faults(), []);
    assert_eq!(log_in(&login, "new").await.0, ["new"]);
}

#[tokio::test]
async fn a_password_that_a_reload_has_changed_falls_back_too() {
    let written = |password: &str| CredentialSource {
        secret: Some(Password::Text(Secret::new(password.to_owned())).into()),
        ..CredentialSource::default()
    };
    let (before, after) = (CredentialStore::default(), CredentialStore::default());
    log_in(&before.login("server", written("old")), "old")
        .await
        .1
        .unwrap();
    after.continue_from(&before);
    let login = after.login("server", written("new"));
    assert_eq!(log_in(&login, "old").await.0, ["new", "old"]);
    assert_eq!(after.faults().len(), 1);
    assert!(login.can_change(), "the new one has to be tried again");
}

#[tokio::test]
async fn half_a_pair_is_not_used_and_the_old_one_stays_until_the_other_half_comes() {
    let authority = CertificateAuthority::new();
    let (old, new) = (authority.client("plant-7"), authority.client("plant-7"));
    let login = proving(&authority, &old);
    let first = login.current().await.unwrap();
    old.replace_certificate_with(&new);
    let still = login.current().await.unwrap();
    assert!(Arc::ptr_eq(first.tls().unwrap(), still.tls().unwrap()));
    assert!(matches!(
        login.faults()[..],
        [RenewalFault::UnusableFile(KeyError::KeyMismatch { .. })]
    ));
    let never_valid = proving(&authority, &old).current().await;
    assert!(matches!(never_valid, Err(KeyError::KeyMismatch { .. })));
    old.replace_key_with(&new);
    let renewed = login.current().await.unwrap();
    assert_ne!(renewed.certificate(), first.certificate());
    login.reload_trust_store();
    let reloaded = login.current().await.unwrap();
    assert!(!Arc::ptr_eq(
        renewed.tls().unwrap(),
        reloaded.tls().unwrap()
    ));
    assert_eq!(renewed, reloaded, "no session has to reconnect");
}

#[tokio::test]
async fn a_certificate_that_falls_back_does_not_bring_its_authority_back() {
    let (authority, other) = (CertificateAuthority::new(), CertificateAuthority::new());
    let (old, new) = (authority.client("plant-7"), authority.client("plant-7"));
    let login = proving(&authority, &old);
    let first = login.current().await.unwrap();
    login.accepted(&first);
    old.replace_certificate_with(&new);
    old.replace_key_with(&new);
    fs::copy(other.certificate(), authority.certificate()).unwrap();
    login.reload().await;
    let mut attempts = login.attempts().await.unwrap();
    assert!(attempts.failed(&"refused"));
    assert_eq!(attempts.current().certificate(), first.certificate());
    assert!(!attempts.current().has_same_connection(&first));
    assert!(!Arc::ptr_eq(
        attempts.current().tls().unwrap(),
        first.tls().unwrap()
    ));

    fs::remove_file(authority.certificate()).unwrap();
    assert!(matches!(
        login.current().await,
        Err(KeyError::Unreadable { .. })
    ));
}

#[tokio::test]
async fn a_certificate_in_the_place_of_a_key_is_an_error_with_the_name_of_its_file() {
    let authority = CertificateAuthority::new();
    let client = authority.client("plant-7");
    for (file, error) in [
        (&client.key, PemError::NoCertificate),
        (&client.certificate, PemError::NoKey),
    ] {
        let files = CertifiedKeyFiles {
            certificate: file.clone(),
            key: file.clone(),
        };
        let (found, path) = (proving(&authority, &files).current().await, file.clone());
        assert_eq!(found.unwrap_err(), KeyError::Pem { path, error });
    }
}

#[tokio::test]
async fn what_was_read_is_not_shown() {
    let (_folder, path, login) = with_file("hunter2");
    let (contents, attempts) = (
        FileContents::read([&path].into_iter()),
        login.attempts().await,
    );
    assert!(!format!("{contents:?} {attempts:?}").contains("hunter2"));
}

#[tokio::test]
async fn a_password_is_not_sent_as_a_token_after_a_reload_to_a_token_server_that_is_away() {
    let (_folder, _, earlier) = with_file("old");
    log_in(&earlier, "old").await.1.unwrap();
    let away = bridge_testkit::PortLease::take();
    let client = OAuth2Client {
        url: crate::url::HttpUrl::parse(&format!("http://127.0.0.1:{}", away.port())).unwrap(),
        id: "me".to_owned(),
        secret: Password::Text(Secret::new("secret".to_owned())),
        authentication: ClientAuthentication::Basic,
        scope: None,
        audience: None,
    };
    let source = CredentialSource {
        secret: Some(SecretSource::OAuth2(Box::new(client))),
        ..CredentialSource::default()
    };
    let login = Login::after(source, Some(&earlier));
    assert_eq!(log_in(&login, "old").await.0, [""; 0]);
    assert!(matches!(login.faults()[..], [RenewalFault::NoToken(_)]));
}
