//! The parts of the book that repeat other files. They are copies, so that a page can be read as
//! plain Markdown.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};

use xtask::step::root;

/// The fenced block after a line `<!-- copy of PATH -->` has the text of that file.
const MARKER: &str = "<!-- copy of ";

/// Each page as it should be.
pub(super) fn pages() -> Result<Vec<(PathBuf, String)>> {
    let page = |path: PathBuf| {
        let text = with_copies(&read(&path)?).with_context(|| format!("in {}", path.display()))?;
        Ok((path, text))
    };
    let mut paths = markdown_files("docs/src")?;
    paths.extend(markdown_files("docs/dev")?);
    paths.into_iter().map(page).collect()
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
    fn the_book_has_the_present_recipes_as_plain_markdown() {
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
