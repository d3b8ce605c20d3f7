//! Tests of the language of a database's rules, and of lookups.

use super::*;
use service_db::internals::query::budget::Budget;
use service_db::internals::query::find;
use service_db::internals::query::lookup::Lookup;
use service_db::internals::query::merge;
use service_db::internals::query::related::{Operand, Resolved};
use service_db::internals::query::relations::Relations;
use service_db::internals::query::rule::{self, User};
use service_db::internals::table::part::Part;

fn user(id: &str, email: &str) -> User {
    User { id: id.into(), email: email.into() }
}

fn with_rows<T>(sandbox: &Sandbox, look: impl FnOnce(&sdk::View, &Part) -> T) -> T {
    let table = sandbox.call(inner::FindRequest::default()).unwrap().table;
    sandbox.view(&table, |view| look(view, &Part::load(view).unwrap()))
}

fn budget(rows: usize) -> Budget {
    Budget { rows, bytes: usize::MAX }
}

fn create_all(sandbox: &Sandbox, records: impl Iterator<Item = Value>) {
    let writes: Vec<_> = records.map(|record| json!({"record": record})).collect();
    for writes in writes.chunks(WRITES_MAX) {
        sandbox.ask::<BatchRequest>(json!({"writes": writes})).unwrap();
    }
}

#[test]
fn reads_and_writes_agree_on_what_a_rule_allows() {
    let members = json!([
        {"user": "ann", "team": "a", "email": "Ann@X.org"}, {"user": "ann", "team": 1}, {"user": "ann", "team": null},
        {"user": "ann", "team": ["b"]}, {"user": "ann", "team": "\0nobody"}, {"user": "bob", "team": "b"},
    ]);
    let lookups = json!({
        "joined": "members.team where user == $user",
        "invited": "members.team where email == $user.email",
        "addresses": "members.lower(email)",
        "admins": "members.user where team == 'b'",
    });
    let records = json!({
        "a": {"team": "a", "to": "ANN@x.org"}, "b": {"team": "b", "to": ["Ann@x.org"]}, "c": {"team": 1, "to": "annex"},
        "d": {"team": "1"}, "e": {}, "f": {"team": ["a"]}, "g": {"links": [{"team": "a"}]},
    });
    let (sandbox, tables) = (Sandbox::new(service()), json!({"members": {}, "t": {}}));
    sandbox.ask::<SetSchemaRequest>(json!({"database": "app", "lookups": lookups, "tables": tables})).unwrap();
    let mut writes =
        Vec::from_iter(members.as_array().unwrap().iter().map(|it| json!({"table": "members", "record": it})));
    writes.extend(records.as_object().unwrap().iter().map(|(id, it)| json!({"table": "t", "id": id, "record": it})));
    sandbox.ask::<TransactRequest>(json!({"database": "app", "writes": writes})).unwrap();
    let users = [user("ann", "ann@x.org"), user("bob", ""), User::default()];
    for (text, expected) in [
        ("team in $joined", ["ac", "b", ""]),
        ("not team in $joined", ["bd", "acd", ""]),
        ("team in $invited", ["a", "", ""]),
        ("not team in $invited", ["bcd", "", ""]),
        ("$user in $admins", ["", "abcdefg", ""]),
        ("not $user in $admins", ["abcdefg", "", ""]),
        ("$user.email in $addresses", ["abcdefg", "", ""]),
        ("$user.email == 'ANN@x.org'", ["abcdefg", "", ""]),
        ("$user != $user.email", ["abcdefg", "", ""]),
        ("to == $user.email or to contains $user.email", ["ab", "", ""]),
        ("to != $user.email", ["c", "", ""]),
        ("to contains $user", ["", "", ""]),
        ("team == '1'", ["d", "d", "d"]),
        ("links.team in $joined or links.team == 'a' or links.team != 'a'", ["", "", ""]),
        ("any(links, team in $joined)", ["g", "", ""]),
        ("not any(links, team in $joined)", ["", "g", ""]),
    ] {
        sandbox.ask::<SetRulesRequest>(json!({"table": "app/t", "read": text, "update": text})).unwrap();
        for (user, expected) in users.iter().zip(expected) {
            let caller = end_user(&user.id).proved_email(user.email.clone());
            let page = sandbox.call_as_user(&caller, ReadRequest::default().table("app/t".into())).unwrap();
            let read: String = page.records.iter().filter_map(|record| record.0["id"].as_str()).collect();
            let may_write = |id: &&str| {
                let (table, id, unset) = ("app/t".into(), id.to_string(), vec!["other".into()]);
                sandbox.call_as_user(&caller, UpdateRequest { table, id, unset, ..Default::default() }).is_ok()
            };
            let written: String = records.as_object().unwrap().keys().map(String::as_str).filter(may_write).collect();
            assert_eq!((&*read, &*written), (expected, expected), "{text} for {:?}", user.id);
        }
    }
}

