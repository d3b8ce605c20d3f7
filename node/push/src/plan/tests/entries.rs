//! What a push and a rollback do to entries.

use crate::api::calls::{Reader, Writer};
use crate::apply::{self, store};
use crate::document::to_json;
use crate::error::{Problem, Result};
use crate::fetch::snapshot::Fetcher;
use crate::model::earlier::Earlier;
use crate::model::project::Options;
use crate::model::step::Action::{Create, Forget, Keep, Leave, Remove, Stop, Update};
use crate::model::step::{Action, Plan};
use crate::testing::{TOOLS, empty_account, parse};
use crate::{plan, read};
use Before::{ByHand, Pushed, SecretSet};

const FUNCTION: &str = "[functions.report]\nfile = 'a.js'";
const EDITED: &str = "[functions.report]\nfile = 'b.js'";
const OTHERS: &str = "name = 'other'\n[functions.report]\nfile = 'b.js'";
const TABLE: &str = "[databases.app.tables.tasks]\nschema.properties.title = {}";
const INDEXED: &str = "[databases.app.tables.tasks]\nschema.properties.title = {}\nindexes = [{ fields = ['title'] }]";
const RENAMED: &str = "[databases.app.tables.tasks]\nrenamed.title = 'name'";
const DROPPED: &str = "[databases.app.tables.tasks]\ndropped = ['title']";
const RULE: &str = "[files.'a/']\nread = 'users'";
const JOB: &str = "[schedules.job]\ncallback = 'http://127.0.0.1:9/'\ninterval = '@yearly'";
const JOB_WITH_BODY: &str =
    "[schedules.job]\ncallback = 'http://127.0.0.1:9/'\ninterval = '@yearly'\nmethod = 'POST'\nbody = 'secret:key'";

