use proptest::prelude::*;

use super::*;
use crate::{InvalidJsonPath, Message, MessageStage, Timestamp, TopicFilter};

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

fn message(topic: &str, payload: impl Into<Bytes>) -> StoredMessage {
    let mut message = Message::new(Topic::parse(topic).unwrap(), payload);
    let headers = [("Unit", "K"), ("key", "a/b"), ("a|b", "7"), ("empty", "")];
    message.properties.user_properties = headers.into_iter().collect();
    StoredMessage {
        id: MessageId::from_bytes([0x11; 16]),
        cause: None,
        original: None,
        exchange: None,
        stage: MessageStage::Ready,
        session: name("plant"),
        received: Timestamp::from_millis(1_700_000_000_123),
        message,
    }
}

fn render(template: &str, topic: &str) -> Result<String, RenderError> {
    let stored = message(topic, r#"{"site": "x/y", "line": "a\nb", "wild": "+"}"#);
    let template = Template::parse_topic(template).unwrap();
    let topic = template.render_topic(&TemplateContext::of(&stored, &name("telemetry")));
    topic.map(|topic| topic.to_string())
}

fn value(template: &str, payload: impl Into<Bytes>) -> Result<TemplateValue, RenderError> {
    let stored = message("a/b", payload);
    let template = Template::parse(template).unwrap();
    template.value(&TemplateContext::of(&stored, &name("telemetry")))
}

#[test]
fn a_topic_can_have_headers_json_values_and_other_separators() {
    use RenderError::{ControlCharacter, MissingValue};
    for (template, expected) in [
        ("keys/{header[KEY]}", Ok("keys/a/b")),
        ("{topic|replace('/', '.')}", Ok("s.1")),
        (
            r#"{ topic | replace( "/" , '}' ) | replace('s','') }"#,
            Ok("}1"),
        ),
        ("{.site|replace('/', '_')}/{topic[1]}", Ok("x_y/1")),
        ("{header[a|b]}{header[a|b]|replace('7', '|')}", Ok("7|")),
        (
            "{header[none]|default('x')}/{topic[5]|default('y')}",
            Ok("x/y"),
        ),
        ("keys/{header[none]}", Err(MissingValue)),
        ("keys/{.none}", Err(MissingValue)),
        ("{.line}", Err(ControlCharacter)),
        ("{.wild}", Err(InvalidTopic::Wildcard('+').into())),
    ] {
        assert_eq!(
            render(template, "s/1"),
            expected.map(str::to_owned),
            "{template}"
        );
    }
}

#[test]
fn a_value_is_exactly_what_the_message_has() {
    let payload = r#"{"n": 12345678901234567890.10, "s": "\u00e4\n", "e": "", "o": {"a": [1, true]},
                      "null": null, "ms": 1700000000123, "sec": "1700000000.5"}"#;
    for (template, expected) in [
        ("", Some("")),
        ("ld+json #{topic[1]}", Some("ld+json #b")),
        ("{header[unit]}-{header[none]}", Some("K-")),
        ("{header[empty]|default('x')}", Some("")),
        ("{header[none]}", None),
        ("{id}", Some("11111111-1111-1111-1111-111111111111")),
        ("{received}", Some("2023-11-14T22:13:20.123Z")),
        ("{.n}", Some("12345678901234567890.10")),
        ("{.s}", Some("ä\n")),
        ("{.e}", Some("")),
        ("{.o}", Some(r#"{"a": [1, true]}"#)),
        ("{.o.a[1]}", Some("true")),
        ("{.null}", None),
        ("{.n.deeper}", None),
        ("{.none|unix_time('s')}", None),
        ("{.ms|unix_time('ms')}", Some("2023-11-14T22:13:20.123Z")),
        (
            "{.ms|unix_time('ns')}",
            Some("1970-01-01T00:28:20.000000123Z"),
        ),
        ("{.sec|unix_time('s')}", Some("2023-11-14T22:13:20.5Z")),
        (
            "[{.e|tojson},{.ms|tojson},{.no|tojson},{topic|tojson}]",
            Some(r#"["",1700000000123,null,"a/b"]"#),
        ),
    ] {
        let expected = expected.map_or(TemplateValue::Missing, TemplateValue::from);
        assert_eq!(value(template, payload), Ok(expected), "{template}");
    }
    for wrong in ["{.ms|unix_time('s')}", "{.e|unix_time('s')}"] {
        assert_eq!(value(wrong, payload), Err(RenderError::NotUnixTime));
    }
}

#[test]
fn only_a_template_that_reads_json_needs_json() {
    let binary = &b"\xff\0"[..];
    assert_eq!(value("{topic}", binary), Ok("a/b".into()));
    assert_eq!(
        value("{payload}", binary),
        Ok(TemplateValue::Payload(binary.into()))
    );
    assert_eq!(value("x{payload}", binary), Err(RenderError::NotText));
    assert_eq!(value("{.a|default('-')}", binary), Ok("-".into()));
    for payload in [
        "",
        "21.5",
        r#"{"a": 1"#,
        r#"{"a": 1} {"a": 2}"#,
        r#"{"a": "\ud800"}"#,
    ] {
        assert_eq!(value("{.a}", payload), Err(NotJson.into()), "{payload}");
    }
}

#[test]
fn i25_a_hostile_payload_costs_no_more_than_its_length() {
    let (open, close) = ("[".repeat(200_000), "]".repeat(200_000));
    let digits = "9".repeat(200_000);
    let payload = format!(r#"{{"deep": {open}{close}, "n": {digits}, "a": 1}}"#);
    assert_eq!(value("{.a}", payload.clone()), Ok("1".into()));
    assert_eq!(value("{.[0][0]}", open), Err(NotJson.into()));
    let time = value("{.n|unix_time('s')}", payload.clone());
    assert_eq!(time, Err(RenderError::NotUnixTime));
    let grown = value("{.n|replace('9', '99')}", payload);
    assert_eq!(grown, Err(RenderError::TooLong));
}

#[test]
fn a_masked_template_shows_no_text_of_its_own() {
    let template = Template::parse("pw{header[x]|default('pw')}{topic|replace('/', '.')}").unwrap();
    let (stored, route) = (message("a/b", ""), name("r"));
    let shown = template
        .masked("*")
        .render(&TemplateContext::of(&stored, &route));
    assert_eq!(shown.unwrap(), "**a.b");
}

#[test]
fn placeholders_are_replaced() {
    for (template, topic, expected) in [
        ("{topic}", "a/b", "a/b"),
        ("plants/7/{topic}", "a//b", "plants/7/a//b"),
        ("{topic[0]}", "a/b", "a"),
        ("{topic[1]}", "a/b", "b"),
        ("{topic[..]}", "a/b", "a/b"),
        ("{topic[1..]}", "a/b/c", "b/c"),
        ("{topic[2..]}", "a/b/c", "c"),
        ("{topic[..2]}", "a/b/c", "a/b"),
        ("{topic[..3]}", "a/b/c", "a/b/c"),
        ("{topic[1..3]}", "a/b/c/d", "b/c"),
        ("{topic[1]}/x/{topic[0]}", "a/b", "b/x/a"),
        ("{topic[1]}", "/b", "b"),
        ("x{topic[0]}y", "/b", "xy"),
        ("{session}/{route}/{topic}", "a", "plant/telemetry/a"),
        ("{{{topic}}}", "a", "{a}"),
        ("{{topic}}", "a", "{topic}"),
        ("ü/{topic[1]}", "x/温度", "ü/温度"),
        ("{topic[2..]}", "//x", "x"),
        ("{topic[1..]}", "a//", "/"),
        ("constant", "a", "constant"),
    ] {
        assert_eq!(
            render(template, topic).as_deref(),
            Ok(expected),
            "{template} of {topic}"
        );
    }
}

#[test]
fn a_level_that_is_not_there_gives_no_topic() {
    for (template, topic, need, have) in [
        ("{topic[1]}", "a", 2, 1),
        ("{topic[2..]}", "plants/7", 3, 2),
        ("{topic[..2]}", "a", 2, 1),
        ("{topic[1..3]}", "a/b", 3, 2),
        ("x/{topic[5]}", "a/b", 6, 2),
    ] {
        assert_eq!(
            render(template, topic),
            Err(RenderError::MissingLevel { need, have }),
            "{template} of {topic}"
        );
    }
    assert_eq!(
        render("{topic[2..]}", "plants/7/"),
        Err(RenderError::Topic(InvalidTopic::Empty))
    );
    let long = "a/".repeat(32_767);
    assert!(matches!(
        render("xyz/{topic}", &long),
        Err(RenderError::Topic(InvalidTopic::TooLong(_)))
    ));
}

#[test]
fn a_template_error_says_where_it_is() {
    use TemplateProblem::{EmptyRange, Filter, Nul, Range, Unclosed, Unknown, Unopened, Wildcard};
    for (text, start, end, problem) in [
        ("", 0, 0, TemplateProblem::Empty),
        ("a/{topic", 2, 8, Unclosed),
        ("a}/b", 1, 2, Unopened),
        ("ü/{topik}", 3, 10, Unknown("topik".into())),
        ("{}", 0, 2, Unknown(String::new())),
        ("{topic[}", 0, 8, Unknown("topic[".into())),
        ("{topic[]}", 0, 9, Range(String::new())),
        ("{topic[-1]}", 0, 11, Range("-1".into())),
        ("{topic[+1]}", 0, 11, Range("+1".into())),
        ("{topic[1..=2]}", 0, 14, Range("1..=2".into())),
        (
            "{topic[99999999999999999999]}",
            0,
            29,
            Range("9".repeat(20)),
        ),
        ("{topic[2..1]}", 0, 13, EmptyRange("2..1".into())),
        ("{topic[..0]}", 0, 12, EmptyRange("..0".into())),
        ("{header[]}", 0, 10, Unknown("header[]".into())),
        ("{.a-b}", 0, 6, InvalidJsonPath::Syntax.into()),
        ("{topic|upper}", 0, 13, Filter),
        ("{topic|replace(/,.)}", 0, 20, Filter),
        ("{topic|replace('', 'a')}", 0, 24, Filter),
        ("{topic|default('a'}", 0, 19, Filter),
        ("{topic|default('#')}", 0, 20, Wildcard('#')),
        ("a/+/b", 2, 3, Wildcard('+')),
        ("a/#", 2, 3, Wildcard('#')),
        ("a\0", 1, 2, Nul),
    ] {
        let error = Template::parse_topic(text).unwrap_err();
        let expected = InvalidTemplate {
            start,
            end,
            problem,
        };
        assert_eq!(error, expected, "{text:?}");
    }
}

#[test]
fn a_prefix_is_replaced_by_whole_levels() {
    for (strip, add, topic, expected) in [
        (0, "", "a/b", "a/b"),
        (0, "x/", "a/b", "x/a/b"),
        (2, "", "plants/7/a", "a"),
        (2, "x/", "plants/7/a/b", "x/a/b"),
        (1, "", "/a", "a"),
        (2, "", "//a", "a"),
        (0, "/", "a", "/a"),
        (0, "//", "a", "//a"),
        (0, "{topic}/", "a", "{topic}/a"),
    ] {
        let template = Template::replacing_prefix(strip, add).unwrap();
        assert_eq!(
            render(template.as_str(), topic).as_deref(),
            Ok(expected),
            "{strip} {add:?}"
        );
    }
    assert!(Template::replacing_prefix(0, "a/#/").is_err());
    assert!(render("{topic[2..]}", "plants/7").is_err());
}

fn shape(template: &str, filter: &str) -> Option<String> {
    let filter = TopicShape::of(&TopicFilter::parse(filter).unwrap());
    let template = Template::parse_topic(template).unwrap();
    let shape = template.shape(&filter, &name("plant"), &name("telemetry"))?;
    Some(shape.to_string())
}

#[test]
fn a_shape_says_what_a_template_can_produce() {
    for (template, filter, expected) in [
        ("{topic}", "#", Some("#")),
        ("{topic}", "a/+/#", Some("a/+/#")),
        ("x/{topic}", "$share/g/a/#", Some("x/a/#")),
        ("{topic[1..]}", "a/b/#", Some("b/#")),
        ("{topic[2..]}", "a/b/#", Some("#")),
        ("{topic[2..]}", "a/b", None),
        ("{topic[2]}", "a/+", None),
        ("{topic[2]}", "a/#", Some("+")),
        ("{topic}/end", "a/#", Some("a/#")),
        ("{topic}end", "a/#", Some("a+/#")),
        ("pre{topic[1]}suf", "a/+", Some("pre+suf")),
        ("{session}/{route}", "a", Some("plant/telemetry")),
        ("{topic[1]}", "a/", None),
        ("{topic}", "/", Some("/")),
        ("{topic|replace('.', '/')}", "a.b", Some("a/b")),
        ("k/{header[key]}", "a", Some("k/+/#")),
        ("k/{topic|replace('/', '.')}/v", "a/#", Some("k/+/v")),
        ("{topic[2]|replace('a', 'b')}", "a/+", None),
        ("{topic[2]|default('b')}", "a/+", Some("+")),
    ] {
        assert_eq!(
            shape(template, filter).as_deref(),
            expected,
            "{template} of {filter}"
        );
    }
}

#[test]
fn a_template_never_produces_a_topic_that_is_too_long() {
    let twice = Template::parse_topic("{topic}/{topic}").unwrap();
    let mut shape = TopicShape::of(&TopicFilter::parse("a/+").unwrap());
    let mut rounds = 0;
    while let Some(next) = twice.shape(&shape, &name("plant"), &name("telemetry")) {
        shape = next;
        rounds += 1;
    }
    // The shortest topic, "a/", has 2 bytes. Each round doubles the length and adds a slash.
    assert_eq!(rounds, 14);
}

#[test]
fn shapes_meet_only_if_they_can_share_a_topic() {
    let of = |filter| TopicShape::of(&TopicFilter::parse(filter).unwrap());
    for (a, b, meet) in [
        ("a/#", "a/b", true),
        ("a/#", "a", true),
        ("a/#", "b/#", false),
        ("+", "a/b", false),
        ("#", "$SYS/x", false),
        ("+/x", "$SYS/x", false),
        ("$SYS/#", "$SYS/+", true),
        ("a/+/c", "+/b/#", true),
        ("#", "/", true),
        ("a/+", "a", false),
    ] {
        assert_eq!(of(a).intersection(&of(b)).is_some(), meet, "{a} and {b}");
    }
    let like = |template: &str| {
        let template = Template::parse_topic(template).unwrap();
        template
            .shape(&of("s/+"), &name("plant"), &name("telemetry"))
            .unwrap()
    };
    assert!(
        like("out-{topic[1]}")
            .intersection(&of("sensors"))
            .is_none()
    );
    assert!(like("out-{topic[1]}").intersection(&of("out-1")).is_some());
    assert!(
        like("out-{topic[1]}")
            .intersection(&like("in-{topic[1]}"))
            .is_none()
    );
    // In `ab`, the given beginning and the given end overlap.
    let both = like("ab{topic[1]}")
        .intersection(&like("a{topic[1]}b"))
        .unwrap();
    assert!(both.contains(&Topic::parse("ab").unwrap()));
    // A later level may begin with `$`, and the template may make it the first level.
    assert!(like("{topic[1]}").intersection(&of("$SYS")).is_some());
}

/// Levels that often produce edge cases.
fn level() -> impl Strategy<Value = &'static str> {
    prop::sample::select(vec!["", "a", "b", "ab", "$x", "plant"])
}

fn topic() -> impl Strategy<Value = String> {
    prop::collection::vec(level(), 1..5)
        .prop_map(|levels| levels.join("/"))
        .prop_filter("a topic is not empty", |text| !text.is_empty())
}

fn filter() -> impl Strategy<Value = String> {
    let levels = prop::collection::vec(prop_oneof![level(), Just("+")], 1..4);
    (levels, any::<bool>()).prop_map(|(levels, open)| match (levels.join("/"), open) {
        (text, true) if text.is_empty() => "#".to_owned(),
        (text, true) => format!("{text}/#"),
        (text, false) if text.is_empty() => "#".to_owned(),
        (text, false) => text,
    })
}

/// A topic and a filter that nearly always matches it: some levels are replaced by wildcards, and
/// the rest may be cut off.
fn matching() -> impl Strategy<Value = (String, String)> {
    let wild = prop::collection::vec(any::<bool>(), 5);
    (topic(), wild, prop::option::of(0..5_usize)).prop_map(|(topic, wild, cut)| {
        let mut levels: Vec<&str> = topic
            .split('/')
            .zip(wild)
            .map(|(level, wild)| if wild { "+" } else { level })
            .collect();
        if let Some(cut) = cut {
            levels.truncate(cut);
            levels.push("#");
        }
        let filter = levels.join("/");
        (topic, filter)
    })
}

fn template() -> impl Strategy<Value = String> {
    let part = prop::sample::select(vec![
        "{topic}",
        "{topic[0]}",
        "{topic[1]}",
        "{topic[1..]}",
        "{topic[2..]}",
        "{topic[..2]}",
        "{session}",
        "{route}",
        "{header[key]}",
        "{header[key]|replace('/', '')}",
        "{topic|replace('/', '.')}",
        "{topic|dotted}",
        "{topic[0]|replace('a', '/')}",
        "{topic[2]|default('$/a')}",
        "a",
        "$x",
        "/",
        "//",
        "b/a",
        "{{",
    ]);
    prop::collection::vec(part, 1..5).prop_map(|parts| parts.concat())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 4_000, ..ProptestConfig::default() })]

    #[test]
    fn the_shape_of_a_filter_contains_what_it_matches(filter in filter(), topic in topic()) {
        let filter = TopicFilter::parse(&filter).unwrap();
        let topic = Topic::parse(&topic).unwrap();
        prop_assert_eq!(TopicShape::of(&filter).contains(&topic), filter.matches(&topic));
    }

    #[test]
    fn a_shape_holds_all_that_a_template_renders(
        template in template(),
        (topic, filter) in matching(),
    ) {
        let filter = TopicFilter::parse(&filter).unwrap();
        let topic = Topic::parse(&topic).unwrap();
        prop_assume!(filter.matches(&topic));
        let template = Template::parse_topic(&template).unwrap();
        let (session, route) = (name("plant"), name("telemetry"));
        let stored = message(topic.as_str(), "");
        if let Ok(rendered) = template.render_topic(&TemplateContext::of(&stored, &route)) {
            let shape = template.shape(&TopicShape::of(&filter), &session, &route);
            prop_assert!(
                shape.as_ref().is_some_and(|shape| shape.contains(&rendered)),
                "{:?} does not hold {}", shape, rendered
            );
        }
    }

    #[test]
    fn two_shapes_meet_in_their_common_topics(a in filter(), b in filter(), topic in topic()) {
        let shape = |text: &str| TopicShape::of(&TopicFilter::parse(text).unwrap());
        let (a, b) = (shape(&a), shape(&b));
        let topic = Topic::parse(&topic).unwrap();
        let both = a.contains(&topic) && b.contains(&topic);
        let met = a.intersection(&b).is_some_and(|met| met.contains(&topic));
        prop_assert_eq!(both, met);
    }

    #[test]
    fn any_text_is_a_template_or_a_located_error(text in "[a-c{}\\[\\].0-9topicüé/+#|(',)]{0,24}") {
        match Template::parse_topic(&text) {
            Ok(template) => prop_assert_eq!(template.as_str(), text),
            Err(error) => prop_assert!(text.get(error.start..error.end).is_some()),
        }
    }
}

