//! What happens in a run, and its text form: a scenario.

mod random;

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use clap::ValueEnum;

use crate::chaos::anomaly::Anomaly;
use crate::chaos::profile::{Node, Profile, name};

/// A profile, its traffic and its faults. `docs/dev/testing.md` describes the text form.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChaosPlan {
    /// How the bridge is set up.
    pub profile: Profile,
    /// Whether the plant keeps only 1,000 messages for the bridge, and not a million.
    pub(crate) stock_source: bool,
    /// Messages a second of each MQTT publisher.
    pub(crate) rate: u32,
    /// The round trip to the cloud.
    pub(crate) latency: Duration,
    pub(crate) faults: Vec<TimedFault>,
    /// A limit for the recovery, also of retained messages, that no exception extends.
    pub(crate) max_recovery: Option<Duration>,
    /// Whether an exception can excuse a lost message.
    pub(crate) may_lose: bool,
    /// The anomaly of a scenario that shows a known failure. The judge does not excuse it.
    pub known_failure: Option<Anomaly>,
    /// The judge adds this to its time limits. With any slack, the publishers also stop after the last
    /// fault, so that the run demands no rate. A scenario cannot set it.
    pub slack: Duration,
}

/// A fault of one node. Times count from the first message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TimedFault {
    pub(crate) start: Duration,
    pub(crate) end: Duration,
    pub(crate) kind: FaultKind,
    pub(crate) node: Node,
    /// In the unit of the kind; 0 for a kind without one.
    pub(crate) amount: u32,
}

/// What goes wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum FaultKind {
    /// SIGKILL, and a start at the end. Mosquitto loses all its data; on a gateway, it returns to its last save
    Kill,
    /// SIGTERM, and a start at the end
    Stop,
    /// SIGSTOP, and SIGCONT at the end
    Halt,
    /// The line resets its connections, and refuses new ones
    Cut,
    /// The line ends its connections again and again
    Flap,
    /// The open connections fall silent for good, and new ones work
    HalfOpen,
    /// The line has little bandwidth
    Narrow,
    /// The publisher sends one large message
    Large,
    /// The ACL of a broker denies a tenth of the messages
    Deny,
    /// The bridge gets one more route, and a changed session
    Reload,
    /// Another file fills the volume of the bridge
    DiskFull,
    /// The server answers, but stores nothing: a memory alarm, a subject without a stream, a read-only bucket
    Refuse,
    /// An operator pauses the binding at one replica, and resumes it at the other
    Pause,
    /// An operator moves the route to another client id, with `moved_from`
    Move,
    /// An operator renames the binding, and keeps its `id`
    Rename,
    /// An operator retires the binding, and adds a successor
    Replace,
    /// The clock of a gateway is behind, and is corrected at the end
    OldClock,
}

/// A line of a scenario that cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("line {line}: {problem}")]
pub struct ScenarioError {
    pub(super) line: usize,
    pub(super) problem: String,
}

impl FaultKind {
    const fn unit(self) -> Option<&'static str> {
        match self {
            Self::Flap => Some("ms"),
            Self::Narrow => Some("kbit/s"),
            Self::Large => Some("kB"),
            Self::OldClock => Some("min"),
            _ => None,
        }
    }

    /// Whether no message can pass the node during this fault.
    pub(crate) const fn is_outage(self) -> bool {
        matches!(self, Self::Kill | Self::Stop | Self::Halt | Self::Cut)
    }

    /// Whether an operator does this to [`OPERATED_BINDING`](crate::chaos::profile::OPERATED_BINDING) or its route.
    pub(crate) const fn is_operation(self) -> bool {
        matches!(self, Self::Pause) || self.is_edit()
    }

    /// Whether this is a declared change of the configuration.
    pub(crate) const fn is_edit(self) -> bool {
        matches!(self, Self::Move | Self::Rename | Self::Replace)
    }

    const fn needs_process(self) -> bool {
        matches!(
            self,
            Self::Kill | Self::Stop | Self::Halt | Self::Deny | Self::Reload | Self::Refuse
        )
    }

    /// Whether `node` can have this fault, and a judge can tell whose fault a loss is.
    fn is_possible(self, profile: Profile, node: Node) -> bool {
        let is_receiver = profile.flows().iter().any(|flow| flow.to == node);
        let possible = match self {
            Self::Reload => node.is_bridge(),
            Self::OldClock => (profile, node) == (Profile::Gateway, Node::Bridge),
            Self::Pause => node == Node::Bridge || (node == Node::Peer && profile.has_replicas()),
            // Both replicas get the edit. A two-way route cannot move, and no receiver sees the bundles.
            Self::Move | Self::Rename | Self::Replace => {
                node == Node::Bridge && !matches!(profile, Profile::TwoWay | Profile::Bundles)
            }
            Self::DiskFull => node == Node::Bridge && !profile.has_replicas(),
            // The nginx of the tests takes only small requests.
            Self::Large => node == Node::Plant && profile != Profile::Http,
            // With MQTT 3.1.1, Mosquitto acknowledges a denied message.
            Self::Deny => node != Node::Plant && is_receiver && profile.carries_retained(),
            Self::Refuse => {
                node == Node::Cloud
                    && matches!(profile, Profile::Amqp | Profile::Nats | Profile::S3)
            }
            Self::Cut | Self::Flap | Self::HalfOpen | Self::Narrow => !node.is_bridge(),
            // A single broker cannot start again before ZooKeeper has noticed its end. A test of its own kills leaders.
            Self::Kill if (profile, node) == (Profile::Kafka, Node::Cloud) => false,
            Self::Stop if node == Node::Cloud => {
                profile.is_mqtt(node) || profile == Profile::Postgres
            }
            // No plain subscriber shows which bundles these brokers lose.
            Self::Kill if profile == Profile::Bundles => node.is_bridge() || node == Node::Plant,
            Self::Kill | Self::Stop | Self::Halt => true,
        };
        possible && profile.nodes().contains(&node)
    }
}

