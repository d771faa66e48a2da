//! The parts of the book that repeat other files. They are copies, so that a page can be read as
//! plain Markdown.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use xtask::step::root;

/// The fenced block after a line `<!-- copy of PATH -->` has the text of that file.
const MARKER: &str = "<!-- copy of ";
const DECISIONS: &str = "# Decisions

Each decision is a file in the folder `docs/adr` of the repository, and says why the bridge is built as it is.
";
const IN_FORCE: &str = "
## In force

If a later decision has replaced a part of one, read both.
";
const SUPERSEDED: &str = "
## Superseded

These no longer describe the bridge. They stay because they have measurements and reasons that later decisions rely on.
";

/// Each page as it should be.
pub(super) fn pages() -> Result<Vec<(PathBuf, String)>> {
    let page = |path: PathBuf| {
        let text = if path.ends_with("decisions.md") {
            decisions(false)?
        } else {
            with_copies(&read(&path)?).with_context(|| format!("in {}", path.display()))?
        };
        Ok((path, text))
    };
    let index = Ok((root().join("docs/README.md"), decisions(true)?));
    let book = markdown_files("docs/src")?.into_iter().map(page);
    book.chain([index]).collect()
}

fn with_copies(page: &str) -> Result<String> {
    let mut parts = page.split(MARKER);
    let mut result = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (path, fence, rest) = split(part).context("a fenced block has to follow the marker")?;
        let text = read(&root().join(path))?;
        write!(result, "{MARKER}{path} -->\n{fence}\n{text}```\n{rest}")?;
    }
    Ok(result)
}

/// The path, the opening fence, and the text after the block.
fn split(part: &str) -> Option<(&str, &str, &str)> {
    let (path, rest) = part.split_once(" -->\n")?;
    let (fence, rest) = rest.split_once('\n')?;
    let (_, rest) = rest.split_once("```\n")?;
    fence.starts_with("```").then_some((path, fence, rest))
}

/// The list of the decisions, from the title and the line `Superseded …` of each. The built book does not
/// have their files, so only the list beside it `has_links`.
fn decisions(has_links: bool) -> Result<String> {
    let header = "\n| decision | superseded |\n|---|---|\n";
    let [mut in_force, mut replaced] = [IN_FORCE, SUPERSEDED].map(|it| format!("{it}{header}"));
    for path in markdown_files("docs/adr")? {
        let text = read(&path)?;
        let line = |start| text.lines().find_map(|line| line.strip_prefix(start));
        let title = line("# ").with_context(|| format!("{} has no title", path.display()))?;
        let superseded = line("**Superseded ").and_then(|rest| rest.split("**").next());
        let superseded = superseded.unwrap_or_default().trim_end_matches('.');
        let table = if superseded.starts_with("by") {
            &mut replaced
        } else {
            &mut in_force
        };
        let file = path.file_name().unwrap_or_default().display();
        if has_links {
            writeln!(table, "| [{title}](adr/{file}) | {superseded} |")?;
        } else {
            writeln!(table, "| {title} | {superseded} |")?;
        }
    }
    let index = if has_links {
        "[The book](src/SUMMARY.md) is in the folder `src`."
    } else {
        "`docs/README.md` has this list with links."
    };
    Ok(format!("{DECISIONS}{index}\n{in_force}{replaced}"))
}

fn markdown_files(folder: &str) -> Result<Vec<PathBuf>> {
    let entries = root().join(folder).read_dir()?;
    let mut paths = entries
        .map(|entry| Ok(entry?.path()))
        .collect::<Result<Vec<_>>>()?;
    paths.retain(|path| path.extension().is_some_and(|it| it == "md"));
    paths.sort();
    Ok(paths)
}

fn read(path: &Path) -> Result<String> {
    fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_book_has_the_present_recipes_and_decisions_as_plain_markdown() {
        for (path, text) in pages().unwrap() {
            let is_current = read(&path).unwrap() == text;
            assert!(
                is_current,
                "{path:?} is out of date: run `cargo xtask spec`"
            );
            assert!(!text.contains("{{#"), "only mdBook can show {path:?}");
        }
    }
}
