//! Tests that references stay within a tenant, and lead only to what their writer may read.

use super::*;

fn schema(reference: Value) -> Value {
    let rules = json!({"read": "org == $user", "create": "org == $user", "update": "org == $user"});
    json!({"tables": {"customers": {"rules": rules}, "jobs": {"rules": rules, "references": {"customer": reference}}}})
}

/// Each of the users `a` and `b` is a firm with one customer, which has the same id.
fn firms(reference: Value) -> Sandbox {
    let s = with_schema(schema(reference));
    write(&s, ["a", "b"].map(|org| create("customers", org, json!({"org": org}))));
    s
}

fn same() -> Value {
    json!({"table": "customers", "on_delete": "cascade", "same": ["org"]})
}

fn job(org: &str, customer: &str) -> Value {
    create("jobs", "1", json!({"org": org, "customer": customer}))
}

#[test]
fn a_reference_to_a_hidden_record_is_refused_exactly_like_one_to_a_missing_record() {
    let other = create("customers", "new", json!({"org": "b"}));
    for reference in [json!("customers cascade"), same()] {
        let s = firms(reference);
        for more in [&[][..], std::slice::from_ref(&other)] {
            let error = |customer: &str| transact(&s, Some("b"), &[&[job("b", customer)], more].concat()).unwrap_err();
            assert!(error("a").is(&MISSING_REFERENCE));
            assert_eq!(error("a"), error("nobody"));
        }
        transact(&s, Some("b"), &[job("b", "b")]).unwrap();
        refused(transact(&s, Some("b"), &[update("jobs", "1", json!({"customer": "a"}))]), MISSING_REFERENCE, "");
    }
}

#[test]
fn a_reference_does_not_open_its_own_target_unless_the_rule_tests_it() {
    let tables = |create: &str| {
        let jobs =
            json!({"rules": {"read": "org == $user", "create": create}, "references": {"customer": "customers"}});
        json!({"tables": {"customers": {"rules": {"read": "any(jobs.customer, org == $user)"}}, "jobs": jobs}})
    };
    let s = with_schema(tables("org == $user"));
    write(&s, [create("customers", "a", json!({"is_open": true}))]);
    refused(transact(&s, Some("b"), &[job("b", "a")]), MISSING_REFERENCE, "");
    set_schema(&s, tables("org == $user and customer.is_open == true")).unwrap();
    transact(&s, Some("b"), &[job("b", "a")]).unwrap();
}

#[test]
fn a_reference_can_allow_hidden_targets() {
    let s = firms(json!({"table": "customers", "needs_read": false}));
    transact(&s, Some("b"), &[job("b", "a")]).unwrap();
}

#[test]
fn both_ends_keep_the_same_value_for_every_writer() {
    let s = firms(same());
    refused(transact(&s, None, &[job("b", "a")]), INVALID_RECORD, "customer: refers to a record of customers,");
    let later = [job("b", "c"), create("customers", "c", json!({"org": "a"}))];
    refused(transact(&s, None, &later), INVALID_RECORD, "writes[0]: customer");
    write(&s, [job("a", "a")]);

    let (move_job, move_customer) =
        (update("jobs", "1", json!({"org": "b"})), update("customers", "a", json!({"org": "b"})));
    refused(transact(&s, None, std::slice::from_ref(&move_job)), INVALID_RECORD, "the same org");
    refused(transact(&s, None, std::slice::from_ref(&move_customer)), INVALID_RECORD, "org: must equal");
    let unset = json!({"op": "update", "table": "jobs", "id": "1", "unset": ["org"]});
    refused(transact(&s, None, &[unset]), INVALID_RECORD, "the same org");
    write(&s, [move_customer, move_job]);
}

#[test]
fn records_that_already_cross_firms_are_listed_and_can_be_edited() {
    let s = firms(json!("customers"));
    write(&s, [job("b", "a")]);
    set_schema(&s, schema(same())).unwrap();
    finish_builds(&s);
    let misfits = describe(&s).states.remove(1).misfits;
    assert_eq!(misfits[0].problem, "customer: refers to a record of customers, so both need the same org");
    write(&s, [update("jobs", "1", json!({"title": "Roof"})), update("jobs", "1", json!({"customer": "b"}))]);
}

#[test]
fn a_field_that_one_end_lacks_is_refused() {
    let mut schema = schema(same());
    schema["tables"]["customers"] = json!({"schema": {"properties": {"firm": {"type": "string"}}}});
    refused(set_schema(&with_tables(json!({})), schema), BAD_SCHEMA, "customer.same: customers has no field org");
}

#[test]
fn a_value_that_both_ends_lack_or_can_lose_protects_nothing_and_is_refused() {
    let s = firms(json!({"table": "customers", "same": ["ogr"]}));
    refused(transact(&s, None, &[job("b", "a")]), INVALID_RECORD, "both need the same ogr");
    let mut unset = schema(same());
    unset["tables"]["orgs"] = json!({});
    unset["tables"]["customers"]["references"] = json!({"org": "orgs unset"});
    refused(set_schema(&s, unset), BAD_SCHEMA, "a deletion can unset customers.org");
}
