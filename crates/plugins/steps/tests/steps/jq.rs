//! An expression gives the result of jq, or an error. `JQ_CASES` and `JQ_SEED` choose other cases.

use std::io::Write as _;
use std::process::{Command, Stdio};

use bridge_steps::Transform;
use bridge_test_programs::require_program;
use serde_json::Value;

use crate::chain::{TestChain, jq, transform};

/// `E` stands for any expression, `P` for a path, `V` for a literal, and `K` for a name. Nothing here is
/// among the differences that the book lists, or differs between the versions of jq from 1.6 on.
const EXPRESSIONS: &str = r#"
    P¦P¦P¦P¦V¦V¦V¦.¦E | E¦E | E¦P | E¦P | E¦(E, E)¦(E)¦[E]¦{K: (E)}¦{K, K: (E)}¦{(E | tostring): V}¦"\(E)-\(E)"
    E + E¦E - E¦V * V¦(E | numbers) * V¦V / V¦(E) / V¦E % V¦V / V % V¦V % V * V¦-(E | numbers)
    E == E¦E != E¦⟨E‹E⟩¦⟦E≥E⟧¦E and E¦E or E¦E // E¦P // V¦if E then E else E end¦(E) as $x | [$x, E]
    P = E¦P = V¦(P, P) = V¦P |= (V)¦P |= [.]¦P += V¦P -= V¦P //= V¦P = P // V¦(P | numbers) |= . + 1¦(P | select(E)) = V
    del(P)¦del(.[0], .[1])¦del(.K, .K)¦del(.[] | select(E))¦[path(P)]¦[path(..)]¦[paths]¦[paths(type == "number")]
    getpath(["K", "K"])¦setpath(["K", 1]; V)¦delpaths([["K"], ["K", "K"]])¦(.. | numbers) |= . * 2
    reduce .[] as $x (V; . + $x)¦reduce (E) as $x ({}; .[$x | tostring] += 1)¦[foreach (E) as $x (0; . + 1; [., $x])]
    . as [$x, $y] | [$y, $x]¦. as {K: $x} | $x¦first(E)¦[limit(2; E)]¦[range(3)]¦[limit(3; range(P))]¦[range(1; 7; 2)]¦select(E)¦isempty(E)
    map(E)¦map_values([.])¦map(select(E))¦to_entries¦from_entries¦with_entries(.value |= [.])¦walk(if type == "number" then . + 1 else . end)
    length¦keys¦keys_unsorted¦(objects | has("K"))¦(arrays | has(1))¦contains(V)¦inside(V)¦type¦not¦add¦any¦all¦any(. == V)¦all(⟨.‹V⟩)
    sort¦sort_by(E)¦group_by(E)¦unique¦unique_by(E)¦min¦max¦min_by(E)¦max_by(E)¦(arrays | reverse)¦flatten¦flatten(1)¦first¦last¦nth(1)
    transpose¦(arrays | indices(V))¦(arrays | index(V))¦IN(V, V)¦values¦scalars¦iterables¦strings¦[..]¦[.[]?]
    tostring¦tojson¦(tojson | fromjson)¦tonumber¦floor¦ceil¦round¦fabs¦join(",")¦split(",")¦ascii_upcase¦explode¦(explode | implode)
    startswith("a")¦endswith("b")¦(strings | ltrimstr("a"))¦(strings | rtrimstr("b"))¦utf8bytelength
    @base64¦(@base64 | @base64d)¦@csv¦@tsv¦@json¦@text¦@base64 "x\(E)y\(E)"
    test("a.")¦test("B"; "i")¦test("^[0-9]*$")¦[match("[a-c]+"; "g")]¦capture("(?<x>a)(?<y>z)?")¦[scan("[0-9]")]¦[scan("(a)(z)?")]
    sub("a"; "-")¦gsub("[ ,]+"; "_")¦gsub("(?<x>[a-b])"; "<\(.x)>")¦[splits(", *")]¦split("a"; null)
    (1800000000 | todate | ., fromdate)¦(numbers | floor | fabs | gmtime | ., mktime, strftime("%F %T %a %j"))¦(numbers | fabs | todate)
    ("2026-03-04 05:06:07" | strptime("%Y-%m-%d %H:%M:%S") | ., mktime)"#;
