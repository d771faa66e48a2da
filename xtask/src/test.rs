//! Runs tests with nextest.
//!
//! A test that is marked with `#[ignore = "long suite: …"]` belongs to the long suite. All others
//! belong to the gate. The quick tests are the part of the gate that needs only Mosquitto.

pub(crate) mod programs;
mod times;

use std::{fs, io, thread};

use anyhow::{Context as _, Result, ensure};
use bridge_test_programs::EXECUTABLE_VARIABLE;

use self::programs::TestProgram;
use crate::build::{self, Build};
use crate::setup::{self, BUILD, CONTAINERS, GATE, LONG, NEXTEST, Requirement};
use crate::step::{Report, TaskStep, root};

/// All test programs. `--test *` includes those that plain `cargo test` leaves out.
pub(crate) const ALL_PROGRAMS: &str = "--workspace --all-features --lib --bins --test *";
/// The packages that the quick tests leave out: the transports that `cargo run` does not have, and what is not shipped.
const NOT_QUICK: [&str; 14] = [
    "bridge-transport-amqp",
    "bridge-transport-http",
    "bridge-transport-kafka",
    "bridge-transport-nats",
    "bridge-transport-objects",
    "bridge-transport-postgres",
    "bridge-transport-redis",
    "bridge-example",
    "bridge-harness",
    "bridge-runtime-fixture",
    "bridge-simulation",
    "bridge-system-tests",
    "bridge-testkit",
    "xtask",
];
/// The quick tests are the unit tests, the rules of delivery and sessions, and each invariant between real Mosquittos.
const QUICK_PROGRAMS: &str = "--lib --test delivery --test operations --test sessions --test e2e";
const QUICK_FILTERSET: &str = r"(all() - binary(=e2e) | test(/::i\d\d_/))";
const QUICK_REQUIREMENTS: [&str; 4] = [
    "Mosquitto",
    "Mosquitto's security plugin",
    "jq",
    "namespaces",
];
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
    /// Fail if a program is missing, instead of skipping its tests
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

    const fn build(self) -> Build {
        match self {
            Self::Gate => Build::Plain,
            Self::Long => Build::Optimized,
        }
    }

    /// The call of nextest for this suite. `programs` are arguments of cargo.
    pub(crate) fn nextest(self, name: &'static str, programs: &str) -> TaskStep {
        let ignored = match self {
            Self::Gate => "default",
            Self::Long => "only",
        };
        let arguments = format!(
            "nextest run {} --locked {programs} --profile {} --run-ignored {ignored}",
            self.build().arguments(),
            self.profile()
        );
        // A snapshot that differs fails its test, and leaves no file behind.
        TaskStep::cargo_extension(name, NEXTEST.name, &arguments).env("INSTA_UPDATE", "no")
    }
}

