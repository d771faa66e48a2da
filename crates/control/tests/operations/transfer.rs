//! Exporting and importing dead letters.

use std::sync::Arc;
use std::time::Duration;

use bridge_control::{
    Control, ControlError, DeadLetterFilter, DeadLetterImport, EntryId, EntryOutcome, InjectTarget,
    MatchCount, RedriveOptions, Selection,
};
use bridge_core::{Clock, ClockHistory, Message, Timestamp};
use bridge_runtime::DeliveryMode;
use bridge_runtime_fixture::{Fixture, NOT_WAITED, Setup, SinkReply, key, name, wait_until};
use bridge_testkit::TokioClock;
use tokio::time::Instant;

use crate::controlled::{ShortCalls as _, StartControlled as _};
use crate::job::{ended, refused, refused_by};

/// The readable entries of an export, ready to be imported.
async fn exported(control: &Control, filter: &DeadLetterFilter) -> Vec<DeadLetterImport> {
    let mut export = control.export(filter.clone()).await.unwrap();
    let mut imports = Vec::new();
    while let Some(exported) = export.next().await.unwrap() {
        if let (_, Ok(letter)) = exported {
            imports.push(DeadLetterImport {
                binding: letter.id.binding,
                stored: (*letter.stored).clone(),
                info: letter.info,
            });
        }
    }
    imports
}

/// Like the dead letters of this bridge, but with other ids.
async fn of_another_bridge(control: &Control) -> Vec<DeadLetterImport> {
    let mut imports = exported(control, &DeadLetterFilter::default()).await;
    for import in &mut imports {
        let id = import.stored.id.to_string().replacen('0', "1", 1);
        import.stored.id = id.parse().unwrap();
    }
    imports
}

#[tokio::test(start_paused = true)]
async fn a_dead_letter_that_its_binding_has_is_not_imported_again_also_after_a_restart() {
    let fixture = refused(3).await;
    let control = fixture.control();
    let mut imports = exported(&control, &DeadLetterFilter::default()).await;
    imports.extend(of_another_bridge(&control).await);
    // Corrected copies, of a line that the bridge has and of one that it gets in the same call.
    for line in [0, 3] {
        let mut corrected = imports[line].clone();
        corrected.stored.message.retain = true;
        imports.push(corrected);
    }
    let import = async |control: Control| {
        let outcomes = control.importer().unwrap().import(imports.clone()).await;
        let is_new = |it| matches!(it, EntryOutcome::Imported(_));
        Vec::from_iter(outcomes.unwrap().into_iter().map(is_new))
    };
    assert_eq!(
        import(control).await,
        [&[false; 3][..], &[true; 5]].concat()
    );

    let Fixture { runtime, data, .. } = fixture.inner;
    runtime.shutdown(Duration::from_secs(20)).await.unwrap();
    drop(fixture.inner.store);
    let setup = Setup::new(DeliveryMode::StoreAndForward);
    let fixture = setup.data(data).start_controlled();
    assert_eq!(import(fixture.control()).await, [false; 8]);
    assert_eq!(fixture.waiting(0), (0, 0, 8));
}

/// A clock with a history that the test writes.
#[derive(Debug)]
struct ClockWithHistory(TokioClock, ClockHistory);

impl Clock for ClockWithHistory {
    fn wall(&self) -> Timestamp {
        self.0.wall()
    }

    fn monotonic(&self) -> Duration {
        self.0.monotonic()
    }

    fn history(&self) -> &ClockHistory {
        &self.1
    }
}

#[tokio::test(start_paused = true)]
async fn an_import_recognises_a_dead_letter_whose_times_the_export_has_corrected() {
    let (history, six_hours) = (ClockHistory::new(None), Duration::from_hours(6));
    let clock = Arc::new(ClockWithHistory(TokioClock::new(), history.clone()));
    let fixture = refused_by(Setup::new(DeliveryMode::StoreAndForward).clock(&clock), 1).await;
    for now in [clock.wall(), clock.wall().after(six_hours)] {
        history.observe(|| (now, Duration::ZERO), || 0);
    }
    let control = fixture.control();
    let mut lines = exported(&control, &DeadLetterFilter::default()).await;
    lines[0].info.last_refusal = lines[0].info.last_refusal.after(six_hours);
    control.importer().unwrap().import(lines).await.unwrap();
    assert_eq!(fixture.waiting(0), (0, 0, 1));
}

