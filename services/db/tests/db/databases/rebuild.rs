//! Tests of `RebuildIndexes`, with which an import gives a table the index entries that its export has left out.

use super::index_model::{INDEXES, record};
use super::*;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use sdk::Read;
use service_db::internals::table::part::Part;

/// Deletes the rows that an export leaves out of a part.
fn leave_out_indexes(sandbox: &Sandbox, part: &str) {
    let (entity, section) = part.split_at(part.find('/').map_or(part.len(), |at| at + 1));
    let delete = |tx: &mut sdk::Tx| {
        let mut section = tx.section(section);
        section.delete_table(&index::ENTRIES);
        section.delete_table(&postings::INDEXED);
        Ok(())
    };
    sandbox.change(entity, delete).unwrap();
}

/// Rebuilds the indexes of a part, and returns the number of commands. Each batch is sent twice.
fn rebuild(sandbox: &Sandbox, part: &str) -> usize {
    let (mut next, mut commands) = (Some(0), 0);
    while let Some(after) = next {
        let request = inner::RebuildIndexesRequest::default().part(part.into()).after(after);
        next = sandbox.call(request.clone()).unwrap().next;
        assert_eq!(sandbox.call(request).unwrap().next, next);
        commands += 1;
    }
    commands
}

/// Does to a part what its export and import do.
pub fn import(sandbox: &Sandbox, part: &str) {
    leave_out_indexes(sandbox, part);
    rebuild(sandbox, part);
}

fn finish_indexing(sandbox: &Sandbox) {
    sandbox.advance(postings::INDEX_DELAY);
    settle(sandbox);
}

#[track_caller]
fn assert_import_keeps_rows(sandbox: &Sandbox, parts: &[String]) {
    let original = sandbox.dump();
    parts.iter().for_each(|part| leave_out_indexes(sandbox, part));
    assert!(sandbox.row_count() < original.len());
    parts.iter().for_each(|part| _ = rebuild(sandbox, part));
    let imported = sandbox.dump();
    let lost: Vec<_> = original.iter().filter(|row| imported.binary_search(row).is_err()).collect();
    let gained: Vec<_> = imported.iter().filter(|row| original.binary_search(row).is_err()).collect();
    assert!(lost.is_empty() && gained.is_empty(), "lost {lost:?}, gained {gained:?}");
}

/// Returns a record that also has a text and a time.
fn full_record() -> impl Strategy<Value = Value> {
    let text = "((run|runs|running|Crème|sea|w{40}|東京) ){0,5}";
    let time = select(vec!["2025-04-02T09:15:00Z", "2025-04-02 09:15:00+00", "soon"]);
    (record(), text, time).prop_map(|(mut record, text, time)| {
        (record["text"], record["at"]) = (text.into(), time.into());
        record
    })
}

