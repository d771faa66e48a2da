//! Certificates as the usual `openssl` tutorials make them, at a real Mosquitto.

use std::fs;
use std::process::Command;

use bridge_testkit::{CertificateAuthority, CertifiedKeyFiles, Mosquitto};
use tempfile::TempDir;

use crate::fixture::BRIDGE;

const P256: &str = "ec -pkeyopt ec_paramgen_curve:P-256";
const P521: &str = "ec -pkeyopt ec_paramgen_curve:P-521";
const RSA: &str = "rsa:2048";

/// A folder with certificates. Each has the files `NAME.pem` and `NAME.key`.
struct Folder(TempDir);

impl Folder {
    /// With the authority `ca`.
    fn new() -> Self {
        let folder = Self(tempfile::tempdir().unwrap());
        folder.create("ca", RSA, "authority", "");
        folder
    }

    fn openssl(&self, arguments: &str) -> String {
        let mut command = Command::new(bridge_testkit::require_program("openssl"));
        command.args(arguments.split_whitespace());
        let output = command.current_dir(&self.0).output().unwrap();
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "openssl {arguments}: {said}");
        format!("{said}{}", String::from_utf8_lossy(&output.stdout))
    }

    /// A certificate that is self-signed, unless `more` names an issuer.
    fn create(&self, name: &str, key: &str, common_name: &str, more: &str) {
        self.openssl(&format!(
            "req -x509 -newkey {key} -nodes -keyout {name}.key -out {name}.pem \
             -subj /O=plant/CN={common_name} {more}"
        ));
    }

    /// A certificate from `issuer`. Without an extension, it is of X.509 version 1.
    fn issue(&self, name: &str, key: &str, common_name: &str, issuer: &str, extension: &str) {
        let more = match extension {
            // OpenSSL needs this option from 3.2 on.
            "" if self.openssl("req -help").contains("-x509v1") => "-x509v1".to_owned(),
            "" => String::new(),
            _ => format!("-addext {extension}"),
        };
        let more = format!("-config /dev/null -CA {issuer}.pem -CAkey {issuer}.key {more}");
        self.create(name, key, common_name, &more);
        let text = self.openssl(&format!("x509 -in {name}.pem -noout -text"));
        assert_eq!(text.contains("Version: 1"), extension.is_empty(), "{text}");
    }

    fn files(&self, name: &str) -> CertifiedKeyFiles {
        let path = |extension| self.0.path().join(name).with_extension(extension);
        CertifiedKeyFiles {
            certificate: path("pem"),
            key: path("key"),
        }
    }

    /// Runs `check --connect` with the section `tls`. `refusal` is a part of the expected error, and
    /// empty if the bridge has to connect.
    fn assert_connects(&self, port: u16, tls: &str, refusal: &str) {
        let text = format!(
            "bridge: {{ id: a }}\ndata_dir: data\nsessions:\n  \
             a: {{ url: 'mqtts://localhost:{port}', client_id: a, tls: {{ {tls} }} }}\n\
             routes:\n  r:\n    from: {{ session: a, topics: [in] }}\n    \
             bindings: {{ b: {{ session: a, topic: out }} }}\n"
        );
        fs::write(self.0.path().join("bridge.yaml"), text).unwrap();
        let mut command = Command::new(BRIDGE);
        command.args(["check", "--connect", "bridge.yaml"]);
        let output = command.current_dir(&self.0).output().unwrap();
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
        assert_eq!(output.status.success(), refusal.is_empty(), "{tls}: {said}");
        assert!(said.contains(refusal), "{tls}: {said}");
        assert!(!said.contains("check the ACL"), "{tls}: {said}");
    }

    /// Starts a broker with the certificate `server`, and tries each section `tls` with it.
    async fn try_server(&self, server: &str, cases: &[(&str, &str)]) {
        let broker = Mosquitto::builder().tls(&self.files(server)).start().await;
        for (tls, refusal) in cases {
            self.assert_connects(broker.tls_port(), tls, refusal);
        }
    }
}

const CA: &str = "ca_file: ca.pem";
const PINNED: &str = "pinned_certificate_file: server.pem";
const SYSTEM: &str = "minimum_version: 1.2";
const PIN_IT: &str = "set tls.pinned_certificate_file";

