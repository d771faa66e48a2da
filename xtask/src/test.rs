//! Runs tests with nextest.
//!
//! A test that is marked with `#[ignore = "long suite: …"]` belongs to the long suite. All others
//! belong to the gate. The quick tests are the part of the gate that needs only Mosquitto.

mod programs;
mod times;

use std::{fs, io};

use anyhow::{Context as _, Result, ensure};

use self::programs::TestProgram;
use crate::build::{self, Build};
use crate::setup::{self, BUILD, CONTAINERS, Consent, GATE, LONG, Requirement};
use crate::step::{Report, TaskStep, root};

/// All test programs. `--test *` includes those that plain `cargo test` leaves out.
pub(crate) const ALL_PROGRAMS: &str = "--workspace --all-features --lib --bins --test *";
/// The packages that the quick tests leave out. These transports take minutes to build, and the others
/// are not part of the service.
const NOT_QUICK: [&str; 10] = [
    "bridge-transport-amqp",
    "bridge-transport-kafka",
    "bridge-transport-nats",
    "bridge-transport-objects",
    "bridge-example",
    "bridge-harness",
    "bridge-simulation",
    "bridge-system-tests",
    "bridge-testkit",
    "xtask",
];
/// The quick tests are the unit tests, the rules of delivery and sessions, and each invariant between real Mosquittos.
const QUICK_PROGRAMS: &str = "--lib --test delivery --test sessions --test e2e";
const QUICK_FILTERSET: &str = r"(all() - binary(=e2e) | test(/::i\d\d_/))";
const QUICK_REQUIREMENTS: [&str; 4] = ["cargo-nextest", "Mosquitto", "jq", "namespaces"];
/// How many of the slowest tests the summary names.
const SLOWEST: usize = 15;

#[derive(Debug, clap::Args)]
pub(crate) struct TestArgs {
    /// Run all tests of the gate, also those with databases, other transports and a browser
    #[arg(long)]
    all: bool,
    /// Run the tests of the long suite instead
    #[arg(long, conflicts_with = "all")]
    long: bool,
    /// Install what is missing without asking
    #[arg(long, short)]
    yes: bool,
    /// Fail if a program cannot be installed, instead of skipping its tests
    #[arg(long)]
    no_skip: bool,
    /// Run only the tests whose names contain one of these texts. Only their programs are built
    names: Vec<String>,
}

/// One of the two sets of tests. Each has a profile in `.config/nextest.toml`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Suite {
    Gate,
    Long,
}

impl Suite {
    const fn profile(self) -> &'static str {
        match self {
            Self::Gate => "default",
            Self::Long => "long",
        }
    }

    /// The call of nextest for this suite. `programs` are arguments of cargo.
    pub(crate) fn nextest(self, name: &'static str, programs: &str) -> TaskStep {
        let (build, ignored) = match self {
            Self::Gate => (Build::Plain, "default"),
            Self::Long => (Build::Optimized, "only"),
        };
        let arguments = format!(
            "nextest run {} --locked {programs} --profile {} --run-ignored {ignored}",
            build.arguments(),
            self.profile()
        );
        // A snapshot that differs fails its test, and leaves no file behind.
        TaskStep::cargo(name, &arguments).env("INSTA_UPDATE", "no")
    }
}

/// Installs what is missing, and runs the tests that can run on this machine.
pub(crate) fn run(args: &TestArgs) -> Result<()> {
    let suite = if args.long { Suite::Long } else { Suite::Gate };
    let is_quick = suite == Suite::Gate && !args.all && args.names.is_empty();
    let named = programs::with_tests(&args.names)?;
    let needed = if is_quick {
        setup::named(&QUICK_REQUIREMENTS)
    } else if !named.is_empty() && !named.iter().any(|program| program.needs_servers) {
        let mut needed = setup::named(&["cargo-nextest"]);
        needed.extend(BUILD);
        needed
    } else if suite == Suite::Gate {
        [BUILD, GATE].concat()
    } else {
        [BUILD, GATE, LONG, CONTAINERS].concat()
    };

    let (mut report, mut unmet) = (Report::new(false), Vec::new());
    let consent = if args.yes {
        Consent::Given
    } else {
        Consent::Ask
    };
    report.time("installation", || {
        if args.no_skip {
            return setup::require(&needed, consent);
        }
        unmet = setup::provide(&needed, consent)?;
        Ok(())
    })?;
    if is_quick {
        let excluded = NOT_QUICK.map(|package| format!("--exclude {package}"));
        let programs = format!("--workspace {} {QUICK_PROGRAMS}", excluded.join(" "));
        let filterset = without(QUICK_FILTERSET, &unmet);
        build_and_run(&mut report, suite, &programs, &filterset)?;
    } else if args.names.is_empty() {
        build_and_run(&mut report, suite, ALL_PROGRAMS, &without("all()", &unmet))?;
        if suite == Suite::Gate {
            let examples = "test --workspace --all-features --locked --doc";
            report.run(TaskStep::cargo("examples", examples))?;
            // `cargo run -- demo` would build the program again, with fewer features.
            let program = build::program_path();
            report.run(TaskStep::new("demo", program, "demo"))?;
        }
    } else {
        run_named(&mut report, suite, &named, &args.names, &unmet)?;
    }
    for requirement in unmet {
        report.skip(requirement.name, "it is missing, so its tests did not run");
    }
    report.finish()
}

