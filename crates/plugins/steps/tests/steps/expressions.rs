//! `filter`, `transform` and `split`, and the language.

use bridge_steps::Filter;

use crate::chain::{filter, jq, split, transform};

#[track_caller]
fn assert_fails(result: Result<Vec<String>, String>, words: &str) {
    let error = result.unwrap_err();
    assert!(error.contains(words), "expected `{words}` in: {error}");
}

#[test]
fn a_filter_passes_the_bytes_unchanged_or_drops_them() {
    let mut hot = filter(".temp > 80");
    assert_eq!(
        hot.run("{ \"temp\": 80.50 }").unwrap(),
        ["{ \"temp\": 80.50 }"]
    );
    assert!(!hot.passes("t", r#"{"temp":80}"#));
    assert!(!hot.passes("t", "{}"));
}

#[test]
fn a_filter_needs_exactly_one_boolean() {
    assert_fails(filter(".on").run("{}"), "gave null, not true or false");
    assert_fails(filter(".[] > 1").run("[]"), "no output");
    assert_fails(filter(".[] > 1").run("[1,2]"), "more than one output");
}

#[test]
fn i43_an_order_with_a_missing_value_is_false_and_one_of_two_types_is_an_error() {
    for source in [
        ".t > 80",
        ".t < 80",
        ".t >= .u",
        ".t + 1 < 5",
        "80 <= .t",
        "(-1 | sqrt) < 1",
        "infinite > 1",
    ] {
        assert!(!filter(source).passes("t", "{}"), "{source}");
    }
    for source in [
        ".t > 80",
        "80 <= .t",
        "[.t, 100] | min > 0",
        "[1, {error: 1}] | max > 0",
        "[.] + [{t: 1}] | max_by(.t).t > 0",
        "[.t, 100] | sort | first > 0",
        "[.] + [{t: 1}] | sort_by(.t) | first.t > 0",
    ] {
        assert_fails(filter(source).run(r#"{"t":"20"}"#), "cannot order");
    }
    assert!(filter("[7, null, 5] | sort == [null, 5, 7]").passes("t", "{}"));
    assert_fails(filter(r#".t > "80""#).run(r#"{"t":"9"}"#), "another order");
    assert!(filter(r#".t < "b" and ([null, 5, 7] | min) == 5"#).passes("t", r#"{"t":"a"}"#));
}

#[test]
fn nan_and_infinity_are_null() {
    let output = transform("[(-1 | sqrt), (0 | log), 1e308 * 10]").run("0");
    assert_eq!(output.unwrap(), ["[null,null,null]"]);
    assert_eq!(
        transform("[.a]").run(r#"{"a":1e+9999}"#).unwrap(),
        ["[null]"]
    );
}

#[test]
fn a_condition_that_never_gives_one_boolean_is_refused() {
    for (source, words) in [
        (".temp > 1,5", "decimal point"),
        (".a == 1, .b == 2", "`and`"),
        (".x | .a, .b", "`and`"),
        ("select(.temp > 80)", "without `select`"),
        (".items | length", "compare the value"),
        (".temp - 80", "compare the value"),
        ("$topic", "compare the value"),
        (r#""true""#, "compare the value"),
        (r#"if .a then "yes" else 0 end"#, "compare the value"),
    ] {
        let refusal = Filter::new(jq(source)).unwrap_err();
        assert!(refusal.remedy.contains(words), "{source}: {refusal:?}");
    }
    for source in [
        ".on",
        ".on // 0",
        ".a[]?, .b[]?",
        ".on as $on | $on",
        "(.a, .b) | select(. != null) | . > 1",
    ] {
        assert!(Filter::new(jq(source)).is_ok(), "{source}");
    }
}

#[test]
fn an_assignment_is_refused_where_a_condition_belongs() {
    for source in [
        r#".status = "on""#,
        r#".t > 5 and .status = "on""#,
        "(.a = 1) or .b",
        ".a | .b += 1",
        "if .a then .b = 1 else false end",
        "if .a = 1 then true else false end",
        "[.[] | select(.a = 1)] != []",
        "any(.[]; .a = 1)",
        ".a = 1 | not",
    ] {
        let refusal = Filter::new(jq(source)).unwrap_err();
        assert!(refusal.remedy.contains("`==`"), "{source}: {refusal:?}");
    }
    assert!(filter(".a = 1 | .a == 1").passes("t", "{}"));
    assert_eq!(transform(".a = 1").run("{}").unwrap(), [r#"{"a":1}"#]);
}

#[test]
fn a_transform_needs_exactly_one_output() {
    assert_fails(transform("{t: .[]}").run("[]"), "no output");
    assert_fails(transform(".[]").run("[1,2]"), "more than one output");
    assert_fails(transform("1, error(\"late\")").run("0"), "late");
}

#[test]
fn a_split_makes_a_message_of_each_output_or_fails_as_a_whole() {
    let mut readings = split(".[]");
    assert_eq!(
        readings.run(r#"[{"a":1},"b"]"#).unwrap(),
        [r#"{"a":1}"#, "b"]
    );
    assert_fails(readings.run("[]"), "no output");
    assert_fails(split(".[] + 1").run(r#"[1,"x"]"#), "cannot calculate");
    assert_eq!(split("range(.)").run("1000").unwrap().len(), 1000);
    // A large message has a larger budget of work than a small one.
    assert_fails(split("range(.)").run("10000"), "too much work");
    let large = |count| format!("[{}]", vec![format!("{:>51}", 1); count].join(","));
    assert_eq!(split(".[]").run(large(15_000)).unwrap().len(), 15_000);
    assert_fails(split(".[]").run(large(20_001)), "more than 20000 outputs");
}

#[test]
fn the_variables_describe_the_message() {
    let mut chain = transform("[$received, $topic, $levels, $headers]");
    chain.headers.push("unit", "C");
    chain.headers.push("unit", "F");
    assert_eq!(
        chain.run("").unwrap(),
        [r#"[1800000000.123,"sensors/boiler",["sensors","boiler"],{"unit":"C"}]"#]
    );
}

#[test]
fn a_plain_text_is_a_string_and_damaged_json_is_a_failure() {
    assert!(filter(". == \"ON\"").passes("t", "ON"));
    assert!(filter(".a == 1").passes("t", "\u{feff}{\"a\":1}"));
    for damaged in [
        "{\"a\":", "{1:1}", "[NaN]", "[1,]", "{} {}", "[01]", " \"a", "[1] # x",
    ] {
        assert_fails(filter(". != 1").run(damaged), "not JSON");
    }
    assert_fails(filter(". != 1").run(b"\xff\x00"), "not JSON");
}

#[test]
fn an_output_is_always_json_or_a_text() {
    assert_fails(transform("{a: (1 / .)}").run("0"), "divide by zero");
    assert_eq!(transform("\"v=\\(nan)\"").run("0").unwrap(), ["v=null"]);
    assert_fails(transform("{(.): 1}").run("1"), "name of a field");
    assert_fails(transform(".[1] = 1").run("{}"), "cannot index");
    assert_fails(transform("[@base64d]").run("/w=="), "not UTF-8");
}

#[test]
fn an_error_names_types_and_not_the_values_of_the_payload() {
    for source in [
        ".a + 1",
        ".a.b",
        ".a[]",
        ".a | tonumber",
        ".a | fromjson",
        ".a | sort",
    ] {
        let error = transform(source).run(r#"{"a":"secret"}"#).unwrap_err();
        assert!(!error.contains("secret"), "{source}: {error}");
    }
}

#[test]
fn a_payload_is_parsed_once_for_a_chain() {
    let payload = format!("[{}0]", "0,".repeat(10_000));
    let reads = || filter(".[0] == 0");
    let (mut one, mut three) = (reads(), reads().then(reads()).then(reads()));
    assert!(one.passes("t", &payload) && three.passes("t", &payload));
    assert!(one.work > 50_000, "{}", one.work);
    assert!(three.work < one.work + 1000, "{}", three.work);
}

#[test]
fn a_step_sees_what_the_step_before_has_written() {
    let mut chain = transform(".t").then(filter(". == 21"));
    assert!(chain.passes("t", r#"{"t":21}"#));
    assert!(chain.passes("t", r#"{"t":"21"}"#));
}

#[test]
fn expressions_give_what_jq_gives() {
    #[rustfmt::skip]
    let cases = [
        (r#"{text: "\($topic) is at \(.temp) °C"}"#, r#"{"temp":90}"#, r#"{"text":"sensors/boiler is at 90 °C"}"#),
        (".", r#"{"z":21.50,"id":123456789012345678901234567890,"s":"\n\u00e9"}"#, r#"{"z":21.50,"id":123456789012345678901234567890,"s":"\né"}"#),
        ("[. * 1.8 + 32, . / 2, . % 7, -., 01.5]", "20", "[68,10,6,-20,1.5]"),
        ("[$received * 1000 | round, (. / 1000 | todate, strftime(\"%F %H\"))]", "0", r#"[1800000000123,"2027-01-15T08:00:00Z","2027-01-15 08"]"#),
        ("[join(\",\"), ([] | join(\",\"))]", r#"["a",null,1]"#, r#"["a,,1",""]"#),
        ("fromdate", "2027-01-15T09:00:00+01:00", "1800000000"),
        ("map(tonumber? // null)", r#"["021.5"," 7","","1 2","nan",3]"#, "[21.5,7,null,null,null,3]"),
        ("map(type)", r#"[null,true,1,"",[1],{"a":1}]"#, r#"["null","boolean","number","string","array","object"]"#),
        ("map(length)", r#"[null,-2,"äb",[1],{}]"#, "[0,2,2,1,0]"),
        (".a.b += 1 | .c[1:] = [9] | del(.d) | .c[0] |= . * 2", r#"{"a":{"b":1},"c":[1,2,3],"d":0}"#, r#"{"a":{"b":2},"c":[2,9]}"#),
        ("try (.a |= error(\"mine\")) catch .", "{}", "mine"),
        (". * {a: {c: 2}}", r#"{"a":{"b":1}}"#, r#"{"a":{"b":1,"c":2}}"#),
        ("[. - [2], sort, unique, min, max, add, .[1:], indices(2), index([2,1])]", "[2,2,1]", "[[1],[1,2,2],[1,2],1,2,5,[2,1],[0,1],1]"),
        ("group_by(.k) | map({(.[0].k): map(.v)}) | add", r#"[{"k":"b","v":1},{"k":"a","v":2},{"k":"b","v":3}]"#, r#"{"a":[2],"b":[1,3]}"#),
        ("[.[0] == .[1], .[0] < .[2], .[3] == .[4], .[3] < .[5]]", r#"[{"a":1,"b":2},{"b":2.0,"a":1},{"a":1,"b":3},100000000000000000,1e17,100000000000000001]"#, "[true,true,true,true]"),
        ("to_entries | map(\"\\(.key)=\\(.value)\") | join(\",\")", r#"{"a":1,"b":"x"}"#, "a=1,b=x"),
        ("[paths], [paths(numbers)] | tojson | select(length < 12)", r#"{"a":[1]}"#, r#"[["a",0]]"#),
        ("walk(if isnumber then round end) | flatten", "[1.6,[[2.2]]]", "[2,2]"),
        ("[has(\"a\"), has(\"b\"), contains({a: [\"oo\"]}), contains({a: [1]}), (.a[0] | IN(\"x\", \"foo\"))]", r#"{"a":["foo"]}"#, "[true,false,true,false,true]"),
        ("[split(\", \"), .[1:3], indices(\"b\"), ascii_upcase, ltrimstr(\"ä\")]", "äb, b", r#"[["äb","b"],"b,",[1,4],"äB, B","b, b"]"#),
        ("[test(\"^T\"; \"i\"), test(\"x\"), capture(\"(?<n>\\\\d+)\").n, gsub(\"[ =]\"; \"_\"), [scan(\"\\\\d\")], [splits(\" \")], match(\"=\").offset]", "t ä=21", r#"[true,false,"21","t_ä_21",["2","1"],["t","ä=21"],3]"#),
        ("[@base64, (@base64 | @base64d), @uri, @json, ([., 1, null] | @csv)]", "a \"b", r#"["YSAiYg==","a \"b","a%20%22b","\"a \\\"b\"","\"a \"\"b\",1,"]"#),
        ("[sqrt, pow(.; 2), (tojson | fromjson), {def: 1}.def]", "9", "[3,81,9,1]"),
    ];
    for (source, payload, expected) in cases {
        assert_eq!(
            transform(source).run(payload),
            Ok(vec![expected.into()]),
            "{source}"
        );
    }
}

#[test]
fn a_compile_error_points_at_its_place() {
    for (source, place, words) in [
        (".temp > > 80", 8..9, "expected term, found `>`"),
        (".temp >", 7..7, "ends too early"),
        ("(.temp", 6..6, "closing parenthesis"),
        (".a & .b", 3..4, "unexpected `&`"),
        ("\"°\\(temp)\"", 5..9, "no function `temp`"),
        ("map(.; .)", 0..3, "with 2 argument"),
        (".a == $topics", 6..13, "no variable `$topics`"),
        ("1 + (def f: f; f)", 5..8, "`def` is not available"),
        ("import \"a\" as $a; $a", 0..6, "`import` is not available"),
    ] {
        let invalid = Filter::new(jq(source)).unwrap_err();
        assert_eq!(invalid.range, Some(place), "{source}");
        assert!(invalid.message.contains(words), "{source}: {invalid:?}");
    }
}

#[test]
fn an_expression_cannot_see_or_end_the_process() {
    let sources = "env $ENV now input inputs halt halt_error debug stderr localtime _expression";
    for source in sources.split(' ') {
        assert!(Filter::new(jq(source)).is_err(), "{source}");
    }
}
