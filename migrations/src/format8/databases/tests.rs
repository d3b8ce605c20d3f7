use super::rules::CLOSED;
use super::*;
use sdk::{EndUser, Format, Sandbox};
use serde_json::json;
use service_db::internals::database::rules::permissions;
use service_db::internals::database::schema::resolver::{Author, Resolver};
use service_db::internals::query::rule::User;
use service_db::internals::query::{self};
use service_db::internals::record::document::Document;
use service_db::{CreateRequest, LookupRequest, ReadRequest};
use std::time::Duration;

/// Returns a sandbox whose database `app` has these records in its table `t`, and has been migrated from `stored`.
fn migrated(stored: Value, records: Value) -> (Sandbox, Vec<Finding>) {
    let sandbox = holding(&stored, records);
    let findings = migrate_from(&sandbox, &stored);
    (sandbox, findings)
}

/// The tables have only their indexes, as no type had an effect on them under edition 2026.
fn holding(stored: &Value, records: Value) -> Sandbox {
    service_support_common::test_limits::lower();
    let sandbox = Sandbox::new(service_db::service());
    let bare = |(name, table): (&String, &Value)| {
        (name.clone(), json!({"indexes": table.get("indexes").cloned().unwrap_or(json!([]))}))
    };
    let tables: Map<_, _> = stored["tables"].as_object().unwrap().iter().map(bare).collect();
    sandbox.call_json("SetSchema", json!({"database": "app", "tables": tables})).unwrap();
    for record in records.as_array().unwrap() {
        sandbox.call_json("Create", json!({"table": "app/t", "record": record})).unwrap();
    }
    sandbox
}

fn migrate_from(sandbox: &Sandbox, stored: &Value) -> Vec<Finding> {
    let mut source = json!({"lookups": {}, "left_out": []});
    source.as_object_mut().unwrap().extend(stored.as_object().unwrap().clone());
    let mut visit = Visit::of(Format::V7);
    let step = |tx: &mut Tx| {
        tx.put(&SCHEMA, &source.to_string())?;
        migrate(tx, &mut visit)
    };
    sandbox.change("app/", step).unwrap();
    (0..100).for_each(|_| sandbox.advance(Duration::from_secs(1)));
    visit.findings
}

fn user() -> EndUser {
    EndUser::default().id("ann".into())
}

fn readable(sandbox: &Sandbox) -> Vec<String> {
    let page = sandbox.call_as_user(&user(), ReadRequest::default().table("app/t".into())).unwrap();
    page.records.iter().map(|record| record.0["id"].as_str().unwrap().to_string()).collect()
}

fn may_create(sandbox: &Sandbox, record: Value) -> bool {
    let record = JsonObject(record.as_object().unwrap().clone());
    sandbox.call_as_user(&user(), CreateRequest::default().table("app/t".into()).record(record)).is_ok()
}

fn described(sandbox: &Sandbox) -> Value {
    sandbox.call_json("DescribeDatabase", json!({"database": "app"})).unwrap()
}

fn kinds(findings: &[Finding]) -> Vec<&str> {
    findings.iter().map(|finding| finding.kind.as_str()).collect()
}

fn translated(definition: Value) -> Value {
    let mut tables = Map::from_iter([("t".to_string(), definition)]);
    translate(&mut Map::new(), &mut tables);
    tables["t"].clone()
}

#[test]
fn a_default_reaches_no_stored_record_even_when_the_schema_is_set_again() {
    let table = json!({"schema": {"properties": {"vis": {"default": "public"}}}, "rules": {"read": "vis == 'public'"}});
    let (sandbox, findings) =
        migrated(json!({"tables": {"t": table}}), json!([{"id": "a"}, {"id": "b", "vis": "public"}]));
    assert_eq!((readable(&sandbox), findings), (vec!["b".to_string()], vec![]));
    sandbox.call_json("SetSchema", json!({"database": "app", "tables": {"t": table}})).unwrap();
    assert_eq!(readable(&sandbox), ["b"]);
}

#[test]
fn a_declared_time_stays_text() {
    let opens = json!({"type": "string", "format": "date-time"});
    let table =
        json!({"schema": {"properties": {"opens": opens}}, "rules": {"read": "opens < '2027-01-01T00:00:00Z'"}});
    let records = json!([{"id": "a", "opens": "2027-01-01T00:30:00+01:00"}, {"id": "b", "opens": "2026, in spring"}]);
    let (sandbox, findings) = migrated(json!({"tables": {"t": table}}), records);
    assert_eq!((readable(&sandbox), findings), (vec!["b".to_string()], vec![]));
}

