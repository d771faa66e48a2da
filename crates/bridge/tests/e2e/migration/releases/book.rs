//! Runs the files, commands and API calls of the book of each release with this version.
//!
//! `book.txt` in the folder of a release has them. What no longer works has to be listed in [`BREAKS`].

mod breaks;
mod extract;

use std::fs;
use std::path::Path;
use std::process::Stdio;

use bridge_testkit::{Mosquitto, RawPublish, require_program, search_path, wait_for};
use tokio::process::Command;

use self::breaks::BREAKS;
pub(super) use self::extract::keep;
use super::releases_from;
use crate::fixture::{
    BridgeBuilder, CommandOutput, DESTINATION, Fixture, SHORT_DEFERRAL, SOURCE, TIMEOUT, TOKEN,
    dead_letter_ids, run, stdout_of, tested_program,
};

/// The first release whose book is kept.
const FIRST: &str = "0.3.0";
/// In `book.txt`, the heading of each example begins with this. Then follow its kind, its origin, and the exit
/// status that the release had.
const HEADING: &str = "=== ";
/// In a command, it stands for the id of a dead letter.
const ID: &str = "$ID";

/// In a configuration, it stands for each file with a password or a token.
const SECRET: &str = "secret";

/// The routes and bindings that the commands of the book name.
const ROUTES: &str = "routes:
  telemetry:
    from: { session: plant, topics: ['sensors/#'] }
    bindings:
      cloud: { session: cloud, DEFERRAL }
      new: { session: cloud, topic: new }
  orders:
    from: { session: plant, topics: ['orders/#'] }
    bindings: { shop: { session: cloud } }
  readings:
    from: { session: plant, topics: ['tele/#'] }
    bindings: { to-database: { session: cloud } }
";
const MOSQUITTO_CONF: &str = "connection cloud\naddress cloud.example.com\ntopic sensors/# out 1\n";
/// Defines the commands that the book uses.
const FUNCTIONS: &str = r#"
mqtt-bridge() { "$PROGRAM" "$@"; }
api() { curl -sS --fail-with-body -H "Authorization: Bearer $TOKEN" -H 'Content-Type: application/json' "$API/$1" "${@:2}"; }
"#;

/// A part of a book.
#[derive(Debug, Clone)]
struct Example {
    /// `file` is a configuration, `table` a file that configurations name, and `command` a script.
    kind: String,
    /// The page or the file that has it. A table has its own name here.
    origin: String,
    /// The exit status with the program of the release.
    status: i32,
    text: String,
}

/// A running bridge like that of the book, with an archive, a signed trail and a refused topic.
struct Reader(Fixture);

impl Example {
    fn all_of(release: &Path) -> Vec<Self> {
        let book = fs::read_to_string(release.join("book.txt")).unwrap();
        let parse = |part: &str| {
            let (heading, text) = part.split_once('\n').unwrap();
            let words: Vec<_> = heading.split(' ').collect();
            Self {
                kind: words[0].to_owned(),
                origin: words[1].to_owned(),
                status: words[2].parse().unwrap(),
                text: text.to_owned(),
            }
        };
        let separator = format!("\n{HEADING}");
        book.split(&separator).skip(1).map(parse).collect()
    }

    /// Whether this version does as well as the release. A command may have failed there too, for example
    /// because the bridge of this test lacks what it names.
    fn holds(&self, output: &CommandOutput) -> bool {
        let is_unknown = output.err.contains("try '--help'");
        output.code == 0 || (output.code == self.status && !is_unknown)
    }
}

impl Reader {
    async fn start() -> Self {
        let _ = ["curl", "jq"].map(require_program);
        let builder = BridgeBuilder::from_yaml(&format!(
            "archive: {{ keep: 1h }}
trail: {{ signing_key: trail.key }}
sessions:
  plant: {{ url: '{SOURCE}', client_id: bridge }}
  cloud: {{ url: '{DESTINATION}', client_id: bridge }}
{}",
            ROUTES.replace("DEFERRAL", SHORT_DEFERRAL)
        ));
        let folder = builder.installation.config_path().with_file_name("");
        let keygen = format!("trail keygen {0}trail.key {0}trail.pub", folder.display());
        stdout_of(&builder.installation, &keygen).await;
        let cloud = Mosquitto::builder().acl("topic readwrite new\n");
        let env = builder.with_admin().ready_at("full").to(cloud).await;
        fs::write(folder.join("new.yaml"), env.yaml()).unwrap();
        Self(env)
    }