impl TimedFault {
    /// Whether one of the two faults has to wait for the end of the other one.
    pub(crate) fn excludes(&self, other: &Self) -> bool {
        let both_need_process = self.kind.needs_process() && other.kind.needs_process();
        self.kind.is_operation() && other.kind.is_operation()
            || self.node == other.node && (self.kind == other.kind || both_need_process)
    }

    pub(crate) fn length(&self) -> Duration {
        self.end.saturating_sub(self.start)
    }

    /// The time between two cuts of a flapping line.
    pub(crate) fn period(&self) -> Duration {
        Duration::from_millis(self.amount.into())
    }
}

impl ChaosPlan {
    /// The slack for the checks that could never fail with a long one: how soon a condition is shown,
    /// and how soon a delivery is on disk.
    pub(crate) fn short_slack(&self) -> Duration {
        self.slack.min(Duration::from_secs(4))
    }

    pub(crate) const fn without_faults(profile: Profile) -> Self {
        Self {
            profile,
            stock_source: true,
            rate: 100,
            latency: Duration::ZERO,
            faults: Vec::new(),
            max_recovery: None,
            may_lose: true,
            known_failure: None,
            slack: Duration::ZERO,
        }
    }

    /// The number of faults.
    pub fn fault_count(&self) -> usize {
        self.faults.len()
    }

    fn read_line(&mut self, words: &[&str]) -> Result<(), String> {
        match *words {
            [] => {}
            ["profile", profile] if self.faults.is_empty() => self.profile = choice(profile)?,
            ["source", "stock"] => self.stock_source = true,
            ["source", "prepared"] => self.stock_source = false,
            ["rate", rate] => self.rate = quantity(rate, "/s")?,
            ["latency", time] => self.latency = Duration::from_millis(quantity(time, "ms")?.into()),
            ["expect", "recovery", "within", time] => self.max_recovery = Some(seconds(time)?),
            ["expect", "no", "loss"] => self.may_lose = false,
            ["fails", "with", anomaly] => self.known_failure = Some(choice(anomaly)?),
            ["at", start, "for", length, kind, node, ref rest @ ..] => {
                let (start, length) = (seconds(start)?, seconds(length)?);
                let mut fault = TimedFault {
                    start,
                    end: start + length,
                    kind: choice(kind)?,
                    node: choice(node)?,
                    amount: 0,
                };
                match (fault.kind.unit(), rest) {
                    (None, []) => {}
                    (Some(unit), [amount]) => fault.amount = quantity(amount, unit)?,
                    (None, _) => return Err(format!("remove the words after `{node}`")),
                    (Some(unit), _) => return Err(format!("`{kind}` needs an amount: 100{unit}")),
                }
                if !fault.kind.is_possible(self.profile, fault.node) {
                    return Err(format!(
                        "the profile {} has no `{kind} {node}`",
                        self.profile
                    ));
                }
                self.faults.push(fault);
            }
            _ => {
                return Err(
                    "expected `profile plain`, `source stock`, `source prepared`, \
                    `rate 100/s`, `latency 20ms`, `expect recovery within 10s`, `expect no loss`, \
                    `fails with lost`, and then faults such as `at 2s for 5s kill bridge`"
                        .to_owned(),
                );
            }
        }
        Ok(())
    }
}

impl FromStr for ChaosPlan {
    type Err = ScenarioError;

    fn from_str(text: &str) -> Result<Self, ScenarioError> {
        let mut plan = Self::without_faults(Profile::Plain);
        for (line, text) in (1..).zip(text.lines()) {
            let words = text.split_whitespace();
            let words: Vec<_> = words.take_while(|word| !word.starts_with('#')).collect();
            plan.read_line(&words)
                .map_err(|problem| ScenarioError { line, problem })?;
        }
        plan.faults.sort_by_key(|fault| fault.start);
        Ok(plan)
    }
}

