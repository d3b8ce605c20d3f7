//! Tests of projects that need no running node. Pushing and pulling are tested in `tests/tests/node/projects`.

use crate::api::endpoint::Limit;
use crate::api::settings;
use crate::apply;
use crate::document::Document;
use crate::fetch::{self, stored};
use crate::model::file::{File, Mistake};
use crate::model::kind::Kind;
use crate::model::notes::Note;
use crate::model::project::{Definition, Project};
use crate::model::step::Entry;
use crate::model::{diff, render};
use crate::testing::{TOOLS, empty_account, parse};
use serde_json::{Value, json};
use std::path::Path;

/// The write endpoints that have no place in a project file, because they act on data or are one-off operations. Only
/// the services that a project file configures are listed.
const NOT_SET_UP: [(&str, &str); 13] = [
    ("actor", "Call Send Signal Delete ReplayDeadLetters DeleteDeadLetters Rollback Take Commit"),
    ("app", "Reserve Rollback"),
    ("cron", "Trigger Pause Resume RotateSecret"),
    (
        "db",
        "Create Update Delete Truncate RenameTable DropTable Batch Transact DeleteWhere DropDatabase Convert \
         RecordMigration Import SetRules CreateIndex DropIndex ConfigureSearch ConfigureTable StoreFile \
         BeginUpload FinishUpload Undelete Erase",
    ),
    ("event", "Publish PublishBatch Consume Ack Nack Extend Delete ReplayDeadLetters DeleteDeadLetters ReserveTrigger"),
    ("function", "Call Reserve Rollback"),
    ("image", "Upload Resize Convert Delete Link"),
    ("package", "Erase"),
    ("search", "Index IndexMany Delete DeleteIndex"),
    ("space", "Create Update Delete Upload Copy Move DeleteMany"),
    ("spam", "Train Forget"),
    (
        "user",
        "Create Update Delete Import Suspend UpdatePassword Login Logout LogoutAll RevokeSession EnrollTotp VerifyTotp \
         DisableTotp SendVerificationEmail VerifyEmail SendPasswordResetEmail ResetPassword SendMagicLink VerifyToken \
         SignUp SignIn Refresh StartOidc FinishOidc SignInAsGuest SendSignInLink SignInWithLink LinkProvider \
         UnlinkProvider Outbox ExportPasswords SetPassword",
    ),
    ("workflow", "Start Signal Cancel Retry RetryAll Upgrade Rollback Delete"),
];

/// In any other service, an endpoint whose name starts with one of these verbs counts as configuration, unless it is
/// listed in `DATA`.
const SET_UP_VERBS: [&str; 7] = ["Set", "Configure", "Deploy", "Define", "Enable", "Install", "Register"];
const DATA: [&str; 4] = ["cache.Set", "cache.SetMany", "secret.Set", "secret.SetNote"];

#[test]
fn the_project_file_covers_every_configuration_endpoint() {
    let covered: Vec<&str> = Kind::ALL.iter().flat_map(|kind| kind.endpoints()).copied().collect();
    let mut placeless = std::collections::BTreeSet::new();
    for endpoint in
        TOOLS.chain.services().iter().flat_map(|service| service.endpoints()).filter(|one| !one.internal && !one.reads)
    {
        let (service, name) = (endpoint.service, endpoint.name);
        let id = format!("{service}.{name}");
        let is_set_up = match NOT_SET_UP.iter().find(|(known, _)| *known == service) {
            Some((_, names)) => !names.split_whitespace().any(|known| known == name),
            None => SET_UP_VERBS.iter().any(|verb| name.starts_with(verb)) && !DATA.contains(&id.as_str()),
        };
        placeless.extend((is_set_up && !covered.contains(&id.as_str())).then_some(id));
    }
    assert!(placeless.is_empty(), "add these endpoints to `model::kind`, or to DATA in this file: {placeless:?}");
    for kind in Kind::ALL {
        assert!(NOT_SET_UP.iter().any(|(service, _)| *service == kind.service()), "list the service of {}", kind.id());
        for (service, name) in kind.endpoints().iter().filter_map(|endpoint| endpoint.split_once('.')) {
            let has_it = |one: &sdk::Service| one.name() == service && one.public_endpoint(name).is_some();
            assert!(TOOLS.chain.services().iter().any(has_it), "{service}.{name} does not exist");
        }
    }
}