/// Builds `programs`, and runs their tests that are in `suite` and in `filterset`. The slowest tests
/// become part of the report.
pub(crate) fn build_and_run(
    report: &mut Report,
    suite: Suite,
    programs: &str,
    filterset: &str,
) -> Result<()> {
    report.run(suite.nextest("build", programs).args(["--no-run"]))?;
    let path = root().join(format!("target/nextest/{}/junit.xml", suite.profile()));
    // The file of an earlier run must not be taken for that of this one.
    match fs::remove_file(&path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            return Err(error).with_context(|| format!("cannot delete {}", path.display()));
        }
        _ => {}
    }
    let tests = suite.nextest("tests", programs);
    report.run_with_details(tests.args(["--filterset", filterset]), || {
        let junit = fs::read_to_string(&path).unwrap_or_default();
        let slowest = times::slowest_first(&junit).into_iter().take(SLOWEST);
        let lines = slowest.map(|test| format!("{:>6.1} s  {}", test.seconds, test.name));
        lines.collect()
    })
}

/// Runs the tests whose names contain one of `names`, and builds only the `programs` that have them.
fn run_named(
    report: &mut Report,
    suite: Suite,
    programs: &[TestProgram],
    names: &[String],
    unmet: &[Requirement],
) -> Result<()> {
    ensure!(
        !programs.is_empty(),
        "no test has {} in its name",
        names.join(" or ")
    );
    let tests = suite.nextest("tests", &programs::cargo_arguments(programs));
    let tests = tests.args(["--filterset", &without("all()", unmet)]);
    let result = report.run(tests.args(names));
    if result.is_err() && suite == Suite::Gate {
        println!("if no test has run: a test of the long suite needs --long");
    }
    result
}

/// `filterset` without the tests that need one of `unmet`.
fn without(filterset: &str, unmet: &[Requirement]) -> String {
    let skipped = unmet.iter().filter_map(|requirement| requirement.only_for);
    skipped.fold(filterset.to_owned(), |all, tests| {
        format!("{all} - ({tests})")
    })
}

#[cfg(test)]
mod tests {
    use super::programs::rust_files;
    use super::*;

    #[test]
    fn the_tests_of_a_missing_broker_are_left_out() {
        assert_eq!(without("all()", &[]), "all()");
        let nats = setup::named(&["NATS"]);
        assert_eq!(
            without("all()", &nats),
            "all() - (test(/(^|_|:)nats|jetstream/))"
        );
    }

    /// The names of the test functions in `code` that are not ignored.
    fn tests_of_the_gate(code: &str) -> impl Iterator<Item = &str> {
        code.split("\n\n").filter_map(|item| {
            let (attributes, rest) = item.split_once("fn ")?;
            let is_in_gate = attributes.contains("test") && !attributes.contains("#[ignore");
            is_in_gate.then(|| rest.split('(').next())?
        })
    }

    #[test]
    fn each_invariant_has_a_test_with_real_brokers_in_the_gate() {
        let files = rust_files(&root().join("crates/bridge/tests/e2e")).unwrap();
        let files = files.iter().map(|path| fs::read_to_string(path).unwrap());
        let code = files.collect::<Vec<_>>().join("\n\n");
        let page = fs::read_to_string(root().join("docs/src/invariants.md")).unwrap();
        let numbers = page.split("**I").skip(1).map(|rest| &rest[..2]);
        let untested = numbers.filter(|number| {
            !tests_of_the_gate(&code).any(|name| name.contains(&format!("i{number}_")))
        });
        assert_eq!(untested.collect::<Vec<_>>(), [""; 0]);
    }

    /// An ignored test leaves the gate, so the reason has to say that this is meant.
    #[test]
    fn each_ignored_test_says_why_it_is_not_in_the_gate() {
        for path in rust_files(&root().join("crates")).unwrap() {
            let code = fs::read_to_string(&path).unwrap();
            let lines = code.lines().map(str::trim);
            for line in lines.filter(|line| line.starts_with("#[ignore")) {
                let reasons = ["#[ignore = \"long suite: ", "#[ignore = \"a tool: "];
                assert!(
                    reasons.iter().any(|reason| line.starts_with(reason)),
                    "{}: {line}",
                    path.display()
                );
            }
        }
    }
}
