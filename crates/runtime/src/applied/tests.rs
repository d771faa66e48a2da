use super::*;

/// A configuration from words such as `route/binding:source:filter,filter:destination<former/name`.
/// The URL of a session is its first letter.
fn config(text: &str) -> AppliedConfig {
    let mut config = AppliedConfig::default();
    for word in text.split_whitespace() {
        let (word, former) = word
            .split_once('<')
            .map_or((word, None), |(a, b)| (a, Some(b)));
        let [key, source, filters, destination] = word.split(':').collect::<Vec<_>>()[..] else {
            panic!("{word}");
        };
        for session in [source, destination] {
            config
                .sessions
                .insert(session.to_owned(), vec![session[..1].to_owned()]);
        }
        let binding = AppliedBinding {
            source: source.to_owned(),
            filters: filters.split(',').map(str::to_owned).collect(),
            destination: destination.to_owned(),
            topic: Some("{topic}".to_owned()),
            renamed_from: former.map(str::to_owned),
            ..AppliedBinding::default()
        };
        config.bindings.insert(key.to_owned(), binding);
    }
    config
}

fn apply(files: &[&str], is_empty: bool) -> AppliedConfig {
    files
        .iter()
        .fold(AppliedConfig::default(), |applied, file| {
            let next = applied.reconcile(&config(file), &|_| is_empty);
            let again = next.reconcile(&config(file), &|_| false);
            assert_eq!(again, next, "the same file again changes nothing");
            next
        })
}

/// The queues of each binding; a removed one is in brackets.
fn shown(applied: &AppliedConfig) -> String {
    let bindings = applied
        .bindings
        .iter()
        .map(|(key, it)| match it.queues.join("+") {
            queues if it.is_removed => format!("({key}={queues})"),
            queues => format!("{key}={queues}"),
        });
    bindings.collect::<Vec<_>>().join(" ")
}

fn queues(files: &[&str]) -> String {
    shown(&apply(files, false))
}

const OLD: &str = "r/a:plant:s/#:cloud";

#[test]
fn a_queue_follows_an_unambiguous_rename() {
    for (new, expected) in [
        ("r/b:plant:s/#:cloud", "r/b=r/b+r/a"),
        ("q/a:plant:s/#:cloud", "q/a=q/a+r/a"),
        ("q/b:plant2:s/#:cloud2", "q/b=q/b+r/a"),
        ("q/a:other:s/+/t:cloud", "q/a=q/a+r/a"),
        ("r/b:plant:s/#:cloud r/c:plant:s/#:x", "r/b=r/b+r/a r/c=r/c"),
        (
            "p/a:plant:s/#:cloud q/a:plant:#:cloud",
            "p/a=p/a+r/a q/a=q/a",
        ),
    ] {
        assert_eq!(queues(&[OLD, new]), expected, "{new}");
    }
}

#[test]
fn a_queue_does_not_follow_to_another_destination_or_one_of_two_candidates() {
    for (new, expected) in [
        ("r/b:plant:s/#:x", "(r/a=r/a) r/b=r/b"),
        ("q/a:plant:t/#:cloud", "q/a=q/a (r/a=r/a)"),
        (
            "p/a:plant:s/1:cloud q/a:plant:s/2:cloud",
            "p/a=p/a q/a=q/a (r/a=r/a)",
        ),
        // The second session of a broker may be another tenant.
        (
            "r/b:plant:s/#:cloud2 z/z:plant:z:cloud",
            "(r/a=r/a) r/b=r/b z/z=z/z",
        ),
    ] {
        assert_eq!(queues(&[OLD, new]), expected, "{new}");
    }
}

#[test]
fn renamed_from_works_at_once_later_and_without_a_record() {
    let (plain, named) = ("r/b:plant:t:x", "r/b:plant:t:x<r/a");
    for files in [&[OLD, named][..], &[OLD, plain, named], &[named]] {
        assert_eq!(queues(files), "r/b=r/b+r/a", "{files:?}");
    }
    assert_eq!(queues(&[OLD, named, plain]), "r/b=r/b+r/a");
}

#[test]
fn the_old_and_the_new_file_can_take_turns() {
    let new = "r/b:plant:t:x<r/a";
    assert_eq!(queues(&[OLD, new, OLD]), "r/a=r/a+r/b");
    assert_eq!(queues(&[OLD, new, OLD, new]), "r/b=r/b+r/a");
}

#[test]
fn a_new_binding_with_a_former_name_does_not_get_the_old_messages() {
    let files = [
        OLD,
        "r/b:plant:s/#:cloud",
        "r/a:plant:s/#:x r/b:plant:s/#:cloud",
    ];
    assert_eq!(queues(&files), "r/a=r/a-2 r/b=r/b+r/a");
    assert_eq!(shown(&apply(&files, true)), "r/a=r/a r/b=r/b");
}

