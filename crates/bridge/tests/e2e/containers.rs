//! The image in real containers: the Helm chart in Kubernetes, and `docker-compose.yml` in Docker.
//! `cargo xtask containers` runs these tests.

mod compose;
#[cfg(feature = "postgres")]
mod ecs;
mod examples;
mod release;
mod scaling;
mod traffic;
#[cfg(feature = "kubernetes")]
mod upgrades;

use std::time::Duration;

/// Containers start slowly on a busy machine, and a lease lasts 15 s.
const TIMEOUT: Duration = Duration::from_secs(120);