/// A dead letter names only the id that it had before its latest import or redrive.
#[tokio::test(start_paused = true)]
async fn known_failure_an_old_export_doubles_a_dead_letter_that_was_restored_twice() {
    let fixture = refused(1).await;
    let (control, all) = (fixture.control(), DeadLetterFilter::default());
    let oldest = exported(&control, &all).await;
    for _ in 0..2 {
        let lines = exported(&control, &all).await;
        control.delete(Selection::All(all.clone())).await.unwrap();
        control.importer().unwrap().import(lines).await.unwrap();
    }
    control.importer().unwrap().import(oldest).await.unwrap();
    assert_eq!(fixture.waiting(0), (0, 0, 2));
}

/// An import reads only the dead letters that were given up at the times of its lines.
#[tokio::test(start_paused = true)]
async fn known_failure_an_export_doubles_a_dead_letter_that_was_redriven_and_refused_again() {
    let fixture = refused(1).await;
    let (control, all) = (fixture.control(), DeadLetterFilter::default());
    let lines = exported(&control, &all).await;
    fixture.sink().policy(|_| SinkReply::Refuse(0x99));
    tokio::time::advance(Duration::from_secs(1)).await;
    ended(&fixture, &control.start_job(all).unwrap()).await;
    fixture.waits(0, (0, 0, 1)).await;
    control.importer().unwrap().import(lines).await.unwrap();
    assert_eq!(fixture.waiting(0), (0, 0, 2));
}

#[tokio::test(start_paused = true)]
async fn an_export_can_be_imported_and_a_second_import_changes_nothing() {
    let fixture = refused(20).await;
    let control = fixture.control();
    let filter = DeadLetterFilter::default();
    let mut imports = exported(&control, &filter).await;
    assert_eq!(imports.len(), 20);
    control
        .delete(Selection::All(filter.clone()))
        .await
        .unwrap();
    imports[19].binding = key("gone");
    let outcomes = control
        .importer()
        .unwrap()
        .import(imports.clone())
        .await
        .unwrap();
    assert_eq!(outcomes[19], EntryOutcome::BindingNotFound);
    for (import, outcome) in imports.iter().zip(&outcomes).take(19) {
        let EntryOutcome::Imported(id) = outcome else {
            panic!("{outcome:?}");
        };
        let letter = control.get(id).await.unwrap().unwrap();
        let cause = letter.stored.cause.unwrap();
        assert_eq!((cause.id, cause.redrives), (import.stored.id, 0));
        assert_eq!(letter.stored.message, import.stored.message);
        assert_eq!(
            (&letter.info, letter.stored.received),
            (&import.info, import.stored.received)
        );
    }
    let again = control.importer().unwrap().import(imports).await.unwrap();
    let already = |o: &EntryOutcome| matches!(o, EntryOutcome::AlreadyImported(_));
    assert_eq!(again.iter().filter(|o| already(o)).count(), 19);
    assert_eq!(
        control.list(&filter, 1, None).await.unwrap().total,
        MatchCount::Exact(19)
    );
    fixture.ledger_balances(0).await;
    let job = control.start_job(filter).unwrap();
    ended(&fixture, &job).await;
    fixture.waits(0, (0, 0, 0)).await;
    assert_eq!(fixture.sink().accepted(), (0..19).collect::<Vec<_>>());
    fixture.ledger_balances(0).await;
}

