//! Which migrations a push runs.

use crate::error::Problem;
use crate::model::migration::{ConversionState, ConversionStatus, MigrationCode, MigrationFile, Progress, number};
use crate::model::notes::Versioned;
use crate::model::project::{Options, Project};
use crate::model::snapshot::Snapshot;
use crate::model::spec::Code;
use crate::plan;
use crate::testing::{TOOLS, empty_account, parse};
use Outcome::{Conflict, Invalid, NeedsRerun, OldCheckout, Runs};
use std::path::PathBuf;

const NOW: i64 = 1_000_000;

#[derive(Debug, PartialEq)]
enum Outcome {
    /// The push runs the migrations with these numbers.
    Runs(Vec<u64>),
    OldCheckout,
    Invalid,
    Conflict,
    NeedsRerun,
}

/// Returns the note of a finished script. The digest of each file is its name.
fn done(name: &str) -> Progress {
    Progress { name: name.into(), digest: name.into(), is_done: true, began: NOW, ..Progress::default() }
}

fn begun(name: &str) -> Progress {
    Progress { is_done: false, ..done(name) }
}

fn outcome(notes: &[Progress], files: &str, rerun: bool) -> Outcome {
    let (mut project, mut account) = (Project::outline(&TOOLS, &parse("")), Snapshot::default());
    let state = &mut account.migrations;
    state.now = NOW;
    for note in notes {
        state.notes.push(Versioned { note: note.clone(), ..Versioned::default() });
        let running = ConversionStatus { state: ConversionState::Running, ..ConversionStatus::default() };
        state.conversions.keep(note.address(), || Ok(Some(running)));
    }
    for name in files.split_whitespace() {
        let path = PathBuf::from(format!("{name}.js"));
        let code = Code { runtime: "js".to_string().into(), source: name.to_string().into(), ..Code::default() };
        state.code.keep(path.clone(), || Ok(MigrationCode::Script(code.into())));
        project.migrations.push(MigrationFile { path, name: name.into(), digest: Ok(name.into()) });
    }
    let options = Options { scopes: vec!["admin".into()], rerun, ..Options::default() };
    let plan = plan::push::plan(&project, &account, &options, &empty_account(&options.scopes)).unwrap();
    match plan.mistakes.first().map(|mistake| &mistake.problem) {
        Some(Problem::MigrationConflict(_)) => Conflict,
        Some(Problem::NeedsRerun(_)) => NeedsRerun,
        Some(_) => Invalid,
        None if plan.pending.missing.is_some() => OldCheckout,
        None => Runs(plan.pending.migrations.iter().filter_map(|it| number(it.name())).collect()),
    }
}

#[test]
fn each_migration_runs_once_and_in_order() {
    let edited = |note| Progress { digest: "earlier".into(), ..note };
    let renamed = |note| Progress { project: "earlier".into(), ..note };
    let holding = Progress { table: "app/tasks".into(), is_in_place: true, ..begun("1-a") };
    // The columns are the notes, the files, and the outcomes without and with `--rerun`.
    let table = [
        (vec![], "1-a 2-b", Runs(vec![1, 2]), Runs(vec![1, 2])),
        (vec![done("1-a")], "1-a 2-b", Runs(vec![2]), Runs(vec![2])),
        (vec![edited(done("1-a"))], "1-a", Runs(vec![]), Runs(vec![])),
        (vec![renamed(done("1-a"))], "1-a 2-b", Runs(vec![2]), Runs(vec![2])),
        (vec![renamed(edited(done("1-a")))], "1-a", Conflict, Conflict),
        (vec![], "a", Invalid, Invalid),
        (vec![], "1-a 1-b", Invalid, Invalid),
        (vec![done("1-a")], "1-b", Conflict, Conflict),
        (vec![done("2-b")], "1-a 2-b", NeedsRerun, Runs(vec![1])),
        (vec![Progress { follows: Some(vec![]), ..done("2-b") }], "1-a 2-b", Conflict, Conflict),
        (vec![done("1-a"), done("2-b")], "1-a", OldCheckout, OldCheckout),
        (vec![begun("1-a")], "1-a", Runs(vec![1]), Runs(vec![1])),
        (vec![edited(begun("1-a"))], "1-a", NeedsRerun, Runs(vec![1])),
        (vec![Progress { began: 0, ..begun("1-a") }], "1-a", NeedsRerun, Runs(vec![1])),
        (vec![Progress { leased_until: NOW + 1, ..begun("1-a") }], "1-a", Runs(vec![1]), Conflict),
        (vec![holding], "", Conflict, Conflict),
    ];
    for (row, (notes, files, plain, rerunning)) in table.into_iter().enumerate() {
        assert_eq!([false, true].map(|rerun| outcome(&notes, files, rerun)), [plain, rerunning], "row {row}");
    }
}
