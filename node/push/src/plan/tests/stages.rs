//! What a plan closes and refuses, and the schemas between two releases.

use super::entries::Before::Pushed;
use super::entries::{account, admin, outcome, planned};
use crate::api::db;
use crate::api::endpoint::{Both, command};
use crate::document::{Document, to_json};
use crate::error::Problem;
use crate::model::database::Database;
use crate::model::project::Options;
use crate::model::step::Action::{Create, Remove, Update};
use crate::plan::relax;
use serde_json::{Value, json};

#[test]
fn access_that_the_file_no_longer_gives_ends_without_pruning() {
    let table = "[databases.app.tables.tasks]\nrules.read = 'true'";
    let files = "[files.'a/']\nread = 'users'";
    for (before, text, new) in [
        (table, "[databases.app]", Update),
        (table, "", Update),
        (files, "[files]", Update),
        (files, "", Remove),
        ("[search.docs]\nread = 'true'", "", Update),
    ] {
        let (api, _) = account(&[Pushed(before)]);
        let mut step = planned(&api, text, &admin()).steps.remove(0);
        assert_eq!(step.action, new, "{before}");
        let left = to_json(&step.entry.canonical);
        assert!(!left.contains("\"true\"") && !left.contains("users"), "{left}");
        crate::apply::entries::apply(&api, &mut step).unwrap();
        assert!(planned(&api, text, &admin()).steps.iter().all(|step| !step.is_change()), "{before}");
    }
}

#[test]
fn the_version_of_the_file_is_optional_and_removed_keys_say_what_to_write() {
    let (api, _) = account(&[]);
    assert_eq!(outcome(planned(&api, "edition = 2027\n[databases.app]", &admin())), Ok(Create));
    for (text, advice) in [
        ("edition = 2026", "Remove this line"),
        ("edition = 2028", "Remove this line"),
        ("edition = '2027'", "Remove this line"),
        ("[tables.logs]\n[tables.other]", "Write [databases.DATABASE.tables.NAME]"),
        ("[databases.app]\nstrict = true", "remove this line"),
        ("[databases.app]\nedition = 2027", "unknown"),
        ("[functions.report]\nfile = 'a.js'\nrelease = '/9'", "unknown"),
    ] {
        let mistakes = planned(&api, text, &admin()).mistakes;
        assert!(matches!(&mistakes[..], [only] if only.to_string().contains(advice)), "{text}: {mistakes:?}");
    }
}

#[test]
fn a_topic_needs_the_scope_to_publish() {
    let (api, _) = account(&[]);
    let limited = Options { scopes: vec!["db".into(), "secret".into()], ..Options::default() };
    let plan = planned(&api, "databases.app.tables.tasks.topic = 'tasks'", &limited);
    assert!(matches!(outcome(plan), Err(Problem::Forbidden(_))));
}

#[test]
fn a_stage_admits_the_fields_of_both_releases_and_no_others() {
    let database = |is_open: bool, field: &str| {
        let mut schema = json!({"properties": {field: {"type": "string"}}});
        if is_open {
            schema["additionalProperties"] = true.into();
        }
        let table = json!({"schema": schema, "fields": {format!("{field}_by"): "server"}, "rules": {"read": format!("{field} == 'x'")}});
        Database::parse(json!({"tables": {"t": table}}))
    };
    for (from, to, is_open) in [(false, false, false), (true, false, true), (false, true, true)] {
        let (old, new) = (database(from, "title"), database(to, "summary"));
        let prepared = relax::prepared(&old, &new, true);
        let switched = relax::switched(&prepared, &new);
        let abandoned = relax::abandoned(&old, &switched);
        let (api, _) = account(&[]);
        for stage in [prepared, switched, abandoned] {
            api.write(db::SET_SCHEMA, Both("app".into(), stage.clone())).unwrap();
            let admits = |field: &str| {
                api.write(command::<_, Value>("db.Create"), json!({"table": "app/t", "record": {field: "x"}})).is_ok()
            };
            let admitted = ["title", "title_by", "summary", "summary_by", "other"].map(admits);
            assert_eq!(admitted, [true, true, true, true, is_open], "{}", to_json(&stage));
        }
    }
}

#[test]
fn a_stage_admits_the_nested_names_of_both_releases_and_no_others() {
    let database = |address: &Value, field: &str| {
        let stops = json!({"type": "array", "items": address});
        let table = json!({"schema": {"properties": {"address": address, "stops": stops, field: {}}}});
        Database::parse(json!({"tables": {"t": table}}))
    };
    let [city, zip] = ["city", "zip"].map(|name| json!({"properties": {name: {"type": "string"}}}));
    let open = json!({"properties": {"city": {"type": "string"}}, "additionalProperties": true});
    let free = json!({"type": "object"});
    // The last column says whether a stage admits `city`, `zip` and another name.
    for (old, new, expected) in [
        (&city, &city, [true, false, false]),
        (&zip, &city, [true, true, false]),
        (&free, &city, [true; 3]),
        (&city, &free, [true; 3]),
        (&open, &city, [true; 3]),
    ] {
        let (old, new) = (database(old, "a"), database(new, "b"));
        let switched = relax::switched(&relax::prepared(&old, &new, true), &new);
        for stage in [relax::abandoned(&old, &switched), switched] {
            let (api, _) = account(&[]);
            api.write(db::SET_SCHEMA, Both("app".into(), stage.clone())).unwrap();
            let admits = |record: Value| {
                api.write(command::<_, Value>("db.Create"), json!({"table": "app/t", "record": record})).is_ok()
            };
            let names = ["city", "zip", "other"];
            assert_eq!(names.map(|name| admits(json!({"address": {name: "x"}}))), expected, "{}", to_json(&stage));
            assert_eq!(names.map(|name| admits(json!({"stops": [{name: "x"}]}))), expected, "{}", to_json(&stage));
        }
    }
}