#[tokio::test(start_paused = true)]
async fn a_deleted_entry_can_be_imported_again_but_a_redriven_one_cannot() {
    let fixture = refused(2).await;
    let control = fixture.control();
    let imports = of_another_bridge(&control).await;
    let import = async || {
        let mut ids = Vec::new();
        let mut words = Vec::new();
        for outcome in control
            .importer()
            .unwrap()
            .import(imports.clone())
            .await
            .unwrap()
        {
            words.push(outcome.as_str());
            if let EntryOutcome::Imported(id) | EntryOutcome::AlreadyImported(id) = outcome {
                ids.push(id);
            }
        }
        (words, ids)
    };
    let (words, ids) = import().await;
    assert_eq!(words, ["imported", "imported"]);
    let one = |id: &EntryId| Selection::Ids(vec![id.clone()]);
    control.delete(one(&ids[0])).await.unwrap();
    let options = RedriveOptions::default();
    control.redrive(one(&ids[1]), options).await.unwrap();
    let (words, again) = import().await;
    assert_eq!(words, ["imported", "already_imported"]);
    assert_eq!(import().await.0, ["already_imported", "already_imported"]);
    assert!(again[0] != ids[0] && control.get(&again[0]).await.unwrap().is_some());
}

#[tokio::test(start_paused = true)]
async fn an_import_that_a_stop_ends_says_of_each_line_whether_it_was_kept() {
    let fixture = refused(400).await;
    let control = fixture.control();
    let imports = of_another_bridge(&control).await;
    fixture.store.answer(false);
    let before = fixture.store.puts();
    let importing = tokio::spawn(control.importer().unwrap().import(imports));
    let store = fixture.store.clone();
    wait_until("a put", || store.puts() > before).await;
    let Fixture { runtime, data, .. } = fixture.inner;
    let stop = tokio::spawn(runtime.shutdown(Duration::from_secs(20)));
    wait_until("it stops", || control.jobs() == Err(ControlError::Stopping)).await;
    store.answer(true);
    let outcomes = importing.await.unwrap().unwrap();
    stop.await.unwrap().unwrap();
    drop((store, fixture.inner.store));
    let kept = |o: &&EntryOutcome| matches!(o, EntryOutcome::Imported(_));
    let kept = outcomes.iter().filter(kept).count();
    assert_eq!(
        outcomes
            .iter()
            .skip(kept)
            .find(|o| **o != EntryOutcome::Stopping),
        None,
        "after the first that was not kept none was"
    );
    assert!(kept > 0 && kept < 400, "{kept}");
    let fixture = Setup::new(DeliveryMode::StoreAndForward)
        .data(data)
        .start_controlled();
    assert_eq!(fixture.waiting(0), (0, 0, 400 + kept as u64));
}

#[tokio::test(start_paused = true)]
async fn a_stop_waits_for_calls_no_longer_than_for_messages() {
    const DRAIN: Duration = Duration::from_secs(1);
    let fixture = refused(1).await;
    let control = fixture.control();
    let imports = of_another_bridge(&control).await;
    fixture.store.answer(false);
    let before = fixture.store.puts();
    let importing = tokio::spawn(control.importer().unwrap().import(imports));
    let route = name("route");
    let message = Message::new("t".parse().unwrap(), "1");
    let target = InjectTarget::Pipeline;
    let injecting = {
        let control = control.clone();
        tokio::spawn(async move { control.inject(&route, message, target, None).await })
    };
    let store = fixture.store.clone();
    let puts = || store.puts();
    wait_until("both puts", || puts() == before + 2).await;
    let began = Instant::now();
    let stop = tokio::spawn(fixture.inner.runtime.shutdown(DRAIN));
    assert_eq!(importing.await.unwrap(), Ok(vec![EntryOutcome::Unanswered]));
    assert!(!injecting.await.unwrap().unwrap().stored);
    store.answer(true);
    stop.await.unwrap().unwrap();
    let took = began.elapsed();
    // This is shorter than the normal wait for a test message.
    assert!((DRAIN..DRAIN + NOT_WAITED).contains(&took), "{took:?}");
}

