//! Runs commands one after the other, and prints how long each one took.

use std::ffi::OsStr;
use std::path::PathBuf;
use std::process::{Command, Output};
use std::time::{Duration, Instant};
use std::{env, fmt};

use anyhow::{Context, Result, bail};
pub use bridge_test_programs::root;
use bridge_test_programs::search_path;

/// One command, run at the root of the workspace.
#[derive(Debug)]
pub struct TaskStep {
    name: &'static str,
    command: Command,
}

/// The result of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum StepOutcome {
    Passed,
    Failed,
    /// The step did not run, for this reason.
    Skipped(&'static str),
}

/// The results of the steps so far.
#[derive(Debug)]
pub struct Report {
    keep_going: bool,
    steps: Vec<StepReport>,
}

/// One line of the summary, and the lines below it.
#[derive(Debug)]
struct StepReport {
    name: &'static str,
    outcome: StepOutcome,
    took: Duration,
    details: Vec<String>,
}

impl TaskStep {
    /// Runs `program` with `arguments`, which are separated by spaces.
    pub fn new(name: &'static str, program: impl AsRef<OsStr>, arguments: &str) -> Self {
        let mut command = Command::new(program);
        command
            .args(arguments.split_whitespace())
            .current_dir(root())
            .env("PATH", search_path());
        Self { name, command }
    }

    /// Runs the same cargo that has started this program.
    pub fn cargo(name: &'static str, arguments: &str) -> Self {
        Self::cargo_extension(name, &cargo(), arguments)
    }

    /// Runs a program that calls cargo. Cargo itself might prefer an older one in its own folder.
    pub(crate) fn cargo_extension(name: &'static str, program: &str, arguments: &str) -> Self {
        let mut step = Self::new(name, program, arguments);
        without_package_variables(&mut step.command);
        step
    }

    /// Adds arguments, which may contain spaces.
    pub fn args(mut self, arguments: impl IntoIterator<Item: AsRef<OsStr>>) -> Self {
        self.command.args(arguments);
        self
    }

    /// Sets an environment variable for the command.
    pub fn env(mut self, name: &str, value: impl AsRef<OsStr>) -> Self {
        self.command.env(name, value);
        self
    }
}

impl Report {
    /// An empty report. With `keep_going`, the next steps run also after a failure.
    pub const fn new(keep_going: bool) -> Self {
        Self {
            keep_going,
            steps: Vec::new(),
        }
    }

    /// Runs a step. Returns an error if it fails, unless `keep_going` is set.
    pub fn run(&mut self, step: TaskStep) -> Result<()> {
        self.run_with_details(step, Vec::new)
    }

    /// Like [`Self::run`]. After the step, `details` gives lines that the summary shows below it.
    pub(crate) fn run_with_details(
        &mut self,
        mut step: TaskStep,
        details: impl FnOnce() -> Vec<String>,
    ) -> Result<()> {
        println!("\n=== {}: {}", step.name, shown(&step.command));
        let began = Instant::now();
        let result = succeed(&mut step.command);
        self.end(step.name, result, began.elapsed(), details())
    }

    /// Like [`Self::run`], for a step that is a function.
    pub(crate) fn time(
        &mut self,
        name: &'static str,
        step: impl FnOnce() -> Result<()>,
    ) -> Result<()> {
        println!("\n=== {name}");
        let began = Instant::now();
        let result = step();
        self.end(name, result, began.elapsed(), Vec::new())
    }

    /// Reports that a step is skipped, and why.
    pub fn skip(&mut self, name: &'static str, why: &'static str) {
        println!("\n=== {name}: skipped");
        self.steps.push(StepReport {
            name,
            outcome: StepOutcome::Skipped(why),
            took: Duration::ZERO,
            details: Vec::new(),
        });
    }

    /// Prints the summary. Returns an error if a step has failed.
    pub fn finish(self) -> Result<()> {
        self.print();
        let failed = self
            .steps
            .iter()
            .filter(|step| step.outcome == StepOutcome::Failed);
        match failed.count() {
            0 => Ok(()),
            failed => bail!("{failed} of {} steps failed", self.steps.len()),
        }
    }

    fn end(
        &mut self,
        name: &'static str,
        result: Result<()>,
        took: Duration,
        details: Vec<String>,
    ) -> Result<()> {
        let outcome = match result {
            Ok(()) => StepOutcome::Passed,
            Err(error) => {
                println!("{error:#}");
                StepOutcome::Failed
            }
        };
        let step = StepReport {
            name,
            outcome,
            took,
            details,
        };
        println!("--- {step}");
        self.steps.push(step);
        if outcome == StepOutcome::Failed && !self.keep_going {
            self.print();
            bail!("the step `{name}` failed");
        }
        Ok(())
    }