#[test]
fn testing_the_users_email_against_a_case_sensitive_lookup_is_refused() {
    for (banned, rule, is_refused) in [
        ("bans.email", "not $user.email in $banned", true),
        ("bans.lower(email)", "not $user.email in $banned", false),
        ("bans.user", "not $user in $banned", false),
    ] {
        let tables = json!({"bans": {"rules": {"read": rule}}});
        let schema = json!({"database": "app", "lookups": {"banned": banned}, "tables": tables});
        let error = Sandbox::new(service()).call_json("SetSchema", schema).err();
        assert_eq!(error.map(|error| error.detail.contains("in lower()")), is_refused.then_some(true), "{banned}");
    }
}

#[test]
fn a_lookup_names_the_index_that_it_needs() {
    for (text, index) in [
        ("members.team where role == 'owner' and user == $user", Some("user,role,team")),
        ("invites.team WHERE email == $user.email", Some("lower(email),team")),
        ("teams.id where owner == $user and $user != ''", Some("owner")),
        ("teams.id where members contains $user", Some("items(members)")),
        ("teams.id where any(members, id == $user and role == 'owner')", Some("items(members.id)")),
        ("profiles.team where id == $user", None),
        ("admins.user", Some("user")),
        ("admins.id", None),
    ] {
        assert_eq!(Lookup::parse(text).unwrap().index().as_deref(), index, "{text}");
    }
    for (text, why) in [
        ("members", "expected a lookup such as"),
        ("members.team where", "expected a lookup such as"),
        ("members.team user == $user", "expected a lookup such as"),
        ("members.team where user = 1", "position 25: expected an operator"),
        ("members.team where team in $joined", "position 28: expected a lookup that can be used here"),
    ] {
        assert!(Lookup::parse(text).err().unwrap().detail.contains(why), "{text}");
    }
}

#[test]
fn a_lookup_with_too_many_values_cannot_be_listed_but_testing_one_value_reads_one_row() {
    let (sandbox, ann) = (holding(0, json!([])), user("ann", ""));
    let joined = Lookup::parse("members.team where user == $user").unwrap();
    sandbox.ask::<CreateIndexRequest>(json!({"field": joined.index()})).unwrap();
    let ((condition, is_known), field) = (joined.condition_for(&ann).unwrap(), Operand::Field(joined.field));
    let joined = Resolved { name: joined.table, table: String::new(), field, condition, is_known };
    create_all(&sandbox, (0..LOOKUP_VALUES_MAX).map(|team| json!({"user": "ann", "team": team})));
    assert_eq!(with_rows(&sandbox, |rows, _| joined.values(rows)).unwrap().len(), LOOKUP_VALUES_MAX);
    upsert(&sandbox, json!({"id": "last", "user": "ann", "team": -1}));
    with_rows(&sandbox, |rows, part| {
        assert!(joined.values(rows).unwrap_err().is(&LOOKUP_TOO_LARGE));
        assert!(joined.has(&Relations::new(rows, budget(1)), &json!(1500)).unwrap());
        assert!(!joined.has(&Relations::new(rows, budget(0)), &json!(-2)).unwrap());
        let count = |field: &str, limit| {
            find::records(rows, part, &query::is_exactly(field, "ann".into()), limit, &mut budget(3))
                .map(|found| found.len())
        };
        assert_eq!(count("user", 3).unwrap(), 3);
        assert!(count("other", 1).unwrap_err().is(&NEEDS_INDEX));
    });
}

/// The environment variable `DB_RECORDS` sets the size of the table. The number of rows examined must not depend on it.
#[test]
fn a_sorted_page_under_a_team_rule_examines_one_page_of_rows() {
    let count = std::env::var("DB_RECORDS").map_or(500, |count| count.parse().unwrap());
    let sandbox = holding(0, json!([]));
    sandbox.ask::<CreateIndexRequest>(json!({"field": "team,status,due"})).unwrap();
    create_all(&sandbox, (0..count).map(|n: usize| json!({"team": n % 10, "status": n % 3, "due": count - n})));
    let teams = rule::parse("team in $joined", &user("ann", ""), &["joined"]).unwrap();
    let teams = rule::bind(teams, &mut |_| Ok(rule::keys(&[json!(1), json!(4), json!(7)]))).unwrap();
    let asked = query::parse("status == 1", &Default::default()).unwrap();
    let both = service_support_query::syntax::Expr::All(vec![teams, asked]);
    let first = inner::StepRequest { order_by: "due".into(), ..Default::default() };
    let page = with_rows(&sandbox, |rows, part| {
        merge::here(rows, part, first, (&both, &Default::default()), "", 5, &mut budget(100))
    })
    .unwrap();
    // It reads the page, the row that follows, and the next entry of each of the other two teams.
    assert_eq!((page.hits.len(), page.plan.examined), (5, 8));
}
