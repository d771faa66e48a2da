//! Warns if the journal is in a folder that does not outlive its container. `check` cannot refuse that, because
//! it often runs in a container of its own.

use std::path::Path;

use tracing::warn;

/// The value of `f_type`, see statfs(2).
const OVERLAY: i128 = 0x794c_7630;

/// Docker and Podman make these files in a container.
const CONTAINER_FILES: [&str; 2] = ["/.dockerenv", "/run/.containerenv"];
/// Kubernetes and Amazon ECS set these variables in a container.
const CONTAINER_VARIABLES: [&str; 2] = ["KUBERNETES_SERVICE_HOST", "ECS_CONTAINER_METADATA_URI_V4"];

/// Logs a warning if the waiting messages in `folder` can vanish.
pub(super) fn warn_if_temporary(folder: &Path) {
    let system = rustix::fs::statfs(folder);
    if system.is_ok_and(|it| is_temporary(it.f_type.into(), is_container())) {
        warn!(
            event = "data_dir_temporary",
            data_dir = %folder.display(),
            "`data_dir` is not on a volume, so waiting messages and dead letters do not outlive this container; mount a volume there"
        );
    }
}

/// Outside of a container an overlay can last: many gateways have one as their root.
const fn is_temporary(file_system: i128, is_container: bool) -> bool {
    file_system == OVERLAY && is_container
}

fn is_container() -> bool {
    let has_file = CONTAINER_FILES.iter().any(|file| Path::new(file).exists());
    has_file
        || CONTAINER_VARIABLES
            .iter()
            .any(|name| std::env::var_os(name).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_overlay_of_a_container_gets_a_warning() {
        const EXT4: i128 = 0xef53;
        assert!(is_temporary(OVERLAY, true));
        assert!(!is_temporary(OVERLAY, false) && !is_temporary(EXT4, true));
    }
}
