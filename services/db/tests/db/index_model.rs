//! A model test: with any kinds of index, random queries give the results of testing and sorting every record.

use super::*;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use service_db::internals::record::document::Document;
use std::cmp::Ordering;
use std::collections::BTreeMap;

pub const INDEXES: [&str; 16] = [
    "unaccent(a)",
    "length(l)",
    "a",
    "b",
    "o.p",
    "lower(a)",
    "a,b",
    "b,a desc",
    "a desc,b,c",
    "c,a,b desc",
    "a,o.p",
    "lower(a),b",
    "items(l)",
    "items(l),a",
    "b,items(l)",
    "items(o.p)",
];
const ORDERS: [&str; 14] = [
    "",
    "",
    "",
    "a",
    "b",
    "b desc",
    "a, b",
    "b, a desc",
    "b desc, a",
    "a, b desc",
    "b, c",
    "lower(a), b",
    "unaccent(a)",
    "length(l)",
];

fn literal() -> impl Strategy<Value = Value> {
    select(vec![json!(1), json!(1), json!(2), json!(3), json!("1"), json!("x"), json!("X"), json!("xy"), json!("Ẍ")])
}

pub fn record() -> impl Strategy<Value = Value> {
    let value = || prop_oneof![12 => literal(), 2 => Just(Value::Null), 1 => select(vec![Value::Null, json!(true), json!([1]), json!({})])];
    let list = prop_oneof![20 => vec(value(), 0..4).prop_map(Value::from), 5 => value(), 1 => Just((0..700).collect::<Value>())];
    let object = || value().prop_map(|p| json!({"p": p}));
    let nested = prop_oneof![6 => object(), 1 => vec(object(), 0..3).prop_map(Value::from)];
    let fields = (value(), value(), value(), list, nested, select(vec!["", "", "", "a", "b", "l", "o"]));
    fields.prop_map(|(a, b, c, l, o, missing)| {
        let mut record = json!({"a": a, "b": b, "c": c, "l": l, "o": o});
        record.as_object_mut().unwrap().remove(missing);
        record
    })
}

fn condition() -> impl Strategy<Value = String> {
    let field = || r"a|a|a|b|b|c|o\.p|lower\(a\)|unaccent\(a\)";
    let one = move || {
        prop_oneof![
            6 => (field(), "==|==|==|==|is|is not|!=|<|<=|>|>=", literal()).prop_map(|(f, op, value)| format!("{f} {op} {value}")),
            3 => (field(), vec(literal(), 0..4)).prop_map(|(f, values)| format!("{f} in {}", json!(values))),
            3 => (r"l contains|l contains|l ==|o\.p contains", literal()).prop_map(|(start, value)| format!("{start} {value}")),
            3 => (field(), r"== null|is null|in \[1, null\]|not in \[1, 2\]").prop_map(|(f, test)| format!("{f} {test}")),
            1 => r"length\(l\) (==|>) [012]",
            1 => literal().prop_map(|value| format!("any(o, p == {value})")),
            1 => r"exists\([ab]\)|[ab] startswith 'x'|b == null|id in \['a', 'b', 'c'\]",
        ]
    };
    let alternatives =
        prop_oneof![2 => one(), 1 => vec(one(), 2..4).prop_map(|parts| format!("({})", parts.join(" or ")))];
    vec(alternatives, 0..4).prop_map(|parts| parts.join(" and "))
}

fn check(sandbox: &Sandbox, model: &[Document], (text, by, is_reversed, limit): &(String, &str, bool, usize)) {
    let parsed = query::parse(text, &Default::default()).unwrap();
    let matches: Vec<_> = model.iter().filter(|record| query::matches(&parsed, record)).collect();
    assert_eq!(sandbox.ask::<CountRequest>(json!({"query": text})).unwrap().count as usize, matches.len(), "{text}");
    let mut sizes = BTreeMap::new();
    for record in &matches {
        *sizes.entry(record.data.get("b").unwrap_or(&Value::Null).to_string()).or_insert(0) += 1;
    }
    let groups = sandbox.ask::<AggregateRequest>(json!({"query": text, "group_by": ["b"]})).unwrap().groups;
    assert_eq!(
        groups.iter().map(|group| (group.key.0["b"].to_string(), group.records)).collect::<BTreeMap<_, _>>(),
        sizes
    );
    let request = json!({"query": text, "limit": limit, "fields": ["id"]});
    if by.is_empty() {
        check_reversible(sandbox, matches, request, *is_reversed);
    } else {
        let order = if *is_reversed { reversed(by) } else { by.to_string() };
        check_order(sandbox, matches, &order, request);
    }
}

fn reversed(order: &str) -> String {
    let reversed = |key: &str| key.strip_suffix(" desc").map_or_else(|| format!("{key} desc"), String::from);
    Vec::from_iter(order.split(", ").map(reversed)).join(", ")
}

/// Checks a read in the order of creation.
fn check_reversible(sandbox: &Sandbox, mut matches: Vec<&Document>, mut request: Value, is_reversed: bool) {
    if is_reversed {
        matches.reverse();
        request["order"] = "desc".into();
    }
    let expected: String = matches.iter().map(|record| record.id.as_str().unwrap()).collect();
    assert_eq!(ids(sandbox, request.clone()), expected, "{request}");
}