/// The symbols of an order in [`EXPRESSIONS`], each with its text for the bridge and for jq.
const ORDER_SYMBOLS: [(&str, [&str; 2]); 6] = [
    ("⟨", ["((", "ordered(.[0] < .[1]; "]),
    ("‹", [") < (", "; "]),
    ("⟩", ["))", ")"]),
    ("⟦", ["((", "ordered(.[0] >= .[1]; "]),
    ("≥", [") >= (", "; "]),
    ("⟧", ["))", ")"]),
];
/// The rule of the book for orders, written in jq.
const ORDER_RULE: &str = r#"
    def ordered(test; left; right): right as $b | left as $a
        | if $a == null or $b == null then false elif ($a | type) != ($b | type) then error("types") else [$a, $b] | test end;
    def present(f): if type != "array" then error("no array") else map(select([f] | all(. != null))) end;
    def jq_min_by(f): min_by(f); def jq_max_by(f): max_by(f);
    def min_by(f): present(f) | jq_min_by(f); def max_by(f): present(f) | jq_max_by(f);
    def min: min_by(.); def max: max_by(.);"#;
const PATHS: &str = r#"
    .K¦.K¦.K¦.K.K¦.K[0]¦.K[]¦.K[]?¦.K?¦.[]¦.[0]¦.[1]¦.[3]¦.[-1]¦.[1:]¦.[:1]¦.[-2:]¦.K[1:2]¦.[].K¦.[]?.K?¦.["K"]¦.[0][1]¦(.K // .K)¦(P, P)"#;
const VALUES: &str = r#"0¦1¦2¦7¦100¦2.5¦(-3)¦null¦true¦false¦""¦"a"¦"a,b"¦"12"¦[]¦[1]¦[2, "a"]¦{}¦{"a": 1}¦{"c": {"a": 2}}"#;
const PAYLOADS: [&str; 12] = [
    r#"{"a":1,"b":[3,1,2],"c":{"a":"x, y","b":null}}"#,
    r#"{"c":2.5,"a":{"b":[1,{"a":2}]},"b":"ab"}"#,
    r#"{"b":false}"#,
    r#"[{"a":2,"b":"a"},{"a":1},{"a":2,"c":[]}]"#,
    r#"[{"key":"a","value":1},{"name":"b","value":null}]"#,
    "[3,-1,2.5,3]",
    "[[1,2],[3,[4]],[]]",
    r#"["a","b,\"c\t",null,true,7]"#,
    r#""ab, cab 12 b\n""#,
    r#""12""#,
    "12340",
    "null",
];

struct Generator(u64);

impl Generator {
    fn choose<'a>(&mut self, choices: &'a str) -> &'a str {
        let choices: Vec<_> = choices.trim().split(['¦', '\n']).collect();
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        choices[usize::try_from(self.0 >> 33).unwrap() % choices.len()].trim()
    }

    fn fill(&mut self, template: &str, depth: u32) -> String {
        let part = |symbol| {
            let choices = match symbol {
                'E' if depth < 3 => EXPRESSIONS,
                'E' => "P¦V",
                'P' => PATHS,
                'V' => VALUES,
                'K' => "a¦b¦c",
                other => return other.to_string(),
            };
            let chosen = self.choose(choices);
            self.fill(chosen, depth + 1)
        };
        template.chars().map(part).collect()
    }
}

/// The outputs of jq for each payload, or `null` where it fails; `None` if it refuses the expression.
fn ask_jq(source: &str) -> Option<Vec<Value>> {
    let mut command = Command::new(require_program("jq"));
    command
        .args(["-c", &format!("{ORDER_RULE} try [{source}] catch null")])
        .env("TZ", "UTC");
    let child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn();
    let mut child = child.unwrap();
    // jq does not read if it refuses the expression.
    let _ = child
        .stdin
        .take()
        .unwrap()
        .write_all(PAYLOADS.join("\n").as_bytes());
    let output = child.wait_with_output().unwrap();
    let results = serde_json::Deserializer::from_slice(&output.stdout).into_iter();
    let results: Vec<_> = results.map(Result::unwrap).collect();
    (results.len() == PAYLOADS.len()).then_some(results)
}

