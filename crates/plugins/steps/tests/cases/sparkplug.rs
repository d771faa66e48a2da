//! Sparkplug nodes as a plant has them. A value has its right name, or none (I38).

use bridge_testkit::readings::{SparkplugNode, bytes_field, number_field};
use data_encoding::BASE64;

use super::{check_file, gives};

const MILLIS: u64 = 1_767_225_600_000;

fn message(topic: &str, payload: &[u8]) -> String {
    format!(
        "topic: {topic}, payload_base64: '{}'",
        BASE64.encode(payload)
    )
}

/// A payload with this `seq`, and these metrics.
fn payload(seq: u64, metrics: &[Vec<u8>]) -> Vec<u8> {
    let metrics = metrics.iter().map(|metric| bytes_field(2, metric));
    let header = [(1, MILLIS), (3, seq)].map(number_field);
    header.into_iter().chain(metrics).flatten().collect()
}

/// A metric with a name, unless that is empty, and these further fields.
fn metric(name: &str, numbers: &[(u64, u64)], more: &[u8]) -> Vec<u8> {
    let name = (!name.is_empty()).then(|| bytes_field(1, name.as_bytes()));
    let numbers = numbers.iter().copied().map(number_field);
    name.into_iter()
        .chain(numbers)
        .flatten()
        .chain(more.iter().copied())
        .collect()
}

#[track_caller]
fn decodes(steps: &str, messages: &[String], expected: &[&str]) {
    let messages: Vec<_> = messages.iter().map(String::as_str).collect();
    gives(steps, &messages, expected);
}

const NAMES: &str = r#"decode: sparkplug_values, filter: '.value > 0', transform: '"\(.source) \(.name)=\(.value)"'"#;

fn birth(prefix: &str, births: u64, seq: u64) -> String {
    let payload = SparkplugNode { births }.birth(MILLIS, seq);
    message(&format!("{prefix}spBv1.0/g/NBIRTH/n"), &payload)
}

fn data(prefix: &str, seq: u64, value: u64) -> String {
    let payload = SparkplugNode::data(MILLIS, seq, value);
    message(&format!("{prefix}spBv1.0/g/NDATA/n"), &payload)
}

#[test]
fn i38_data_behind_a_birth_that_was_missed_has_no_name() {
    // The birth with `seq` 0 is missing. Later, `seq` reaches the number that was expected before the gap.
    let messages = [
        birth("", 0, 0),
        data("", 1, 3),
        data("", 1, 4),
        data("", 2, 5),
        birth("", 1, 255),
        data("", 0, 6),
    ];
    decodes(
        NAMES,
        &messages,
        &["g/n m0=3", "step_failed", "step_failed", "g/n m1=6"],
    );
}

#[test]
fn i38_data_behind_a_birth_that_was_refused_has_no_name() {
    let refused = message("spBv1.0/g/NBIRTH/n", b"\xff");
    decodes(
        NAMES,
        &[birth("", 0, 0), refused, data("", 1, 3)],
        &["step_failed"; 2],
    );
}

#[test]
fn a_route_with_a_part_of_a_node_can_ignore_the_gaps() {
    let steps = NAMES.replace(
        "sparkplug_values",
        "{ format: sparkplug_values, whole_node: false }",
    );
    decodes(&steps, &[birth("", 0, 0), data("", 7, 3)], &["g/n m0=3"]);
}

#[test]
fn i38_nodes_with_one_name_below_two_prefixes_keep_their_own_births() {
    let messages = [
        birth("a/", 0, 0),
        birth("b/c/", 1, 0),
        data("a/", 1, 3),
        data("b/c/", 1, 3),
    ];
    decodes(NAMES, &messages, &["a/g/n m0=3", "b/c/g/n m1=3"]);
}

