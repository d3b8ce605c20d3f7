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
