//! Tests of the rules for the sources: which code imports which, and which tests are in the gate.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use proc_macro2::{TokenStream, TokenTree};
use quote::ToTokens as _;
use syn::parse::{ParseStream, Parser};
use syn::visit::{self, Visit};
use syn::{Attribute, Ident, ItemFn, ItemMod, ItemUse, Token, UseTree};

use crate::step::root;
use crate::test::programs::rust_files;

/// For each module, the modules that it imports.
type Imports = BTreeMap<String, BTreeSet<String>>;

/// The names that follow `crate::` in a path.
type ItemPath = Vec<String>;

/// What the tests have to know of one file.
#[derive(Debug, Default)]
struct Source {
    /// The module in which the visitor is.
    module: ItemPath,
    /// The paths in `use`, and all others that begin with `crate` or `super`. Tests may import anything.
    paths: Vec<ItemPath>,
    /// The path behind each name that `use` brings in.
    used_names: BTreeMap<String, ItemPath>,
    tests_of_the_gate: Vec<String>,
    ignores: Vec<TokenStream>,
}

impl Source {
    fn add_path(&mut self, path: ItemPath) {
        if !self.module.iter().any(|it| it == "tests") {
            self.paths.push(path);
        }
    }

    fn add_use(&mut self, base: &[String], tree: &UseTree) {
        let (name, alias) = match tree {
            UseTree::Path(it) => return self.add_use(&follow(base.into(), &it.ident), &it.tree),
            UseTree::Group(it) => return it.items.iter().for_each(|it| self.add_use(base, it)),
            UseTree::Glob(_) => return self.add_path(base.into()),
            UseTree::Name(it) => (&it.ident, &it.ident),
            UseTree::Rename(it) => (&it.ident, &it.rename),
        };
        let path = follow(base.into(), name);
        self.used_names.insert(alias.to_string(), path.clone());
        self.add_path(path);
    }

    /// The arguments of macros and attributes have no fixed syntax, so this tries each position.
    fn scan(&mut self, input: ParseStream) -> syn::Result<()> {
        while !input.is_empty() {
            if input.peek(Token![crate]) || input.peek(Token![super]) {
                if let Ok(tree) = input.fork().parse() {
                    self.add_use(&self.module.clone(), &tree);
                }
                input.parse().iter().for_each(|it| self.visit_expr_path(it));
            } else if input.peek(Token![#]) && input.peek2(syn::token::Bracket) {
                let all = input.call(Attribute::parse_outer);
                all.iter().flatten().for_each(|it| self.visit_attribute(it));
            } else if let Some(text) = input.parse::<Option<syn::LitStr>>()? {
                text.parse().iter().for_each(|path| self.visit_path(path));
            } else if let TokenTree::Group(group) = input.parse()? {
                self.visit_token_stream(&group.stream());
            }
        }
        Ok(())
    }
}

impl Visit<'_> for Source {
    fn visit_item_mod(&mut self, item: &ItemMod) {
        self.module.push(item.ident.to_string());
        visit::visit_item_mod(self, item);
        self.module.pop();
    }

    fn visit_item_use(&mut self, item: &ItemUse) {
        self.add_use(&self.module.clone(), &item.tree);
    }

    fn visit_path(&mut self, path: &syn::Path) {
        let names = path.segments.iter().map(|it| &it.ident);
        if names.clone().any(|it| it == "crate" || it == "super") {
            self.add_path(names.fold(self.module.clone(), follow));
        }
        visit::visit_path(self, path);
    }

    fn visit_item_fn(&mut self, item: &ItemFn) {
        let names = item.attrs.iter().filter_map(|it| it.path().segments.last());
        let has = |name| names.clone().any(|it| it.ident == name);
        if has("test") && !has("ignore") {
            self.tests_of_the_gate.push(item.sig.ident.to_string());
        }
        visit::visit_item_fn(self, item);
    }

    /// `in_both_deployments!(NAME)` makes tests of the function that it names last.
    fn visit_macro(&mut self, call: &syn::Macro) {
        let name = call.path.segments.last();
        if name.is_some_and(|it| it.ident == "in_both_deployments") {
            let arguments = call.tokens.to_string();
            let function = arguments.split_whitespace().last();
            let in_the_gate = function.filter(|_| !arguments.contains("[ignore"));
            self.tests_of_the_gate.extend(in_the_gate.map(Into::into));
        }
        visit::visit_macro(self, call);
    }

    fn visit_attribute(&mut self, attribute: &Attribute) {
        if attribute.path().is_ident("ignore") {
            self.ignores.push(attribute.meta.to_token_stream());
        }
        visit::visit_attribute(self, attribute);
    }

    fn visit_token_stream(&mut self, tokens: &TokenStream) {
        // `syn` reports here what it could not parse in brackets, such as `#[$name]`.
        Parser::parse2(|input: ParseStream| self.scan(input), tokens.clone()).ok();
    }
}

/// Follows one name of a path.
fn follow(mut path: ItemPath, name: &Ident) -> ItemPath {
    match name.to_string().as_str() {
        "crate" => path.clear(),
        "super" => drop(path.pop()),
        "self" => {}
        name => path.push(name.to_owned()),
    }
    path
}

/// The files below `folder`, by the path of their module.
fn sources(folder: &Path) -> BTreeMap<ItemPath, Source> {
    let read = |file: PathBuf| {
        let place = file.strip_prefix(folder).unwrap().with_extension("");
        let mut source = Source::default();
        let names = place.iter().filter(|_| place != Path::new("lib"));
        source.module = names.map(|it| it.display().to_string()).collect();
        let code = syn::parse_file(&fs::read_to_string(&file).unwrap());
        source.visit_file(&code.unwrap_or_else(|error| panic!("{}: {error}", file.display())));
        (source.module.clone(), source)
    };
    rust_files(folder).unwrap().into_iter().map(read).collect()
}

