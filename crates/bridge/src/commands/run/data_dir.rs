//! Warns if the journal is in a folder that does not outlive the machine or the container. `check` cannot do
//! this, because it often runs on another machine.

use std::path::Path;

use tracing::warn;

// The values of `f_type`, see statfs(2).
const TMPFS: u32 = 0x0102_1994;
const RAMFS: u32 = 0x8584_58f6;
const OVERLAY: u32 = 0x794c_7630;

/// Docker and Podman make these files in a container.
const CONTAINER_FILES: [&str; 2] = ["/.dockerenv", "/run/.containerenv"];
/// Kubernetes and Amazon ECS set these variables in a container.
const CONTAINER_VARIABLES: [&str; 2] = ["KUBERNETES_SERVICE_HOST", "ECS_CONTAINER_METADATA_URI_V4"];

/// Logs a warning if the waiting messages in `folder` can vanish.
pub(super) fn warn_if_temporary(folder: &Path) {
    let Ok(system) = rustix::fs::statfs(folder) else {
        return;
    };
    // The width and the sign of `f_type` depend on the platform.
    let kind = u32::try_from(i128::from(system.f_type) & i128::from(u32::MAX)).unwrap_or_default();
    let is_container = CONTAINER_FILES.iter().any(|file| Path::new(file).exists())
        || CONTAINER_VARIABLES
            .iter()
            .any(|name| std::env::var_os(name).is_some());
    if let Some(warning) = warning(kind, is_container) {
        warn!(event = "data_dir_temporary", data_dir = %folder.display(), "{warning}");
    }
}

/// Outside of a container an overlay can last: many gateways have one as their root.
const fn warning(file_system: u32, is_container: bool) -> Option<&'static str> {
    match file_system {
        TMPFS | RAMFS => Some(
            "`data_dir` is in memory, so waiting messages and dead letters do not outlive a reboot or the container; choose a folder on a disk",
        ),
        OVERLAY if is_container => Some(
            "`data_dir` is not on a volume, so waiting messages and dead letters do not outlive this container; mount a volume there",
        ),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_memory_and_the_overlay_of_a_container_get_a_warning() {
        const EXT4: u32 = 0xef53;
        for (file_system, is_container, remedy) in [
            (TMPFS, false, Some("choose a folder on a disk")),
            (RAMFS, true, Some("choose a folder on a disk")),
            (OVERLAY, true, Some("mount a volume there")),
            (OVERLAY, false, None),
            (EXT4, true, None),
        ] {
            let found = warning(file_system, is_container).and_then(|it| it.rsplit("; ").next());
            assert_eq!(found, remedy, "{file_system:#x} {is_container}");
        }
    }
}