impl fmt::Display for ChaosPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let source = if self.stock_source {
            "stock"
        } else {
            "prepared"
        };
        writeln!(
            f,
            "profile {}\nsource {source}\nrate {}/s",
            self.profile, self.rate
        )?;
        if !self.latency.is_zero() {
            writeln!(f, "latency {}ms", self.latency.as_millis())?;
        }
        if let Some(limit) = self.max_recovery {
            writeln!(f, "expect recovery within {}s", limit.as_secs_f64())?;
        }
        if !self.may_lose {
            writeln!(f, "expect no loss")?;
        }
        if let Some(anomaly) = self.known_failure {
            writeln!(f, "fails with {}", name(&anomaly))?;
        }
        self.faults
            .iter()
            .try_for_each(|fault| writeln!(f, "{fault}"))
    }
}

impl fmt::Display for TimedFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (start, length) = (self.start.as_secs_f64(), self.length().as_secs_f64());
        let (kind, node) = (name(&self.kind), name(&self.node));
        write!(f, "at {start:.1}s for {length:.1}s {kind} {node}")?;
        self.kind
            .unit()
            .map_or(Ok(()), |unit| write!(f, " {}{unit}", self.amount))
    }
}

pub(super) fn choice<T: ValueEnum>(word: &str) -> Result<T, String> {
    T::from_str(word, false).map_err(|_| {
        let names: Vec<_> = T::value_variants().iter().map(name).collect();
        format!("`{word}` is none of {}", names.join(", "))
    })
}

pub(super) fn quantity(word: &str, unit: &str) -> Result<u32, String> {
    let number = word
        .strip_suffix(unit)
        .and_then(|number| number.parse().ok());
    let number = number.filter(|number| (1..=1_000_000).contains(number));
    number.ok_or_else(|| {
        format!("`{word}` has to be a number with its unit, from 1{unit} to 1000000{unit}")
    })
}

pub(super) fn seconds(word: &str) -> Result<Duration, String> {
    let number = word
        .strip_suffix('s')
        .and_then(|number| number.parse().ok());
    let time = number.filter(|number| (0.0..=86_400.0).contains(number));
    time.map(Duration::from_secs_f64)
        .ok_or_else(|| format!("`{word}` has to be a number with its unit, from 0s to 86400s"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_random_plan_can_be_kept_as_a_scenario() {
        for (seed, profile) in (0..500).zip(Profile::value_variants().iter().cycle()) {
            let plan = ChaosPlan::random(*profile, seed, Duration::from_secs(60), &[]);
            assert!(!plan.faults.is_empty(), "seed {seed}");
            assert_eq!(plan.to_string().parse::<ChaosPlan>().unwrap(), plan);
        }
    }

    #[test]
    fn random_plans_have_each_kind_of_fault() {
        let plans = (0..200).zip(Profile::value_variants().iter().cycle());
        let plan =
            |(seed, it): (_, &Profile)| ChaosPlan::random(*it, seed, Duration::from_secs(60), &[]);
        let kinds: Vec<_> = plans
            .map(plan)
            .flat_map(|it| it.faults)
            .map(|it| it.kind)
            .collect();
        for kind in FaultKind::value_variants() {
            assert!(kinds.contains(kind), "no plan has {kind:?}");
        }
    }

    #[test]
    fn random_plans_have_a_destination_that_flaps_for_minutes_and_a_pause_during_a_failover() {
        let minute = Duration::from_secs(60);
        let plan = |seed| ChaosPlan::random(Profile::Replicas, seed, minute, &[]).faults;
        let plans: Vec<_> = (0..200).map(plan).collect();
        assert!(plans.iter().flatten().any(|it| {
            (it.kind, it.node) == (FaultKind::Flap, Node::Cloud) && it.length() >= 2 * minute
        }));
        assert!(plans.iter().any(|faults| {
            let pauses = faults.iter().filter(|it| it.kind == FaultKind::Pause);
            let kills = faults
                .iter()
                .filter(|it| it.kind == FaultKind::Kill && it.node.is_bridge());
            let mut pairs = pauses.flat_map(|pause| kills.clone().map(move |kill| (pause, kill)));
            pairs.any(|(pause, kill)| (pause.start..pause.end).contains(&kill.start))
        }));
    }

    #[test]
    fn a_saved_scenario_keeps_its_expectations() {
        let text = "profile plain\nsource stock\nrate 100/s\n\
            expect recovery within 10s\nexpect no loss\nfails with not-in-trail\n";
        assert_eq!(text.parse::<ChaosPlan>().unwrap().to_string(), text);
    }

    #[test]
    fn a_mistake_in_a_scenario_has_its_line_and_its_remedy() {
        let error = |text: &str| text.parse::<ChaosPlan>().unwrap_err().to_string();
        assert_eq!(
            error("# text\nat 1s for 2s flap plant"),
            "line 2: `flap` needs an amount: 100ms"
        );
        assert_eq!(
            error("at 1s for 2s kill mirror"),
            "line 1: the profile plain has no `kill mirror`"
        );
        assert_eq!(
            error("rate 0/s"),
            "line 1: `0/s` has to be a number with its unit, from 1/s to 1000000/s"
        );
    }
}
