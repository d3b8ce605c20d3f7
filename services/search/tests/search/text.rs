//! Tests of folding, splitting, stemming, plain text queries, parameters and re-indexing.

use super::*;
use service_search::internals::analyzer::Analyzer;
use service_search::internals::commands;

/// Adds a record to index `i` as format 3 stored it.
fn index_in_format_3(sandbox: &Sandbox, id: &str, data: &Value) {
    let request = json!({"index": "i", "records": [{"id": id, "data": data}]});
    let request: IndexManyRequest = serde_json::from_value(request).unwrap();
    let terms = commands::analyze(&request.records, Analyzer::Legacy);
    sandbox.change("i", |tx| commands::store(tx, request, terms)).unwrap();
}

/// Does what the migration does to index `i`.
fn migrate(sandbox: &Sandbox) {
    sandbox.change("i", reindex::prepare).unwrap();
}

/// Returns the ids that a JSON call finds in index `i`, sorted and concatenated.
fn hits(sandbox: &Sandbox, mut request: Value) -> String {
    request["index"] = "i".into();
    let page = sandbox.call_json("Search", request).unwrap();
    let mut ids: Vec<_> = page["records"].as_array().unwrap().iter().map(|it| it["id"].as_str().unwrap()).collect();
    ids.sort();
    ids.concat()
}

fn finish_reindexing(sandbox: &Sandbox) {
    (0..20).for_each(|_| sandbox.advance(reindex::PAUSE));
    assert!(sandbox.ask::<DescribeIndexRequest>(json!({"index": "i"})).unwrap().ready);
}

#[test]
fn a_query_matches_the_intended_text_but_not_a_similar_text() {
    for (word, hit, other) in [
        ("creme", "Crème brûlée for two", "Apple pie"),
        ("nandu", "El ñandú", "El nando"),
        ("file", "ﬁle", "fle"),
        ("amore", "dell’amore", "dell’amaro"),
        ("Łódź", "LODZ", "Lods"),
        ("strasse", "Straße 5", "Strase"),
        ("März", "Rechnung fu\u{308}r Ma\u{308}rz", "Rechnung Juni"),
        ("abc12", "ＡＢＣ１２", "abc 12"),
        ("ガイド", "ｶﾞｲﾄﾞ", "カイト"),
        ("orange", "Le prix de l'orange", "Le prix du pain"),
        ("O'Neil", "Ms O’Neil", "Neil"),
        ("dont", "don’t", "don"),
        ("draft", "budget_2027_draft.xlsx", "notes.txt"),
        ("example.com", "ann@mail.example.com", "com example"),
        ("2024", "report_2024.05.pdf", "3.2024"),
        ("3.14", "pi is 3.14.", "3 14"),
        ("acme", "Acme™", "Acmes"),
        ("北京", "北京的地铁", "南方的北风"),
        ("東京都", "東京都庁", "東京と京都"),
        ("上海", "在上海", "早上，海边"),
        ("猫", "我的猫很小", "我的狗"),
        ("キーボード", "ワイヤレスキーボード", "ワイヤレスマウス"),
        ("テレビ", "スマートテレビスタンド", "スマートフォン"),
        ("カメラ", "デジタルカメラケース", "カラメル"),
        ("서울", "서울에서", "울산에서"),
        ("ไทย", "ภาษาไทย", "ไปทาย"),
    ] {
        let sandbox = holding(json!({"a": {"t": hit}, "b": {"t": other}}));
        assert_eq!(hits(&sandbox, json!({"query": format!("t == \"{word}\"")})), "a", "{word}");
        assert_eq!(hits(&sandbox, json!({"text": word})), "a", "{word}");
    }
}

