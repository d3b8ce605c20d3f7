//! Reads and checks a whole file, and decides what its import will write. It changes nothing.

use super::cells::Converter;
use super::model::{Catalog, Table};
use super::project::Project;
use super::reader::Reader;
use super::rehearsal::Rehearsal;
use super::spool::{Order, Spool};
use super::target::Target;
use super::{catalog, definition, epochs, names, pocketbase, references, survey};
use crate::file::epochs::Stated;
use crate::file::{FileArgs, Record};
use node_command::output;
use serde_json::Value;
use service_support_query::field_types;
use std::path::PathBuf;

pub struct Plan {
    pub catalog: Catalog,
    /// The users, as `user.Import` takes them.
    pub users: Vec<Value>,
    pub definitions: Record,
    pub spool: Spool,
    pub order: Order,
    /// The folder of PocketBase's files.
    pub storage: PathBuf,
    /// A line for each file that a row names, and that cannot be read.
    pub missing_files: Vec<String>,
}

pub fn make(args: &FileArgs, times: &[Stated], project: &Project, target: &Target) -> Result<Plan, String> {
    let (reader, converter) = (Reader::open(&args.file)?, Converter::new(args));
    let mut catalog = catalog::read(&reader)?;
    let collections = pocketbase::apply(&reader, &mut catalog)?;
    epochs::assign(&mut catalog.tables, times)?;
    names::map(&mut catalog.tables, &args.map)?;
    let users = pocketbase::users::read(&reader, &collections, &mut catalog)?;
    let tables = &mut catalog.tables;
    if tables.is_empty() {
        return Err("it has no tables. If it is a copy, also copy the file whose name ends in -wal".into());
    }
    names::assign(tables, &target.name);
    references::keep_spelling_of_keys(tables);

    let mut definitions = existing_definitions(tables, project, target);
    let declared = field_types::compile(&definitions);
    let (storage, mut missing_files) = (pocketbase::files::storage(&args.file), vec![]);
    for table in tables.iter_mut() {
        let types = declared.get(&table.name).filter(|_| project.tables.contains_key(&table.name));
        if let Some(types) = types {
            pocketbase::files::follow_definition(table, types);
        }
        survey::run(&reader, &converter, table, types)?;
        missing_files.extend(pocketbase::files::find(&reader, &converter, table, &storage)?);
    }
    references::resolve(&reader, &converter, tables)?;
    for table in tables.iter_mut().filter(|table| !project.tables.contains_key(&table.name)) {
        definitions.insert(table.name.clone(), definition::of(table, &converter));
    }

    let mut rehearsal = Rehearsal::start(target.schema(&definitions))?;
    rehearsal.try_users(&users)?;
    let spool = Spool::fill(&reader, &converter, tables, &definitions, &mut rehearsal)?;
    settle_duplicates(&mut rehearsal, tables, project, &mut definitions);
    check_names_are_free(tables, project, target, &definitions)?;
    if rehearsal.problems.count > 0 {
        rehearsal.problems.first.iter().for_each(|problem| output::remark(&output::one_line(problem)));
        return Err(format!("{} of its rows cannot be imported", rehearsal.problems.count));
    }
    let order = spool.order(tables);
    Ok(Plan { catalog, users, definitions, spool, order, storage, missing_files })
}

/// Returns the tables of the database, and those of the file that only the project has so far.
fn existing_definitions(tables: &[Table], project: &Project, target: &Target) -> Record {
    let mut definitions = target.tables();
    for table in tables {
        let Some(declared) = project.tables.get(&table.name) else { continue };
        // Only a push opens a table, because an environment may give it other rules.
        let mut closed = declared.as_object().cloned().unwrap_or_default();
        closed.retain(|key, _| key != "rules" && key != "topic");
        if let Some(Value::Object(history)) = closed.get_mut("history") {
            history.shift_remove("read");
        }
        let definition = definitions.entry(&table.name).or_insert(closed.into());
        // An interrupted import has not yet declared its deferred references.
        for (field, to) in declared["references"].as_object().into_iter().flatten() {
            if definition["references"].is_null() || definition["references"].is_object() {
                definition["references"][field] = to.clone();
            }
        }
    }
    definitions
}

/// Values that differ in SQLite can be equal in `db`, such as two spellings of a time. A new index then gives way.
fn settle_duplicates(rehearsal: &mut Rehearsal, tables: &mut [Table], project: &Project, definitions: &mut Record) {
    for ((name, index), id) in std::mem::take(&mut rehearsal.duplicates) {
        let table = tables.iter_mut().find(|table| table.name == name && !project.tables.contains_key(&name));
        let position = rehearsal.position_of(&name, &index);
        let written = position.and_then(|at| definitions[&name].get_mut("indexes")?.get_mut(at)?.as_object_mut());
        match table.zip(written.filter(|written| !written.contains_key("where"))) {
            Some((table, written)) => {
                written.shift_remove("unique");
                table.omissions.push(format!("that {index} is unique, because db counts some of its values as equal"));
            }
            None => rehearsal.problems.add(&name, &id, &format!("an earlier row has the same {index}")),
        }
    }
}

/// Refuses to fill a table that the project does not know, unless an import of the same file has made it.
fn check_names_are_free(
    tables: &[Table],
    project: &Project,
    target: &Target,
    definitions: &Record,
) -> Result<(), String> {
    let live = target.tables();
    for Table { name, .. } in tables.iter().filter(|table| !project.tables.contains_key(&table.name)) {
        if live.get(name).map_or(target.has_records(name), |live| *live != definitions[name]) {
            return Err(format!(
                "the database {} has another table {name}, which the project in this folder lacks. Run this in the \
                 folder of its project, or choose another name with --map TABLE=NAME",
                target.name
            ));
        }
    }
    Ok(())
}
