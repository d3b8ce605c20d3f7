//! Whatever works on the text of a record gives the same bytes as parsing it would.

use super::*;
use proptest::prelude::*;
use proptest::{collection::vec, sample::select};
use sdk::Endpoint;
use service_db::internals::record::document::Document;
use service_db::internals::unparsed::{self, bodies};
use wire::coerce::Coercer;
use wire::endpoint::{decode, encode};
use wire::exact;

const NAMES: &[&str] = &["owner", "owner", r"\u006fwner", "a", "id", "", "é", r#"\"owner"#, r"a\\", "$commons:integer"];
const SCALARS: &str = r#""ann" "ann" "\u0061nn" "bob" "" "1" "a\"" "\\" "\",\"owner\":\"ann" "}]" "😀\n\/" null true 1
    -0 1.0 1E2 1e300 5e-324 0.1 18446744073709551615 25000000000000000001 "25000000000000000001""#;

fn object_of(value: impl Strategy<Value = String>) -> impl Strategy<Value = String> {
    let field = (select(NAMES), value).prop_map(|(name, value)| format!("\"{name}\" :\t{value}"));
    vec(field, 0..5).prop_map(|fields| format!("{{ {}\n}}", fields.join(",")))
}

/// Generates objects with escapes, repeated names, unusual numbers and the reserved name.
fn odd_object() -> impl Strategy<Value = String> {
    let mut scalars: Vec<_> = SCALARS.split_whitespace().map(String::from).collect();
    scalars.extend(vec![format!("\"{}\"", "x".repeat(record::stored::SMALL_BYTES)); 5]);
    let nested = select(scalars.clone()).prop_recursive(2, 8, 3, |inner| {
        prop_oneof![vec(inner.clone(), 0..3).prop_map(|items| format!("[{}]", items.join(" , "))), object_of(inner)]
    });
    object_of(prop_oneof![select(scalars), nested])
}

#[test]
fn a_request_that_is_encoded_from_its_text_has_the_bytes_of_the_general_conversion() {
    let (table, service, understood) = (endpoints(), service(), std::cell::Cell::new(0));
    let forms = [
        ("Create", r#" {"table":"t", "record":@,"id":"\u0061"} "#),
        ("Update", r#"{"id":"a","record":@,"unset":["a"],"upsert":true,"if_version":"10","id":"b"}"#),
        ("Batch", r#"{"writes":[{"op":"upsert","record":@,"if_version":7},{}]}"#),
        ("Transact", r#"{"database":"d","writes":[{"table":"t","record":@,"add":@},{"op":"delete"}]}"#),
        ("Read", r#"{"table":"t","limit":10,"orderBy":"a","fields":["a"],"params":@}"#),
    ];
    for (name, form) in forms {
        let (declared, own) =
            (table.iter().find(|endpoint| endpoint.name == name).unwrap(), &service.run(name).unwrap().0);
        let slip =
            (0..300_usize, 0..2_usize, select(&["", ",", "\"", "\\", "}", "]", "[", ":", " ", "0", "+", "\u{a0}"][..]));
        proptest!(|(record in odd_object(), (at, removed, inserted) in slip)| {
            let mut text = form.replace('@', &record);
            if text.get(at..at + removed).is_some() {
                text.replace_range(at..at + removed, inserted);
            }
            if let Some(direct) = (own.text.request)(&text) {
                let mut request = exact::parse(&text).unwrap();
                exact::restrict(&mut request, declared.request_schema());
                let general = declared.read_json(request).unwrap();
                prop_assert_eq!(own.check(&direct), declared.check(&general));
                prop_assert_eq!(direct, general);
                understood.set(understood.get() + 1);
            }
        });
        assert!(understood.replace(0) > 0, "{name}");
    }
}

#[test]
fn pages_of_odd_records_are_those_that_parsing_every_record_gives() {
    let (s, service) = (holding(0, json!([])), service());
    let (declared, own) = (Endpoint::of::<ReadRequest>(), &service.run("Read").unwrap().0);
    let schema = Coercer::of(&(declared.response)());
    let queries = [
        "",
        "owner == 'ann'",
        "owner in ['1', 'a\"', true] and id != 'x'",
        "owner in ['1', '}]']",
        "exists(a.owner)",
        "a > 0 or not owner >= 'b'",
        "a == 25000000000000000001 or é contains 'ann' or any(a, owner == null)",
        "exists(`\"owner`)",
    ];
    proptest!(ProptestConfig::with_cases(48), |(records in vec(odd_object(), 6))| {
        s.call(TruncateRequest::default()).unwrap();
        let mut stored = vec![];
        for (id, text) in ["ann", "bob", "a\"", "\\", "1", "é"].into_iter().zip(records) {
            let (data, record) = (exact::parse_object(&text).unwrap(), bodies::ObjectText(text));
            if s.call(unparsed::Create::from(bodies::Create { record, id: id.into(), ..Default::default() })).is_ok() {
                stored.push((id, data));
            }
        }
        for (text, fields) in queries.iter().flat_map(|text| [(text, vec![]), (text, vec!["a".to_string()])]) {
            let query = query::parse(text, &Default::default()).unwrap();
            let all = stored.iter().map(|(id, data)| Document { id: (*id).into(), data: data.clone() });
            let shown = all.filter(|it| query::matches(&query, it)).map(|it| exact::print(it.shown(&fields).to_string()));
            let request = ReadRequest::default().query(text.to_string()).fields(fields.clone());
            let page = s.call(unparsed::Read::from(request)).unwrap();
            prop_assert_eq!(&page.body.records, &shown.collect::<Vec<_>>());
            let ends = [("", vec![]), ("c", vec![]), ("", vec!["w".to_string()])];
            let (cursor, warnings) = ends[(text.len() + fields.len()) % 3].clone();
            let bytes = encode(&page.body.cursor(cursor.into()).warnings(warnings)).unwrap();
            let general = schema.render((declared.response_to_json)(&bytes).unwrap());
            prop_assert_eq!((own.text.reply)(&bytes), Some(exact::print(general.to_string())));
        }
    });
}

/// Checks that the shortcut answers as the handler does. Returns the answer, and whether it took more than one query.
fn read_both_ways(
    s: &Sandbox,
    service: &sdk::Service,
    user: Option<&str>,
    request: Value,
) -> (Result<bodies::Page>, bool) {
    let body = (Endpoint::of::<ReadRequest>().request_from_json)(request.clone()).unwrap();
    let (_, query) = (service.shortcuts()[0].rewrite)(user.map(person).as_ref(), &body).unwrap();
    let attempt = s.call(decode::<service_db::internals::inner::BeginReadRequest>(&query).unwrap());
    let is_unfinished = attempt.as_ref().is_ok_and(|attempt| attempt.is_unfinished);
    let direct = attempt.and_then(|attempt| match is_unfinished {
        true => s.call(decode::<unparsed::FinishRead>(&attempt.body.0).unwrap()),
        false => decode(&attempt.body.0),
    });
    let [direct, general] = [direct, call::<unparsed::Read>(s, user, request.clone())]
        .map(|answer| answer.map(|page| page.body).map_err(service_support_common::inner::as_own));
    assert_eq!(direct, general, "{user:?} reads {request}");
    (direct, is_unfinished)
}

#[test]
fn pages_and_their_errors_are_the_same_without_the_handler() {
    let indexes = json!([{"fields": ["owner"]}, {"fields": ["owner", "n"]}, {"fields": ["a.b"]}]);
    let table = json!({"rules": {"read": "owner == $user"}, "indexes": indexes, "renamed": {"old": "n"}});
    let (s, service) = (with_tables(json!({"t": table, "closed": {}})), service());
    let record = |n: usize| {
        let (owner, a) = (["ann", "bob"][n % 2], if n < 2 { json!([{"b": 1}]) } else { json!({"b": n % 5}) });
        create("t", n, json!({"owner": owner, "n": n * 7 % 10, "a": a}))
    };
    write(&s, (0..16).map(record));
    write(&s, (0..8).map(|n| create("closed", n, json!({"text": "x".repeat(40_000)}))));
    let requests = json!([
        {}, {"limit": 3}, {"limit": 4, "order": "desc"}, {"limit": 3, "orderBy": "old desc", "fields": ["n"]},
        {"limit": 5, "orderBy": "a.b"}, {"query": "a.b == $b", "params": {"b": 1}}, {"query": "n > 99"},
        {"id": "2", "fields": ["n"]}, {"table": "app/closed"}, {"table": "app/none", "query": "("},
        {"limit": 1001, "query": "("}, {"order": "up", "query": "("}, {"order": "up"}, {"cursor": "x"}, {"fields": ["("]},
    ]);
    let mut ways = std::collections::BTreeSet::new();
    for user in [Some("ann"), Some(""), None] {
        for mut request in requests.as_array().unwrap().clone() {
            request.as_object_mut().unwrap().entry("table").or_insert("App/T".into());
            while let (Ok(page), is_unfinished) = read_both_ways(&s, &service, user, request.clone()) {
                ways.insert((is_unfinished, page.cursor.is_empty()));
                if page.cursor.is_empty() {
                    break;
                }
                request["cursor"] = page.cursor.into();
            }
        }
    }
    assert_eq!(ways.len(), 4, "{ways:?}");
}

#[test]
fn a_page_of_one_step_keeps_the_limits_on_bytes_and_examined_rows() {
    use query::merge::{PAGE_BYTES, whole_page};
    use service_db::internals::inner::{Hit, Stepped};
    let hit = Hit { json: "x".repeat(PAGE_BYTES / 2), ..Default::default() };
    let mut step = Stepped { hits: vec![hit; 3], resume: sdk::Bytes(vec![1]), scan_rows: 3, ..Default::default() };
    for (sorts, examined, expected) in [(false, 3, Some(2)), (true, 3, None), (false, 4, None)] {
        (step.plan.sorts, step.plan.examined) = (sorts, examined);
        assert_eq!(whole_page(&step, 25), expected);
    }
}

#[test]
fn a_read_by_id_without_the_handler_shows_and_hides_what_the_handler_does() {
    let schema = |rule: &str| {
        json!({"lookups": {"teams": "teams.id where owner == $user"}, "tables": {
            "teams": {},
            "t": {"rules": {"read": rule}, "references": {"team": "teams cascade"}},
        }})
    };
    let (s, service) = (with_schema(schema("")), service());
    write(
        &s,
        [
            create("teams", "x", json!({"owner": "ann"})),
            create("t", "a", json!({"owner": "ann", "secret": 1, "old": exact::integer("25000000000000000001")})),
            create("t", "b", json!({"in": {"owner": "ann"}, "note": r#"","owner":"ann"#, "owner": "bob", "team": "x"})),
            create("t", "c", json!({"owner": ["ann"], "mail": "Ann@example.com"})),
            create("t", "d", json!({"owner": ""})),
            create("t", "e", json!({})),
        ],
    );
    let rules = [
        ("", ""),
        ("true", "abcde"),
        ("owner == $user", "a"),
        ("owner != $user", "bd"),
        ("team in $teams", "b"),
        ("team.owner == $user", "b"),
        ("mail == $user.email", "c"),
    ];
    for (rule, expected) in rules {
        let (mut schema, mut seen) = (schema(rule), String::new());
        schema["tables"]["t"]["dropped"] = json!(["secret"]);
        schema["tables"]["t"]["renamed"] = json!({"old": "new"});
        set_schema(&s, schema).unwrap();
        let records = ["a", "b", "c", "d", "e", "none"].map(|id| ("App/T", id));
        for (table, id) in records.into_iter().chain([("app/none", "a"), ("none/t", "a"), ("app/teams", "x")]) {
            for user in [Some("ann"), Some("bob"), Some(""), None] {
                let request = json!({"table": table, "id": id});
                let (direct, _) = read_both_ways(&s, &service, user, request);
                for record in direct.unwrap_or_default().records {
                    assert!(!record.contains("secret"), "{record}");
                    seen.extend((user == Some("ann")).then_some(id));
                }
            }
        }
        assert_eq!(seen, expected, "{rule}");
    }
}

#[test]
fn a_binary_request_whose_record_is_not_an_object_writes_nothing() {
    let s = with_tables(json!({"t": {}}));
    for text in ["", "[]", r#"{"a":1},{"b":2}"#, r#"{"a":x}"#] {
        let (record, write) = (bodies::ObjectText(text.into()), bodies::Write::default().table("t".into()));
        let create = bodies::Create { record: record.clone(), ..Default::default() };
        refused(s.call(unparsed::Create::from(create)), wire::error::reasons::BAD_BODY, "cannot decode");
        let both = bodies::Transact::default().database("app".into()).writes(vec![write.clone(), write.record(record)]);
        refused(s.call(unparsed::Transact::from(both)), wire::error::reasons::BAD_BODY, "cannot decode");
    }
    assert_eq!((visible(&s, None, "t"), ids(&s, json!({}))), (String::new(), String::new()));
}

#[test]
fn an_empty_target_is_left_to_the_general_conversion_which_refuses_it() {
    let (sandbox, service) = (with_tables(json!({"t": {}})), service());
    assert_eq!((service.run("Read").unwrap().0.text.request)(r#"{"id":""}"#), None);
    for table in ["app/t", "default"] {
        refused(sandbox.call_json("Read", json!({"table": table, "id": ""})), BAD_ID, "empty");
    }
}

#[test]
fn the_reply_of_create_is_printed_as_the_general_conversion_prints_it() {
    let (declared, service) = (Endpoint::of::<CreateRequest>(), service());
    let bytes = encode(&CreateResponse::default().id("a\"".into()).version(7)).unwrap();
    let general = Coercer::of(&(declared.response)()).render((declared.response_to_json)(&bytes).unwrap());
    assert_eq!((service.run("Create").unwrap().0.text.reply)(&bytes), Some(general.to_string()));
}
