//! Checks that no files of a crate import each other in a circle, nor the folders at its top.
//!
//! It reads the paths that begin with `crate::` or `super::`. A name that `lib.rs` exports counts
//! for the module that has it. Tests may import anything.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use crate::step::root;

/// For each module, the modules that it imports.
type Imports = BTreeMap<String, BTreeSet<String>>;

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> {
    folder.read_dir().unwrap().map(|it| it.unwrap().path())
}

fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// The code of a file, without comments and tests.
fn code(path: &Path) -> String {
    let text = fs::read_to_string(path).unwrap();
    let text = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
    let lines = text.lines().filter(|it| !it.trim().starts_with("//"));
    lines.collect::<Vec<_>>().join("\n")
}

/// The first name of each path at the beginning of `text`: `{a::{b, c}, d}` has `a` and `d`.
fn first_names(text: &str) -> Vec<String> {
    let word = |text: &str| text.trim().chars().take_while(|c| is_word(*c)).collect();
    let Some(list) = text.strip_prefix('{') else {
        return vec![word(text)];
    };
    let (mut names, mut depth) = (vec![word(list)], 0);
    for (at, c) in list.char_indices() {
        match c {
            '{' => depth += 1,
            '}' if depth == 0 => break,
            '}' => depth -= 1,
            ',' if depth == 0 => names.push(word(&list[at + 1..])),
            _ => {}
        }
    }
    names
}

/// Adds the names that `path` takes from the top of its crate, which is `depth` levels above it.
fn add_names(path: &Path, depth: usize, names: &mut BTreeSet<String>) {
    if path.file_stem().is_some_and(|name| name == "tests") {
        return;
    }
    if path.is_dir() {
        entries(path).for_each(|below| add_names(&below, depth + 1, names));
    } else if path.extension().is_some_and(|it| it == "rs") {
        let code = code(path);
        for start in ["crate::".to_owned(), "super::".repeat(depth)] {
            let paths = code.match_indices(&start).map(|(at, _)| at + start.len());
            names.extend(paths.flat_map(|at| first_names(&code[at..])));
        }
    }
}

fn imports(src: &Path) -> Imports {
    let mut all = Imports::new();
    for path in entries(src) {
        let module = path.file_stem().unwrap().to_str().unwrap().to_owned();
        add_names(&path, 1, all.entry(module).or_default());
    }
    all.retain(|module, _| !["lib", "main", "bin", "testing"].contains(&module.as_str()));
    let mut owners: BTreeMap<_, _> = all.keys().map(|it| (it.clone(), it.clone())).collect();
    let library = Some(src.join("lib.rs")).filter(|it| it.exists());
    let library = format!("\n{}", library.map(|it| code(&it)).unwrap_or_default());
    for export in library
        .replace("\npub use ", "\nuse ")
        .split("\nuse ")
        .skip(1)
    {
        let statement = export.split(';').next().unwrap();
        let mut words = statement.split(|c| !is_word(c)).filter(|it| *it != "self");
        if let Some(module) = words
            .find(|it| !it.is_empty())
            .filter(|it| all.contains_key(*it))
        {
            for name in words.filter(|it| !it.is_empty()) {
                owners.entry(name.to_owned()).or_insert(module.to_owned());
            }
        }
    }
    for (module, names) in &mut all {
        let modules = names.iter().filter_map(|name| owners.get(name));
        *names = modules.filter(|it| *it != module).cloned().collect();
    }
    all
}

/// The paths in a `use` statement: `a::{b, c::d}` has `a::b` and `a::c::d`.
fn paths_in(tree: &str) -> Vec<String> {
    let (mut paths, mut prefixes, mut path) = (Vec::new(), Vec::new(), String::new());
    for c in tree.chars().chain([',']).filter(|c| !c.is_whitespace()) {
        match c {
            '{' => prefixes.push(std::mem::take(&mut path)),
            ',' | '}' => {
                paths.push(prefixes.concat() + &std::mem::take(&mut path));
                prefixes.pop_if(|_| c == '}');
            }
            _ => path.push(c),
        }
    }
    paths
}

/// Adds the code of each file below `path`, under the path of its module.
fn add_files(path: &Path, parent: &str, files: &mut BTreeMap<String, String>) {
    let module = format!("{parent}{}::", path.file_stem().unwrap().to_str().unwrap());
    if path.is_dir() {
        entries(path).for_each(|below| add_files(&below, &module, files));
    } else if path.extension().is_some_and(|it| it == "rs") && !module.contains("tests::") {
        files.insert(module, code(path));
    }
}

