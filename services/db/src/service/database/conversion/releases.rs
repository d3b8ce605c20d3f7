//! The oldest release of each project that may write to a table. Older pages and code would undo a conversion.

use crate::api::FULL;
use sdk::prelude::*;
use sdk::screen::Release;
use std::collections::BTreeMap;

/// The number of the oldest admitted release, by project. The row lies in the table's section.
pub static OLDEST: Row<BTreeMap<String, u64>> = Row::new("oldest_releases");

const PROJECTS_MAX: usize = 32;

pub fn admit(section: &mut Tx, release: &str) -> Result<()> {
    let Release { project, number } = Release::parse(release)?;
    let mut oldest = section.get_or_default(&OLDEST)?;
    oldest.insert(project, number);
    oldest.retain(|_, number| *number > 0);
    if oldest.len() > PROJECTS_MAX {
        return Err(FULL.because(format!("a table limits the releases of at most {PROJECTS_MAX} projects")));
    }
    if oldest.is_empty() { section.delete(&OLDEST) } else { section.put(&OLDEST, &oldest) }
}

pub fn listed(section: &impl Read) -> Result<Vec<String>> {
    Ok(section.get_or_default(&OLDEST)?.iter().map(|(project, number)| format!("{project}/{number}")).collect())
}
