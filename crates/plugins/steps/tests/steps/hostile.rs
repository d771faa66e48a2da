//! No payload aborts or stalls the process (I25). With `--release -- --nocapture hostile`, these tests
//! print the CPU time of each case.

use std::time::Duration;

use bridge_steps::{OnChange, OnChangeSettings, Transform};
use rustix::time::{ClockId, clock_gettime};

use crate::chain::{TestChain, filter, jq, split, transform};

const MAX_CPU: Duration = Duration::from_millis(if cfg!(debug_assertions) { 3000 } else { 50 });
const FUEL: &str = "too much work";

fn cpu() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap()
}

#[track_caller]
fn assert_stopped(name: &str, mut chain: TestChain, payload: &str, words: &str) {
    let start = cpu();
    let result = chain.run(payload).map(|outputs| outputs.len());
    let taken = cpu().saturating_sub(start);
    let start: String = payload.chars().take(12).collect();
    println!(
        "{:6.1} ms  {name}  on  {start:?}",
        taken.as_secs_f64() * 1e3
    );
    assert!(
        result.as_ref().is_err_and(|e| e.contains(words)),
        "{name}: {result:?}"
    );
    assert!(taken < MAX_CPU, "{name} took {taken:?}");
}

#[track_caller]
fn assert_all_stopped(cases: &[(&str, &str, &str)]) {
    for (source, payload, words) in cases {
        assert_stopped(source, transform(source), payload, words);
    }
}

fn list(count: usize, item: impl Fn(usize) -> String) -> String {
    (0..count).map(item).collect::<Vec<_>>().join(",")
}

fn numbers(count: usize) -> String {
    format!("[{}]", list(count, |n| n.to_string()))
}

fn nested(depth: usize, inner: &str) -> String {
    format!("{}{inner}{}", "[".repeat(depth), "]".repeat(depth))
}

#[test]
fn i25_a_payload_that_is_too_deep_or_too_large_is_a_failure() {
    let brackets = "[".repeat(20_000);
    assert_all_stopped(&[
        (".", &brackets, "levels deep"),
        (".", &"{\"a\":".repeat(20_000), "levels deep"),
        ("tonumber", &format!("\"{brackets}\""), "as a number"),
        (
            "try fromjson catch 0",
            &format!("\"{brackets}\""),
            "levels deep",
        ),
        (
            ".",
            &format!("[{}]", list(50_000, |_| nested(8, "0"))),
            FUEL,
        ),
        (". + 1", &"9".repeat(2_000_000), "at most 1 MiB"),
        (". + 1", &"9".repeat(1_000_000), "digits"),
        (
            "tonumber",
            &format!("\"{}\"", "9".repeat(1_000_000)),
            "as a number",
        ),
        (".", &format!("[{}]", list(300_000, |_| "{}".into())), FUEL),
        (
            "map(. + 1)",
            &format!("[{}]", list(250_000, |_| "1.5".into())),
            FUEL,
        ),
        (
            ".",
            &format!("[{}]", list(130_000, |_| "{\"\":0}".into())),
            FUEL,
        ),
    ]);
}

#[test]
fn i25_a_number_in_the_payload_cannot_make_a_loop_endless() {
    let n = "1000000000000";
    assert_all_stopped(&[
        (
            ".v * .scale",
            r#"{"v":"x","scale":1000000000000}"#,
            "cannot calculate",
        ),
        (
            ".scale * .v",
            r#"{"v":"x","scale":1000000000000}"#,
            "cannot calculate",
        ),
        ("[range(.)]", n, FUEL),
        ("last(range(1e18; 2e18; .))", "0.5", FUEL),
        ("last(range(\"\"; .; \"\"))", "x", "must be a number"),
        ("nth(.; repeat(1))", n, FUEL),
        ("until(. < 0; . + 1)", "0", FUEL),
        ("[recurse(.a)]", "{}", FUEL),
        ("[range(.) | try error catch 0]", n, FUEL),
        ("try last(range(.)) catch 0", n, FUEL),
        ("[range(.) | {a: ., b: \"\\(.)\"}]", n, FUEL),
        ("[range(.) | todate]", n, FUEL),
        ("[range(.) | 1e299 | round]", n, FUEL),
        ("[range(.) | 1e299 % 3e200]", n, FUEL),
    ]);
}