#[test]
fn sparkplug_templates_quality_null_values_and_deaths_are_decoded() {
    // The fields: 2 is the alias, 4 the type, 7 says null, 9 has properties, 10 an integer, and 18 a template.
    let template = |members: &[Vec<u8>], is_definition| {
        let members = members.iter().flat_map(|member| bytes_field(2, member));
        bytes_field(
            18,
            &members
                .chain(number_field((5, is_definition)))
                .collect::<Vec<_>>(),
        )
    };
    let bad = [
        bytes_field(1, b"Quality"),
        bytes_field(2, &[(1, 3), (3, 0)].map(number_field).concat()),
    ];
    let rpm = [metric("rpm", &[(2, 2), (4, 7), (10, 900)], &[])];
    let bd_seq = |number| metric("bdSeq", &[(4, 8), (11, number)], &[]);
    let node = [bd_seq(5), metric("Motor", &[(4, 19)], &template(&rpm, 1))];
    let device = [
        metric("pump", &[(2, 1), (4, 19)], &template(&rpm, 0)),
        metric("level", &[(2, 3), (4, 7), (10, 1)], &[]),
    ];
    let changes = [
        metric(
            "",
            &[(2, 1)],
            &[
                bytes_field(9, &bad.concat()),
                template(&[metric("", &[(2, 2), (10, 7)], &[])], 0),
            ]
            .concat(),
        ),
        metric("", &[(2, 3), (7, 1)], &[]),
    ];
    let death = |number| message("spBv1.0/g/NDEATH/n", &payload(0, &[bd_seq(number)]));
    let messages = [
        message("spBv1.0/g/NBIRTH/n", &payload(0, &node)),
        message("spBv1.0/g/DBIRTH/n/d", &payload(1, &device)),
        // The will of the connection before.
        death(4),
        message("spBv1.0/g/DDATA/n/d", &payload(2, &changes)),
        death(5),
        message("spBv1.0/g/DDATA/n/d", &payload(3, &changes)),
    ];
    decodes(
        r#"decode: sparkplug_values, transform: '"\(.source) \(.name)=\(.value) \(.quality)"'"#,
        &messages,
        &[
            "g/n/d pump/rpm=900 good",
            "g/n/d level=1 good",
            "g/n/d pump/rpm=7 bad",
            "g/n/d level=null good",
            "g/n/d pump/rpm=null stale",
            "g/n/d level=null stale",
            "step_failed",
        ],
    );
}

#[test]
#[ignore = "long suite: it needs an optimized build"]
fn the_recipe_stores_all_of_a_node_with_10_000_metrics() {
    let all = |name: &dyn Fn(u64) -> String, datatype: &[(u64, u64)]| -> Vec<_> {
        let one = |alias| {
            metric(
                &name(alias),
                &[&[(2, alias), (10, alias)], datatype].concat(),
                &[],
            )
        };
        (0..10_000).map(one).collect()
    };
    let name = |alias| format!("Hall 2/Line {}/Temperature {alias}", alias / 100);
    let messages = [
        message("spBv1.0/g/NBIRTH/n", &payload(0, &all(&name, &[(4, 7)]))),
        message(
            "spBv1.0/g/NDATA/n",
            &payload(1, &all(&|_| String::new(), &[])),
        ),
        message("spBv1.0/g/NDEATH/n", &[]),
    ];
    // Only the last value of each message goes on, so that the test need not list them all.
    let last = r#"- filter: 'contains("9999")'
        batch"#;
    let recipe = include_str!("../../../../../config/devices/sparkplug.yaml");
    let recipe = recipe.replace("        batch", &format!("          {last}"));
    let messages = messages.map(|it| format!("{{ {it} }}")).join(", ");
    let tests = format!(
        "tests: {{ node: {{ messages: [{messages}], expect: {{ readings/history: [{{}}, {{}}, {{}}] }} }} }}"
    );
    let output = check_file(&(recipe + &tests));
    assert!(output.contains("tests 1"), "{output:.2000}");
}

#[test]
fn i25_a_small_compressed_birth_cannot_grow_into_a_large_one() {
    // Deflate makes some bytes of 20,000 equal metrics.
    let inner = payload(0, &vec![metric("m", &[(4, 7), (10, 1)], &[]); 20_000]);
    let mut body = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::best());
    std::io::Write::write_all(&mut body, &inner).unwrap();
    let outer = [
        bytes_field(4, b"SPBV1.0_COMPRESSED"),
        bytes_field(5, &body.finish().unwrap()),
    ];
    decodes(
        "decode: sparkplug",
        &[message("spBv1.0/g/NBIRTH/n", &outer.concat())],
        &["step_failed"],
    );
}