#[test]
fn patterns_match_whole_names_and_highlights_show_the_original_text() {
    let sandbox = holding(json!({"a": {"t": "Crème budget_2027.xlsx 北风的北京"}}));
    for (value, want) in [
        ("CRÉM*", "<em>Crème</em> budget_2027.xlsx 北风的北京"),
        ("budget_20*", "Crème <em>budget_2027.xlsx</em> 北风的北京"),
        ("北京", "Crème budget_2027.xlsx 北风的<em>北京</em>"),
    ] {
        let request = json!({"index": "i", "query": format!("t == '{value}'"), "highlight": ["t"]});
        assert_eq!(sandbox.ask::<SearchRequest>(request).unwrap().matches[0].highlights["t"], want);
    }
}

#[test]
fn words_are_stemmed_by_the_language_of_the_index() {
    for (language, word, text) in
        [("english", "running", "She runs"), ("de", "Haus", "Die Häuser"), ("fr-CA", "cheval", "Les chevaux")]
    {
        let sandbox = holding(json!({"a": {"t": text}}));
        assert_eq!(hits(&sandbox, json!({"text": word})), "");
        assert!(!sandbox.ask::<ConfigureIndexRequest>(json!({"index": "i", "language": language})).unwrap().ready);
        finish_reindexing(&sandbox);
        assert_eq!(hits(&sandbox, json!({"text": word})), "a", "{word}");
        assert_eq!(hits(&sandbox, json!({"text": format!("\"{word}\"")})), "", "{word}");
    }
    let sandbox = Sandbox::new(service());
    sandbox.refuses::<CreateIndexRequest>(json!({"index": "i", "language": "elvish"}), BAD_LANGUAGE, "english");
    sandbox.call_json("CreateIndex", json!({"index": "i", "language": "en"})).unwrap();
    sandbox.ask::<IndexRequest>(json!({"index": "i", "id": "a", "data": {"t": "connected"}})).unwrap();
    assert_eq!(hits(&sandbox, json!({"query": "t == 'connections'"})), "a");
}

#[test]
fn plain_text_needs_every_word_and_is_never_a_syntax_error() {
    let sandbox = holding(json!({
        "a": {"title": "Red shoes", "body": "for running", "n": 1},
        "b": {"title": "Red hat", "body": "shoes not included", "n": 2},
        "c": {"title": "北京的地铁"},
    }));
    for (request, want) in [
        (json!({"text": "shoes RED"}), "ab"),
        (json!({"text": "red running"}), "a"),
        (json!({"text": "“red shoes”"}), "a"),
        (json!({"text": "(red) NOT \"hat"}), "b"),
        (json!({"text": "* ?!"}), ""),
        (json!({"text": "北京地铁"}), "c"),
        (json!({"text": "北京机场"}), ""),
        (json!({"text": "shoes", "fields": ["body"]}), "b"),
        (json!({"text": "shoes", "query": "n < $n", "params": {"n": 2}}), "a"),
        (json!({"query": "title == $t", "params": {"t": "*"}}), ""),
        (json!({"query": "title == $t", "params": {"t": "hat' OR n == '1"}}), "b"),
        (json!({"query": "n == null"}), "c"),
    ] {
        assert_eq!(hits(&sandbox, request.clone()), want, "{request}");
    }
    sandbox.refuses::<SearchRequest>(json!({"index": "i"}), MISSING, "Missing query param");
    sandbox.refuses::<SearchRequest>(json!({"index": "i", "query": "n == $n"}), BAD_QUERY, "$n in params");
}

#[test]
fn big_integers_are_exact_numbers() {
    let records = r#"{"a": {"n": 25000000000000000001}, "b": {"n": 25000000000000000002}, "c": {"n": 1}}"#;
    let sandbox = holding(wire::exact::parse(records).unwrap());
    for (query, want) in [("n == 25000000000000000001", "a"), ("n < 25000000000000000002", "ac"), ("n == 2.5e19", "ab")]
    {
        assert_eq!(hits(&sandbox, json!({"query": query})), want, "{query}");
    }
}