#[test]
fn i25_a_value_cannot_grow_without_bound() {
    let doubled = |step| format!("reduce range(.) as $i (\"x\"; {step})");
    assert_all_stopped(&[
        (&doubled(". + ."), "64", FUEL),
        (&doubled("\"\\(.)\\(.)\""), "64", FUEL),
        (&doubled("tojson"), "64", "1 MiB"),
        (&doubled("@base64"), "999", FUEL),
        (&doubled("[., .]"), "64", FUEL),
        (&doubled("{a: ., b: .}"), "64", FUEL),
        (&doubled("[.]"), "100000", "levels deep"),
        (
            "reduce range(.) as $i ({}; .a = .)",
            "100000",
            "levels deep",
        ),
        (
            "reduce range(.) as $i ([0]; .[] = .)",
            "100000",
            "levels deep",
        ),
        ("reduce range(.) as $i ([0]; . + .)", "64", FUEL),
        ("reduce range(.) as $i ([0]; .[:0] = .)", "64", FUEL),
        ("reduce range(.) as $i (3; . * .)", "64", "digits"),
        ("reduce range(.) as $i ([0]; [., .]) | tojson", "17", FUEL),
        (
            ". as $s | [range(9999) | $s] | tojson",
            &"x".repeat(100_000),
            "1 MiB",
        ),
        (
            ". as $s | [range(9999) | $s] | join(\"\")",
            &"x".repeat(100_000),
            FUEL,
        ),
        ("[., .]", &"\u{1}".repeat(1_000_000), "1 MiB"),
        ("explode", &"x".repeat(1_000_000), FUEL),
        ("split(\"\")", &"x".repeat(1_000_000), FUEL),
        (". as $f | 0 | strftime($f)", &"%255Y".repeat(100_000), FUEL),
    ]);
}

#[test]
fn i25_quadratic_work_on_a_large_payload_is_stopped() {
    let (large, medium) = (numbers(100_000), numbers(20_000));
    let object = format!(
        "{{{}}}",
        list(20_000, |n| format!("\"{}\":0", n * 7919 % 20_011))
    );
    let text = "a".repeat(500_000);
    let slow_floats = list(1000, |n| {
        format!("2.4703282292062327208828439643411{n}e-324")
    });
    let short_slow_floats = list(5000, |_| "48908202505050218214e288".into());
    assert_all_stopped(&[
        ("map(. > 80)", &format!("[{short_slow_floats}]"), FUEL),
        ("contains(reverse)", &large, FUEL),
        ("contains(.)", &medium, FUEL),
        ("map(0) | .[.[:9999] + [1]]", &medium, "cannot index"),
        ("map(0) | indices(.[:9999] + [1])", &medium, FUEL),
        ("[.[] + .[]]", &medium, FUEL),
        (". as $all | map($all - [.])", &medium, FUEL),
        (". as $all | map($all | first(.[]))", &medium, FUEL),
        (". as $all | map($all[1:] | length)", &medium, FUEL),
        (". as $all | map($all | .[0] = 1 | length)", &medium, FUEL),
        (
            "map((. * 7919) % 20011) | until(false; sort | reverse)",
            &medium,
            FUEL,
        ),
        (". as $all | map($all == $all)", &object, FUEL),
        (". as $all | map($all * $all | length)", &object, FUEL),
        ("until(false; with_entries(.))", &object, FUEL),
        ("until(false; sort)", &format!("[{slow_floats}]"), FUEL),
        ("indices(.[:9999] + \"b\")", &text, FUEL),
        ("[range(9999) as $i | .[-1:], length]", &text, FUEL),
        ("[range(9999) as $i | contains(\"ab\")]", &text, FUEL),
        (
            "[range(9999) as $i | trim]",
            &"\u{2003}".repeat(100_000),
            FUEL,
        ),
        (
            "[range(9999) as $i | try (. - 1) catch 0 | range(999)]",
            &text,
            FUEL,
        ),
    ]);
}

#[test]
fn i25_deep_recursion_is_stopped() {
    let deep = nested(126, &numbers(50_000));
    assert_all_stopped(&[
        ("[.., .., .., ..] | length", &deep, FUEL),
        ("last(.., .., .., .., .., .., .., ..)", &deep, FUEL),
        ("[paths]", &deep, FUEL),
        ("walk(.)", &deep, FUEL),
        ("flatten(999)", &deep, "too much"),
        (
            ". as $p | null | setpath($p; 1)",
            &numbers(50_000),
            "levels deep",
        ),
        (
            ". as $p | null | path(getpath($p))",
            &numbers(50_000),
            "at most 128",
        ),
        (". as $p | null | .[$p] = 1", "1000000000000", FUEL),
    ]);
    for source in [
        "reduce range(.) as $i (.; .a) = 1",
        "path(repeat(.a))",
        "del(recurse(.a))",
        "pick(until(false; .a))",
        "_modify(repeat(.a); 1)",
    ] {
        let refused = Transform::new(jq(source)).unwrap_err();
        assert!(
            refused.message.contains("has a loop"),
            "{source}: {refused:?}"
        );
    }
    assert!(
        transform(&format!(
            "[path({})] | length",
            vec![".a".repeat(128); 8].join(" | ")
        ))
        .passes("t", "{}")
    );
}

#[test]
fn i25_a_regular_expression_is_charged_for_its_worst_case() {
    let text = "a".repeat(20_000);
    assert_all_stopped(&[
        ("gsub(\"a*b|a\"; \"\")", &text, FUEL),
        ("gsub(\"\"; \"x\")", &text, FUEL),
        ("test(\"(a?){300}b\")", &text, FUEL),
        ("until(test(\"(a*)(a*)(a*)b\"); .)", &"a".repeat(1000), FUEL),
        ("test(.)", "((a{999}){999}){999}", "invalid regex"),
        ("test(.)", &"(".repeat(2000), "invalid regex"),
        ("test(.)", &"()".repeat(500), FUEL),
        (
            ". as $p | \"\" | until(false; match($p).string)",
            &"()".repeat(150),
            FUEL,
        ),
        ("test(.)", &format!("a{}", "*".repeat(20_000)), FUEL),
        ("until(test(\"b\"); .)", "a", FUEL),
    ]);
}

