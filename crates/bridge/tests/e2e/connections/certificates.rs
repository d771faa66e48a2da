//! Certificates as the usual `openssl` tutorials make them, at a real Mosquitto.

use std::fs;
use std::process::Command;

use bridge_testkit::{CertificateAuthority, CertifiedKeyFiles, Mosquitto, PortLease, wait_for};
use tempfile::TempDir;

use crate::fixture::{BRIDGE, BridgeBuilder, TIMEOUT};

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

    /// Writes `ca.crl`, the list of the authority `ca` with these certificates. It is of version 1, as `openssl ca`
    /// makes it by default, and valid for three days.
    fn revoke(&self, names: &[&str]) {
        self.write("index", "");
        self.write(
            "ca.conf",
            "[ca]\ndefault_ca = it\n[it]\ndatabase = index\ndefault_md = sha256\n",
        );
        let ca = "ca -config ca.conf -cert ca.pem -keyfile ca.key";
        for name in names {
            self.openssl(&format!("{ca} -revoke {name}.pem"));
        }
        self.openssl(&format!("{ca} -gencrl -crldays 3 -out ca.crl"));
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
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
    fn assert_connects(&self, port: u16, tls: &str, refusal: &str) -> String {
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
        said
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

const LOCALHOST: &str = "subjectAltName=DNS:localhost";

#[tokio::test]
async fn a_revoked_server_is_refused_wherever_its_list_is_and_a_foreign_list_proves_nothing() {
    let (folder, other) = (Folder::new(), Folder::new());
    folder.issue("server", P256, "localhost", "ca", LOCALHOST);
    folder.issue("good", P256, "localhost", "ca", "");
    folder.revoke(&["server"]);
    folder.openssl("crl -in ca.crl -outform der -out der.crl");
    folder.write(
        "both.pem",
        &(folder.read("ca.pem") + &folder.read("ca.crl")),
    );
    let [pem, der] = ["ca.pem", "der.crl"].map(|it| fs::read(folder.0.path().join(it)).unwrap());
    fs::write(folder.0.path().join("mixed.pem"), [pem, der].concat()).unwrap();
    // This authority has the same name.
    other.revoke(&[]);
    folder.write("forged.crl", &other.read("ca.crl"));
    let lists = [
        "ca_file: ca.pem, crl_file: ca.crl",
        "ca_file: ca.pem, crl_file: der.crl",
        "ca_file: both.pem",
    ];
    folder
        .try_server("server", &lists.map(|tls| (tls, "revoked")))
        .await;
    folder.try_server("good", &lists.map(|tls| (tls, ""))).await;
    let cases = [
        (CA, ""),
        ("ca_file: mixed.pem", "both PEM and binary"),
        ("ca_file: ca.pem, crl_file: forged.crl", "crl_file"),
        (
            "ca_file: ca.pem, crl_file: ca.pem",
            "contains no revocation list",
        ),
    ];
    folder.try_server("server", &cases).await;
}

#[tokio::test]
async fn a_file_is_read_as_openssl_reads_it_or_the_error_has_a_command_that_converts_it() {
    let folder = Folder::new();
    folder.issue("server", P256, "localhost", "ca", LOCALHOST);
    folder.issue("client", P256, "bridge", "ca", "");
    let authority = folder.files("ca").certificate;
    let broker = Mosquitto::builder().mutual_tls(&folder.files("server"), authority);
    let broker = broker.start().await;
    let edited = folder.read("ca.pem").replace('\n', "\r\n  ");
    folder.write("edited.pem", &format!("\u{feff}{edited}"));
    let joined = folder.read("client.pem").trim().to_owned() + &folder.read("client.key");
    folder.write("joined.pem", &joined);
    for command in [
        "ec -in client.key -out sec1.key",
        "x509 -in ca.pem -outform der -out ca.der",
        "x509 -in ca.pem -trustout -addtrust serverAuth -out trusted.pem",
        "crl2pkcs7 -nocrl -certfile ca.pem -out ca.p7b",
        "crl2pkcs7 -nocrl -certfile ca.pem -outform der -out der.p7b",
        "pkey -in client.key -outform der -out key.der",
        "pkcs12 -export -in client.pem -inkey client.key -passout pass: -out client.p12",
    ] {
        folder.openssl(command);
    }
    let connects = |[ca, own, key]: [&str; 3], refusal: &str| {
        let tls = format!("ca_file: {ca}, certificate_file: {own}, key_file: {key}");
        folder.assert_connects(broker.mutual_tls_port(), &tls, refusal)
    };
    connects(["edited.pem", "joined.pem", "joined.pem"], "");
    connects(["ca.pem", "client.pem", "sec1.key"], "");
    for (place, file) in [
        (0, "ca.der"),
        (0, "trusted.pem"),
        (0, "ca.p7b"),
        (0, "der.p7b"),
        (1, "client.p12"),
        (2, "key.der"),
    ] {
        let mut files = ["ca.pem", "client.pem", "client.key"];
        files[place] = file;
        let said = connects(files, "converts it");
        let command = said.split('`').find(|it| it.contains("openssl ")).unwrap();
        let command = command.replace("-nodes", "-nodes -passin pass:");
        let mut shell = Command::new("sh");
        shell
            .args(["-c", &command])
            .env("PATH", bridge_testkit::search_path());
        assert!(
            shell.current_dir(&folder.0).status().unwrap().success(),
            "{command}"
        );
        let converted = format!("{file}.pem");
        files[place] = &converted;
        connects(files, "");
    }
    let whole = folder.read("ca.pem");
    folder.write("cut.pem", &format!("{whole}{}", &whole[..100]));
    connects(["cut.pem", "client.pem", "client.key"], "cut off");
}

#[cfg(feature = "http")]
#[tokio::test]
async fn every_certificate_has_its_metric_and_condition_and_a_revoked_curl_is_refused() {
    let folder = Folder::new();
    folder.create("ca", RSA, "authority", "-days 3");
    let issued = format!("-days 3 -config /dev/null -CA ca.pem -CAkey ca.key -addext {LOCALHOST}");
    for name in ["server", "own", "revoked"] {
        folder.create(name, P256, name, &issued);
    }
    folder.revoke(&["revoked"]);
    folder.write(
        "both.pem",
        &(folder.read("ca.pem") + &folder.read("ca.crl")),
    );
    let broker = Mosquitto::builder().tls(&folder.files("server"));
    let (broker, ports) = (broker.start().await, [(); 2].map(|()| PortLease::take()));
    let ([admin, web], at) = (
        ports.each_ref().map(PortLease::port),
        folder.0.path().display(),
    );
    let own = format!("certificate_file: {at}/own.pem, key_file: {at}/own.key");
    let builder = BridgeBuilder::from_yaml(&format!(
        "admin: {{ listen: '127.0.0.1:{admin}', token: a-token-of-16-characters, tls: {{ {own} }} }}
sessions:
  web: {{ url: 'https://127.0.0.1:{web}', tls: {{ ca_file: {at}/both.pem, {own} }} }}
  cloud: {{ url: 'mqtts://localhost:{0}', client_id: a, tls: {{ ca_file: {at}/ca.pem, crl_file: {at}/ca.crl, {own} }} }}
  pinned: {{ url: 'mqtts://localhost:{0}', client_id: b, tls: {{ pinned_certificate_file: {at}/server.pem }} }}
routes:
  all:
    from: {{ session: web, topics: ['#'] }}
    bindings: {{ out: {{ session: cloud }}, other: {{ session: pinned }} }}
",
        broker.tls_port()
    ));
    let bridge = builder.start().await;
    for (field, kind) in [
        ("admin.tls.certificate_file", "own"),
        ("sessions.web.tls.certificate_file", "own"),
        ("sessions.web.tls.ca_file", "authority"),
        ("sessions.web.tls.ca_file", "revocation_list"),
        ("sessions.cloud.tls.certificate_file", "own"),
        ("sessions.cloud.tls.ca_file", "authority"),
        ("sessions.cloud.tls.crl_file", "revocation_list"),
        ("sessions.cloud", "server"),
        ("sessions.pinned.tls.pinned_certificate_file", "pinned"),
    ] {
        let name = "bridge_tls_certificate_expiry_timestamp_seconds";
        let labels = [("field", field), ("kind", kind)];
        let expiry = wait_for(field, TIMEOUT, async || bridge.metric(name, &labels).await).await;
        let left = expiry - std::time::UNIX_EPOCH.elapsed().unwrap().as_secs();
        assert_eq!(left.div_ceil(86_400), 3, "{field}");
        if kind == "revocation_list" {
            // Such a list is due only in its last hour.
            continue;
        }
        bridge
            .until_logged(&format!("{field} expires soon"), 1)
            .await;
    }
    let post = async |client: &str| {
        let mut curl = tokio::process::Command::new(bridge_testkit::require_program("curl"));
        let login = format!("--cacert ca.pem --cert {client}.pem --key {client}.key");
        let arguments = format!(
            "-s -o /dev/null -w %{{http_code}} -d 1 --noproxy * {login} https://localhost:{web}/t"
        );
        let output = curl
            .args(arguments.split(' '))
            .current_dir(&folder.0)
            .output();
        String::from_utf8(output.await.unwrap().stdout).unwrap()
    };
    assert_eq!([post("own").await, post("revoked").await], ["202", "000"]);
    fs::remove_file(folder.0.path().join("both.pem")).unwrap();
    wait_for(
        "without its authority, the source refuses everybody",
        TIMEOUT,
        async || (post("own").await == "000").then_some(()),
    )
    .await;
    bridge
        .until_logged("session web cannot use one of its files", 1)
        .await;
}

#[tokio::test]
async fn only_the_part_of_a_split_list_that_a_certificate_names_covers_it() {
    let folder = Folder::new();
    folder.issue(
        "server",
        P256,
        "localhost",
        "ca",
        "crlDistributionPoints=URI:http://ca/1.crl",
    );
    folder.revoke(&[]);
    let point = |name| {
        format!(
            "[{name}]\nissuingDistributionPoint = critical, @at_{name}\n[at_{name}]\nfullname = URI:http://ca/{name}.crl\n"
        )
    };
    let delta = "[delta]\n2.5.29.27 = critical, ASN1:INTEGER:1\n";
    folder.write(
        "ca.conf",
        &(folder.read("ca.conf") + &point("1") + &point("2") + delta),
    );
    for name in ["1", "2", "delta"] {
        folder.openssl(&format!("ca -config ca.conf -cert ca.pem -keyfile ca.key -gencrl -crldays 3 -crlexts {name} -out {name}.crl"));
    }
    let cases = [
        ("ca_file: ca.pem, crl_file: 1.crl", ""),
        ("ca_file: ca.pem, crl_file: 2.crl", "crl_file"),
        ("ca_file: ca.pem, crl_file: delta.crl", "crl_file"),
    ];
    folder.try_server("server", &cases).await;
}