#[test]
fn a_rule_that_a_type_changes_is_closed_and_reported() {
    let records = json!([{"id": "a", "level": 1, "at": "2027-01-01T00:30:00+01:00"}]);
    for rule in ["level == '1'", "at < '2027-01-01T00:00:00Z'", "level == $user"] {
        let schema = json!({"properties": {"level": {"type": "integer"}}});
        let table = json!({"schema": schema, "fields": {"at": "created_at", "note": rule}, "rules": {"read": rule}});
        let (sandbox, findings) = migrated(json!({"tables": {"t": table}}), records.clone());
        assert_eq!(readable(&sandbox), [""; 0], "{rule}");
        assert_eq!(kinds(&findings), ["closed", "closed"], "{findings:?}");
        assert!(findings.iter().all(|finding| finding.text.contains(rule) && finding.text.contains("app")));
        assert_eq!(described(&sandbox)["tables"]["t"]["fields"]["note"], CLOSED);
        assert_eq!(sandbox.call_json("ReadRules", json!({"table": "app/t"})).unwrap()["read"], CLOSED);
    }
}

#[test]
fn rules_in_a_list_are_closed_too() {
    let schema = json!({"properties": {"level": {"type": "integer"}}});
    let table = translated(json!({"schema": schema, "rules": ["level == '1'", "level == 1"]}));
    assert_eq!(table["rules"], json!({"read": CLOSED, "create": "level == 1"}));
}

#[test]
fn a_changed_lookup_closes_with_the_rules_that_use_it() {
    let lookups = json!({"senior": "t.team where level == '1'", "all": "t.team where level == 1"});
    let rules = json!({"read": "not team in $senior", "create": "team in $all", "delete": "$user in $senior"});
    let table = json!({"schema": {"properties": {"level": {"type": "integer"}}}, "rules": rules});
    let stored = json!({"lookups": lookups, "tables": {"t": table}});
    let (sandbox, findings) = migrated(stored, json!([{"id": "a", "team": "north", "level": 1}]));
    assert_eq!(kinds(&findings), ["closed"; 3], "{findings:?}");
    let rules = &described(&sandbox)["tables"]["t"]["rules"];
    assert_eq!(*rules, json!({"read": CLOSED, "create": "team in $all", "delete": CLOSED}));
    let for_files = |name: &str| {
        let request = LookupRequest::default().database("app".into()).lookup(name.into()).user("ann".into());
        sandbox.call(request).unwrap().values
    };
    assert_eq!((for_files("senior"), for_files("all")), (vec![], vec!["north".to_string()]));
}

#[test]
fn a_type_is_found_behind_references_and_in_lists() {
    let level = json!({"properties": {"level": {"type": "integer"}}});
    let cases = [
        ("team.level == '1'", true),
        ("team.level == 1", false),
        ("any(t.parent, team.level > '0')", true),
        ("count(t.parent, team.level == '1') > 0", true),
        ("any(seats, level == '1')", true),
        ("team.at > $now - 1h", false),
        ("team.at > team.name", true),
    ];
    for (rule, is_closed) in cases {
        let references = json!({"team": "teams", "parent": "t"});
        let schema = json!({"properties": {"seats": {"items": level}}});
        let table = json!({"schema": schema, "references": references, "rules": {"read": rule}});
        let teams = json!({"schema": level, "fields": {"at": "updated_at"}});
        let mut tables = Map::from_iter([("t".to_string(), table), ("Teams".to_string(), teams)]);
        translate(&mut Map::new(), &mut tables);
        assert_eq!(tables["t"]["rules"]["read"], if is_closed { CLOSED } else { rule }, "{rule}");
    }
}

#[test]
fn a_database_of_edition_2027_keeps_its_schema() {
    let schema = json!({"properties": {"level": {"type": "integer"}, "at": {"type": "string", "format": "date"}}});
    let tables = json!({"t": {"schema": schema, "rules": {"read": "level == '1'"}}});
    let (sandbox, findings) = migrated(json!({"tables": tables, "edition": 2027}), json!([{"id": "a", "level": 1}]));
    assert_eq!((readable(&sandbox), findings), (vec!["a".to_string()], vec![]));
    assert_eq!(described(&sandbox)["tables"], tables);
}