fn is_same(ours: &Value, theirs: &Value) -> bool {
    match (ours, theirs) {
        (Value::Number(ours), Value::Number(theirs)) => ours.as_f64() == theirs.as_f64(),
        (Value::Array(ours), Value::Array(theirs)) => {
            ours.len() == theirs.len() && ours.iter().zip(theirs).all(|(x, y)| is_same(x, y))
        }
        (Value::Object(ours), Value::Object(theirs)) => {
            ours.len() == theirs.len()
                && ours
                    .iter()
                    .all(|(name, x)| theirs.get(name).is_some_and(|y| is_same(x, y)))
        }
        _ => ours == theirs,
    }
}

#[test]
fn generated_expressions_give_the_result_of_jq_or_an_error() {
    let setting = |name, usual| std::env::var(name).map_or(usual, |it| it.parse().unwrap());
    let mut generator = Generator(setting("JQ_SEED", 1));
    let (mut equal, mut only_we_fail, mut different) = (0, 0, Vec::new());
    for _ in 0..setting("JQ_CASES", 400) {
        let generated = generator.fill("E", 0);
        let [source, for_jq] = [0, 1].map(|side| {
            let symbols = ORDER_SYMBOLS.iter();
            symbols.fold(generated.clone(), |text, (symbol, texts)| {
                text.replace(symbol, texts[side])
            })
        });
        let Ok(step) = Transform::new(jq(&format!("[{source}]"))) else {
            continue;
        };
        let Some(results) = ask_jq(&for_jq) else {
            continue;
        };
        let mut chain = TestChain::of(step);
        for (payload, theirs) in PAYLOADS.iter().zip(results) {
            match chain.run(payload) {
                Ok(ours) if is_same(&serde_json::from_str(&ours[0]).unwrap(), &theirs) => {
                    equal += 1;
                }
                // The book lists this: beside an operand without an output, an error may go unnoticed.
                Ok(ours) if theirs.is_null() && ours[0] == "[]" => {}
                Ok(ours) => different.push(format!(
                    "{source}  on {payload}  gives {}, jq {theirs}",
                    ours[0]
                )),
                Err(_) if theirs.is_null() => {}
                Err(error) => {
                    println!("only we fail: {source}  on {payload}: {error}");
                    only_we_fail += 1;
                }
            }
        }
    }
    println!(
        "{equal} equal results, {only_we_fail} errors of ours, {} other results",
        different.len()
    );
    assert!(different.is_empty(), "{}", different.join("\n"));
    assert!(equal > 20 * only_we_fail);
}

