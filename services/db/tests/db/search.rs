//! Tests of full-text search.

use super::*;
use proptest::prelude::*;
use proptest::{collection::vec, sample::select};
use sdk::Read;
use service_db::internals::record::document::Document;
use service_db::internals::record::text::{Text, Wanted};
use service_support_text::stems::Language;

fn configure(sandbox: &Sandbox, fields: Value) {
    sandbox.ask::<ConfigureSearchRequest>(json!({"fields": fields})).unwrap();
}

fn finish_indexing(sandbox: &Sandbox) {
    sandbox.advance(postings::INDEX_DELAY);
    finish_builds(sandbox);
    finish_builds(sandbox);
}

/// Runs a search and returns the concatenated ids of the records on all its pages.
fn found(sandbox: &Sandbox, text: &str) -> String {
    let (mut request, mut ids) = (SearchRequest::default().text(text.into()).limit(2), vec![]);
    loop {
        let page = sandbox.call(request.clone()).unwrap();
        ids.extend(page.records.iter().map(|record| record.0["id"].as_str().unwrap().to_string()));
        if page.cursor.is_empty() {
            assert_eq!(page.total as usize, ids.len());
            return ids.concat();
        }
        request.cursor = page.cursor;
    }
}

#[test]
fn the_results_are_the_same_before_and_after_the_words_are_indexed() {
    let long = "w".repeat(40);
    let records = json!([
        {"id": "a", "title": "Sunset over the Crème sea", "about": {"tags": ["beach", "sunny"]}},
        {"id": "b", "title": "Sunset"},
        {"id": "c", "title": "Harbour", "about": {"tags": ["sunset"]}, "other": "beach"},
        {"id": "d", "title": "東京タワー"},
        {"id": "e", "title": "京東"},
        {"id": "f", "title": 7, "about": [{"tags": format!("{long}a")}]},
        {"id": "g", "title": format!("{long}b")},
    ]);
    for split_rows in [0, 2] {
        let s = holding(split_rows, records.clone());
        configure(&s, json!(["title", "about.tags"]));
        for _ in 0..2 {
            for (text, ids) in [
                ("sunset", "bac"),
                ("SUNSET creme", "a"),
                ("beach sunset", "a"),
                ("sun", ""),
                ("sun*", "abc"),
                ("東京", "d"),
                (&format!("{long}a"), "f"),
                (&format!("{long}*"), "gf"),
                ("7", ""),
                ("* ?", ""),
            ] {
                assert_eq!(found(&s, text), ids, "{text}");
            }
            finish_indexing(&s);
        }
    }
}

#[test]
fn a_search_sees_every_write_and_reads_only_the_postings_of_its_rarest_word() {
    let s = holding(0, (0..30).map(|n| json!({"id": n.to_string(), "title": format!("common w{n}")})).collect());
    configure(&s, json!(["title"]));
    s.ask::<ConfigureTableRequest>(json!({"scan_rows": 5})).unwrap();
    s.refuses::<SearchRequest>(json!({"text": "w7"}), NEEDS_INDEX, "5 rows");
    finish_indexing(&s);
    assert!(described(&s).indexes[0].ready);
    assert_eq!(found(&s, "common w7"), "7");
    upsert(&s, json!({"id": "7", "title": "changed"}));
    upsert(&s, json!({"id": "8", "n": 1}));
    s.ask::<DeleteRequest>(json!({"id": "9"})).unwrap();
    for _ in 0..2 {
        assert_eq!(["w7", "changed", "w8", "w9"].map(|text| found(&s, text)), ["", "7", "8", ""]);
        finish_indexing(&s);
    }
}