/// What has happened in the account.
pub(super) enum Before {
    Pushed(&'static str),
    /// These entries were set through the API.
    ByHand(&'static str),
    /// The secret `key` got this value.
    SecretSet(&'static str),
}

pub(super) fn admin() -> Options {
    Options { scopes: vec!["admin".into()], ..Options::default() }
}

pub(super) fn planned(api: &Reader, text: &str, options: &Options) -> Plan {
    let checker = empty_account(&options.scopes);
    let project = read::content::project(&TOOLS, &parse(text), options).unwrap();
    let snapshot = Fetcher { api, empty: &checker.api, options }.for_push(&project).unwrap();
    plan::push::plan(&project, &snapshot, options, &checker).unwrap()
}

/// Returns an account, and its state before the last push.
pub(super) fn account(history: &[Before]) -> (Writer, Earlier) {
    let (api, mut earlier) = (empty_account(&admin().scopes).api, Earlier::default());
    let steps = |text| {
        let plan = planned(&api, text, &Options { prune: true, ..admin() });
        assert_eq!(plan.mistakes, []);
        plan.steps
    };
    for before in history {
        match before {
            SecretSet(value) => store::secret(&api, "key", value).unwrap(),
            ByHand(text) => steps(text).iter_mut().for_each(|step| apply::entries::set(&api, &mut step.entry).unwrap()),
            Pushed(text) => {
                earlier = Earlier::default();
                for mut step in steps(text) {
                    earlier.add(&step);
                    apply::entries::apply(&api, &mut step).unwrap();
                }
            }
        }
    }
    (api, earlier)
}

/// Returns the action or the problem of a plan's only entry, apart from the sign-in options that it implies.
pub(super) fn outcome(mut plan: Plan) -> Result<Action, Problem> {
    plan.steps.retain(|step| !*step.entry.note.memo.is_implied);
    assert_eq!(plan.steps.len() + plan.mistakes.len(), 1, "{:?}", plan.mistakes);
    plan.steps.first().map(|step| step.action).ok_or_else(|| plan.mistakes[0].problem.clone())
}

#[test]
fn an_entry_gets_its_action_from_the_file_the_account_and_its_note() {
    // The last two columns are the actions without and with `--prune`.
    let table: &[(&[Before], &str, Action, Action)] = &[
        (&[], FUNCTION, Create, Create),
        (&[Pushed(FUNCTION)], FUNCTION, Leave, Leave),
        (&[Pushed(FUNCTION)], "[functions.Report]\nfile = 'a.js'\ntimeout = '30'", Leave, Leave),
        (&[Pushed(FUNCTION)], EDITED, Update, Update),
        (&[Pushed(FUNCTION), ByHand(EDITED)], FUNCTION, Update, Update),
        (&[ByHand(FUNCTION)], FUNCTION, Leave, Leave),
        (&[Pushed(FUNCTION)], "", Stop, Remove),
        (&[Pushed("[functions.report]\nfile = 'a.js'\nprivate = true")], "", Keep, Remove),
        (&[ByHand(FUNCTION), Pushed(FUNCTION)], "", Forget, Forget),
        (&[Pushed(FUNCTION), Pushed(OTHERS)], "", Forget, Forget),
        (&[Pushed(TABLE)], INDEXED, Update, Update),
        (&[Pushed(INDEXED)], TABLE, Leave, Update),
        (&[Pushed(TABLE)], "[databases.app]", Leave, Update),
        (&[Pushed(RULE)], "[files]", Update, Update),
        (&[ByHand(RULE), Pushed(RULE)], "[files]", Leave, Leave),
        (&[SecretSet("one"), Pushed(JOB_WITH_BODY)], JOB_WITH_BODY, Leave, Leave),
        (&[SecretSet("one"), Pushed(JOB_WITH_BODY), SecretSet("two")], JOB_WITH_BODY, Update, Update),
    ];
    for (row, (history, text, plain, pruning)) in table.iter().enumerate() {
        let (api, _) = account(history);
        let found = [false, true].map(|prune| outcome(planned(&api, text, &Options { prune, ..admin() })));
        assert_eq!(found, [Ok(*plain), Ok(*pruning)], "row {row}");
    }
}

#[test]
fn a_change_that_would_lose_or_leak_something_is_a_mistake() {
    let table: &[(&[Before], &str, Problem)] = &[
        (&[], JOB_WITH_BODY, Problem::MissingSecret { place: "body".into(), key: "key".into() }),
        (&[], "[providers.google]\nclient_secret = 'x'", Problem::SecretInFile { place: "client_secret".into() }),
        (&[SecretSet("one"), ByHand(JOB)], JOB_WITH_BODY, Problem::ReplacesForeignJob),
        (
            &[Pushed(TABLE), Pushed(RENAMED)],
            TABLE,
            Problem::UsesOldName { table: "tasks".into(), field: "title".into(), current: "name".into() },
        ),
        // A misspelt entry is not taken for a removed one.
        (&[Pushed(FUNCTION)], "[function.report]", Problem::Invalid("unknown key; did you mean \"functions\"?".into())),
    ];
    for (history, text, problem) in table {
        assert_eq!(outcome(planned(&account(history).0, text, &admin())), Err(problem.clone()));
    }
}

#[test]
fn only_a_change_needs_the_scope_to_write() {
    let (api, _) = account(&[Pushed(TABLE)]);
    let reader = Options { scopes: vec!["db:read".into(), "secret:read".into()], ..Options::default() };
    assert_eq!(outcome(planned(&api, TABLE, &reader)), Ok(Leave));
    assert!(matches!(outcome(planned(&api, INDEXED, &reader)), Err(Problem::Forbidden(_))));
}

#[test]
fn a_rollback_restores_what_it_can_from_the_stored_state() {
    let table: &[(&[Before], Result<Action, Problem>)] = &[
        (&[Pushed(FUNCTION)], Ok(Remove)),
        (&[Pushed(FUNCTION), Pushed(EDITED)], Ok(Update)),
        (&[Pushed(FUNCTION), Pushed("")], Ok(Create)),
        (&[Pushed(TABLE), Pushed(RENAMED)], Ok(Update)),
        (
            &[Pushed(TABLE), Pushed(DROPPED)],
            Err(Problem::FieldDropped { table: "tables.tasks".into(), field: "title".into() }),
        ),
    ];
    for (row, (history, expected)) in table.iter().enumerate() {
        let (api, earlier) = account(history);
        let earlier = serde_json::from_str(&to_json(&earlier)).unwrap();
        let (options, checker) = (&admin(), empty_account(&admin().scopes));
        let snapshot = Fetcher { api: &api, empty: &checker.api, options }.for_rollback(&earlier).unwrap();
        let plan = plan::restore::plan(&earlier, "", &snapshot, options, &checker).unwrap();
        assert_eq!(outcome(plan), *expected, "row {row}");
    }
}