#[test]
fn a_stage_generates_the_ids_of_its_base() {
    let numbered = json!({"schema": {"properties": {"id": {"type": "integer"}, "a": {}}}});
    let referring = json!({"schema": {"properties": {"up": {"type": "integer"}}}, "references": {"up": "t"}});
    let new = Database::parse(json!({"tables": {"t": numbered, "n": referring}}));
    for is_open in [true, false] {
        let table = json!({"schema": {"properties": {"a": {}}, "additionalProperties": is_open}});
        let old = Database::parse(json!({"tables": {"t": table}}));
        let prepared = relax::prepared(&old, &new, false);
        let switched = relax::switched(&prepared, &new);
        let abandoned = relax::abandoned(&old, &switched);
        for (stage, is_integer) in [(prepared, false), (switched, true), (abandoned, false)] {
            let (api, _) = account(&[]);
            api.write(db::SET_SCHEMA, Both("app".into(), stage.clone())).unwrap();
            let request = json!({"table": "app/t", "record": {"a": 1}});
            let created = api.write(command::<_, Value>("db.Create"), request).unwrap();
            assert_eq!(created["id"].as_str().unwrap().parse::<i64>().is_ok(), is_integer, "{}", to_json(&stage));
        }
    }
}

/// Returns the table `t` before the switch, during it and after a failure. `db` must accept each of them.
fn stages_of(old: &Value, new: &Value, migrates: bool) -> [Value; 3] {
    let [old, new] = [old, new].map(|table| Database::parse(json!({"tables": {"t": table}})));
    let prepared = relax::prepared(&old, &new, migrates);
    let switched = relax::switched(&prepared, &new);
    let abandoned = relax::abandoned(&old, &switched);
    let (api, _) = account(&[]);
    [prepared, switched, abandoned].map(|stage| {
        let set = api.write(db::SET_SCHEMA, Both("app".into(), stage.clone()));
        assert_eq!(set.err().map(|why| why.detail()), None, "{}", to_json(&stage));
        stage.table("t").to_object().into()
    })
}

#[test]
fn a_stage_keeps_the_files_numbers_and_history_of_both_releases() {
    let check = |old: Value, new: Value, migrates: bool, key: &str, expected: [Value; 3]| {
        assert_eq!(stages_of(&old, &new, migrates).map(|table| table[key].clone()), expected, "{old} {new}");
    };
    let (none, a) = (|| Value::Null, || json!({"a": {}}));
    let plain = || json!({"schema": {"properties": {"a": {"default": "x"}}}, "fields": {"a": "server"}});
    let closed = || json!({"schema": {"properties": {"b": {}}}});

    let files = |declaration: Value| json!({"files": {"a": declaration}});
    check(closed(), files(json!({})), false, "files", [a(), a(), a()]);
    check(files(json!({})), closed(), false, "files", [a(), a(), a()]);
    check(json!({"fields": {"a": "server"}}), files(json!({})), false, "files", [none(), a(), a()]);
    check(json!({"fields": {"a": "server"}}), files(json!({})), true, "files", [a(), a(), a()]);
    check(files(json!({})), json!({"dropped": ["a"]}), false, "files", [a(), a(), a()]);
    let narrow = files(json!({"max": 2, "max_bytes": 9, "types": ["image/*"]}));
    let wide = || json!({"a": {"max": 5}});
    check(narrow.clone(), files(json!({"max": 5})), false, "files", [wide(), wide(), wide()]);
    check(files(json!({"max": 5})), narrow, false, "files", [wide(), wide(), wide()]);
    check(files(json!({})), files(json!({"max": 5})), true, "files", [wide(), wide(), a()]);

    let numbers = |field: &str| json!({"numbers": {field: {}}});
    check(closed(), numbers("a"), false, "numbers", [none(), a(), a()]);
    check(closed(), numbers("a"), false, "indexes", [json!([{"fields": ["a"], "unique": true}]), none(), none()]);
    assert_eq!(stages_of(&closed(), &numbers("a"), false)[0]["fields"], json!({"a": "server"}));
    check(plain(), numbers("a"), false, "numbers", [none(), a(), a()]);
    check(numbers("a"), plain(), false, "numbers", [a(), a(), a()]);
    check(numbers("a"), numbers("b"), false, "numbers", [a(), json!({"b": {}}), a()]);

    let history = |keep: &str, read: &str| json!({"keep": keep, "read": read});
    let (long, short) = (json!({"history": history("1y", "b == 1")}), json!({"history": history("30d", "true")}));
    let (was, is) = (|| history("1y", "b == 1"), || history("1y", "true"));
    check(long.clone(), short, false, "history", [was(), is(), was()]);
    check(long.clone(), json!({}), false, "history", [was(), json!({"keep": "1y"}), was()]);
    check(json!({}), long.clone(), false, "history", [none(), was(), json!({"keep": "1y"})]);
    let dropping = json!({"history": is(), "dropped": ["a"]});
    check(long, dropping, false, "history", [was(), history("1y", "(b == 1) and (true)"), was()]);
}