#[test]
fn an_operator_that_jaq_would_group_in_another_way_needs_parentheses() {
    for source in [
        ".x // .a = 5",
        ".a // .b |= . + 1",
        ".a = .b // 1",
        "1 + 2 as $x | $x * 2",
        "try 1 catch . as $e | 2",
    ] {
        let refused = Transform::new(jq(source)).unwrap_err();
        assert!(
            refused.message.contains("needs parentheses"),
            "{source}: {refused:?}"
        );
    }
    for source in [
        ".v / 10 % 100",
        ".x // (.w = 34) | .w",
        "if .x // .v >= 1 then 34 else 0 end",
        ".v * 0 + 134 % 100",
        "0 + reduce .v as $x (0; 34)",
        ".w = (.x // 34) | .w",
        "{as: 34}.as",
    ] {
        assert_eq!(
            transform(source).run(r#"{"v":12340}"#).unwrap(),
            ["34"],
            "{source}"
        );
    }
}

#[test]
fn two_comparisons_in_a_row_are_refused_as_jq_refuses_them() {
    let refused = Transform::new(jq(".a > 0 == true")).unwrap_err();
    assert_eq!(refused.message, "`==` follows another comparison");
}

#[test]
fn where_jq_versions_differ_the_newest_is_followed() {
    for (source, expected) in [
        ("pick(.a.b, .c[1])", r#"{"a":{"b":1},"c":[null,5]}"#),
        (".c[] |= select(. > 4) | .c", "[5]"),
        ("del(.c[-1], .c[-2], .a, .x.y)", r#"{"z":0,"c":[]}"#),
        (".meta.site = 7 | .meta", r#"{"site":7}"#),
    ] {
        let payload = r#"{"a":{"b":1,"d":2},"z":0,"c":[4,5]}"#;
        assert_eq!(
            transform(source).run(payload).unwrap(),
            [expected],
            "{source}"
        );
    }
}

#[test]
fn a_local_time_is_read_and_written_with_the_name_of_its_zone() {
    let read = r#"strptime("%FT%T") | mktime("Europe/Berlin") | todate"#;
    for (source, payload, expected) in [
        (read, "2026-01-15T12:00:00", "2026-01-15T11:00:00Z"),
        (read, "2026-07-15T12:00:00", "2026-07-15T10:00:00Z"),
        (read, "2026-10-25T02:30:00", "2026-10-25T00:30:00Z"),
        (
            r#"strptime("%d.%m.%Y") | todate"#,
            "04.03.2026",
            "2026-03-04T00:00:00Z",
        ),
        (
            r#"strptime("%F %R %z") | todate"#,
            "2026-03-04 12:00 +0100",
            "2026-03-04T11:00:00Z",
        ),
        (
            r#"strflocaltime("%T%.3f %Z"; "Asia/Kolkata")"#,
            "1800000000.123",
            "13:30:00.123 IST",
        ),
        (r#"localtime("America/New_York")[3]"#, "1800000000", "3"),
    ] {
        assert_eq!(
            transform(source).run(payload).unwrap(),
            [expected],
            "{source}"
        );
    }
    assert!(
        transform(r#"localtime("Berlin")"#)
            .run("0")
            .unwrap_err()
            .contains("no such time zone")
    );
}

#[test]
fn a_pattern_that_would_miss_a_letter_is_a_failure_that_try_does_not_catch() {
    assert!(
        transform(r#"[scan("\\w+")?]"#)
            .run("Müller")
            .unwrap_err()
            .contains("only ASCII")
    );
    assert_eq!(
        transform(r#"gsub("\\s"; "")"#).run("21 °C").unwrap(),
        ["21°C"]
    );
}

#[test]
fn what_jaq_or_the_patterns_would_get_wrong_is_an_error_without_the_payload() {
    for (source, payload, words) in [
        (r#"test("^[0-9]*$")"#, "abc\n", "line break"),
        (r#"gsub("\\<b\\>"; "")"#, "<b>", "without a backslash"),
        (r#"test("a++a")"#, "aaa", "cannot have"),
        (r#"test("(?si)é")"#, "É", "only ASCII"),
        ("[range(.a; 3)]", "{}", "must be a number"),
        ("[limit(.n; 1, 2)]", "{}", "must be a number"),
        (
            "implode",
            "[4111111111111111]",
            "only an array of code points",
        ),
    ] {
        let error = transform(source).run(payload).unwrap_err();
        assert!(
            error.contains(words) && !error.contains("4111"),
            "{source}: {error}"
        );
    }
}

#[test]
fn everyday_work_on_large_payloads_is_within_the_limits() {
    let text = "the pump  is running, ".repeat(500);
    assert_eq!(transform(r#"gsub("\\s+"; "_")"#).run(&text).err(), None);
    let readings = (0..2_000)
        .map(|n| format!(r#"{{"id":"device-{n}","ts":1800000000,"temp":21.5,"ok":true}}"#));
    let batch = format!("[{}]", readings.collect::<Vec<_>>().join(","));
    for source in [
        r#"walk(if type == "number" then round else . end)"#,
        ".[].meta.site = 7",
        "del(.[].ts)",
        "reduce .[] as $it ({}; .[$it.id] = $it.temp)",
    ] {
        let mut chain = transform(source);
        assert_eq!(chain.run(&batch).err(), None, "{source}");
        println!(
            "{} bytes need {} of fuel: {source}",
            batch.len(),
            chain.work
        );
    }
}