#[tokio::test]
async fn a_certificate_with_only_a_common_name_needs_its_authority_and_that_name() {
    let folder = Folder::new();
    folder.create("impostor", RSA, "authority", "");
    for (key, extension) in [(RSA, ""), (P256, ""), (P256, "basicConstraints=CA:FALSE")] {
        folder.issue("server", key, "localhost", "ca", extension);
        let cases = [
            (CA, ""),
            (PINNED, ""),
            ("ca_file: ca.pem, server_name: other", "but for localhost"),
            ("ca_file: impostor.pem", "tls.ca_file"),
            (SYSTEM, "tls.ca_file"),
            ("pinned_certificate_file: ca.pem", "not the pinned one"),
        ];
        folder.try_server("server", &cases).await;
    }
}

#[tokio::test]
async fn a_self_signed_certificate_is_accepted_only_from_a_file() {
    let folder = Folder::new();
    for more in ["", "-addext subjectAltName=DNS:localhost"] {
        folder.create("server", P256, "localhost", more);
        let cases = [
            ("ca_file: server.pem", ""),
            (
                "ca_file: server.pem, server_name: other",
                "but for localhost",
            ),
            (
                "pinned_certificate_file: server.pem, server_name: other",
                "",
            ),
            (CA, PIN_IT),
            (SYSTEM, PIN_IT),
        ];
        folder.try_server("server", &cases).await;
    }
}

#[tokio::test]
async fn a_common_name_does_not_get_around_any_other_check() {
    let folder = Folder::new();
    let constraint = "-addext nameConstraints=permitted;DNS:example.com";
    folder.create("constrained", P256, "constrained", constraint);
    for (issuer, extension, refusal) in [
        ("ca", "subjectAltName=DNS:other", "but for other"),
        ("ca", "extendedKeyUsage=clientAuth", "lacks serverAuth"),
        ("ca", "1.3.6.1.4.1.32473.1=critical,DER:0500", PIN_IT),
        ("constrained", "", PIN_IT),
        ("constrained", "basicConstraints=CA:FALSE", PIN_IT),
    ] {
        folder.issue("server", P256, "localhost", issuer, extension);
        let tls = format!("ca_file: {issuer}.pem");
        let cases = [(tls.as_str(), refusal), (PINNED, "")];
        folder.try_server("server", &cases).await;
    }
    let authority = CertificateAuthority::new();
    let (server, expired) = (folder.files("server"), authority.expired_server());
    server.replace_certificate_with(&expired);
    server.replace_key_with(&expired);
    let cases = [
        ("ca_file: server.pem", "has expired"),
        (PINNED, "has expired"),
    ];
    folder.try_server("server", &cases).await;
}

#[tokio::test]
async fn a_trusted_certificate_that_is_no_authority_issues_no_others() {
    let folder = Folder::new();
    folder.create(
        "device",
        P256,
        "localhost",
        "-config /dev/null -addext basicConstraints=CA:FALSE",
    );
    folder
        .try_server("device", &[("ca_file: device.pem", "")])
        .await;
    for extension in ["", "subjectAltName=DNS:localhost"] {
        folder.issue("server", P256, "localhost", "device", extension);
        let cases = [("ca_file: device.pem", "unknown authority")];
        folder.try_server("server", &cases).await;
    }
}

#[tokio::test]
async fn an_unsupported_key_is_named_with_the_command_that_repairs_it() {
    let folder = Folder::new();
    let name = "subjectAltName=DNS:localhost";
    folder.issue("server", P521, "localhost", "ca", name);
    let own = "ca_file: ca.pem, certificate_file: server.pem, key_file: server.key";
    let cases = [(CA, "such as P-521"), (own, "`openssl genpkey")];
    folder.try_server("server", &cases).await;
    folder.create("ca", P521, "authority", "");
    folder.issue("server", P256, "localhost", "ca", name);
    let cases = [(CA, PIN_IT), (PINNED, "")];
    folder.try_server("server", &cases).await;
}

#[tokio::test]
async fn a_client_certificate_of_version_1_is_used() {
    let folder = Folder::new();
    folder.issue("server", P256, "localhost", "ca", "");
    let authority = folder.files("ca").certificate;
    let broker = Mosquitto::builder().mutual_tls(&folder.files("server"), authority);
    let broker = broker.start().await;
    for key in [RSA, P256] {
        folder.issue("client", key, "bridge", "ca", "");
        for (key, refusal) in [("client", ""), ("server", "does not belong")] {
            let tls = format!("{CA}, certificate_file: client.pem, key_file: {key}.key");
            folder.assert_connects(broker.mutual_tls_port(), &tls, refusal);
        }
    }
}