    /// Makes sure that there is a dead letter, and returns its id.
    async fn dead_letter(&self) -> String {
        let listed = async || {
            let all = self.0.admin().get("/dead-letters").await;
            dead_letter_ids(&serde_json::json!({ "dead_letters": all["items"] })).pop()
        };
        if listed().await.is_none() {
            let reading = r#"{"order":4711,"temperature":21.5,"unit":"C"}"#;
            let refused = RawPublish::new("sensors/boiler", reading);
            self.0.publish([refused]).await;
        }
        wait_for("there is a dead letter", TIMEOUT, listed).await
    }

    /// Runs a script in the folder of the bridge. `init` and `import` get another one. A `null` that jq prints is a
    /// field that the answer lacks, and counts as a failure.
    async fn run(&self, script: &str) -> CommandOutput {
        let id = self.dead_letter().await;
        let other = tempfile::tempdir().unwrap();
        fs::write(other.path().join("mosquitto.conf"), MOSQUITTO_CONF).unwrap();
        let config = self.0.installation.config_path();
        let mut bash = Command::new("bash");
        bash.args(["-eo", "pipefail", "-c", &format!("{FUNCTIONS}{script}")])
            .env_clear()
            .env("PATH", search_path())
            .env("PROGRAM", tested_program())
            .env("API", format!("{}/api/v1", self.0.admin_url()))
            .envs([("TOKEN", TOKEN), ("ID", &id), ("T", "1798833824")]);
        if script.starts_with("mqtt-bridge init") || script.starts_with("mqtt-bridge import") {
            bash.current_dir(&other);
        } else {
            bash.current_dir(config.with_file_name(""));
        }
        bash.stdin(Stdio::null()).kill_on_drop(true);
        let child = bash.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
        let mut output = CommandOutput::of(child.unwrap()).await;
        if script.contains("jq ") && output.code == 0 && output.out.contains("null") {
            output.code = 1;
        }
        output
    }
}

/// Runs `check` on a configuration, beside the tables of its book and the file [`SECRET`].
async fn check(text: &str, book: &[Example]) -> CommandOutput {
    let folder = tempfile::tempdir().unwrap();
    for table in book.iter().filter(|it| it.kind == "table") {
        fs::write(folder.path().join(&table.origin), &table.text).unwrap();
    }
    fs::write(folder.path().join(SECRET), TOKEN).unwrap();
    let file = folder.path().join("bridge.yaml");
    fs::write(&file, text).unwrap();
    let secrets = ["DATABASE_PASSWORD", "CLOUD_PASSWORD", "LEASE_PASSWORD"];
    let mut variables = secrets.map(|name| (name, TOKEN)).to_vec();
    variables.push(("PART", "north"));
    // A default that the file has for the token is part of the example.
    if !text.contains("${ADMIN_TOKEN:-") {
        variables.push(("ADMIN_TOKEN", TOKEN));
    }
    run(&["check", file.to_str().unwrap()], &variables, b"").await
}

#[tokio::test]
async fn the_books_of_earlier_releases_still_work_but_for_the_listed_breaks() {
    let mut failures = Vec::new();
    let mut all_output = String::new();
    for release in releases_from(FIRST) {
        let (book, reader) = (Example::all_of(&release), Reader::start().await);
        assert!(book.len() > 150, "found only {} examples", book.len());
        for example in &book {
            let output = match &*example.kind {
                "file" => check(&example.text, &book).await,
                "command" => reader.run(&example.text).await,
                _ => continue,
            };
            all_output += &output.all();
            if !example.holds(&output) {
                failures.push((example.clone(), output.all()));
            }
        }
    }

    let errors: Vec<_> = BREAKS.iter().filter_map(|it| it.error).collect();
    let unlisted: Vec<_> = failures
        .iter()
        .filter(|(_, output)| !errors.iter().any(|error| output.contains(error)))
        .map(|(example, output)| format!("{}:\n{}\n{output}", example.origin, example.text))
        .collect();
    let unlisted = unlisted.join("\n");
    assert!(
        unlisted.is_empty(),
        "correct these, or add them to `BREAKS`:\n{unlisted}"
    );
    for error in errors {
        let occurs = all_output.contains(error);
        assert!(occurs, "no example gets {error:?}; correct `BREAKS`");
    }
}

#[test]
fn each_break_has_a_gain_and_an_upgrade_step_in_the_changelog() {
    let changelog = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../CHANGELOG.md");
    let changelog = fs::read_to_string(changelog).unwrap();
    let (since, _) = changelog.split_once(&format!("\n## {FIRST} ")).unwrap();
    for change in BREAKS {
        assert!(!change.gain.is_empty() && !change.step.is_empty());
        let (gain, step) = (change.gain, change.step);
        assert!(
            since.contains(step),
            "CHANGELOG.md lacks {step:?}, the step for: {gain}"
        );
    }
}
