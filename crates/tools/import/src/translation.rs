//! Puts the parts of a translation together.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use crate::conf::{ConnectionBlock, MosquittoConf};
use crate::directive::ConfFiles;
use crate::limits;
use crate::listener::LocalListener;
use crate::notes::{ImportNote, ImportNotes};
use crate::routes::{self, ImportedRoute, OutgoingOptions};
use crate::sessions::{EVENTS, ImportedSecret, SecretPlace, SessionTranslator};
use crate::topic::TopicDirection;
use crate::yaml::{self, YamlWriter};

/// Leaves room for the endings of sessions and routes in a name of 64 bytes.
const MAX_NAME: usize = 40;

/// What a translation needs besides the files of Mosquitto.
#[derive(Debug)]
pub struct ImportSettings<'a> {
    /// The name of the machine. Mosquitto's default client ids contain it.
    pub hostname: &'a str,
    /// The value of `data_dir`.
    pub data_dir: &'a str,
    /// Where passwords go.
    pub secrets: SecretPlace<'a>,
}

/// A configuration that was made from a `mosquitto.conf`.
#[derive(Debug)]
pub struct Translation {
    /// The text of the file. It also has the notes, as comments.
    pub yaml: String,
    /// The secrets that the file refers to.
    pub secrets: Vec<ImportedSecret>,
    /// What could not be translated.
    pub notes: Vec<ImportNote>,
    /// The file and the line of each connection that was translated. Without any, `yaml` is useless.
    pub connections: Vec<String>,
}

/// Translates the connections of the file `main`, and of the files that it includes.
///
/// # Errors
/// `main` cannot be read. Every other problem becomes a note.
pub fn translate(
    main: &Path,
    files: &dyn ConfFiles,
    settings: &ImportSettings<'_>,
) -> io::Result<Translation> {
    let mut notes = ImportNotes::default();
    let conf = MosquittoConf::read(main, files, &mut notes)?;
    let listener = LocalListener::choose(&conf, &mut notes);
    let (mut sessions, mut all_routes) = (YamlWriter::default(), YamlWriter::default());
    let (mut secrets, mut connections) = (Vec::new(), Vec::new());
    let (mut taken, mut id, mut has_events) = (BTreeSet::new(), None, false);
    let plans = conf.connections.iter().map(|block| {
        let outgoing = OutgoingOptions::of(block, &conf.broker, &mut notes);
        (block, routes::plan(block, &outgoing, &mut notes), outgoing)
    });
    let plans: Vec<_> = plans.collect();
    let is_two_way = |routes: &[ImportedRoute<'_>]| routes.iter().any(|route| route.is_two_way);
    let two_way = plans
        .iter()
        .filter(|(_, routes, _)| is_two_way(routes))
        .count();
    for (block, routes, outgoing) in plans {
        let (line, mut words) = (&block.head.line, block.head.value.split([' ', '\t']));
        let written = words.next().unwrap_or_default();
        if routes.is_empty() {
            notes.needs_action(line, "this connection has no valid `topic` line, and was left out; add one, and import again");
            continue;
        }
        note_clean_session(block, &routes, &mut notes);
        limits::note(block, &conf.broker, &routes, &mut notes);
        let name = unique_name(written, &mut taken);
        let (local, remote) = (format!("{name}-local"), format!("{name}-remote"));
        let default_id = format!("{}.{written}", settings.hostname);
        let mut writer = SessionTranslator {
            block,
            broker: &conf.broker,
            files,
            client_id: block.options.text("remote_clientid").unwrap_or(&default_id),
            routes: &routes,
            echo_may_loop: two_way > 1 && is_two_way(&routes),
            place: settings.secrets,
            secrets: &mut secrets,
            notes: &mut notes,
        };
        sessions.comment(&format!("{line}: connection {written}"));
        sessions.section(&local, |yaml| writer.local(yaml, &local, &listener));
        let mut has_no_local = false;
        sessions.section(&remote, |yaml| has_no_local = writer.remote(yaml, &remote));
        sessions.empty_line();
        for (number, route) in (1..).zip(&routes) {
            let direction = match route.direction {
                TopicDirection::Out => "out",
                TopicDirection::In => "in",
                TopicDirection::Both => "both",
            };
            if id.is_some() || number > 1 {
                all_routes.empty_line();
            }
            route.write(
                &mut all_routes,
                &format!("{name}-{direction}-{number}"),
                &local,
                &remote,
                has_no_local,
                &outgoing,
            );
        }
        has_events |=
            writer.state_route(&mut all_routes, &format!("{name}-state"), (&local, &remote));
        connections.push(line.to_string());
        id.get_or_insert(name);
    }
    if has_events {
        sessions.field(EVENTS, r#"{ url: "bridge://events" }"#);
        sessions.empty_line();
    }
    let notes = notes.finish();
    let mut yaml = YamlWriter::default();
    yaml.comment(&format!(
        "Written by `mqtt-bridge import` from {}.",
        main.display()
    ));
    yaml.comment("Remove the connections from Mosquitto before you start this bridge: it uses the same client ids.");
    for note in &notes {
        yaml.comment("");
        yaml.comment(&note.to_string());
    }
    yaml.empty_line();
    yaml::head(
        &mut yaml,
        id.as_deref().unwrap_or("bridge"),
        settings.data_dir,
        None,
    );
    yaml.section("sessions", |yaml| yaml.append(&sessions));
    yaml.section("routes", |yaml| yaml.append(&all_routes));
    Ok(Translation {
        yaml: yaml.finish(),
        secrets,
        notes,
        connections,
    })
}

/// With a clean local session, Mosquitto queues nothing while the remote broker is away.
fn note_clean_session(
    block: &ConnectionBlock,
    routes: &[ImportedRoute<'_>],
    notes: &mut ImportNotes,
) {
    let options = &block.options;
    let name = if options.get("local_cleansession").is_some() {
        "local_cleansession"
    } else {
        "cleansession"
    };
    if let Some(option) = options.enabled(name, notes)
        && routes.iter().any(ImportedRoute::sends_acknowledged)
    {
        let text = format!(
            "with `{name} true`, Mosquitto drops all messages while the remote broker is unavailable; the bridge \
             keeps those of QoS 1 and 2, and sends them later; if old ones do harm, set `queue.max_age` at the bindings"
        );
        notes.differs(&option.line, text);
    }
}

/// A valid name that no other connection has, also not as the name of a variable.
fn unique_name(written: &str, taken: &mut BTreeSet<String>) -> String {
    let allowed = |c: char| {
        if c.is_ascii_alphanumeric() {
            c.to_ascii_lowercase()
        } else {
            '-'
        }
    };
    let base: String = written.chars().take(MAX_NAME).map(allowed).collect();
    let mut name = match base.trim_matches('-') {
        "" => "bridge".to_owned(),
        base if base.starts_with(|c: char| c.is_ascii_digit()) => format!("bridge-{base}"),
        base => base.to_owned(),
    };
    if taken.contains(&name) {
        let mut numbered = (taken.len() + 1..usize::MAX).map(|number| format!("{name}-{number}"));
        name = numbered
            .find(|other| !taken.contains(other))
            .unwrap_or_default();
    }
    taken.insert(name.clone());
    name
}