#[test]
fn a_written_section_is_read_back_with_the_same_values_in_the_same_order() {
    let long = "x".repeat(100);
    let value = json!({
        "z": "two\nlines \"\"\" ''' \\ \r\n \u{7f} \u{0} é",
        "a.b": { "": -1, "\u{7f}\"": 1.0, "big": 1e300, "empty": {} },
        "wide": { "z": long, "a": { "list": [long, { "text": "a\nb" }, []] } },
    });
    let mut text = String::new();
    render::section(&mut text, &["files".into(), "a/$user/".into()], value.as_object().unwrap(), &|_| false);
    assert_eq!(parse(&text).root.to_object()["files"]["a/$user/"].to_string(), value.to_string(), "{text}");
    assert!(!render::fits(&json!({ "enum": [null] })) && !render::fits(&json!(u64::MAX)));
}

#[test]
fn an_error_is_reported_at_the_line_of_the_key_that_it_mentions() {
    let file = parse(
        "[databases.app.tables.teams]\nrules.read = 'a'\n\n[databases.app.tables.tasks]\nrules.read = 'b'\n\
         rules.raed = 'c'\nindexes = [\n  { fields = ['a'] },\n]\n",
    );
    for (why, line) in [
        ("tables.tasks.rules.read: unexpected end", 5),
        ("tables.teams.rules.read: unexpected end", 2),
        ("tables.tasks: unknown field `raed`, expected one of `read`, `create`", 6),
        ("tables.tasks: something else", 4),
        ("nothing in particular", 1),
    ] {
        let mistake = file.mistake(&["databases".into(), "app".into()], why);
        assert_eq!(mistake, format!("commons.toml:{line}: databases.app: {why}"));
    }
}

#[test]
fn unknown_keys_and_duplicate_entry_names_are_reported() {
    for (text, mistake) in [
        ("\n[function.a]", "2: function: unknown key; did you mean \"functions\"?"),
        ("[functions.abc]\n\nscope = []", "3: functions.abc.scope: unknown key; did you mean \"scopes\"?"),
        ("[topics.a]\ngroups = 1", "2: topics.a.groups: must be a table, as in [topics.NAME.groups.NAME]"),
        (
            "[databases.a-b]\n[databases.A_B]",
            "2: databases.A_B: another entry has the same name in a different spelling",
        ),
        ("name = 1", "1: name: must be a text of at most 64 bytes"),
    ] {
        let found = Project::outline(&TOOLS, &parse(text)).mistakes;
        assert_eq!(Vec::from_iter(found.iter().map(Mistake::to_string)), [format!("commons.toml:{mistake}")]);
    }
}

#[test]
fn a_syntax_error_does_not_quote_its_line() {
    let failure = File::parse(Path::new(""), "\r\n\r\nclient_secret = hunter2 x").err().unwrap();
    let detail = failure.detail();
    assert!(detail.starts_with("commons.toml:3: ") && !detail.contains("hunter2"), "{detail}");
}

#[test]
fn a_diff_shows_no_private_value() {
    let object = |value: Value| value.as_object().unwrap().clone();
    let old = object(json!({ "timeout": 30, "env": { "A": "old-a", "B": "old-b" } }));
    let new = object(json!({ "timeout": 5, "env": { "A": "new-a", "C": "new-c" } }));
    let lines = diff::lines(Kind::Function, &old, &new);
    assert_eq!(lines, ["timeout: 30 -> 5", "env.A: changed", "env.C: added", "env.B: removed"]);
}

#[test]
fn a_paused_schedule_stays_paused_if_its_replacement_fails_at_first() {
    let account = empty_account(&[]).api;
    let apply = |interval: &str| {
        let text = format!("[schedules.job]\nname = 'job'\ncallback = 'http://127.0.0.1:9/'\ninterval = '{interval}'");
        let Definition { kind, name, spec, .. } = Project::outline(&TOOLS, &parse(&text)).entries.remove(0);
        let mut entry = Entry::new(kind, name, spec);
        entry.live = fetch::entries::one(&account, entry.kind, &entry.name).unwrap();
        entry.note = stored::notes::<Note>(&account).unwrap().pop().unwrap_or_default();
        apply::entries::set(&account, &mut entry)
    };
    apply("@yearly").unwrap();
    account.write(settings::PAUSE_JOB, "job".into()).unwrap();
    assert!(apply("sometimes").is_err());
    apply("@monthly").unwrap();
    assert!(account.list(settings::JOBS, Limit { limit: 1 }).unwrap()[0].0.paused);
}
