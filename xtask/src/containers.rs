//! Runs the tests that need Kubernetes, Helm or Docker. They are part of the long suite.

use anyhow::Result;

use crate::setup::{self, BUILD, CONTAINERS};
use crate::step::Report;
use crate::test::{self, Suite};

const FILTERSET: &str = "test(/(^|::)(api_server|containers|helm)::/)";

/// Provides the programs, and runs the tests. Each test starts its own servers.
pub(crate) fn run() -> Result<()> {
    let others = setup::named(&[
        "cargo-nextest",
        "Mosquitto",
        "mosquitto_pub",
        "PostgreSQL",
        "ip",
        "openssl",
    ]);
    setup::require(&[BUILD, &others, CONTAINERS].concat())?;
    let mut report = Report::new(false);
    test::build_and_run(&mut report, Suite::Long, test::ALL_PROGRAMS, FILTERSET)?;
    report.finish()
}
