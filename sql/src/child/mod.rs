//! The code of the child process. Nothing here runs in the node.

mod columns;
mod computed;
mod equalities;
mod failure;
mod load;
mod needs;
mod percentiles;
mod plan;
mod program;
mod statement;
mod times;
mod tokens;
mod utc;

use crate::{frame, functions};
use columns::Layout;
use failure::Result;
use load::Loader;
use rusqlite::Connection;
use rusqlite::config::DbConfig;
use serde::Serialize;
use serde::de::DeserializeOwned;
use service_support_sql::{Batch, Query};
use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::process::ExitCode;
use std::sync::mpsc::{Receiver, sync_channel};

/// How many messages are read ahead, so that the node and SQLite work at the same time.
const MESSAGES_AHEAD: usize = 8;
/// The memory limit divided by this is what percentiles may hold in addition.
const PERCENTILES_DIVISOR: u64 = 8;

pub fn main() -> ExitCode {
    let Err(failure) = serve() else { return ExitCode::SUCCESS };
    // The node may have stopped listening.
    let _ = reply::<()>(Err(failure.0));
    ExitCode::FAILURE
}

fn serve() -> Result<()> {
    confine::this_process(None)?;
    let inbox = listen();
    let frame::Start { query, comparisons, memory_bytes } = receive(&inbox)?;
    let Query { mut sql, params, tables } = query;
    let mut db = open(memory_bytes)?;
    // SQLite reserves these names.
    let tables = tables.into_iter().filter(|table| !table.name.starts_with("sqlite_"));
    let mut layouts: Vec<_> = tables.map(|table| Layout::of(table, &comparisons)).collect();
    for layout in &layouts {
        db.execute_batch(&layout.definition(None))?;
    }
    let names = statement::check(&mut db, &sql, &params)?;
    sql = computed::collate(&open(memory_bytes)?, &sql, &layouts)?;
    plan::keep_used(&db, &sql, &mut layouts)?;
    layouts.iter().try_for_each(|layout| layout.check_spelling(&sql))?;
    columns::check_natural_join(&sql, &layouts)?;
    let indexes = plan::indexes(&db, &sql, &layouts)?;
    reply(Ok(needs::of(&db, &sql, &params, &layouts)?))?;

    load(&db, &layouts, &inbox)?;
    db.execute_batch(&format!("{indexes} ANALYZE; COMMIT; PRAGMA query_only = ON;"))?;
    let answer = statement::run(&mut db, &sql, &params, names)?;
    times::check_comparisons()?;
    Ok(reply(Ok(answer))?)
}

fn open(memory_bytes: u64) -> Result<Connection> {
    let db = Connection::open_in_memory()?;
    // By default, SQLite takes a misspelt name in double quotes for a string.
    db.set_db_config(DbConfig::SQLITE_DBCONFIG_DQS_DML, false)?;
    // Plans are examined without their parameters, so they must not depend on them.
    db.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    db.execute_batch(&format!("PRAGMA hard_heap_limit = {memory_bytes}"))?;
    db.execute_batch("PRAGMA temp_store = MEMORY; PRAGMA journal_mode = OFF; BEGIN")?;
    functions::register(&db)?;
    percentiles::register(&db, memory_bytes / PERCENTILES_DIVISOR)?;
    times::register(&db)?;
    Ok(db)
}

fn load(db: &Connection, layouts: &[Layout], inbox: &Receiver<Vec<u8>>) -> Result<()> {
    let spelling = utc::Spelling::start(db)?;
    let mut loaders = BTreeMap::new();
    for layout in layouts {
        loaders.insert(layout.name.clone(), Loader::new(db, layout)?);
    }
    while let Some(batch) = receive::<Option<Batch>>(inbox)? {
        loaders.get_mut(&batch.table).expect("the node sends only the tables that were asked for").add(&batch)?;
    }
    loaders.into_values().try_for_each(Loader::finish)?;
    spelling.finish(db, layouts)
}

/// Reads the node's messages on another thread. That thread ends the process if the node dies during a long query.
fn listen() -> Receiver<Vec<u8>> {
    fn read() -> io::Result<Vec<u8>> {
        let mut length = [0; 4];
        io::stdin().read_exact(&mut length)?;
        let mut body = frame::buffer(u32::from_le_bytes(length))?;
        io::stdin().read_exact(&mut body).map(|()| body)
    }
    let (sender, inbox) = sync_channel(MESSAGES_AHEAD);
    std::thread::spawn(move || {
        while let Ok(body) = read() {
            // If the main thread has stopped receiving, it is about to report an error.
            let _ = sender.send(body);
        }
        std::process::exit(1);
    });
    inbox
}

fn receive<T: DeserializeOwned>(inbox: &Receiver<Vec<u8>>) -> io::Result<T> {
    frame::decode(&inbox.recv().map_err(io::Error::other)?)
}

fn reply<T: Serialize>(message: Result<T, wire::Error>) -> io::Result<()> {
    io::stdout().write_all(&frame::encode(&message)?)?;
    io::stdout().flush()
}
