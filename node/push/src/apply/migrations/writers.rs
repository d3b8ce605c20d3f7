//! Tells each converted table the oldest [`generation`] of code and pages that may write to it.

use crate::api::calls::Writer;
use crate::api::db::{self, Convert, ConvertStep, ReadConversion};
use crate::api::endpoint::Both;
use crate::error::Result;
use crate::fetch::stored;
use crate::model::generation;
use crate::model::migration::{Address, Progress};
use crate::model::spec::Spec;
use crate::model::step::Step;
use std::collections::BTreeMap;
use std::time::Duration;

/// How long a node may go on using the oldest releases that it has read.
const CACHED_FOR: Duration = Duration::from_secs(1);

/// Returns the generation of the code that the steps deploy or leave, if it has one.
pub fn generation_of(project: &str, steps: &[Step]) -> Option<u64> {
    steps.iter().filter_map(|step| of_code(project, &step.entry.spec)).min()
}

fn of_code(project: &str, spec: &Spec) -> Option<u64> {
    generation::in_release(project, &spec.code().release)
}

/// Makes the tables refuse the writers from before their conversions. Code of the `current` generation must be live.
pub fn refuse_older(api: &Writer, project: &str, current: u64) -> Result<()> {
    for (table, wanted) in converted(api, project, current)? {
        match change(api, project, table, |_| wanted) {
            // Only a push that converts a table needs the scopes for this.
            Err(error) if error.has_code(403) => {}
            changed => changed?,
        }
    }
    Ok(())
}

/// Lets the code write that the steps take back to an earlier generation.
pub fn admit_returning(api: &Writer, project: &str, steps: &[&Step]) -> Result<()> {
    // The code that returns may have another name than the code that it replaces.
    let newest_live = steps.iter().filter_map(|step| of_code(project, step.entry.old())).max();
    let oldest = steps.iter().filter_map(|step| of_code(project, &step.entry.spec)).min();
    let Some(oldest) = oldest.filter(|oldest| Some(*oldest) < newest_live) else { return Ok(()) };
    let mut tables = Vec::from_iter(converted(api, project, u64::MAX)?.into_keys());
    // The generation also falls if a migration is deleted together with its note.
    for Step { entry, .. } in steps {
        tables.extend(entry.old().database().tables.keys().map(|name| entry.table_name(name)));
    }
    tables.into_iter().try_for_each(|table| change(api, project, table, |stored| stored.min(oldest)))?;
    // tidy: sleep because nothing tells when every node has read the change.
    std::thread::sleep(CACHED_FOR);
    Ok(())
}

/// Returns the generation of the last conversion of each table, up to the `newest` one.
fn converted(api: &Writer, project: &str, newest: u64) -> Result<BTreeMap<String, u64>> {
    let mut notes = stored::notes::<Progress>(api)?;
    notes.retain(|note| note.project == project && note.begins_generation() && generation::after(&note.name) <= newest);
    let mut tables = BTreeMap::new();
    for Progress { table, name, .. } in notes {
        let last = tables.entry(table).or_default();
        *last = generation::after(&name).max(*last);
    }
    Ok(tables)
}

fn change(api: &Writer, project: &str, table: String, choose: impl Fn(u64) -> u64) -> Result<()> {
    let address = Address { table, name: String::new() };
    let request = ReadConversion { address: address.clone(), after: None };
    let Some(page) = api.find(db::READ_CONVERSION, request)? else { return Ok(()) };
    let stored = page.releases.iter().find_map(|release| generation::in_release(project, release)).unwrap_or(0);
    let wanted = choose(stored);
    if wanted == stored {
        return Ok(());
    }
    let release = generation::release(project, wanted).into();
    api.write(db::ADMIT, Both(Convert::step(address, ConvertStep::Admit), release)).map(drop)
}
