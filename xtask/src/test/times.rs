//! Reads how long each test took from the `JUnit` file of nextest.

/// The time of one test.
#[derive(Debug, PartialEq)]
pub(super) struct TestTime {
    /// The program and the name of the test.
    pub(super) name: String,
    pub(super) seconds: f64,
}

/// All tests in `junit`, the slowest first.
pub(super) fn slowest_first(junit: &str) -> Vec<TestTime> {
    let tags = junit.split("<testcase").skip(1);
    let mut tests: Vec<_> = tags
        .filter_map(|tag| {
            let attribute =
                |name: &str| tag.split_once(&format!(" {name}=\""))?.1.split('"').next();
            Some(TestTime {
                name: format!("{} {}", attribute("classname")?, attribute("name")?),
                seconds: attribute("time")?.parse().ok()?,
            })
        })
        .collect();
    tests.sort_by(|a, b| b.seconds.total_cmp(&a.seconds));
    tests
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slowest_test_is_first_whether_it_has_passed_or_not() {
        let junit = r#"<testsuites name="nextest-run" time="99.000">
            <testsuite name="mqtt-bridge::e2e" tests="2">
              <testcase name="a::quick" classname="mqtt-bridge::e2e" timestamp="2026" time="9.500"/>
              <testcase name="a::slow" classname="mqtt-bridge::e2e" timestamp="2026" time="10.250">
                <failure type="test failure">it says &lt;testcase</failure>
              </testcase>"#;
        let tests = slowest_first(junit);
        let names: Vec<_> = tests.iter().map(|test| test.name.as_str()).collect();
        assert_eq!(
            names,
            ["mqtt-bridge::e2e a::slow", "mqtt-bridge::e2e a::quick"]
        );
    }
}
