//! `commons db import DATABASE FILE` imports all tables of a SQLite file.
//!
//! | Step | Modules |
//! |---|---|
//! | Read what the file declares. | [`catalog`], [`syntax`], [`pocketbase`], [`names`] |
//! | Find the ids, types and references that its rows allow. | [`survey`], [`keys`], [`cells`], [`epochs`], [`references`] |
//! | Define the tables, and check and order all rows. | [`definition`], [`spool`], [`rehearsal`], [`graph`] |
//! | Write the project file, the schema, the users, and the records with their files. | [`project`], [`target`], [`load`] |
//!
//! [`plan`] runs the first three steps, which change nothing. Where the rows contradict a declaration, the rows win, and
//! the declaration is listed as not imported.

mod catalog;
mod cells;
mod definition;
mod epochs;
mod graph;
mod keys;
mod load;
mod model;
mod names;
mod plan;
mod pocketbase;
mod project;
mod reader;
mod references;
mod rehearsal;
mod spool;
mod survey;
mod syntax;
mod target;

use super::batches::{self, Tally};
use super::definitions::normalized;
use super::import::Import;
use client::Client;
use indicatif::ProgressBar;
use load::{Loader, Outcome};
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::Format;
use plan::Plan;
use project::Project;
use target::Target;

pub async fn run(client: &Client, node: &ConnectArgs, asked: Import, format: Format) -> Result<(), Failure> {
    let database = normalized(&asked.table);
    let target = Target::fetch(client, &database).await?;
    let mut project = Project::read(&database)?;
    let plan = plan::make(&asked.source, &asked.times, &project, &target).map_err(|why| {
        Failure::Usage(output::one_line(&format!("{}: {why}. Nothing was written", asked.source.file.display())))
    })?;
    let tables = &plan.catalog.tables;
    let loader = Loader {
        client,
        database: &database,
        plan: &plan,
        op: asked.op(),
        restores_deleted: asked.restore_deleted,
        uploads: asked.uploads(client, node, plan.storage.clone()),
        bar: ProgressBar::new(tables.iter().map(|table| table.rows.len() as u64).sum()),
    };
    // After the first run, an imported user may have left and signed up again.
    if tables.iter().all(|table| !target.has_records(&table.name)) {
        loader.check_users().await?;
    }
    explain(&plan);
    let mut outcome = Outcome { missing_files: plan.missing_files.len() as u64, ..Outcome::default() };
    for table in tables {
        outcome.tables.insert(table.name.clone(), Tally::default());
        if !project.tables.contains_key(&table.name) {
            project.add(table, &plan.definitions[&table.name]);
        }
    }
    project.save()?;
    let ended = loader.run(&mut outcome).await;
    loader.bar.finish_and_clear();
    output::show(format, &outcome, |Outcome { records, tables, users, missing_files }| {
        let users = if plan.users.is_empty() { String::new() } else { format!("users: {users}\n") };
        let tables: String = tables.iter().map(|(name, tally)| format!("{database}/{name}: {tally}\n")).collect();
        let files = if *missing_files == 0 { String::new() } else { format!(", missing files: {missing_files}") };
        format!("{users}{tables}{records}{files}")
    })?;
    batches::conclude(&outcome.records, ended)
}

fn explain(Plan { catalog, storage, missing_files, .. }: &Plan) {
    let print = |line: String| output::remark(&output::one_line(&line));
    for table in &catalog.tables {
        table.remarks.iter().for_each(|remark| print(format!("{}: {remark}", table.name)));
        table.omissions.iter().for_each(|what| print(format!("{}: not imported: {what}", table.name)));
    }
    catalog.omissions.iter().for_each(|what| print(format!("not imported: {what}")));
    missing_files.iter().cloned().for_each(print);
    if !missing_files.is_empty() {
        let advice = "such as from PocketBase's S3 bucket, and run this again with --update";
        print(format!("to add the missing files to their records, copy them into {}, {advice}", storage.display()));
    }
}