#[test]
fn a_removed_binding_is_forgotten_when_it_is_empty_and_a_pause_follows_a_rename() {
    let other = "z/z:plant:z:x";
    assert_eq!(queues(&[OLD, other, other]), "(r/a=r/a) z/z=z/z");
    assert_eq!(shown(&apply(&[OLD, other, other], true)), "z/z=z/z");
    let mut applied = apply(&[OLD], false);
    applied.set_paused(&"r/a".parse().unwrap(), true);
    let renamed = applied.reconcile(&config("r/b:plant:s/#:cloud"), &|_| false);
    assert_eq!(renamed.paused(), ["r/b".parse().unwrap()]);
}

#[test]
fn i08_a_binding_that_takes_topics_from_another_one_follows_it() {
    let followers = |new| {
        let names = apply(&["r/a:plant:s/#,t/#:cloud", new], false).queue_names();
        let all = names.predecessors.iter();
        all.map(|(key, others)| format!("{key}<{}", others[0].0))
            .collect::<Vec<_>>()
    };
    assert_eq!(
        followers("r/a:plant:s/#:cloud q/a:other:t/#:cloud"),
        ["q/a<r/a"]
    );
    assert_eq!(followers("r/a:plant:s/#:cloud q/a:plant:t/#:x"), [""; 0]);
    assert_eq!(
        followers("r/a:plant:s/#,t/#:cloud q/a:plant:t/#:cloud"),
        [""; 0]
    );
    assert_eq!(
        followers("p/a:plant:s/#:cloud q/a:plant:t/#:cloud"),
        [""; 0],
        "r/a is kept"
    );
}

#[test]
fn i08_after_two_splits_the_last_binding_also_follows_the_first_one() {
    let files = [
        "a/o:plant:x,y,z:cloud",
        "a/o:plant:x:cloud b/o:plant:y,z:cloud",
        "a/o:plant:x:cloud b/o:plant:y:cloud c/o:plant:z:cloud",
    ];
    let applied = apply(&files, false);
    let followed: Vec<_> = applied.bindings["c/o"].predecessors.keys().collect();
    assert_eq!(followed, ["a/o", "b/o"]);
}

#[test]
fn a_running_binding_keeps_its_queue_when_another_replica_merges_it() {
    let (old, new) = ("r/a:plant:s:x r/b:plant:t:x", "r/b:plant:s,t:x<r/a");
    let mut running = config(old);
    running.keep_queues_of(&apply(&[old], false));
    let followed = apply(&[old, new], false).reconcile(&running, &|_| false);
    assert_eq!(shown(&followed), "r/a=r/a r/b=r/b");
}

#[test]
fn a_recognised_rename_wins_over_a_former_name() {
    let files = [
        OLD,
        "r/b:plant:s/#:cloud",
        "r/a:plant:z:x r/c:plant:s/#:cloud",
    ];
    assert_eq!(queues(&files), "r/a=r/a-2 r/c=r/c+r/b+r/a");
}

#[test]
fn former_names_move_to_another_store_with_the_messages() {
    let mut target = apply(&["r/b:plant:s/#:cloud"], false);
    target.absorb(&apply(&[OLD, "r/b:plant:s/#:cloud z/z:plant:z:x"], false));
    assert_eq!(shown(&target), "r/b=r/b+r/a z/z=z/z");
}

#[test]
fn unknown_settings_of_a_drain_cost_only_that_drain() {
    let text =
        r#"{"bindings":{"r/b":{"queues":["r/b","r/a"],"removal":{"on_removed":"new"}}},"more":1}"#;
    assert_eq!(shown(&serde_json::from_str(text).unwrap()), "r/b=r/b+r/a");
}

#[test]
fn a_wrong_renamed_from_can_be_corrected() {
    let files = [
        "t/a:plant:s:x t/b:plant:s:y",
        "t/p:plant:s:v<t/b t/q:plant:s:w",
        "t/p:plant:s:v<t/a t/q:plant:s:w<t/b",
    ];
    assert_eq!(queues(&files), "t/p=t/p+t/a t/q=t/q+t/b");
    assert_eq!(
        queues(&[OLD, "r/b:plant:s/#:cloud<r/typo"]),
        "r/b=r/b+r/a+r/typo"
    );
    let files = [OLD, "r/b:plant:s/#:cloud", "r/c:plant:t:x<r/a"];
    assert_eq!(queues(&files), "r/c=r/c+r/b+r/a", "an earlier name");
}

#[test]
fn only_a_queue_without_a_binding_can_be_moved() {
    let mut applied = apply(&[OLD, "y/y:plant:y:x z/z:plant:z:x"], false);
    for from in ["r/a", "y/y", "r/a", "un/known"] {
        applied.move_queues(&from.parse().unwrap(), &"z/z".parse().unwrap());
    }
    assert_eq!(shown(&applied), "y/y=y/y z/z=z/z+r/a+un/known");
}
