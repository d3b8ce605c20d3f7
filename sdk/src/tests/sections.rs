//! Tests that sections keep their rows, timers and jobs apart.

use crate::prelude::*;
use crate::runtime::portable::AccountData;
use crate::sandbox::Memory;
use crate::{Retry, Sandbox};
use std::sync::Arc;
use std::time::Duration;

endpoints! { parts:
    Command Fill(FillRequest)          -> Nothing, key entity;
    Command Wipe(WipeRequest)          -> Nothing, key entity;
    internal Command Note(NoteRequest) -> Nothing, key entity;
    internal Handler Work(WorkRequest) -> Nothing;
}

api_types! {
    struct FillRequest { pub entity: String, pub section: String }
    struct WipeRequest { pub entity: String, pub section: String }
    struct NoteRequest { pub entity: String, pub text: String, pub why: String }
    struct WorkRequest { pub section: String }
    struct Nothing {}
}

static NOTES: Row<Vec<String>> = Row::new("notes");
static NAME: Row<String> = Row::new("name");
static BY_VALUE: Index<u32, u32> = Index::new("by_value", |value| Some(*value)).unique(TAKEN, "it is taken");
static ITEMS: Table<String, u32> = Table::new("items").index(&BY_VALUE);
const TAKEN: Reason = Reason::conflict("taken");
const MINUTE: Duration = Duration::from_secs(60);

fn note(text: String) -> NoteRequest {
    NoteRequest::default().entity("e".into()).text(text)
}

/// Writes the same keys in every section, and starts a job that fails twice.
fn fill(tx: &mut Tx, FillRequest { section, .. }: FillRequest) -> Result<Nothing> {
    let mut tx = tx.section(&section);
    tx.put(&NAME, &section)?;
    tx.put_at(&ITEMS, &format!("in {section}"), &7)?;
    let due = tx.now().plus(MINUTE);
    tx.set_timer("t", due, note(format!("timer {section}")))?;
    let work = WorkRequest::default().section(section.clone());
    tx.start("j", work, Retry::after(&[MINUTE * 2]))?.if_failed(note(format!("failed {section}")))?;
    Ok(Nothing {})
}

fn service() -> Service {
    Service::new("parts", "For tests")
        .row(&NOTES)
        .row(&NAME)
        .table(&ITEMS)
        .command(fill)
        .command(|tx, req: WipeRequest| tx.section(&req.section).delete_all().map(|()| Nothing {}))
        .command(|tx, req: NoteRequest| {
            let notes = [tx.get_or_default(&NOTES)?, vec![req.text]].concat();
            tx.put(&NOTES, &notes).map(|()| Nothing {})
        })
        .job(|_, _: WorkRequest| async { Err(wire::error::reasons::STORAGE.refuse("it fails")) })
}

fn filled() -> Sandbox {
    let sandbox = Sandbox::new(service());
    for section in ["a", "ab"] {
        sandbox.call(FillRequest::default().entity("e".into()).section(section.into())).unwrap();
    }
    sandbox
}

fn wipe(sandbox: &Sandbox, section: &str) {
    sandbox.call(WipeRequest::default().entity("e".into()).section(section.into())).unwrap();
}

#[test]
fn each_section_has_its_own_rows_and_indexes() {
    filled().view("e", |view| {
        assert_eq!(view.get(&NAME).unwrap(), None);
        for name in ["a", "ab"] {
            let (section, items) = (view.read_section(name), vec![(format!("in {name}"), 7)]);
            assert_eq!(section.get(&NAME).unwrap().as_deref(), Some(name));
            assert_eq!(section.scan(&ITEMS).take(9).unwrap(), items);
            assert_eq!(section.scan_by(&ITEMS, &BY_VALUE).take(9).unwrap(), items);
            assert!(section.timer("t").unwrap().is_some() && section.job("j").unwrap().is_some());
            assert_eq!(section.read_section("").timer("t").unwrap(), None);
        }
    });
}

#[test]
fn a_command_reads_its_writes_in_other_sections_and_returns_to_the_previous_one() {
    super::run(&mut Memory::default(), super::scope(&["name"], 0), |tx| {
        let mut outer = tx.section("a");
        outer.section("b").put(&NAME, &"b".into()).unwrap();
        assert_eq!((outer.section_name(), outer.get(&NAME).unwrap()), ("a", None));
        assert_eq!(outer.read_section("b").get(&NAME).unwrap().as_deref(), Some("b"));
        drop(outer);
        assert_eq!(tx.section_name(), "");
    });
}

#[test]
fn deleting_a_section_stops_only_its_own_timers_and_jobs() {
    let sandbox = filled();
    wipe(&sandbox, "a");
    sandbox.advance(MINUTE * 3);
    sandbox.view("e", |view| {
        assert_eq!(view.get(&NOTES).unwrap().unwrap(), ["timer ab", "failed ab"]);
        assert_eq!(view.read_section("a").scan(&ITEMS).take(9).unwrap(), []);
        assert_eq!(view.read_section("ab").scan(&ITEMS).take(9).unwrap().len(), 1);
    });
}

#[test]
fn deleting_the_entity_deletes_its_sections() {
    let sandbox = filled();
    wipe(&sandbox, "");
    sandbox.advance(MINUTE * 3);
    assert_eq!(sandbox.row_count(), 0);
}

#[test]
fn a_query_that_reads_a_section_records_only_the_tables_it_reads_as_dependencies() {
    filled().view("e", |view| {
        assert_eq!(view.with_dependencies(|view| view.get(&NOTES)).1, None);
        let (_, prefixes) = view.with_dependencies(|view| (view.get(&NOTES), view.read_section("a").get(&NAME)));
        let want: [&[u8]; 2] =
            [b"\x01local\0\x01parts\0name\0e\0\x01\0\x02a\0\x01", b"\x01local\0\x01parts\0notes\0e\0\x01"];
        assert_eq!(prefixes.unwrap(), want);
    });
}

#[test]
fn an_export_shows_the_section_of_a_row() {
    let mut rows = Memory::default();
    let scope = crate::runtime::Scope { service: "parts", ..super::scope(&["items", "by_value"], 0) };
    super::run(&mut rows, scope, |tx| tx.section("a").put_at(&ITEMS, &"k".into(), &7).unwrap());
    let data = AccountData::new(Arc::new(service()), "a", &[0; 32]);
    let exported = rows.iter().map(|(key, value)| data.export(key, value.clone(), 0).unwrap().unwrap());
    let item = exported.last().unwrap();
    let key: serde_json::Value = serde_json::from_str(&item.key_json).unwrap();
    assert_eq!(key, serde_json::json!({"section": "a", "key": "k"}));
    data.prepare(&item).unwrap();
}