/// Checks a sorted read with its nulls in their default place, and with them first. Ties are sorted by id, in the
/// direction of the last key.
fn check_order(sandbox: &Sandbox, mut matches: Vec<&Document>, order: &str, mut request: Value) {
    let tie = if order.ends_with(" desc") { "id desc" } else { "id" };
    for (ending, place) in [("", Ordering::Greater), (" nulls first", Ordering::Less)] {
        matches.sort_by(|a, b| {
            let by = |key: &str| match [a, b].map(|record| record.key(key.trim_end_matches(" desc"))) {
                [a, b] if a.is_nothing() && b.is_nothing() => Ordering::Equal,
                [a, _] if a.is_nothing() => place,
                [_, b] if b.is_nothing() => place.reverse(),
                [a, b] if key.ends_with(" desc") => b.cmp(&a),
                [a, b] => a.cmp(&b),
            };
            order.split(", ").chain([tie]).map(by).fold(Ordering::Equal, Ordering::then)
        });
        let expected: String = matches.iter().map(|record| record.id.as_str().unwrap()).collect();
        request["orderBy"] = format!("{}{ending}", order.replace(',', &format!("{ending},"))).into();
        assert_eq!(ids(sandbox, request.clone()), expected, "{request}");
    }
}

/// Returns a value of any kind of sort key, or none.
fn sparse_value() -> impl Strategy<Value = Option<Value>> {
    let mut values = vec![json!("x"), json!("x".repeat(600)), json!(true), json!([1]), json!({}), json!(-1.5)];
    values.extend(["", "-"].map(|sign| wire::exact::integer(&format!("{sign}{}", "9".repeat(30))).unwrap()));
    prop::option::weighted(0.75, prop_oneof![Just(Value::Null), Just(json!(1)), select(values)])
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: std::env::var("PROPTEST_CASES").map_or(10, |cases| cases.parse().unwrap()),
        max_shrink_iters: 200,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn an_index_puts_the_nulls_of_every_key_last(
        rows in vec([sparse_value(), sparse_value(), sparse_value()], 40),
        order in "a( desc)?, b( desc)?, c( desc)?",
        limit in 1..10_usize,
    ) {
        let (sandbox, mut model) = (holding(0, json!([])), vec![]);
        sandbox.ask::<CreateIndexRequest>(json!({"field": order})).unwrap();
        for (at, values) in rows.into_iter().enumerate() {
            let id = json!(format!("{at};"));
            let fields = ["a", "b", "c"].into_iter().zip(values).chain([("id", Some(id.clone()))]);
            let data: serde_json::Map<_, _> = fields.filter_map(|(name, value)| Some((name.into(), value?))).collect();
            sandbox.call(CreateRequest { record: sdk::JsonObject(data.clone()), ..Default::default() }).unwrap();
            model.push(Document { id, data });
        }
        for text in ["", "a == null", "a in [1, null] and exists(b)", "a == null and b == null and c == null"] {
            let parsed = query::parse(text, &Default::default()).unwrap();
            let matches = model.iter().filter(|record| query::matches(&parsed, record)).collect();
            check_order(&sandbox, matches, &order, json!({"query": text, "limit": limit}));
        }
        let plan = sandbox.ask::<ExplainRequest>(json!({"orderBy": order})).unwrap();
        prop_assert!(!plan.sorts);
    }

    #[test]
    fn indexes_do_not_change_any_result(
        split_rows in select(vec![0, 0, 0, 25]),
        indexes in subsequence(INDEXES.to_vec(), 0..=INDEXES_MAX),
        writes in vec(("[a-z0-9]", prop::option::weighted(0.9, record())), 30..70),
        reads in vec((condition(), select(ORDERS.to_vec()), any::<bool>(), 1..12_usize), 30),
    ) {
        let (sandbox, mut model) = (holding(split_rows, json!([])), Vec::<Document>::new());
        for (at, (id, record)) in writes.into_iter().enumerate() {
            // Later indexes are built while the records change.
            if let Some(field) = indexes.get(at / 4).filter(|_| at % 4 == 0) {
                sandbox.ask::<CreateIndexRequest>(json!({"field": field})).unwrap();
            }
            sandbox.advance(index::BUILD_PAUSE);
            let Some(Value::Object(data)) = record else {
                sandbox.ask::<DeleteRequest>(json!({"id": id})).unwrap();
                model.retain(|record| record.id != id);
                continue;
            };
            sandbox.ask::<UpdateRequest>(json!({"id": id, "record": data, "upsert": true})).unwrap();
            match model.iter_mut().find(|record| record.id == id) {
                Some(record) => record.data.extend(data),
                None => model.push(Document { id: id.into(), data }),
            }
        }
        finish_builds(&sandbox);
        reads.iter().for_each(|read| check(&sandbox, &model, read));
        prop_assert_eq!(sandbox.parked(), []);
    }
}
