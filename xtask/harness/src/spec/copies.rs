//! The parts of the book that repeat other files. They are copies, so that a page can be read as
//! plain Markdown.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use xtask::step::root;

/// The fenced block after a line `<!-- copy of PATH -->` has the text of that file.
const MARKER: &str = "<!-- copy of ";
/// Each decision record has a line that begins with this, and ends with a link into the book.
const HISTORY: &str = "> History: this record is not kept up to date. The present design is in ";
/// The links into the book begin with `../src/`, as in a record.
const DECISIONS: &str = "# Decision records

The records in the folder `docs/adr` are history. Each says what we decided at one time, with the measurements and the alternatives, and is not kept up to date.
To learn how the bridge works now, follow the link beside a record, or read [Inside the bridge](../src/internals.md).

| record | the present design |
|---|---|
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

/// The list of the decision records, from the title and the line [`HISTORY`] of each. The built book
/// does not have their files, so only the list beside it `has_links` to them.
fn decisions(has_links: bool) -> Result<String> {
    let mut page = DECISIONS.to_owned();
    for path in markdown_files("docs/adr")? {
        let text = read(&path)?;
        let line = |start: &str| {
            let line = text.lines().find_map(|line| line.strip_prefix(start));
            line.with_context(|| format!("{} needs a line `{start}…`", path.display()))
        };
        let (title, design) = (line("# ")?, line(HISTORY)?.trim_end_matches('.'));
        let file = path.file_name().unwrap_or_default().display();
        if has_links {
            writeln!(page, "| [{title}](adr/{file}) | {design} |")?;
        } else {
            writeln!(page, "| {title} | {design} |")?;
        }
    }
    Ok(page.replace("](../src/", if has_links { "](src/" } else { "](" }))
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