/// The circles between the modules at the top of a crate, and those between its files. A file and the
/// files in its folder may use each other. A name that `lib.rs` exports counts for the module that has it.
fn import_circles(src: &Path) -> [Imports; 2] {
    let files = sources(src);
    let exported = |name| files.get([].as_slice())?.used_names.get(name);
    let file_of = |path: &[String]| files.keys().rfind(|file| path.starts_with(file));
    let (mut of_tops, mut of_files) = (Imports::new(), Imports::new());
    for (from, source) in &files {
        for path in &source.paths {
            let declared = file_of(path).filter(|it| !it.is_empty());
            let to = declared.or_else(|| file_of(exported(path.first()?)?));
            let Some(to) = to.filter(|to| !to.starts_with(from) && !from.starts_with(to)) else {
                continue;
            };
            let (file, top) = (from.join("::"), from[0].clone());
            if top != to[0] && !["main", "bin", "testing"].contains(&top.as_str()) {
                of_tops.entry(top).or_default().insert(to[0].clone());
            }
            of_files.entry(file).or_default().insert(to.join("::"));
        }
    }
    [of_tops, of_files].map(circles)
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

/// The folders `src` of the crates below `folder`.
fn src_folders(folder: &str) -> BTreeSet<PathBuf> {
    let files = rust_files(&root().join(folder)).unwrap();
    let roots = files.iter().filter_map(|file| file.parent());
    let roots = roots.filter(|it| it.ends_with("src") && it.with_file_name("Cargo.toml").exists());
    roots.map(Path::to_owned).collect()
}

#[test]
fn no_crate_has_an_import_circle() {
    let all = &src_folders("crates") | &src_folders("xtask");
    assert!(all.len() > 20, "found only {all:?}");
    for (src, found) in all.iter().map(|src| (src, import_circles(src))) {
        assert_eq!(found, [Imports::new(), Imports::new()], "{}", src.display());
    }
}

/// The modules in the two results of [`import_circles`] for a crate with these files.
fn circles_in(files: &[(&str, &str)]) -> [String; 2] {
    let src = tempfile::tempdir().unwrap();
    fs::create_dir(src.path().join("a")).unwrap();
    for (file, text) in files {
        fs::write(src.path().join(file), text).unwrap();
    }
    import_circles(src.path()).map(|it| it.into_keys().collect::<Vec<_>>().join(" "))
}

#[test]
fn a_circle_is_found_through_a_folder_and_an_exported_name() {
    let found = circles_in(&[
        ("lib.rs", "pub use a::{First, Other as Second};"),
        ("a.rs", ""),
        ("a/inner.rs", "use super::super::b::Third;"),
        ("b.rs", "use crate::{c::{X, Y}, Second};"),
        ("c.rs", "/// [`crate::b`]\nmod tests { use crate::b; }"),
    ]);
    assert_eq!(found, ["a b", ""]);
}

#[test]
fn a_circle_is_found_between_files_however_the_path_is_written() {
    for text in [
        "use crate::a::one;",
        "mod inner { use super::super::one::*; }",
        "type Alias = Vec<super::one::First>;",
        "call!(name = (crate::a::one::first::<u8>()));",
        "macro_rules! call { () => { use $crate::a::{one}; } }",
        "#[serde(with = \"super::one\")] struct Second;",
    ] {
        let found = circles_in(&[
            ("a.rs", "use crate::a::one::First;"),
            ("a/one.rs", "use super::{Top, two::{Second, Third}};"),
            ("a/two.rs", text),
        ]);
        assert_eq!(found, ["", "a::one a::two"], "{text}");
    }
}

#[test]
fn only_the_service_knows_the_plugins() {
    let plugins = root().join("crates/plugins").read_dir().unwrap();
    let plugins = plugins.map(|it| format!("\nbridge-{}", it.unwrap().file_name().display()));
    let plugins: Vec<_> = plugins.collect();
    for src in src_folders("crates") {
        let place = src.strip_prefix(root().join("crates")).unwrap();
        let may_know = ["plugins", "service", "testing"];
        if !may_know.iter().any(|it| place.starts_with(it)) {
            let manifest = fs::read_to_string(src.with_file_name("Cargo.toml")).unwrap();
            let shipped = manifest.split("[dev-dependencies]").next().unwrap();
            let known = plugins.iter().find(|it| shipped.contains(*it));
            assert_eq!(known, None, "{}", place.display());
        }
    }
}

#[test]
fn each_invariant_has_a_test_with_real_brokers_in_the_gate() {
    let files = sources(&root().join("crates/bridge/tests/e2e")).into_values();
    let tests: Vec<_> = files.flat_map(|it| it.tests_of_the_gate).collect();
    let page = fs::read_to_string(root().join("docs/dev/invariants.md")).unwrap();
    let numbers = page.split("**I").skip(1).map(|rest| &rest[..2]);
    let untested = numbers.filter(|it| !tests.iter().any(|name| name.contains(&format!("i{it}_"))));
    assert_eq!(untested.collect::<Vec<_>>(), [""; 0]);
}

/// An ignored test leaves the gate, so the reason has to say that this is meant.
#[test]
fn each_ignored_test_says_why_it_is_not_in_the_gate() {
    for (module, source) in sources(&root().join("crates")) {
        for text in source.ignores.iter().map(ToString::to_string) {
            let is_meant = text.contains("= \"long suite: ") || text.contains("= \"a tool: ");
            assert!(is_meant, "{}.rs: {text}", module.join("/"));
        }
    }
}