#[test]
fn keywords_are_changed_only_where_they_are_keywords() {
    let schema = json!({
        "properties": {
            "format": {"const": {"format": "date", "readOnly": true}},
            "day": {"$ref": "#/shared/day", "readOnly": true},
            "mail": {"format": "email", "x-order": "unaccent"},
            "stops": {"items": {"properties": {"at": {"format": "date-time", "writeOnly": true}}}},
            "fixed": {"properties": {"a": {}}, "additionalProperties": false},
        },
        "shared": {"day": {"type": "string", "format": "date"}},
    });
    let expected = json!({
        "properties": {
            "format": {"const": {"format": "date", "readOnly": true}},
            "day": {"$ref": "#/shared/day"},
            "mail": {"format": "email"},
            "stops": {"items": {"properties": {"at": {}}, "additionalProperties": true}},
            "fixed": {"properties": {"a": {}}, "additionalProperties": false},
        },
        "shared": {"day": {"type": "string"}},
        "additionalProperties": true,
    });
    assert_eq!(translated(json!({"schema": schema}))["schema"], expected);
}

#[test]
fn undeclared_fields_are_taken_exactly_where_they_were() {
    let place = json!({"$ref": "#/$defs/place"});
    let exact = json!({"allOf": [place], "unevaluatedProperties": false});
    let schema =
        json!({"properties": {"open": place, "exact": exact}, "$defs": {"place": {"properties": {"city": {}}}}});
    let (sandbox, _) = migrated(json!({"tables": {"t": {"schema": schema, "rules": {"create": "true"}}}}), json!([]));
    assert!(may_create(&sandbox, json!({"other": 1, "open": {"other": 1}, "exact": {"city": "Bath"}})));
    assert!(!may_create(&sandbox, json!({"exact": {"other": 1}})));
}

#[test]
fn writes_that_only_the_json_schema_refused_stay_refused() {
    let closed = json!({"properties": {"name": {}}, "additionalProperties": false});
    let cases = [
        (json!({"schema": {"properties": {"id": {"type": "integer"}}}}), json!({"id": "1"}), false),
        (json!({"schema": closed, "fields": {"role": "fixed"}}), json!({"role": "admin"}), false),
        (json!({"schema": closed, "fields": {"role": "fixed"}}), json!({"name": "Ann"}), true),
        (json!({"schema": closed, "fields": {"at": "created_at"}}), json!({"name": "Ann"}), false),
        (json!({"schema": closed, "fields": {"name": "fixed"}}), json!({"name": "Ann"}), true),
        (json!({"schema": closed, "references": {"parent": "t"}}), json!({"parent": "a"}), false),
    ];
    for (mut table, record, is_admitted) in cases {
        table["rules"] = json!({"create": "true"});
        let (sandbox, _) = migrated(json!({"tables": {"t": table}}), json!([{"id": "a"}]));
        assert_eq!(may_create(&sandbox, record.clone()), is_admitted, "{table} {record}");
    }
}

#[test]
fn a_record_with_a_field_that_the_json_schema_refused_still_cannot_be_updated() {
    let schema = json!({"properties": {"name": {}}, "additionalProperties": false});
    let table = json!({"schema": schema, "fields": {"role": "fixed"}});
    let (sandbox, _) = migrated(json!({"tables": {"t": table}}), json!([{"id": "a", "role": "admin"}, {"id": "b"}]));
    let update = |id: &str| sandbox.call_json("Update", json!({"table": "app/t", "id": id, "record": {"name": "Ann"}}));
    assert_eq!((update("a").is_ok(), update("b").is_ok()), (false, true));
}

#[test]
fn schemas_that_only_edition_2026_took_still_open() {
    let level = json!({"properties": {"level": {"type": "integer"}}});
    let unique = |condition: &str| json!([{"fields": ["name"], "unique": true, "where": condition}]);
    let vector = json!({"field": "embedding", "dimensions": 2});
    for table in [
        json!({"schema": level, "indexes": unique("level == '1'")}),
        json!({"fields": {"at": "created_at"}, "indexes": unique("at > '2027'")}),
        json!({"schema": {"properties": {"embedding": {"default": null}}}, "vector": vector}),
        json!({"schema": {"properties": {"id": {"type": "integer"}}}, "ids": "users"}),
    ] {
        let (sandbox, findings) = migrated(json!({"tables": {"t": table}, "strict": true}), json!([{"id": "a"}]));
        assert!(!kinds(&findings).contains(&"stopped"), "{findings:?}");
        sandbox.call_json("Get", json!({"table": "app/t", "id": "a"})).unwrap();
    }
}

#[test]
fn the_index_of_a_stamped_time_is_rebuilt() {
    let table = json!({"fields": {"at": "created_at"}, "indexes": [{"fields": ["at"]}]});
    let (sandbox, _) = migrated(json!({"tables": {"t": table}}), json!([{"id": "a", "at": "2027-01-01T00:00:00Z"}]));
    let described = described(&sandbox);
    let indexes = described["states"][0]["indexes"].as_array().unwrap();
    assert_eq!(Vec::from_iter(indexes.iter().map(|index| &index["field"])), ["instant(at)"]);
    assert_eq!(described["ready"], true);
}