/// Returns upserts and deletions, each with the number of its record.
fn writes() -> impl Strategy<Value = Vec<(u8, Option<Value>)>> {
    vec((0..40_u8, prop::option::weighted(0.9, full_record())), 30..60)
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: std::env::var("PROPTEST_CASES").map_or(10, |cases| cases.parse().unwrap()),
        max_shrink_iters: 200,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn an_imported_database_has_the_rows_of_the_original(
        fields in subsequence(INDEXES.to_vec(), 3),
        language in select(vec![None, Some("english")]),
        writes in writes(),
    ) {
        let mut indexes = Vec::from_iter(fields.iter().map(|field| json!({"fields": [field]})));
        indexes.push(json!({"fields": ["code"], "unique": true}));
        indexes.push(json!({"fields": ["instant(at)"]}));
        indexes.push(json!({"fields": ["slot"], "unique": true, "where": "a == 1"}));
        let references = json!({"owner": "owners"});
        let mut table = json!({"indexes": indexes, "references": references, "search": ["text", "o.p"]});
        if let Some(language) = language {
            table["language"] = language.into();
        }
        let sandbox = with_tables(json!({"t": table, "owners": {}, "empty": {}}));
        write(&sandbox, (0..3).map(|id| create("owners", id, json!({}))));
        for (id, record) in writes {
            let Some(mut record) = record else {
                write(&sandbox, [delete("t", &id.to_string())]);
                continue;
            };
            (record["code"], record["slot"], record["owner"]) = (id.into(), id.into(), (id % 3).to_string().into());
            write(&sandbox, [json!({"op": "upsert", "table": "t", "id": id.to_string(), "record": record})]);
        }
        finish_indexing(&sandbox);
        assert_import_keeps_rows(&sandbox, &["app/t", "app/owners", "app/empty"].map(String::from));
    }

    #[test]
    fn an_imported_standalone_table_has_the_rows_of_the_original(
        split_rows in select(vec![0, 10]),
        fields in subsequence(INDEXES.to_vec(), INDEXES_MAX - 1),
        writes in writes(),
    ) {
        let sandbox = holding(split_rows, json!([{"id": "first"}]));
        sandbox.ask::<ConfigureSearchRequest>(json!({"fields": ["text"]})).unwrap();
        for (at, (id, record)) in writes.into_iter().enumerate() {
            if let Some(field) = fields.get(at / 4).filter(|_| at % 4 == 0) {
                sandbox.ask::<CreateIndexRequest>(json!({"field": field})).unwrap();
            }
            let id = id.to_string();
            match record {
                Some(record) => _ = sandbox.ask::<UpdateRequest>(json!({"id": id, "record": record, "upsert": true})).unwrap(),
                None => _ = sandbox.ask::<DeleteRequest>(json!({"id": id})).unwrap(),
            }
        }
        finish_indexing(&sandbox);
        let table = sandbox.call(inner::FindRequest::default()).unwrap().table;
        let others = sandbox.call(inner::LookRequest { part: table.clone() }).unwrap().others;
        let parts = Vec::from_iter(others.into_iter().map(|other| other.part).chain([table]));
        assert_import_keeps_rows(&sandbox, &parts);
    }
}

#[test]
fn a_unique_index_that_was_being_built_still_finds_its_duplicate() {
    let sandbox = with_tables(json!({"t": {}}));
    // The build finds the duplicate last, although its id comes first in the index.
    write(&sandbox, (1..30).map(|n| create("t", n, json!({"code": n}))).chain([create("t", 0, json!({"code": 1}))]));
    set_schema(&sandbox, json!({"tables": {"t": {"indexes": [{"fields": ["code"], "unique": true}]}}})).unwrap();
    let state = || sandbox.view("app/", |view| Part::load(&view.read_section("t")).unwrap().indexes[0].state.clone());
    sandbox.advance(index::BUILD_PAUSE);
    assert!(matches!(state(), index::State::Building(1..)));
    assert_import_keeps_rows(&sandbox, &["app/t".into()]);
    settle(&sandbox);
    assert!(matches!(state(), index::State::Failed(_)));
    assert_import_keeps_rows(&sandbox, &["app/t".into()]);
}

#[test]
fn words_that_were_pending_are_indexed_without_a_timer() {
    let sandbox = with_tables(json!({"t": {"search": ["text"]}}));
    write(&sandbox, (0..12).map(|n| create("t", n, json!({"text": format!("common word{n}")}))));
    import(&sandbox, "app/t");
    let words = || sandbox.view("app/", |view| view.read_section("t").scan(&postings::INDEXED).take(100).unwrap());
    assert_eq!(words().len(), 12);
    assert_eq!(sandbox.ask::<SearchRequest>(json!({"table": "app/t", "text": "common"})).unwrap().total, 12);
}

#[test]
fn records_with_many_postings_are_rebuilt_in_smaller_batches() {
    let sandbox = with_tables(json!({"t": {"search": ["text"]}}));
    let text = Vec::from_iter((0..3000).map(|n| format!("w{n}")));
    write(&sandbox, (0..index::BUILD_ROWS.get()).map(|n| create("t", n, json!({"text": text}))));
    leave_out_indexes(&sandbox, "app/t");
    assert_eq!(rebuild(&sandbox, "app/t"), 4, "three batches, and the call that finds no further record");
}
