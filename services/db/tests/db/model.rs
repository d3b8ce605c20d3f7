//! A model test: whatever indexes and parts a table has, its pages equal those of a plain list of records.

use super::*;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use service_db::internals::query;
use service_db::internals::record::document::Document;

#[derive(Clone, Debug)]
enum Act {
    Upsert(String, String, Value),
    Delete(String),
    Index(String),
    DropIndex(String),
    Build,
    Truncate,
    Read { query: String, by: String, desc: bool, offset: usize, limit: usize },
}

fn literal() -> impl Strategy<Value = Value> {
    let long = ["", "a", "b", "c"].map(|end| json!("x".repeat(512) + end));
    let short = json!([-1, 0, 1, 1.0, 1.5, 2, "", "1", "a", "ab", "true", "x"]);
    select([&long[..], short.as_array().unwrap()].concat())
}

fn condition() -> impl Strategy<Value = String> {
    let compared = || {
        (r"v|v|w|id|v\.p", "==|==|!=|<|<=|>|>=", literal())
            .prop_map(|(field, op, value)| format!("{field} {op} {value}"))
    };
    prop_oneof![
        Just(String::new()),
        r"exists\(v\)|v startswith '[ax]?'|v in \[1, 'a', true\]|id in \['a', 'b', 'c'\]",
        r"(v|v\.p|id) (== null|is not 1|in \[1, null\]|not in \[1, 2\])",
        compared(),
        (compared(), "and|or|and not", compared()).prop_map(|(a, op, b)| format!("{a} {op} {b}")),
        (compared(), compared(), compared()).prop_map(|(a, b, c)| format!("({a} or {b}) and {c}")),
    ]
}

fn act() -> impl Strategy<Value = Act> {
    let value = prop_oneof![
        5 => literal(),
        1 => select(vec![Value::Null, json!(true), json!([1]), json!({})]),
        1 => literal().prop_map(|p| json!({"p": p})),
        1 => (literal(), literal()).prop_map(|(a, b)| json!([{"p": a}, {"p": b}])),
    ];
    let read = (condition(), r"|v|w|id|v\.p", any::<bool>(), 0..3_usize, 1..12_usize);
    prop_oneof![
        100 => ("[a-z]", "v|w", value).prop_map(|(id, field, value)| Act::Upsert(id, field, value)),
        12 => "[a-z]".prop_map(Act::Delete),
        12 => r"v|w|v\.p".prop_map(Act::Index),
        3 => r"v|w|v\.p".prop_map(Act::DropIndex),
        20 => Just(Act::Build),
        1 => Just(Act::Truncate),
        50 => read.prop_map(|(query, by, desc, offset, limit)| Act::Read { query, by, desc, offset, limit }),
    ]
}

fn play(s: &Sandbox, model: &mut Vec<Document>, act: Act) {
    let has_index = |field: &str| described(s).indexes.iter().any(|index| index.field == field);
    match act {
        Act::Upsert(id, field, value) => {
            s.ask::<UpdateRequest>(json!({"id": id, "record": {&field: value}, "upsert": true})).unwrap();
            match model.iter_mut().find(|record| record.id == id) {
                Some(record) => drop(record.data.insert(field, value)),
                None => model.push(Document { id: id.into(), data: [(field, value)].into_iter().collect() }),
            }
        }
        Act::Delete(id) => {
            s.ask::<DeleteRequest>(json!({"id": id})).unwrap();
            model.retain(|record| record.id != id);
        }
        Act::Index(field) => {
            s.ask::<CreateIndexRequest>(json!({"field": field})).unwrap();
            assert!(has_index(&field));
        }
        Act::DropIndex(field) => {
            assert_eq!(has_index(&field), s.ask::<DropIndexRequest>(json!({"field": field})).is_ok())
        }
        Act::Build => s.advance(index::BUILD_PAUSE),
        Act::Truncate => {
            s.call(TruncateRequest::default()).unwrap();
            model.clear();
        }
        Act::Read { query, by, desc, offset, limit } => {
            let parsed = query::parse(&query, &Default::default()).unwrap();
            let mut want: Vec<_> = model.iter().filter(|record| query::holds(&parsed, record) == Some(true)).collect();
            assert_eq!(s.ask::<CountRequest>(json!({"query": query})).unwrap().count as usize, want.len());
            if !by.is_empty() {
                let value = |record: &Document| Some(record.key(&by)).filter(|key| !key.is_nothing());
                want.sort_by_cached_key(|record| {
                    (value(record).is_none() != desc, value(record), record.id.to_string())
                });
            }
            if desc {
                want.reverse();
            }
            let shown = |record: &Document| Document { id: record.id.clone(), data: record.data.clone() }.shown(&[]);
            let order = if desc { "desc" } else { "asc" };
            let request = json!({"query": query, "orderBy": by, "order": order, "offset": offset, "limit": limit});
            assert_eq!(read(s, request), want.into_iter().skip(offset).map(shown).collect::<Value>());
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_table_behaves_like_a_plain_list_of_records(split_rows in select(vec![0, 0, 1, 12]), acts in vec(act(), 1..200)) {
        let (sandbox, mut model) = (holding(split_rows, json!([])), vec![]);
        acts.into_iter().for_each(|act| play(&sandbox, &mut model, act));
        prop_assert_eq!(sandbox.parked(), []);
    }

    #[test]
    fn any_text_parses_as_a_query_or_gets_a_syntax_error(text in r#"(a|é|not|or|in|is|length|exists|==|<|1|e|0x|[-. ,'"`\\()\[\]]){0,12}"#) {
        let parsed = query::parse(&text, &Default::default());
        let causes = [": expected ", ": there is no function ", "() cannot be used here"];
        prop_assert!(parsed.err().is_none_or(|error| causes.iter().any(|cause| error.detail.contains(cause))));
    }
}