    fn print(&self) {
        println!("\n=== summary");
        for step in &self.steps {
            println!("  {step}");
            for line in &step.details {
                println!("      {line}");
            }
        }
        let total: Duration = self.steps.iter().map(|step| step.took).sum();
        println!("  {:<14} {:>8.1} s", "total", total.as_secs_f64());
    }
}

impl fmt::Display for StepReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, took) = (self.name, self.took.as_secs_f64());
        match self.outcome {
            StepOutcome::Passed => write!(f, "{name:<14} {took:>8.1} s  passed"),
            StepOutcome::Failed => write!(f, "{name:<14} {took:>8.1} s  FAILED"),
            StepOutcome::Skipped(why) => write!(f, "{name:<14} {:>10}  skipped: {why}", "-"),
        }
    }
}

/// Runs a command that has to succeed.
pub(crate) fn succeed(command: &mut Command) -> Result<()> {
    let status = command.status();
    let status = status.with_context(|| format!("cannot run {}", shown(command)))?;
    if !status.success() {
        bail!("{} failed: {status}", shown(command));
    }
    Ok(())
}

/// Runs a command, and returns its output. Its messages are part of the error if it fails.
pub fn output(command: &mut Command) -> Result<Output> {
    let output = command.output();
    let output = output.with_context(|| format!("cannot run {}", shown(command)))?;
    if !output.status.success() {
        let messages = String::from_utf8_lossy(&output.stderr);
        bail!("{} failed: {}", shown(command), messages.trim_end());
    }
    Ok(output)
}

/// The command as text, as a person would type it.
pub fn shown(command: &Command) -> String {
    let variables = command
        .get_envs()
        .filter(|(name, _)| *name != "PATH")
        .filter_map(|(name, value)| Some((name.to_string_lossy(), value?.to_string_lossy())))
        .map(|(name, value)| format!("{name}={value:?}"));
    let program = PathBuf::from(command.get_program());
    let program = program.file_name().unwrap_or_default().to_string_lossy();
    let arguments = command
        .get_args()
        .map(|argument| match argument.to_string_lossy() {
            // A list of tests would fill the screen.
            long if long.len() > 300 => format!("{long:.60}…"),
            short => short.into_owned(),
        });
    let words: Vec<_> = variables
        .chain([program.into_owned()])
        .chain(arguments)
        .collect();
    words.join(" ")
}

/// The path of the cargo that has started this program.
pub fn cargo() -> String {
    env::var("CARGO").unwrap_or_else(|_| "cargo".to_owned())
}

/// Removes the variables `CARGO_PKG_*` and `CARGO_MANIFEST_*` of this package from the environment
/// of a cargo command. Build scripts read them, so with them cargo would compile many crates again
/// that a cargo from the shell has already compiled.
pub fn without_package_variables(cargo: &mut Command) {
    for (name, _) in env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            cargo.env_remove(&name);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn step(program: &str) -> TaskStep {
        TaskStep::new("x", program, "")
    }

    #[test]
    fn the_first_failure_ends_the_run() {
        let mut report = Report::new(false);
        report.run(step("true")).unwrap();
        let error = report.run(step("false")).unwrap_err();
        assert!(error.to_string().contains("`x` failed"));
        report.run(step("no-such-program-anywhere")).unwrap_err();
    }

    #[test]
    fn with_keep_going_a_run_fails_at_its_end() {
        let mut report = Report::new(true);
        report.run(step("false")).unwrap();
        report.skip("y", "no reason");
        report.run(step("true")).unwrap();
        let error = report.finish().unwrap_err();
        assert_eq!(error.to_string(), "1 of 3 steps failed");
    }

    #[test]
    fn a_run_with_skipped_steps_and_no_failures_passes() {
        let mut report = Report::new(false);
        report.skip("y", "no reason");
        report.run(step("true")).unwrap();
        report.finish().unwrap();
    }

    #[test]
    fn cargo_runs_without_the_variables_of_this_package() {
        let step = TaskStep::cargo("x", "doc");
        let removed: Vec<_> = step.command.get_envs().collect();
        for name in ["CARGO_PKG_NAME", "CARGO_MANIFEST_DIR"] {
            assert!(removed.contains(&(name.as_ref(), None)), "{name}");
        }
        assert_eq!(shown(&step.command), "cargo doc");
    }

    #[test]
    fn a_command_is_shown_as_one_would_type_it() {
        let step = TaskStep::new("x", "/usr/bin/cargo", "doc --no-deps").env("A", "b c");
        assert_eq!(shown(&step.command), "A=\"b c\" cargo doc --no-deps");
    }
}