#[test]
fn topics_are_within_a_filter_that_matches_all_of_them() {
    let within = |topics: &str, filter: &str| {
        TopicShape::of(&TopicFilter::parse(topics).unwrap())
            .is_within(&TopicFilter::parse(filter).unwrap())
    };
    for (topics, filter) in [
        ("a/b", "a/b"),
        ("a/b", "a/+"),
        ("a/+", "a/+"),
        ("a/#", "a/#"),
        ("a/#", "#"),
        ("#", "#"),
        ("$SYS/a", "$SYS/#"),
    ] {
        assert!(within(topics, filter), "{topics} in {filter}");
    }
    for (topics, filter) in [
        ("a/b", "a"),
        ("a/b", "b/#"),
        ("a/+", "a/b"),
        ("a/#", "a/+"),
        ("#", "a/#"),
        ("$SYS/a", "#"),
        ("a", "a/+"),
    ] {
        assert!(!within(topics, filter), "{topics} in {filter}");
    }
    let template = Template::parse_topic("east/{topic}").unwrap();
    let all = TopicShape::of(&TopicFilter::parse("#").unwrap());
    let name = |text| Name::parse(text).unwrap();
    let made = template.shape(&all, &name("s"), &name("r")).unwrap();
    assert!(made.is_within(&TopicFilter::parse("east/#").unwrap()));
}

#[test]
fn a_template_tells_topics_apart_if_it_keeps_each_level_that_can_differ() {
    for (template, filters, is_apart) in [
        ("a/{topic}", "# x/+", true),
        ("{topic[1..]}", "a/# a/b/+", true),
        ("{topic[1..]}", "a/# b/#", false),
        ("{topic[1..]}", "+/x", false),
        ("{topic[1]}/{topic[3..]}", "a/+/b/#", true),
        ("{topic[1]}", "a/+", true),
        ("{topic[1]}", "a/#", false),
        ("{topic[..5]}", "a/#", false),
        ("door", "a/door", true),
        ("door", "a/door b/door", false),
        ("door", "a a/door", false),
        ("{.device}", "a/+", false),
    ] {
        let all: Vec<_> = filters
            .split(' ')
            .map(|it| TopicFilter::parse(it).unwrap())
            .collect();
        let all: Vec<_> = all.iter().collect();
        let found = Template::parse_topic(template).unwrap().tells_apart(&all);
        assert_eq!(found, is_apart, "{template} for {filters}");
    }
}