/// The imports between files. A file and the files in its folder are one unit, so they may use each other.
fn file_imports(src: &Path) -> Imports {
    let mut files = BTreeMap::new();
    entries(src).for_each(|path| add_files(&path, "crate::", &mut files));
    let imported_by = |module: &String, code: &str| {
        let statements = code.split("use ").skip(1);
        let paths = statements.flat_map(|it| paths_in(it.split(';').next().unwrap()));
        let targets = paths.filter_map(|path| {
            let ups = path.matches("super::").count();
            let path = match module.rmatch_indices("::").nth(ups).filter(|_| ups > 0) {
                Some((end, _)) => format!("{}::{}::", &module[..end], path.replace("super::", "")),
                None => format!("{path}::"),
            };
            files.keys().rfind(|file| path.starts_with(*file)).cloned()
        });
        let others = targets.filter(|it| !it.starts_with(module) && !module.starts_with(it));
        others.collect()
    };
    let all = files.iter();
    all.map(|(module, code)| (module.clone(), imported_by(module, code)))
        .collect()
}

/// The modules that are in a circle, or between two circles, with their imports.
fn circles(mut imports: Imports) -> Imports {
    loop {
        let before = imports.clone();
        imports.retain(|module, imported| {
            imported.retain(|it| before.contains_key(it));
            !imported.is_empty() && before.values().any(|it| it.contains(module))
        });
        if imports == before {
            return imports;
        }
    }
}

fn add_sources(folder: &Path, sources: &mut Vec<PathBuf>) {
    if folder.join("src").is_dir() {
        sources.push(folder.join("src"));
    } else if folder.is_dir() {
        entries(folder).for_each(|below| add_sources(&below, sources));
    }
}

#[test]
fn no_crate_has_an_import_circle() {
    let mut sources = vec![root().join("xtask/src"), root().join("xtask/harness/src")];
    add_sources(&root().join("crates"), &mut sources);
    assert!(sources.len() > 20, "found only {sources:?}");
    let found = sources.iter();
    let found =
        found.flat_map(|src| [imports(src), file_imports(src)].map(|it| (src, circles(it))));
    let found: Vec<_> = found.filter(|(_, it)| !it.is_empty()).collect();
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
fn a_circle_is_found_through_a_folder_and_an_exported_name() {
    let src = tempfile::tempdir().unwrap();
    fs::create_dir(src.path().join("a")).unwrap();
    for (file, text) in [
        ("lib.rs", "pub use a::{First, Second};"),
        ("a/inner.rs", "use super::super::b::Third;"),
        ("b.rs", "use crate::{c::{X, Y}, Second};"),
        ("c.rs", "// crate::b\n"),
    ] {
        fs::write(src.path().join(file), text).unwrap();
    }
    let found = circles(imports(src.path()));
    assert_eq!(found.keys().collect::<Vec<_>>(), ["a", "b"]);
}

#[test]
fn a_circle_is_found_between_files_in_folders() {
    let src = tempfile::tempdir().unwrap();
    fs::create_dir(src.path().join("a")).unwrap();
    for (file, text) in [
        ("a.rs", "use crate::a::one::First;"),
        ("a/one.rs", "use super::{Top, two::{Second, Third}};"),
        ("a/two.rs", "use crate::a::one;"),
    ] {
        fs::write(src.path().join(file), text).unwrap();
    }
    let found = circles(file_imports(src.path()));
    let found: Vec<_> = found.keys().collect();
    assert_eq!(found, ["crate::a::one::", "crate::a::two::"]);
}

#[test]
fn only_the_service_knows_the_plugins() {
    let folder = root().join("crates/plugins");
    let plugins =
        entries(&folder).map(|it| format!("\nbridge-{}", it.file_name().unwrap().display()));
    let plugins: Vec<_> = plugins.collect();
    let mut sources = Vec::new();
    add_sources(&root().join("crates"), &mut sources);
    for src in sources {
        let place = src.strip_prefix(root().join("crates")).unwrap();
        if ["plugins", "service", "testing"]
            .iter()
            .any(|it| place.starts_with(it))
        {
            continue;
        }
        let manifest = fs::read_to_string(src.with_file_name("Cargo.toml")).unwrap();
        let shipped = manifest.split("[dev-dependencies]").next().unwrap();
        let known = plugins.iter().find(|it| shipped.contains(*it));
        assert_eq!(known, None, "{}", place.display());
    }
}
