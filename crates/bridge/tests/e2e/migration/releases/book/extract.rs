//! Writes `book.txt`: the examples of a book, each with its result in the release.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs};

use super::{Example, HEADING, ID, Reader, SECRET, check};

/// A file for the examples that show only some settings. Each comment is a place for them.
const FRAME: &str = "bridge: { id: plant-7 }
data_dir: data
#top
sessions:
  #sessions
  plant:
    url: mqtt://localhost
    client_id: plant-7
    #source
  uplink:
    url: mqtts://cloud.example.com
    client_id: plant-7
    #destination
routes:
  telemetry:
    from: { session: plant, topics: ['sensors/#'] }
    #route
    bindings:
      cloud:
        session: uplink
        #binding
";
/// The texts of the book that stand for something in the folder of a [`Reader`].
const REPLACEMENTS: [(&str, &str); 9] = [
    (" 21.5 ", r#" '{"temperature":21.5}' "#),
    ("sudo -u mqtt-bridge ", ""),
    ("sudo ", ""),
    ("/etc/mqtt-bridge/", ""),
    ("/var/lib/mqtt-bridge", "data"),
    ("--data-dir bridge-data", "--data-dir data"),
    ("--data-dir copy", "--data-dir data"),
    ("http://127.0.0.1:8080/api/v1", "$API"),
    ("curl -H", "curl --fail -H"),
];

/// Writes the examples of the book to `file`. `BOOK_ROOT` may name a checkout of the release.
pub(in super::super) async fn keep(file: &Path) {
    let here = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let root = env::var_os("BOOK_ROOT").map_or(here, PathBuf::from);
    let mut pages = texts(&root, "docs/src", "md");
    // A checkout of 0.3.0 has these pages in `docs/src`.
    if root.join("docs/dev").is_dir() {
        pages.extend(texts(&root, "docs/dev", "md"));
    }
    let readme = fs::read_to_string(root.join("README.md")).unwrap();
    pages.push(("README.md".to_owned(), readme));

    let mut book = Vec::new();
    let mut files = Vec::new();
    for folder in ["config", "config/devices", "config/compose/bridge"] {
        files.extend(texts(&root, folder, "yaml"));
    }
    for (page, text) in &pages {
        let yaml = blocks(text, "yaml").into_iter();
        files.extend(yaml.map(|block| (page.clone(), block)));
        if text.contains("customers.csv") {
            let table = blocks(text, "csv").concat();
            book.push(example("table", "customers.csv", 0, &table));
        }
    }
    book.retain(|table| !table.text.is_empty());

    let mut seen = BTreeSet::new();
    for (origin, text) in files {
        let text = with_own_secrets(&without_comments(&text));
        if !seen.insert(text.clone()) {
            continue;
        }
        match accepted_file(&text, &book).await {
            Some(text) => book.push(example("file", &origin, 0, &text)),
            None => println!("left out from {origin}: {:?}", text.lines().next()),
        }
    }
    let reader = Reader::start().await;
    for (page, text) in &pages {
        for script in scripts(text) {
            if seen.insert(script.clone()) {
                let output = reader.run(&script).await;
                if output.code != 0 {
                    println!("{script}\n{}", output.all());
                }
                book.push(example("command", page, output.code, &script));
            }
        }
    }

    let mut text =
        "The examples of the book of this release. `cargo xtask release` has written them."
            .to_owned();
    for it in book {
        let heading = format!("{HEADING}{} {} {}", it.kind, it.origin, it.status);
        write!(text, "\n{heading}\n{}", it.text).unwrap();
    }
    fs::write(file, text + "\n").unwrap();
}

fn example(kind: &str, origin: &str, status: i32, text: &str) -> Example {
    Example {
        kind: kind.to_owned(),
        origin: origin.to_owned(),
        status,
        text: text.trim_end().to_owned(),
    }
}

/// The path and the text of each file with this extension in a folder, sorted.
fn texts(root: &Path, folder: &str, extension: &str) -> Vec<(String, String)> {
    let mut all = Vec::new();
    for entry in root.join(folder).read_dir().unwrap().map(Result::unwrap) {
        if entry.path().extension().is_some_and(|it| it == extension) {
            let name = format!("{folder}/{}", entry.file_name().display());
            all.push((name, fs::read_to_string(entry.path()).unwrap()));
        }
    }
    all.sort();
    all
}

/// The fenced blocks of a language, without the indentation of their fences.
fn blocks(page: &str, language: &str) -> Vec<String> {
    let (mut lines, mut blocks) = (page.lines(), Vec::new());
    while let Some(line) = lines.next() {
        if let Some(indent) = line.strip_suffix(&format!("```{language}")) {
            let block = lines.by_ref().take_while(|it| it.trim() != "```");
            let block = block.flat_map(|it| [it.strip_prefix(indent).unwrap_or(it), "\n"]);
            blocks.push(block.collect());
        }
    }
    blocks
}

fn without_comments(yaml: &str) -> String {
    let has_content = |line: &&str| !line.trim().is_empty() && !line.trim().starts_with('#');
    let lines = yaml.lines().filter(has_content);
    lines.flat_map(|line| [line, "\n"]).collect()
}

/// Names [`SECRET`] in place of each file with a password or a token.
fn with_own_secrets(yaml: &str) -> String {
    let mut own = yaml.to_owned();
    for field in ["password_file: ", "token_file: ", "client_secret_file: "] {
        for rest in yaml.split(field).skip(1) {
            let path = rest.split([' ', ',', '\n']).next().unwrap();
            own = own.replace(&format!("{field}{path}"), &format!("{field}{SECRET}"));
        }
    }
    own
}

/// `text`, or else [`FRAME`] with `text` in the first place where the release accepts it.
async fn accepted_file(text: &str, book: &[Example]) -> Option<String> {
    let mut candidates = vec![text.to_owned()];
    for place in FRAME.lines().filter(|it| it.trim().starts_with('#')) {
        let indent = place.split('#').next().unwrap();
        let part: String = text.lines().flat_map(|it| [indent, it, "\n"]).collect();
        let mut file = FRAME.replace(&format!("{place}\n"), &part);
        if place.ends_with("#sessions") {
            let name = text.split(':').next().unwrap();
            file = file.replace("session: uplink", &format!("session: {name}"));
        }
        candidates.push(without_comments(&file));
    }
    for file in candidates {
        if check(&file, book).await.code == 0 {
            return Some(file);
        }
    }
    None
}

/// The calls of the program and of its API on a page. Those that name another server or an absolute path, and
/// those that run in the background, are left out.
fn scripts(page: &str) -> Vec<String> {
    let mut lines = Vec::new();
    for (language, prompt) in [("sh", ""), ("console", "$ ")] {
        // The next line continues a call, or uses the id that a call has found.
        let block = blocks(page, language).concat().replace("\\\n", "");
        let block = block.replace(")\napi ", "); api ");
        let commands = block.lines().filter_map(|it| it.strip_prefix(prompt));
        lines.extend(commands.map(str::to_owned));
    }
    let quoted = page
        .split('`')
        .filter(|it| it.starts_with("mqtt-bridge init --recipe "));
    lines.extend(quoted.filter(|it| !it.contains("NAME")).map(str::to_owned));

    let mut scripts = Vec::new();
    for line in lines {
        let line = line.split(" #").next().unwrap();
        let mut script = line.trim_end_matches([' ', '&']).to_owned();
        for (shown, own) in REPLACEMENTS {
            script = script.replace(shown, own);
        }
        if let Some(id) = script
            .split(' ')
            .find(|it| it.starts_with("telemetry~cloud~"))
        {
            script = script.replace(id, ID);
        }
        let is_call = ["mqtt-bridge ", "api ", "id=$(api ", "curl --fail "];
        let is_call = is_call.iter().any(|it| script.starts_with(it));
        if is_call && !["://", " /", " & "].iter().any(|it| script.contains(it)) {
            scripts.push(script);
        }
    }
    scripts
}
