//! The section `tables`: the files that expressions read with `lookup`.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use bridge_config::{Cursor, Schema};
use bridge_core::MemoryBudget;
use bridge_steps::{Table, TableSettings, Tables};

/// The tables of a configuration. The default has none.
#[derive(Debug, Clone, Default)]
pub struct LoadedTables {
    pub(crate) content: Tables,
    /// They are watched like the configuration file.
    pub(crate) files: TableFiles,
}

/// Changes whenever a file is written or replaced: its inode, its size, and when it was written. `None`
/// for a file that does not exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FileVersion(Option<(u64, u64, Option<SystemTime>)>);

/// The files of the tables, each as it was just before it was read.
pub(crate) type TableFiles = BTreeMap<PathBuf, FileVersion>;

impl FileVersion {
    pub(crate) fn of(path: &Path) -> Self {
        let file = fs::metadata(path).ok();
        Self(file.map(|it| (it.ino(), it.len(), it.modified().ok())))
    }
}

/// Reads all tables. One with an error is empty, so that the steps that name it have no further errors.
pub(super) fn read(section: &Cursor<'_>, budget: MemoryBudget) -> LoadedTables {
    let (mut left, mut files) = (budget.tables(), TableFiles::new());
    let mut read = |section: &Cursor<'_>| {
        let settings: TableSettings = section.parse()?;
        if let Ok(version) = settings.file.inspect(FileVersion::of) {
            files.insert(settings.file.0.clone(), version);
        }
        let table = Table::read(&settings, left).map_err(|error| {
            let field = section.at(error.field.unwrap_or("file"));
            // The place in the configuration does not name the file.
            let name = settings.file.0.file_name().unwrap_or_default().display();
            field.error(format!("{name}: {}", error.message), &error.remedy);
        });
        table
            .inspect(|table| left = left.saturating_sub(table.bytes()))
            .ok()
    };
    let sections = section.sections("table", &Schema::of::<TableSettings>());
    let tables = (sections.into_iter())
        .map(|(name, section)| (name.to_string(), read(&section).unwrap_or_default()));
    let content = tables.collect();
    LoadedTables { content, files }
}