#[test]
fn i25_all_steps_of_a_message_share_its_fuel() {
    let chain = split("range(1000) | 5000").then(filter("last(range(.)) > 0"));
    assert_stopped("split, then a loop", chain, "0", FUEL);
    let text = "x".repeat(500_000);
    assert_stopped("split into copies", split("., ., ."), &text, "1 MiB");
    let settings = OnChangeSettings {
        value: Some(jq(". as $s | [range(9999) | $s]")),
        ..OnChangeSettings::default()
    };
    let chain = TestChain::of(OnChange::new(settings).unwrap());
    assert_stopped("on_change", chain, &text, "1 MiB");
}

#[test]
fn i25_numbers_that_jaq_cannot_order_are_sorted() {
    let item = |n| {
        [
            "9007199254740993",
            "9007199254740992.0",
            "9007199254740992",
            "0",
        ][n * n % 7 % 4]
    };
    let payload = format!("[{}]", list(60, |n| item(n).into()));
    let source =
        ". + map(nan) | sort | [.[:-1], .[1:]] | transpose | all((.[0] | isnan) or .[0] <= .[1])";
    assert!(filter(source).passes("t", payload));
}

#[test]
fn i25_no_expression_overflows_the_stack() {
    for source in [
        "(".repeat(8192),
        nested(4096, ""),
        "-".repeat(8191) + "1",
        "1+".repeat(4095) + "1",
        ".a".repeat(4096),
        ".\"\"?".repeat(2048),
        format!(". as {} | {}1", nested(3000, "$a"), "-".repeat(2000)),
        "\"\\(".repeat(2700),
        "(".repeat(100_000),
    ] {
        if let Ok(step) = Transform::new(jq(&source)) {
            assert_stopped(&source[..8], TestChain::of(step), "null", "too much");
        }
    }
}

/// The stand-in for the fuzz target: each `.` in a line of `expressions.txt` may become another line.
#[test]
fn i25_mixed_expressions_end_in_time_and_write_only_json() {
    let lines: Vec<_> = include_str!("expressions.txt").lines().collect();
    let payloads = [
        r#"{"a":[1,2.5,{"b":null}],"b":"x y"}"#,
        r#"[3,"2",[-9223372036854775808],1e999,null]"#,
        "[-9223372036854775808,1114112,-200]",
        "ä,b (",
        "-9223372036854775808",
        "70000",
    ];
    let mut random = 1_u64;
    let mut pick = |count: usize| {
        random = random
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        usize::try_from(random >> 33).unwrap() % count
    };
    let mut outputs = 0;
    for line in lines
        .iter()
        .cycle()
        .take(if cfg!(debug_assertions) { 200 } else { 10_000 })
    {
        let mut source = (*line).to_owned();
        for _ in 0..pick(3) {
            source = source.replace(" . ", &format!(" ({}) ", lines[pick(lines.len())]));
        }
        let mut chain = match bridge_steps::Transform::new(crate::chain::jq(&format!("[{source}]")))
        {
            // The mix may put an assignment in the place of a condition.
            Err(refusal) if refusal.message.contains("needs true or false") => continue,
            step => crate::chain::TestChain::of(step.unwrap()),
        };
        for payload in payloads {
            let start = cpu();
            let result = chain.run(payload);
            assert!(
                cpu().saturating_sub(start) < MAX_CPU,
                "{source} on {payload}"
            );
            for json in result.unwrap_or_default() {
                let parsed = serde_json::from_str::<serde::de::IgnoredAny>(&json);
                assert!(parsed.is_ok(), "{source} on {payload}: {json}");
                outputs += 1;
            }
        }
    }
    assert!(outputs > 100, "only {outputs} runs had an output");
}

#[test]
fn large_ordinary_work_is_within_the_limits() {
    let reading = |n| format!(r#"{{"id":"device-{n}","ts":1800000000,"temp":21.5,"ok":true}}"#);
    let batch = format!("[{}]", list(1000, reading));
    let line = transform(r#""m,id=\(.id) temp=\(.temp * 1.8 + 32) \(.ts)""#);
    let mut chain = split(".[]").then(filter(".ok and .temp > 20")).then(line);
    assert_eq!(chain.run(&batch).unwrap().len(), 1000);
    let mut lines = transform(r#"sort_by(.id) | map("\(.id) \(.temp)") | join("\n")"#);
    assert!(lines.passes("t", &batch));
    assert!(filter(".[0].ok").passes("t", format!("[{}]", list(10_000, reading))));
    assert!(transform(".").passes("t", nested(128, "")));
    assert!(transform(&".a".repeat(128)).passes("t", "{}"));
    let wide = format!("{{{}}}", list(60, |n| format!("field{n}: .[0].temp")));
    assert!(transform(&wide).passes("t", &batch));
}