/// The outcome has its own name, because the entry may or may not have been changed.
#[tokio::test(start_paused = true)]
async fn i23_a_call_that_the_disk_has_not_answered_at_a_stop_is_reported_as_unanswered() {
    let fixture = refused(2).await;
    let control = fixture.control();
    let imports = of_another_bridge(&control).await;
    let page = control.list(&DeadLetterFilter::default(), 2, None).await;
    let entries = page.unwrap().entries;
    assert_eq!((imports.len(), entries.len()), (2, 2));
    let one = |n: usize| Selection::Ids(vec![entries[n].entry_id.clone()]);
    fixture.store.answer_moves(false);
    let before = fixture.store.moves();
    let (redriving, deleting) = {
        let (redrive, delete) = (one(0), one(1));
        let (first, second) = (control.clone(), control);
        (
            tokio::spawn(async move { first.redrive(redrive, RedriveOptions::default()).await }),
            tokio::spawn(async move { second.delete(delete).await }),
        )
    };
    let store = fixture.store.clone();
    wait_until("both moves", || store.moves() == before + 2).await;
    let stop = tokio::spawn(fixture.inner.runtime.shutdown(Duration::from_secs(1)));
    let redriven = redriving.await.unwrap().unwrap();
    let deleted = deleting.await.unwrap().unwrap();
    assert_eq!(redriven[0].outcome, EntryOutcome::Unanswered);
    assert_eq!(deleted[0].outcome, EntryOutcome::Unanswered);
    store.answer_moves(true);
    stop.await.unwrap().unwrap();
}

#[tokio::test(start_paused = true)]
async fn only_one_import_runs_at_a_time_even_if_its_caller_has_gone() {
    let fixture = refused(1).await;
    let control = fixture.control();
    let imports = of_another_bridge(&control).await;
    let importer = control.importer().unwrap();
    let another = || control.importer().err();
    assert_eq!(another(), Some(ControlError::ImportInProgress));
    fixture.store.answer(false);
    let before = fixture.store.puts();
    let asked = tokio::spawn(importer.import(imports));
    let puts = || fixture.store.puts();
    wait_until("a put", || puts() > before).await;
    asked.abort();
    asked.await.unwrap_err();
    assert_eq!(another(), Some(ControlError::ImportInProgress));
    fixture.store.answer(true);
    wait_until("its end", || another().is_none()).await;
    assert_eq!(fixture.waiting(0), (0, 0, 2));
}

#[tokio::test(start_paused = true)]
async fn imported_entries_share_their_syncs_and_keep_their_order() {
    let fixture = refused(100).await;
    let control = fixture.control();
    let mut imports = of_another_bridge(&control).await;
    // The same message again, before the result of the first import is known.
    imports.push(imports[0].clone());
    fixture.store.answer(false);
    let before = fixture.store.puts();
    let importing = tokio::spawn(control.importer().unwrap().import(imports));
    let puts = || fixture.store.puts();
    wait_until("all are on their way", || puts() == before + 100).await;
    fixture.store.answer(true);
    let outcomes = importing.await.unwrap().unwrap();
    let mut ids = Vec::new();
    for outcome in &outcomes[..100] {
        let EntryOutcome::Imported(id) = outcome else {
            panic!("{outcome:?}");
        };
        ids.push(id.clone());
    }
    assert!(ids.is_sorted_by(|a, b| a.seq < b.seq));
    assert_eq!(outcomes[100], EntryOutcome::AlreadyImported(ids[0].clone()));
    assert_eq!(puts(), before + 100);
    assert_eq!(fixture.waiting(0), (0, 0, 200));
}

#[tokio::test(start_paused = true)]
async fn an_import_waits_for_a_store_that_fails_and_goes_on_in_order() {
    let fixture = refused(20).await;
    let control = fixture.control();
    let filter = DeadLetterFilter::default();
    let imports = of_another_bridge(&control).await;
    fixture.store.fail(true);
    let importing = tokio::spawn(control.importer().unwrap().import(imports));
    let failures = || fixture.metric("store_failures_total", 0, None);
    wait_until("the store fails", || failures() > 0).await;
    fixture.store.fail(false);
    let outcomes = importing.await.unwrap().unwrap();
    let imported = |o: &EntryOutcome| matches!(o, EntryOutcome::Imported(_));
    assert!(outcomes.iter().all(imported), "{outcomes:?}");
    let payloads = exported(&control, &filter).await.into_iter();
    let payloads: Vec<_> = payloads.map(|i| i.stored.message.payload).collect();
    assert_eq!(payloads[..20], payloads[20..]);
}
