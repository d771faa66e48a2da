//! Replaces a file atomically. Other users can read neither the files nor the folders.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::Path;

/// Creates `folder` and its parents, if they are missing.
///
/// # Errors
/// The error of the operating system.
pub fn create_folder(folder: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o750).create(folder)
}

/// Gives the file at `path` this content, durably. After a power cut, it has the old content or the
/// new one. The content is first written to `<path>.new`, so only one caller at a time may write.
///
/// # Errors
/// The error of the operating system. The file then has the old content or the new one.
pub fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut new = path.as_os_str().to_owned();
    new.push(".new");
    let mut options = File::options();
    options.write(true).create(true).truncate(true).mode(0o640);
    let mut file = options.open(&new)?;
    file.write_all(content)?;
    file.sync_all()?;
    fs::rename(&new, path)?;
    let folder = path.parent().filter(|it| !it.as_os_str().is_empty());
    File::open(folder.unwrap_or(Path::new(".")))?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_write_leaves_the_old_content() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.b");
        replace(&path, b"long").unwrap();
        replace(&path, b"1").unwrap();
        assert_eq!(folder.path().read_dir().unwrap().count(), 1);
        fs::create_dir(folder.path().join("a.b.new")).unwrap();
        assert!(replace(&path, b"2").is_err());
        assert_eq!(fs::read(&path).unwrap(), b"1");
    }
}
