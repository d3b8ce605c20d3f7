//! What the edition changes in a plan, and in the schemas between two releases.

use super::entries::Before::Pushed;
use super::entries::{account, admin, outcome, planned};
use crate::api::db;
use crate::api::endpoint::{Both, command};
use crate::document::{Document, to_json};
use crate::error::Problem;
use crate::model::database::Database;
use crate::model::project::Options;
use crate::model::step::Action::{Keep, Leave, Remove, Update};
use crate::plan::relax;
use serde_json::{Value, json};

#[test]
fn access_that_the_file_no_longer_gives_ends_without_pruning() {
    let table = "[databases.app.tables.tasks]\nrules.read = 'true'";
    let files = "[files.'a/']\nread = 'users'";
    // The last two columns are the actions under 2026 and 2027.
    for (before, text, old, new) in [
        (table, "edition = 2027\n[databases.app]", Leave, Update),
        (table, "edition = 2027", Keep, Update),
        (files, "edition = 2027\n[files]", Leave, Update),
        (files, "edition = 2027", Keep, Remove),
        ("[tables.logs]\nrules.read = 'true'", "edition = 2027", Keep, Update),
        ("[search.docs]\nread = 'true'", "edition = 2027", Keep, Update),
    ] {
        let (api, _) = account(&[Pushed(before)]);
        assert_eq!(outcome(planned(&api, &text.replace("2027", "2026"), &admin())), Ok(old), "{before}");
        let mut step = planned(&api, text, &admin()).steps.remove(0);
        assert_eq!(step.action, new, "{before}");
        let left = to_json(&step.entry.canonical);
        assert!(!left.contains("\"true\"") && !left.contains("users"), "{left}");
        crate::apply::entries::apply(&api, &mut step).unwrap();
        assert!(planned(&api, text, &admin()).steps.iter().all(|step| !step.is_change()), "{before}");
    }
}

#[test]
fn a_mistake_about_the_edition_is_found_before_any_change() {
    let (api, _) = account(&[]);
    for text in [
        "edition = 2028",
        "edition = '2027'",
        "edition = 2027\n[tables.logs]",
        "[databases.app]\nedition = 2027",
        "[functions.report]\nfile = 'a.js'\nrelease = '/9'",
    ] {
        assert!(matches!(outcome(planned(&api, text, &admin())), Err(Problem::Invalid(_))), "{text}");
    }
    let limited = Options { scopes: vec!["db".into(), "secret".into()], ..Options::default() };
    let plan = planned(&api, "edition = 2027\ndatabases.app.tables.tasks.topic = 'tasks'", &limited);
    assert!(matches!(outcome(plan), Err(Problem::Forbidden(_))));
}

#[test]
fn a_stage_admits_the_fields_of_both_releases_and_no_others() {
    let database = |edition: i32, field: &str| {
        let schema = json!({"properties": {field: {"type": "string"}}});
        let table = json!({"schema": schema, "fields": {format!("{field}_by"): "server"}, "rules": {"read": format!("{field} == 'x'")}});
        Database::parse(json!({"edition": edition, "tables": {"t": table}}))
    };
    for (from, to, is_open) in [(2027, 2027, false), (2026, 2027, true), (2027, 2026, true)] {
        let (old, new) = (database(from, "title"), database(to, "summary"));
        let prepared = relax::prepared(&old, &new, true);
        let switched = relax::switched(&prepared, &new);
        let abandoned = relax::abandoned(&old, &switched);
        let (api, _) = account(&[]);
        for (stage, edition) in [(prepared, from), (switched, to), (abandoned, from)] {
            assert_eq!(stage.edition.year(), edition);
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
    let database = |edition: i32, address: &Value, field: &str| {
        let stops = json!({"type": "array", "items": address});
        let table = json!({"schema": {"properties": {"address": address, "stops": stops, field: {}}}});
        Database::parse(json!({"edition": edition, "tables": {"t": table}}))
    };
    let [city, zip] = ["city", "zip"].map(|name| json!({"properties": {name: {"type": "string"}}}));
    let free = json!({"type": "object"});
    // The last column says whether a stage admits `city`, `zip` and another name.
    for (edition, old, new, expected) in [
        (2027, &city, &city, [true, false, false]),
        (2027, &zip, &city, [true, true, false]),
        (2027, &free, &city, [true; 3]),
        (2027, &city, &free, [true; 3]),
        (2026, &city, &city, [true; 3]),
    ] {
        let (old, new) = (database(edition, old, "a"), database(2027, new, "b"));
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
    let new = Database::parse(json!({"edition": 2027, "strict": true, "tables": {"t": numbered, "n": referring}}));
    for (edition, is_open) in [(2026, true), (2026, false), (2027, true), (2027, false)] {
        let table = json!({"schema": {"properties": {"a": {}}, "additionalProperties": is_open}});
        let old = Database::parse(json!({"edition": edition, "strict": true, "tables": {"t": table}}));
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