/// Unpacks what is missing, and runs the tests that can run on this machine.
pub(crate) fn run(args: &TestArgs) -> Result<()> {
    let suite = if args.long { Suite::Long } else { Suite::Gate };
    if suite == Suite::Gate && !args.all && args.names.is_empty() {
        return run_quick(args);
    }
    let named = programs::with_tests(&args.names)?;
    let needed = if !named.is_empty() && !named.iter().any(|program| program.needs_servers) {
        [BUILD, &[NEXTEST]].concat()
    } else if suite == Suite::Gate {
        [BUILD, GATE].concat()
    } else {
        [BUILD, GATE, LONG, CONTAINERS].concat()
    };

    let (mut report, mut unmet) = (Report::new(false), Vec::new());
    report.time("installation", || {
        unmet = provide(args, &needed)?;
        Ok(())
    })?;
    if args.names.is_empty() {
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
    finish(report, &unmet)
}

/// Runs the quick tests. They do not wait for a missing nextest, which takes minutes to compile.
fn run_quick(args: &TestArgs) -> Result<()> {
    let packages = quick_packages();
    let programs = format!("{packages} {QUICK_PROGRAMS}");
    let mut report = Report::new(false);
    let unmet = thread::scope(|scope| {
        let fetching = scope.spawn(|| provide(args, &setup::named(&QUICK_REQUIREMENTS)));
        let build = format!("test --locked --no-run {programs}");
        report.run(TaskStep::cargo("build", &build))?;
        fetching
            .join()
            .ok()
            .context("the installation has failed")?
    })?;
    if NEXTEST.is_met() {
        let filterset = without(QUICK_FILTERSET, &unmet);
        run_built(&mut report, Suite::Gate, &programs, &filterset)?;
        return finish(report, &unmet);
    }
    println!("\ncargo-nextest is missing or too old, so `cargo test` runs the tests");
    // `cargo test` has one filter for all programs.
    let invariants: Vec<_> = (0..10).map(|tens| format!("::i{tens}")).collect();
    for (name, programs, filters) in [
        ("tests", &*programs.replace("--test e2e", ""), &[][..]),
        ("invariants", &format!("{packages} --test e2e"), &invariants),
    ] {
        let arguments =
            format!("test --locked --no-fail-fast {programs} -- --quiet --test-threads 6");
        let tests = TaskStep::cargo(name, &arguments).env("INSTA_UPDATE", "no");
        report.run(tests.args(filters).args(skip_arguments(&unmet)))?;
    }
    finish(report, &unmet)
}

/// Returns what is still missing, unless no test may be skipped.
fn provide(args: &TestArgs, needed: &[Requirement]) -> Result<Vec<Requirement>> {
    if args.no_skip {
        return setup::require(needed).map(|()| Vec::new());
    }
    setup::provide(needed)
}

fn finish(mut report: Report, unmet: &[Requirement]) -> Result<()> {
    for requirement in unmet {
        report.skip(requirement.name, "it is missing, so its tests did not run");
    }
    if !unmet.is_empty() {
        println!("{}", setup::missing_line(unmet));
    }
    report.finish()
}

/// The arguments of cargo that select the packages of the quick tests, with the features of `cargo run`.
fn quick_packages() -> String {
    let excluded = NOT_QUICK.map(|package| format!("--exclude {package}"));
    format!(
        "--workspace {} --no-default-features --features mqtt-bridge/default",
        excluded.join(" ")
    )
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
    run_built(report, suite, programs, filterset)
}

fn run_built(report: &mut Report, suite: Suite, programs: &str, filterset: &str) -> Result<()> {
    let path = root().join(format!("target/nextest/{}/junit.xml", suite.profile()));
    // The file of an earlier run must not be taken for that of this one.
    match fs::remove_file(&path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            return Err(error).with_context(|| format!("cannot delete {}", path.display()));
        }
        _ => {}
    }
    let mut tests = suite.nextest("tests", programs);
    // Cargo has built the executable for the tests of its own package.
    if programs == ALL_PROGRAMS {
        tests = tests.env(EXECUTABLE_VARIABLE, build::program_path());
    }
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
    let mut tests = suite.nextest("tests", &programs::cargo_arguments(programs));
    if programs.iter().any(|program| program.needs_executable) {
        tests = tests.env(EXECUTABLE_VARIABLE, build::program(suite.build())?);
    }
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

/// Like [`without`], for `cargo test`. It knows no patterns, so a test that only a pattern selects runs, and fails.
fn skip_arguments(unmet: &[Requirement]) -> Vec<String> {
    let filtersets = unmet.iter().filter_map(|requirement| requirement.only_for);
    let terms = filtersets.flat_map(|filterset| filterset.split(" | "));
    let names = terms.filter_map(|term| term.strip_prefix("test(")?.strip_suffix(')'));
    let names = names.filter(|name| !name.contains(['/', '(']));
    names.map(|name| format!("--skip={name}")).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::process::Command;

    use super::*;
    use crate::step::{cargo, output};

    /// The crates of a build, each with its version and its features.
    fn crates(arguments: &str) -> BTreeSet<String> {
        let mut tree = Command::new(cargo());
        tree.args([
            "tree",
            "--locked",
            "--prefix",
            "none",
            "--format",
            "{p} [{f}]",
        ]);
        let tree = output(tree.args(arguments.split(' ')).current_dir(root())).unwrap();
        let tree = String::from_utf8(tree.stdout).unwrap();
        tree.lines().map(|line| line.replace(" (*)", "")).collect()
    }

    #[test]
    fn the_quick_tests_compile_no_library_of_the_demo_again() {
        let tests = crates(&format!("--edges normal,build,dev {}", quick_packages()));
        let demo = crates("--edges normal,build");
        let name = |line: &str| line.split(" [").next().map(str::to_owned);
        let again: Vec<_> = (tests.difference(&demo))
            .filter(|line| demo.iter().any(|other| name(other) == name(line)))
            .filter(|line| !line.starts_with("workspace-hack "))
            .collect();
        assert!(
            again.is_empty(),
            "add these features to crates/testing/workspace-hack/Cargo.toml: {again:#?}"
        );
    }

    #[test]
    fn the_tests_of_a_missing_broker_are_left_out() {
        assert_eq!(without("all()", &[]), "all()");
        let nats = setup::named(&["NATS"]);
        assert_eq!(
            without("all()", &nats),
            "all() - (test(/(^|_|:)nats|jetstream/))"
        );
    }

    #[test]
    fn cargo_test_skips_the_tests_that_a_filterset_names() {
        let unmet = setup::named(&["NATS", "IPv6"]);
        assert_eq!(skip_arguments(&unmet), ["--skip=ipv6"]);
    }
}
