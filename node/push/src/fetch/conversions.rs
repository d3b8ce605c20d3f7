//! Reads how far migrations have come.

use super::stored;
use crate::api::calls::Reader;
use crate::api::db::{self, ReadConversion};
use crate::error::Result;
use crate::model::migration::{self, Address, ConversionState, ConversionStatus, MigrationCode, Progress, number};
use crate::model::notes::Versioned;
use crate::model::project::{Options, Project};
use crate::model::snapshot::MigrationState;
use crate::read;
use jiff::Timestamp;
use std::collections::BTreeSet;

/// Returns the status of a conversion, or `None` if its table does not exist.
pub fn status(api: &Reader, address: Address) -> Result<Option<ConversionStatus>> {
    Ok(api
        .find(db::READ_CONVERSION, ReadConversion { address, after: None })?
        .map(|page| ConversionStatus { is_held: page.held == Some(true), ..page.status }))
}

/// Reads the notes and conversions of a project's migrations, and loads the code of those that may have to run.
pub fn of_project(api: &Reader, project: &Project, options: &Options) -> Result<MigrationState> {
    let mut state =
        MigrationState { notes: stored::versioned(api)?, service: api.service("db"), ..MigrationState::default() };
    state.now = Timestamp::now().as_second();
    state.notes.sort_by_key(|stored| stored.note.project != project.name);
    let names = state.names_of(project);
    let own = state.all().filter(|note| !note.table.is_empty() && names.contains(note.project.as_str()));
    let addresses = Vec::from_iter(own.flat_map(|note| state.copies_of(note)).map(|copy| copy.note.address()));
    let notes = Vec::from_iter(project.migrations.iter().map(|file| state.note_of(file, &names).cloned()));
    for address in addresses {
        state.conversions.keep(address.clone(), || status(api, address));
    }
    for (file, note) in project.migrations.iter().zip(notes) {
        let is_valid = number(&file.name).is_some() && migration::has_known_extension(&file.path);
        if !is_valid || note.as_ref().is_some_and(|note| !may_run(&state, note, options)) {
            continue;
        }
        let addresses = match &note {
            Some(note) => state.copies_of(note).map(|copy| copy.note.address()).collect(),
            None => vec![
                Progress { project: project.name.clone(), name: file.name.clone(), ..Progress::default() }.address(),
            ],
        };
        let load = || read::migrations::load(read::content::script(api.tools, project, &file.path)?, &api.engine);
        if let Ok(MigrationCode::Conversion(converter)) = state.code.keep(file.path.clone(), load) {
            for address in addresses.into_iter().map(|address| Address { table: converter.table.clone(), ..address }) {
                state.conversions.learn(address.clone(), || status(api, address))?;
            }
        }
    }
    Ok(state)
}

/// A finished migration runs again only if it is a conversion that a restore has reopened or undone.
fn may_run(state: &MigrationState, note: &Progress, options: &Options) -> bool {
    let is_open = |copy: &Versioned<Progress>| match state.state(&copy.note) {
        Ok(Some(ConversionState::Running)) => true,
        Ok(Some(ConversionState::Finished) | None) | Err(_) => false,
        Ok(Some(_)) => options.rerun,
    };
    !note.is_done || state.copies_of(note).any(is_open)
}

/// Returns the notes of a project's migrations that change values in place.
fn notes_in_place(api: &Reader, project: &str) -> Result<Vec<Progress>> {
    let notes = stored::notes::<Progress>(api)?.into_iter();
    Ok(notes.filter(|note| note.project == project && note.is_in_place).collect())
}

/// Returns the names of the finished migrations that have changed values in place.
pub fn in_place(api: &Reader, project: &str) -> Result<Vec<String>> {
    Ok(notes_in_place(api, project)?.into_iter().filter(|note| note.is_done).map(|note| note.name).collect())
}

/// Returns the tables that unfinished migrations hold.
pub fn held(api: &Reader, project: &str) -> Result<Vec<String>> {
    let (own, mut tables) = (notes_in_place(api, project)?, BTreeSet::new());
    // A repetition runs under its finished note, which may have an earlier name of the project.
    let is_own = |note: &Progress| {
        let is_same = |it: &Progress| it.name == note.name && it.table == note.table;
        own.iter().any(|it| is_same(it) && (note.is_done || note.project == project))
    };
    for note in stored::notes::<Progress>(api)?.into_iter().filter(is_own) {
        match status(api, note.address()) {
            // Only a project with an unfinished note needs the scope to read conversions.
            Err(error) if note.is_done && error.has_code(403) => {}
            status => {
                tables.extend(status?.is_some_and(|it| it.state == ConversionState::Running).then_some(note.table))
            }
        }
    }
    Ok(tables.into_iter().collect())
}