#[test]
fn a_search_counts_each_record_once_whatever_is_edited_or_indexed_between_its_steps() {
    let edit = |s: &Sandbox, n: usize, end: &str| {
        upsert(s, json!({"id": n.to_string(), "title": format!("run run{n} {end}")}))
    };
    for (text, language) in [("run", ""), ("running", "english"), ("ru*", "")] {
        for indexed_before_step in 1..4 {
            let s = holding(0, json!([]));
            s.ask::<ConfigureSearchRequest>(json!({"fields": ["title"], "language": language})).unwrap();
            (0..24).for_each(|n| edit(&s, n, "first"));
            finish_indexing(&s);
            [0, 23, 24, 25].into_iter().for_each(|n| edit(&s, n, "second"));
            let (part, index) = (s.call(inner::PinRequest::default()).unwrap().table, described(&s).indexes.remove(0));
            let step = inner::StepRequest { part, order_by: index.field, want: 30, ..Default::default() };
            let bindings = inner::Bindings { text: text.into(), ..Default::default() };
            let (mut request, mut found) = (inner::BoundStepRequest { step, bindings }, vec![]);
            for number in 1.. {
                let answer = s.call(request.clone()).unwrap();
                found.extend(answer.hits.iter().map(|hit| hit.id.parse::<usize>().unwrap()));
                if answer.resume.0.is_empty() {
                    break;
                }
                (request.step.way, request.step.resume) = (answer.way, answer.resume);
                if number == indexed_before_step {
                    finish_indexing(&s);
                }
                edit(&s, 22 - number, "third");
            }
            found.sort_unstable();
            assert_eq!(found, Vec::from_iter(0..26), "{text}, indexed before step {indexed_before_step}");
        }
    }
}

#[test]
fn a_prefix_of_very_many_words_reads_the_records_instead_of_its_postings() {
    let record = |n: usize| json!({"id": n.to_string(), "title": format!("common ka{n} kb{n} kc{n}")});
    let s = holding(0, (0..30).map(record).collect());
    configure(&s, json!(["title"]));
    finish_indexing(&s);
    let (part, index) = (s.call(inner::PinRequest::default()).unwrap().table, described(&s).indexes.remove(0).field);
    for (text, used) in [("comm*", &*index), ("ka*", &index), ("k*", "")] {
        let step = json!({"step": {"part": part, "order_by": index, "want": 1}, "bindings": {"text": text}});
        assert_eq!(s.ask::<inner::BoundStepRequest>(step).unwrap().plan.index, used, "{text}");
        assert_eq!(s.ask::<SearchRequest>(json!({"text": text})).unwrap().total, 30, "{text}");
    }
}

#[test]
fn an_index_is_replaced_emptied_and_removed_without_leaving_rows() {
    let s = holding(0, json!([{"id": "a", "title": "one", "body": "two"}]));
    let (table, rows) = (s.call(inner::PinRequest::default()).unwrap().table, s.row_count());
    s.refuses::<SearchRequest>(json!({"text": "one"}), NO_SEARCH, "ConfigureSearch");
    s.refuses::<ConfigureSearchRequest>(json!({"fields": ["a."]}), BAD_PATH, "a.");
    s.refuses::<ConfigureSearchRequest>(json!({"fields": ["a".repeat(250)]}), BAD_PATH, "over 256 bytes");
    for (field, results) in [("title", ["a", ""]), ("body", ["", "a"]), ("body", ["", "a"])] {
        configure(&s, json!([field]));
        finish_indexing(&s);
        assert_eq!(["one", "two"].map(|text| found(&s, text)), results);
    }
    configure(&s, json!([]));
    assert_eq!((s.row_count(), described(&s).indexes), (rows, vec![]));
    configure(&s, json!(["title"]));
    finish_indexing(&s);
    s.call(TruncateRequest::default()).unwrap();
    assert!(s.view(&table, |view| view.scan(&postings::INDEXED).first().unwrap().is_none()));
    assert_eq!(found(&s, "one"), "");
}

