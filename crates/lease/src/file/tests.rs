//! Tests of the remedies in file system errors, and of the lock.

use bridge_core::{Name, SystemClock};

use super::*;
use crate::LeaseOwner;

fn shared(path: &Path) -> FileLease {
    FileLease::new(path, Arc::new(SystemClock::new()))
}

fn claim() -> LeaseClaim {
    LeaseClaim {
        name: Name::parse("plant-7").unwrap(),
        owner: LeaseOwner::new("a").unwrap(),
        ttl: Duration::from_secs(10),
    }
}

#[test]
fn an_error_that_a_person_can_fix_says_how() {
    let lease = shared(Path::new("/var/lib/shared/lease"));
    for (kind, remedy) in [
        (
            io::ErrorKind::StorageFull,
            "free some space on the volume of /var/lib/shared",
        ),
        (io::ErrorKind::QuotaExceeded, "free some space"),
        (
            io::ErrorKind::ReadOnlyFilesystem,
            "mount the volume of /var/lib/shared as writable",
        ),
        (
            io::ErrorKind::PermissionDenied,
            "let the bridge's user read and write in /var/lib/shared",
        ),
        (io::ErrorKind::NotFound, "create the folder /var/lib/shared"),
    ] {
        let failure = lease.shared.failure(LeaseFileError {
            step: "write",
            path: "/var/lib/shared/lease.new".into(),
            error: kind.into(),
        });
        assert!(
            matches!(failure, LeaseStoreError::Unusable { .. }),
            "{failure}"
        );
        assert!(failure.to_string().contains(remedy), "{failure}");
    }
    let failure = lease.shared.failure(LeaseFileError {
        step: "read",
        path: "/var/lib/shared/lease".into(),
        error: io::Error::from_raw_os_error(116),
    });
    assert!(
        matches!(failure, LeaseStoreError::Unreachable { .. }),
        "a stale NFS handle: {failure}"
    );
}

#[tokio::test]
async fn a_record_that_cannot_be_replaced_stays_whole_and_leaves_nothing_behind() {
    let folder = tempfile::tempdir().unwrap();
    let lease = shared(&folder.path().join("lease"));
    let claim = claim();
    let token = lease.acquire(&claim).await.unwrap();
    // The lock cannot be opened, because a folder has its name.
    let lock = folder.path().join("lease.lock");
    std::fs::remove_file(&lock).unwrap();
    std::fs::create_dir(&lock).unwrap();
    let before = std::fs::read(lease.path()).unwrap();
    let renewed = lease.renew(&claim, token).await;
    assert!(matches!(renewed, Err(RenewError::Store(_))), "{renewed:?}");
    assert_eq!(std::fs::read(lease.path()).unwrap(), before);
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 2);
    std::fs::remove_dir(&lock).unwrap();
    lease.renew(&claim, token).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_renewal_waits_while_another_process_replaces_the_record() {
    let folder = tempfile::tempdir().unwrap();
    let lease = shared(&folder.path().join("lease"));
    let claim = claim();
    let token = lease.acquire(&claim).await.unwrap();
    let lock = std::fs::File::open(folder.path().join("lease.lock")).unwrap();
    rustix::fs::flock(&lock, rustix::fs::FlockOperation::LockExclusive).unwrap();
    let limit = Duration::from_millis(50);
    let renewing = tokio::time::timeout(limit, lease.renew(&claim, token)).await;
    assert!(renewing.is_err(), "{renewing:?}");
    // If the lock stays taken for too long, the error names it.
    let said = lease.renew(&claim, token).await.unwrap_err().to_string();
    assert!(
        said.contains("lease.lock and does not release it"),
        "{said}"
    );
    drop(lock);
    lease.renew(&claim, token).await.unwrap();
}
