//! Search indexes that are built again in the background, and can be searched meanwhile.
//!
//! The terms of the service `search` in format 3 come from an analyzer that keeps accents. The postings of `db` have no
//! scores, so a search has to read every record that they list.

use sdk::migration::{Step, Visit};
use sdk::{Read, Result, Tx};
use service_db::internals::database::schema::catalog;
use service_db::internals::index::postings::{self, INDEXED};
use service_search::internals::reindex;

pub(super) const STEPS: &[Step] = &[
    Step { name: "search indexes", service: "search", table: "head", run: start_reindexing },
    Step { name: "search indexes of tables", service: "db", table: "indexed_words", run: start_rescoring },
];

fn start_reindexing(tx: &mut Tx, _: &mut Visit) -> Result<()> {
    reindex::prepare(tx).map(drop)
}

/// The entity is a database, whose tables are sections, or a part of a standalone table.
fn start_rescoring(tx: &mut Tx, _: &mut Visit) -> Result<()> {
    if !tx.key().contains('/') {
        return postings::rescore(tx);
    }
    // An earlier step has reported a schema that cannot be read.
    let schema = catalog::stored(tx).ok().flatten();
    for name in schema.iter().flat_map(|schema| schema.tables.keys()) {
        let mut section = tx.section(name);
        if section.scan(&INDEXED).first()?.is_some() {
            postings::rescore(&mut section)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use sdk::{Format, Sandbox};
    use serde_json::json;
    use service_db::internals::index::ENTRIES;
    use service_db::internals::inner::FindRequest;
    use std::time::Duration;

    #[test]
    fn postings_get_their_scores_in_the_background_and_searches_stay_the_same() {
        for (table, section) in [("notes", ""), ("app/notes", "notes")] {
            let sandbox = Sandbox::new(service_db::service());
            sandbox.call_json("SetSchema", json!({"database": "app", "tables": {"notes": {}}})).unwrap();
            sandbox.call_json("ConfigureSearch", json!({"table": table, "fields": ["text"]})).unwrap();
            for count in 1..=12 {
                let record = json!({"text": format!("{}pear", "apple ".repeat(count * 5 % 12))});
                sandbox.call_json("Create", json!({"table": table, "record": record})).unwrap();
            }
            let run_timers = || (0..20).for_each(|_| sandbox.advance(Duration::from_secs(1)));
            run_timers();
            let entity = match section {
                "" => sandbox.call(FindRequest { table: table.into() }).unwrap().table,
                _ => "app/".into(),
            };
            let entries = || sandbox.view(&entity, |view| view.read_section(section).scan(&ENTRIES).take(100).unwrap());
            let search = || sandbox.call_json("Search", json!({"table": table, "text": "apple"})).unwrap();
            let (scored, found) = (entries(), search());
            assert_eq!(scored.iter().filter(|(_, value)| *value < 0).count(), 23);

            let remove_scores = |tx: &mut Tx| {
                let mut tx = tx.section(section);
                scored
                    .iter()
                    .filter(|(_, value)| *value < 0)
                    .try_for_each(|(key, value)| tx.put_at(&ENTRIES, key, &postings::decode(&key.0, *value).0))
            };
            sandbox.change(&entity, remove_scores).unwrap();
            sandbox.change(&entity, |tx| start_rescoring(tx, &mut Visit::of(Format::V7))).unwrap();
            assert!(entries() != scored && search() == found);
            run_timers();
            assert!(entries() == scored && search() == found);
            assert_eq!(sandbox.view(&entity, |view| view.read_section(section).get(&postings::RESCORED)), Ok(None));
        }
    }
}