#[test]
fn the_postings_rank_records_exactly_as_their_text_does() {
    let long = ["w".repeat(28), "w".repeat(29), "w".repeat(32), "w".repeat(33), "w".repeat(29) + "𐐨"];
    let words = "a a a a B b bc e.g 東京 京 información informacion Informaciones inform";
    let words: Vec<String> = words.split(' ').map(String::from).chain(long).collect();
    let text = |most: usize| vec(select(words.clone()), 1..most).prop_map(|words| words.join(" "));
    let write = (0..12_usize, text(9), vec(text(4), 0..3), 0..3_usize, any::<bool>());
    let search = (text(3), prop::bool::weighted(0.2), select(&["", "k == 1", "k > 0", "k == 1 and id != '3'"][..]));
    let case = (vec(write, 8..24), vec(search, 12), select(&["", "spanish"][..]));
    proptest!(ProptestConfig::with_cases(40), |((writes, searches, language) in case)| {
        let (s, fields) = (holding(0, json!([])), ["title".to_string(), "tags".to_string()]);
        s.ask::<ConfigureSearchRequest>(json!({"fields": fields, "language": language})).unwrap();
        let language = Language::named(language);
        s.ask::<CreateIndexRequest>(json!({"field": "k"})).unwrap();
        finish_indexing(&s);
        for (id, title, tags, k, is_indexed) in writes {
            upsert(&s, json!({"id": id.to_string(), "title": title, "tags": tags, "k": k}));
            s.advance(if is_indexed { postings::INDEX_DELAY } else { std::time::Duration::ZERO });
        }
        let stored = read(&s, json!({}));
        let document = |record: &Value| Document { id: record["id"].clone(), data: record.as_object().unwrap().clone() };
        for (text, is_prefix, filter) in searches {
            let text = if is_prefix { text + "*" } else { text };
            let (wanted, condition) = (Wanted::parse(&text, language), query::parse(filter, &Default::default()).unwrap());
            let matching = stored.as_array().unwrap().iter().map(document).filter(|it| query::matches(&condition, it));
            let mut expected: Vec<_> =
                matching.filter_map(|it| Some((wanted.score(&Text::of(it.object(), &fields, language))?, it.id))).collect();
            expected.sort_by(|a, b| a.0.total_cmp(&b.0));
            let page = s.ask::<SearchRequest>(json!({"text": text, "query": filter, "limit": 4})).unwrap();
            let ids: Vec<_> = page.records.iter().map(|record| &record.0["id"]).collect();
            let best: Vec<_> = expected.iter().rev().take(4).map(|(_, id)| id).collect();
            prop_assert_eq!((ids, page.total as usize), (best, expected.len()), "{} with {}", text, filter);
        }
    });
}

#[test]
fn a_language_finds_the_other_forms_of_a_word_with_or_without_accents() {
    let titles = ["She runs", "Running shoes", "La información", "Las informaciones", "informacion"];
    let records = Value::from_iter(titles.iter().zip('a'..).map(|(title, id)| json!({"id": id, "title": title})));
    for split_rows in [0, 2] {
        let s = holding(split_rows, records.clone());
        for (language, text, ids) in [
            ("", "running", "b"),
            ("en-GB", "running", "ab"),
            ("english", "run shoe", "b"),
            ("english", "runni*", "b"),
            ("Spanish", "información", "cde"),
            ("spanish", "informacion", "ce"),
            ("spanish", "informaciones", "cd"),
            ("none", "información", "ce"),
        ] {
            s.ask::<ConfigureSearchRequest>(json!({"fields": ["title"], "language": language})).unwrap();
            for _ in 0..2 {
                let mut found = Vec::from_iter(found(&s, text).chars());
                found.sort();
                assert_eq!(String::from_iter(found), ids, "{text} in {language}");
                finish_indexing(&s);
            }
        }
    }
    let (s, bad_field) = (holding(0, records), wire::error::reasons::BAD_FIELD);
    s.refuses::<ConfigureSearchRequest>(json!({"fields": ["a"], "language": "klingon"}), bad_field, "english");
    s.refuses::<ConfigureSearchRequest>(json!({"language": "english"}), bad_field, "there are none");
}

#[test]
fn a_language_loses_no_match_that_a_search_has_without_it() {
    let word = r"[a-eilnsyäéóçñıİIAES']{1,9}|[аеийыяЙ]{1,6}|\PC{1,3}";
    proptest!(ProptestConfig::with_cases(200), |(word in word)| {
        let spellings = [word.clone(), word.to_uppercase(), service_support_text::fold(&word), format!("{word}*")];
        for (stored, text) in spellings.iter().flat_map(|stored| spellings.iter().map(move |text| (stored, text))) {
            let record = Document { id: "".into(), data: json!({"t": stored}).as_object().unwrap().clone() };
            let matches = |it| Wanted::parse(text, it).score(&Text::of(record.object(), &["t".into()], it)).is_some();
            for language in Language::all().filter(|_| matches(None)) {
                prop_assert!(matches(Some(language)), "{} in {} for {}", text, language.name, stored);
            }
        }
    });
}

#[test]
fn a_record_has_no_more_postings_with_a_language_than_it_can_have_without() {
    let word = |n: u32| String::from_iter([n / 400, n / 20 % 20, n % 20].map(|digit| char::from(b'a' + digit as u8)));
    let strings = Vec::from_iter((0..4000).map(|n| format!("sto{}ing", word(n))));
    let record = Document { id: "".into(), data: json!({"t": strings}).as_object().unwrap().clone() };
    let postings = |language| Text::of(record.object(), &["t".into()], Language::named(language)).word_scores().len();
    assert!(postings("") == 4000 && (3998..=4000).contains(&postings("english")));
}
