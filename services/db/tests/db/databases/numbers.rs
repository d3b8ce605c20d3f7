//! Tests of numbers that are given in the commit.

use super::*;
use std::time::Duration;

const DAY: Duration = Duration::from_secs(86_400);

fn jobs(numbering: Value) -> Value {
    let rules = json!({"read": "true", "create": "org != 'closed'", "update": "true", "delete": "true"});
    json!({"jobs": {"numbers": {"number": numbering}, "rules": rules}})
}

fn yearly() -> Value {
    json!({"format": "WO-{year}-{n:04}", "per": ["org", "year"], "zone": "Europe/Berlin"})
}

fn next(s: &Sandbox, user: Option<&str>, record: Value) -> Result<String> {
    let request = json!({"table": "app/jobs", "record": record, "returning": true});
    let record = call::<CreateRequest>(s, user, request)?.record.unwrap().0;
    Ok(record.get("number").or(record.get("no")).unwrap().as_str().unwrap().into())
}

fn import(s: &Sandbox, writes: &[Value]) -> Result<TransactResponse> {
    s.ask::<TransactRequest>(json!({"database": "app", "writes": writes, "keep_stamps": true}))
}

#[test]
fn each_firm_and_local_year_has_a_sequence_without_gaps() {
    let s = with_tables(jobs(yearly()));
    let of = |org: &str| next(&s, Some("ann"), json!({"org": org}));
    assert_eq!([of("a"), of("b"), of("a")].map(Result::unwrap), ["WO-1970-0001", "WO-1970-0001", "WO-1970-0002"]);

    refused(of("closed"), NOT_ALLOWED, "");
    let failing = [create("jobs", "x", json!({"org": "a"})), update("jobs", "none", json!({"n": 1}))];
    refused(transact(&s, None, &failing), NOT_FOUND, "");
    write(&s, [create("jobs", "x", json!({"org": "a"})), delete("jobs", "x")]);
    assert_eq!(of("a").unwrap(), "WO-1970-0004", "a deleted record's number is not given again");

    // The year ends in Berlin an hour before it does in UTC.
    s.advance(365 * DAY - Duration::from_secs(3601));
    assert_eq!(of("a").unwrap(), "WO-1970-0005");
    s.advance(Duration::from_secs(1));
    assert_eq!(of("a").unwrap(), "WO-1971-0001");
}

#[test]
fn nobody_chooses_a_number_or_moves_it_to_another_sequence() {
    let s = with_tables(jobs(yearly()));
    write(&s, [create("jobs", "1", json!({"org": "a"}))]);
    for user in [None, Some("ann")] {
        refused(next(&s, user, json!({"org": "a", "number": "WO-1970-0009"})), PROTECTED_FIELD, "number");
        refused(transact(&s, user, &[update("jobs", "1", json!({"number": "X"}))]), PROTECTED_FIELD, "number");
        refused(transact(&s, user, &[update("jobs", "1", json!({"org": "b"}))]), PROTECTED_FIELD, "org");
        let unset = json!({"op": "update", "table": "jobs", "id": "1", "unset": ["number"]});
        refused(transact(&s, user, &[unset]), PROTECTED_FIELD, "number");
        transact(&s, user, &[update("jobs", "1", records(&s, None, "jobs").remove(0))]).unwrap();
    }
}

#[test]
fn an_import_moves_the_counter_and_cannot_repeat_a_number() {
    let s = with_tables(jobs(yearly()));
    let imported = |id: &str, number: &str| create("jobs", id, json!({"org": "a", "number": number}));
    import(&s, &[imported("1", "WO-1970-9999"), imported("2", "WO-1969-12345"), imported("3", "old 7")]).unwrap();
    assert_eq!(next(&s, None, json!({"org": "a"})).unwrap(), "WO-1970-10000");
    assert_eq!(next(&s, None, json!({"org": "b"})).unwrap(), "WO-1970-0001");
    refused(import(&s, &[imported("4", "WO-1970-10000")]), NOT_UNIQUE, "");
}

#[test]
fn a_new_declaration_continues_after_the_stored_numbers() {
    for count in [3, 40] {
        let s = with_tables(json!({"jobs": {}}));
        write(&s, (1..=count).map(|n| create("jobs", n, json!({"number": format!("J{n}")}))));
        set_schema(&s, json!({"tables": jobs(json!({"format": "J{n}"}))})).unwrap();
        if count > 3 {
            refused(next(&s, None, json!({"org": "a"})), MIGRATING, "still being read");
            finish_builds(&s);
        }
        assert_eq!(next(&s, None, json!({"org": "a"})).unwrap(), format!("J{}", count + 1));
    }
}

#[test]
fn a_sequence_survives_renames_a_wider_counter_and_a_truncation() {
    let s = with_tables(jobs(json!({"format": "J{n}", "per": ["org"]})));
    next(&s, None, json!({"org": "a"})).unwrap();
    s.ask::<TruncateRequest>(json!({"table": "app/jobs"})).unwrap();
    let numbers = json!({"no": {"format": "J{n:03}", "per": ["firm"]}});
    let renamed = json!({"jobs": {"numbers": numbers, "renamed": {"number": "no", "org": "firm"}}});
    set_schema(&s, json!({"tables": renamed})).unwrap();
    assert_eq!(next(&s, None, json!({"firm": "a"})).unwrap(), "J002");
}

#[test]
fn a_declaration_that_could_repeat_numbers_is_refused() {
    let s = with_tables(json!({}));
    let cases = [
        (json!({"format": "WO-{n}", "per": ["year"]}), "must contain {year}"),
        (json!({"format": "{month}-{n}", "per": ["month"]}), "must contain {year} and {month}"),
        (json!({"format": "WO"}), "must contain the counter once"),
        (json!({"format": "{n}{n}"}), "must contain the counter once"),
        (json!({"format": "{org}-{n}"}), "{org} is not one of"),
        (json!({"format": "{n"}), "without a }"),
        (json!({"zone": "Berlin"}), "Berlin is unknown"),
        (json!({"start": 5}), "unknown field `start`"),
    ];
    for (numbering, words) in cases {
        refused(set_schema(&s, json!({"tables": jobs(numbering)})), BAD_SCHEMA, words);
    }
    let closed = json!({"properties": {"org": {"type": "string"}}});
    let misspelt = json!({"jobs": {"schema": closed, "numbers": {"number": {"per": ["orgg"]}}}});
    refused(set_schema(&s, json!({"tables": misspelt})), BAD_SCHEMA, "numbers.number.per: jobs has no field orgg");
}

#[test]
fn a_numbered_record_always_has_the_fields_that_it_is_counted_by() {
    let s = with_tables(jobs(yearly()));
    refused(next(&s, None, json!({"title": "Roof"})), INVALID_RECORD, "org: is needed");
    refused(import(&s, &[create("jobs", "1", json!({"number": "WO-1970-0001"}))]), INVALID_RECORD, "org: is needed");
    let mut unset = jobs(yearly());
    unset["orgs"] = json!({});
    unset["jobs"]["references"] = json!({"org": "orgs unset"});
    refused(set_schema(&s, json!({"tables": unset})), BAD_SCHEMA, "a deletion can unset jobs.org");
}