#[test]
fn a_format_3_index_stays_searchable_at_every_step_of_reindexing() {
    let records: Value = ('a'..='g').map(|id| (id.to_string(), json!({"t": "Crème l'orange"}))).collect();
    let sandbox = Sandbox::new(service());
    for (id, data) in records.as_object().unwrap() {
        index_in_format_3(&sandbox, id, data);
    }
    assert_eq!(hits(&sandbox, json!({"query": "t == 'creme'"})), "");
    migrate(&sandbox);
    for _ in 0..8 {
        for query in ["t == 'crème'", r#"t == '"crème l\'orange"'"#, "t == 'crè*' AND t != 'pie'"] {
            assert_eq!(hits(&sandbox, json!({"query": query})), "abcdefg", "{query}");
        }
        assert_eq!(hits(&sandbox, json!({"text": "l'orange crème"})), "abcdefg");
        sandbox.advance(reindex::PAUSE);
    }
    finish_reindexing(&sandbox);
    assert_eq!(hits(&sandbox, json!({"text": "creme orange"})), "abcdefg");
    assert_eq!(sandbox.row_count(), holding(records).row_count());
}

#[test]
fn a_record_too_large_to_reindex_is_still_found() {
    let text: String = (0..1000).map(|n| format!("w{n} ")).collect();
    let large: Value = (0..19).map(|n| (format!("f{n}"), &*text)).collect();
    let sandbox = Sandbox::new(service());
    index_in_format_3(&sandbox, "a", &large);
    migrate(&sandbox);
    sandbox.ask::<IndexRequest>(json!({"index": "i", "id": "b", "data": {"f0": "W7"}})).unwrap();
    finish_reindexing(&sandbox);
    assert_eq!(hits(&sandbox, json!({"query": "f0 == 'w7'"})), "ab");
}

#[test]
fn a_write_that_format_3_accepts_is_not_rejected_for_too_many_terms() {
    // A word such as `a7_b7_c7` is one term for the legacy analyzer, and four terms for the standard analyzer.
    let text: String = (0..500).map(|n| format!("a{n}_b{n}_c{n} ")).collect();
    let records: Value = (0..11).map(|n| json!({"id": format!("{n:x}"), "data": {"t": text}})).collect();
    let sandbox = Sandbox::new(service());
    sandbox.call_json("IndexMany", json!({"index": "i", "records": records})).unwrap();
    assert_eq!(hits(&sandbox, json!({"query": "t == 'a7_b7_c7'", "limit": 20})), "0123456789a");
    finish_reindexing(&sandbox);
    assert_eq!(hits(&sandbox, json!({"query": "t == 'b7'", "limit": 20})), "0123456789a");
}

#[test]
fn records_stay_searchable_through_writes_and_a_language_change_during_reindexing() {
    let sandbox = Sandbox::new(service());
    let put = |id: char, text: &str| {
        let request = json!({"index": "i", "id": id, "data": {"t": text}, "replace": true});
        sandbox.call_json("Index", request).unwrap();
    };
    ('b'..='i').for_each(|id| index_in_format_3(&sandbox, &id.to_string(), &json!({"t": "dogs running"})));
    migrate(&sandbox);
    assert_eq!(hits(&sandbox, json!({"text": "dogs"})), "bcdefghi");
    sandbox.advance(reindex::PAUSE);
    put('a', "dogs");
    put('h', "cats");
    for id in ["b", "i"] {
        sandbox.call_json("Delete", json!({"index": "i", "id": id})).unwrap();
    }
    sandbox.call_json("ConfigureIndex", json!({"index": "i", "language": "en"})).unwrap();
    for _ in 0..6 {
        assert_eq!(hits(&sandbox, json!({"query": "t == 'dogs'"})), "acdefg");
        assert_eq!(hits(&sandbox, json!({"query": "t != 'dogs'"})), "h");
        sandbox.advance(reindex::PAUSE);
    }
    finish_reindexing(&sandbox);
    assert_eq!(hits(&sandbox, json!({"text": "dog run"})), "cdefg");
}
