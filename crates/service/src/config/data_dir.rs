//! Checks that `data_dir` is a folder that the bridge can write to, or can become one, and that it is on a disk.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use bridge_config::Cursor;
use bridge_config::file::ReadFileError;
use bridge_config::types::FilePath;
use rustix::fs::{Access, access};

/// The packages and the image create this folder, for a user that seldom runs `check`.
const PACKAGED: &str = "/var/lib/mqtt-bridge";
/// The same folder in installations and containers from 0.2.0 and earlier.
const OLD_PACKAGED: &str = "/var/lib/bridge";

/// What keeps the bridge from using a folder.
enum FolderProblem {
    /// The folder cannot exist, whoever runs the bridge.
    Impossible(String),
    /// The bridge may run as another user, or with other mounts.
    NotWritable(std::io::Error),
}

/// Without a journal the bridge can start without the folder, so no problem is an error then.
pub(super) fn check(field: &Cursor<'_>, folder: &FilePath, has_journal: bool) {
    let shown = field.shown();
    if field.peek().starts_with(['~', '$']) {
        field.warn(
            "`~` and `$NAME` are not replaced here: this is a folder beside the configuration file",
            "write the whole path, or use `${HOME}`",
        );
    }
    // In `check <(…)`, a relative path has no folder to begin at.
    if folder.0.starts_with("/dev/fd") || folder.0.starts_with("/proc/self/fd") {
        return;
    }
    let is_packaged = folder.0.starts_with(PACKAGED) || folder.0.starts_with(OLD_PACKAGED);
    match folder.inspect(problem) {
        Ok(Some(FolderProblem::Impossible(why))) => {
            let remedy = format!("name a folder on a disk, for example {PACKAGED}");
            if has_journal {
                field.error(format_args!("`{shown}` {why}"), &remedy);
            } else {
                field.warn(format_args!("`{shown}` {why}"), &remedy);
            }
        }
        Ok(Some(FolderProblem::NotWritable(why))) if !is_packaged => field.warn(
            format_args!("this user cannot create `{shown}` or write to it: {why}"),
            "create the folder on a writable disk, and give it to the user that runs the bridge",
        ),
        Ok(_) | Err(ReadFileError::Withheld) => {}
        Err(why) => field.warn(
            format_args!("`{shown}` {why}"),
            "check its disk or its mount",
        ),
    }
}

/// Whether the folder is in memory. Such a folder loses all waiting messages at a reboot, so the file has to
/// accept it (I43).
pub(super) fn check_in_memory(field: &Cursor<'_>, folder: &FilePath, is_accepted: bool) -> bool {
    let in_memory = matches!(folder.inspect(is_in_memory), Ok(true));
    if in_memory && !is_accepted {
        field.must_choose(
            format_args!(
                "`{}` is in memory (tmpfs), so waiting messages and dead letters would not outlive a reboot",
                field.shown()
            ),
            "name a folder on a disk, or accept that with `allow_temporary_data_dir: true`",
        );
    }
    in_memory
}

/// Whether the folder, or else the nearest one above it that exists, is on a tmpfs or a ramfs.
fn is_in_memory(folder: &Path) -> bool {
    // The values of `f_type`, see statfs(2). Its width and its sign depend on the platform.
    const IN_MEMORY: [i128; 2] = [0x0102_1994, 0x8584_58f6];
    // `/dev` is such a file system, but in `check <(…)` a relative path only seems to be there.
    if folder.starts_with("/dev/fd") {
        return false;
    }
    let mut paths = folder.ancestors().map(|path| Path::new(".").join(path));
    let system = paths.find_map(|path| rustix::fs::statfs(&path).ok());
    system.is_some_and(|it| IN_MEMORY.contains(&(i128::from(it.f_type) & i128::from(u32::MAX))))
}

/// Judges the folder, or else the nearest path above it that exists.
fn problem(folder: &Path) -> Option<FolderProblem> {
    let impossible = |why: &str| Some(FolderProblem::Impossible(why.to_owned()));
    for path in folder.ancestors() {
        let is_relative_start = path.as_os_str().is_empty();
        let path = if is_relative_start {
            Path::new(".")
        } else {
            path
        };
        return match fs::metadata(path) {
            Ok(found) if !found.is_dir() => impossible("is a file, not a folder"),
            Ok(_) if is_of_the_kernel(path) => {
                impossible("cannot exist: it is in a file system of the kernel")
            }
            Ok(_) => access(path, Access::WRITE_OK | Access::EXEC_OK)
                .err()
                .map(|why| FolderProblem::NotWritable(why.into())),
            Err(why) => match why.kind() {
                ErrorKind::NotFound if path.is_symlink() => {
                    impossible("cannot be created: a link in its path leads nowhere")
                }
                ErrorKind::NotFound => continue,
                ErrorKind::NotADirectory => {
                    impossible("cannot exist: a part of its path is a file")
                }
                ErrorKind::InvalidFilename => impossible("cannot exist: its name is too long"),
                _ if why.raw_os_error() == Some(rustix::io::Errno::LOOP.raw_os_error()) => {
                    impossible("cannot exist: the links in its path form a loop")
                }
                _ => Some(FolderProblem::NotWritable(why)),
            },
        };
    }
    None
}

/// Even root cannot create a folder in these, although `access` says so.
fn is_of_the_kernel(path: &Path) -> bool {
    fs::canonicalize(path).is_ok_and(|path| path.starts_with("/proc") || path.starts_with("/sys"))
}
