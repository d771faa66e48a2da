//! Tables, and the function `lookup`.

use std::fmt::Write as _;
use std::sync::Arc;

use bridge_config::types::FilePath;
use bridge_core::{InvalidStep, MemoryBudget, Step};
use bridge_steps::{Query, Table, TableSettings, Tables, Transform, with_tables};

use crate::chain::{TestChain, jq};

fn read(
    name: &str,
    content: impl AsRef<[u8]>,
    delimiter: Option<&str>,
) -> Result<Table, InvalidStep> {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join(name), content).unwrap();
    let settings = TableSettings {
        file: FilePath(folder.path().join(name)),
        key: "id".to_owned(),
        delimiter: delimiter.map(str::to_owned),
    };
    Table::read(&settings, MemoryBudget::new(MemoryBudget::MIN).tables())
}

/// A transform that can read `table` as `t`.
fn step(source: &str, table: Table) -> Result<Arc<dyn Step>, InvalidStep> {
    let tables = Tables::from_iter([("t".to_owned(), table)]);
    with_tables(
        Arc::new(Transform::new(jq(source))?),
        &source.into(),
        &tables,
    )
}

fn finder(table: Table) -> impl FnMut(&str) -> String {
    let mut chain = TestChain::of_shared(step(r#"lookup("t"; .)"#, table).unwrap());
    move |key| chain.run(key).map_or_else(|error| error, |it| it.concat())
}

#[test]
fn a_row_of_a_csv_file_is_an_object_of_strings() {
    let text = "\u{feff}name;id\r\n\"a;\"\"b\"\"\nc\";17\r\nÄ;017\r\n;\r\n";
    let mut find = finder(read("t.csv", text, Some(";")).unwrap());
    assert_eq!(find("17"), r#"{"name":"a;\"b\"\nc","id":"17"}"#);
    assert_eq!(find(r#""017""#), r#"{"name":"Ä","id":"017"}"#);
    assert_eq!([find("1"), find("null")], ["null", "null"]);
    assert!(find("[17]").contains("not a string or a number"));
}

#[test]
fn a_csv_file_is_read_as_people_and_spreadsheets_save_it() {
    for text in [
        "id,name\n17,Ada\n",
        "id, name\n17 , Ada\u{a0}\n",
        "id;name\r\n17,00;Ada\r\n",
        "id\tname\n17.0\tAda",
        "id|name\r17|Ada\r",
        "Sorted by:,Id,\nid,name,town\n17,Ada,id\n",
        "id,name\n=\"17\",Ada\n",
        "id,name\n16,Grace\n\u{feff}17,Ada\n",
        "sep=;\nID;name\n17;Ada;;\n",
        "Id\nExported on 1 May, 2026\n,\n\"id\",\"name\"\n\n\"17\",\"Ada\"\n,\n",
    ] {
        let table = read("t.csv", text, None).unwrap();
        let mut chain = TestChain::of_shared(step(r#"lookup("t"; .).name"#, table).unwrap());
        for key in ["17", "17.0", r#""17""#] {
            assert_eq!(chain.run(key).unwrap(), ["Ada"], "{text:?}");
        }
    }
}

#[test]
fn a_column_in_other_letters_is_named_before_a_message_comes() {
    let table = || read("t.csv", "ID,Name\n1,Ada", None).unwrap();
    for source in [
        r#"lookup("t"; .name).Name"#,
        r#"lookup("t"; .) | .name = .Name | .name"#,
        r#"lookup("t"; .) as $row | .name"#,
    ] {
        assert!(step(source, table()).is_ok(), "{source}");
    }
    for source in [
        r#"lookup("t"; .).name"#,
        r#"{a: (lookup("t"; .) | .name)}"#,
        r#"map(lookup("t"; .) | [.ID, .name])"#,
        r#"(lookup("t"; .) // {}) | {name}"#,
        r#"lookup("t"; .id) as $row | .customer = $row.name"#,
    ] {
        let refusal = step(source, table()).unwrap_err();
        assert!(refusal.remedy.contains("\"Name\""), "{refusal:?}");
    }
}

#[test]
fn whole_lookup_values_may_have_separators_of_thousands() {
    for number in ["1,900", "1.900", "1\u{a0}900", "1'900", "1.900,00"] {
        let text = format!("id;name\n17;Ada\n{number};Grace\n");
        let mut find = finder(read("t.csv", text, None).unwrap());
        assert!(find("17").contains("Ada"), "{number}");
        for key in ["1900".to_owned(), format!("\"{number}\"")] {
            assert!(find(&key).contains("Grace"), "{number} {key}");
        }
    }
    // These are no whole numbers.
    let mut find = finder(read("t.csv", "id;name\n1.25;Ada\n1.900;Grace\n", None).unwrap());
    assert_eq!(find("1900"), "null");
}

#[test]
fn a_decimal_comma_is_named() {
    let table = read("t.csv", "id;price\n17;0,31\n", None).unwrap();
    let mut chain =
        TestChain::of_shared(step(r#"lookup("t"; .).price | tonumber"#, table).unwrap());
    assert!(chain.run("17").unwrap_err().contains("decimal comma"));
}

#[test]
fn a_row_of_a_json_file_keeps_its_types_and_digits() {
    let row = r#"{"id":123456789012345678901234567890,"price":0.10,"tags":[true]}"#;
    let mut find = finder(read("t.JSON", format!(r#"[{row}, {{"id": "\u0041"}}]"#), None).unwrap());
    assert_eq!(find("123456789012345678901234567890"), row);
    assert_eq!(find("A"), r#"{"id":"A"}"#);
}

#[test]
fn a_key_from_the_topic_needs_no_json_payload() {
    let table = read("t.csv", "id,site\nboiler,north", None).unwrap();
    let mut chain = TestChain::of_shared(step(r#"lookup("t"; $levels[1]).site"#, table).unwrap());
    assert_eq!(chain.run(b"\xff").unwrap(), ["north"]);
}

#[test]
fn i34_a_table_of_100_000_rows_fits_into_the_smallest_budget_and_one_that_does_not_is_refused() {
    let csv = |rows: u32| {
        let mut text = "id,name,tariff\n".to_owned();
        for row in (0..rows).rev() {
            writeln!(text, "{row},Customer {row},0.31").unwrap();
        }
        text
    };
    let mut find = finder(read("t.csv", csv(100_000), None).unwrap());
    for row in (0..100_000).step_by(37).chain([99_999]) {
        let expected = format!(r#"{{"id":"{row}","name":"Customer {row}","tariff":"0.31"}}"#);
        assert_eq!(find(&row.to_string()), expected);
    }
    for rows in [120_000, 300_000] {
        let refusal = read("t.csv", csv(rows), None).unwrap_err();
        assert!(refusal.remedy.contains("limits.memory"), "{refusal:?}");
    }
}

#[test]
fn a_bad_file_is_refused_with_its_place_and_without_its_values() {
    let wide = format!("id{}", ",".repeat(1_000));
    let cases: [(&str, &[u8], &str); 16] = [
        (
            "t.csv",
            b"id,a\n1, \"secret\"\n",
            "line 2 has a space before",
        ),
        (
            "t.csv",
            b"Title\n\nid;a\n1,2346E+11;secret\n",
            "line 4 has an exponent",
        ),
        ("t.csv", b"id,a\n17,secret\n17.0,b\n", "the rows 1 and 2"),
        ("t.csv", b"id,a\n1,\"secret\n2,b\n", "line 2 has a quote"),
        (
            "t.csv",
            b"id,a\n1,\"secret\n2,b\n3,\"c\"\n",
            "line 2 has a quote",
        ),
        (
            "t.csv",
            b"id,a\r\n1,secret\r\n2\r\n",
            "line 3 does not have",
        ),
        ("t.csv", wide.as_bytes(), "more than 1000 columns"),
        ("t.csv", b"id,a\n1,secret\n2\n", "line 3 does not have"),
        ("t.csv", b"id\nsecret\nb\nsecret\n", "the rows 1 and 3"),
        (
            "t.csv",
            b"id,a\n1,2\n,secret\n",
            "row 2 has no lookup value",
        ),
        ("t.csv", b"id:secret\n1:2\n", "set `delimiter`"),
        ("t.csv", b"id,a,a\n", "two columns"),
        ("t.csv", b"id\n\xc4\n", "line 2 is not UTF-8"),
        ("t.csv", b"", "the file is empty"),
        ("t.json", br#""secret""#, "not a JSON list"),
        (
            "t.json",
            br#"[{"id": 1}, {"id": ["secret"]}]"#,
            "row 2 has no lookup value",
        ),
    ];
    for (name, content, words) in cases {
        let refusal = format!("{:?}", read(name, content, None).unwrap_err());
        assert!(
            refusal.contains(words) && !refusal.contains("secret"),
            "{refusal}"
        );
    }
}

#[test]
fn a_table_that_does_not_exist_is_refused_before_a_message_comes() {
    for (source, words) in [
        (r#""\(lookup("u"; .))""#, "there is no table \"u\""),
        ("lookup(.table; .)", "the name of a table"),
        (r#"lookup("t")"#, "and a key"),
    ] {
        let refusal = step(source, Table::default()).unwrap_err();
        assert!(refusal.message.contains(words), "{source}: {refusal:?}");
    }
    assert!(Query::new(r#"lookup("t"; .)"#).is_err());
}

#[test]
fn only_a_step_that_reads_a_table_changes_with_it() {
    let digests = |source| {
        ["id\n1", "id\n2"].map(|text| {
            let step = step(source, read("t.csv", text, None).unwrap());
            step.unwrap().files_digest().to_vec()
        })
    };
    let ([a, b], [c, d]) = (digests(r#"lookup("t"; .)"#), digests(".lookup"));
    assert!(a != b && c == d);
}

#[test]
fn i34_a_table_that_is_read_again_shares_the_memory_of_the_one_in_use() {
    let tables =
        || Tables::from_iter([("t".to_owned(), read("t.csv", "id\nshared", None).unwrap())]);
    let (old, new) = (tables(), tables());
    assert!(Arc::ptr_eq(old.get("t").unwrap(), new.get("t").unwrap()));
}