#[test]
fn a_running_deletion_stops_only_if_its_query_changes() {
    let stored = json!({"tables": {"t": {"schema": {"properties": {"level": {"type": "integer"}}}}}});
    let records: Value = (0..3000).map(|n| json!({"id": n.to_string(), "level": n % 2})).collect();
    for (query, is_stopped) in [("level == 0 or level > '0'", true), ("level == 0", false)] {
        let sandbox = holding(&stored, records.clone());
        let begun = sandbox.call_json("DeleteWhere", json!({"table": "app/t", "query": query})).unwrap();
        assert_eq!(begun["done"], false);
        let findings = migrate_from(&sandbox, &stored);
        (0..1000).for_each(|_| sandbox.advance(Duration::from_secs(1)));
        let count = |level: i32| {
            let request = service_db::CountRequest::default().table("app/t".into()).query(format!("level == {level}"));
            sandbox.call(request).unwrap().count
        };
        let deletion = &described(&sandbox)["deletions"][0];
        assert_eq!((count(1), count(0) > 0, &deletion["done"]), (1500, is_stopped, &json!(true)), "{query}");
        assert_eq!((kinds(&findings) == ["stopped"], deletion["failure"] != ""), (is_stopped, is_stopped));
    }
}

/// Edition 2026 evaluated a rule on one record as it was parsed, so that is the reference.
#[test]
fn no_rule_that_stays_open_matches_other_records() {
    let constants =
        ["1", "'1'", "1.5", "'1.5'", "true", "'true'", "'a'", "'2027-01-01'", "'2027-01-01T00:00:00Z'", "$user"];
    let mut tests = vec!["exists(x)".to_string(), "x == null".into(), "x != null".into()];
    for constant in constants {
        tests.extend(
            ["==", "!=", "<", ">=", "contains", "is", "is not"].map(|operator| format!("x {operator} {constant}")),
        );
        tests.push(format!("x in ['b', {constant}]"));
        tests.push(format!("x in [{constant}, 'b']"));
    }
    let scalars = json!([null, 0, 1, 1.5, true, false, "1", "true", "a", "2027-01-01", "2027-01-01T00:30:00+01:00"]);
    let scalars = scalars.as_array().unwrap();
    let values: Vec<Value> = scalars.iter().cloned().chain(scalars.iter().map(|value| json!([value]))).collect();
    let mut types: Vec<Value> = ["string", "integer", "number", "boolean"].map(|name| json!({"type": name})).into();
    types.extend([
        json!({"format": "date"}),
        json!({"type": "string", "format": "date-time"}),
        json!({"enum": [0, 1]}),
    ]);
    types.extend(types.clone().into_iter().map(|item| json!({"type": "array", "items": item})));
    let mut definitions: Vec<Value> = types.iter().map(|x| json!({"schema": {"properties": {"x": x}}})).collect();
    definitions.extend(["created_at", "creator"].map(|setter| json!({"fields": {"x": setter}})));
    definitions.push(json!({"schema": {"properties": {"id": {"type": "integer"}}}, "references": {"x": "t"}}));

    let (mut open, mut closed) = (0, 0);
    for definition in definitions {
        for rule in tests.iter().flat_map(|test| [test.clone(), format!("not ({test})")]) {
            let mut table = definition.clone();
            table["rules"] = json!({"read": rule});
            let table = translated(table);
            if table["rules"]["read"] == CLOSED {
                closed += 1;
            } else {
                open += 1;
                assert_matches_as_before(table, &rule, &values);
            }
        }
    }
    assert!(closed > 100 && open > 5 * closed, "{open} rules are open, and {closed} are closed");
}

fn assert_matches_as_before(table: Value, rule: &str, values: &[Value]) {
    let schema = Schema::parse(Source { tables: Map::from_iter([("t".into(), table)]), ..Source::default() }).unwrap();
    for id in ["", "ann", "0", "1.5", "false", "2027-01-01T00:00:00Z"] {
        let user = User { id: id.into(), email: String::new() };
        let before = query::simplify(permissions::parse(&schema, rule, &user).unwrap());
        let after = Resolver::new(&schema, Time::default(), Author::Rule(&user)).query("t", before.clone()).unwrap();
        for value in values {
            let record = Document { id: "1".into(), data: Map::from_iter([("x".into(), value.clone())]) };
            let (was, is) = (query::matches(&before, &record), query::matches(&after, &record));
            assert_eq!(was, is, "{rule} for the user {id:?} and the value {value} in {}", schema.source.tables["t"]);
        }
    }
}
