//! `Sql` describes the [tables](columns) to the node's SQL engine, and gives it a [copy] of the records that the query needs.

mod columns;
mod copy;
mod listing;
mod memory;

use crate::api::inner::*;
use crate::api::*;
use memory::{Extent, QueryMemory};
use sdk::memory::no_memory;
use sdk::prelude::*;
use service_support_common::inner::{as_own, call};
use service_support_sql::{self as engine, Answer, Batch, Needed, Query, Session, SqlEngine};
use std::time::Duration;

/// The time limit where the runtime has no deadline for the call.
const TIME_DEFAULT: Duration = Duration::from_secs(60);
/// The engine stops this long before the call's deadline, so that the caller learns why and does not retry.
const TIME_TO_REPLY: Duration = Duration::from_millis(500);

const NO_SQL_ENGINE: Reason = Reason::not_implemented("no_sql_engine");
const ERRORS: &[Reason] = &[
    engine::BAD_SQL,
    engine::SQL_TIME_LIMIT,
    engine::SQL_MEMORY_LIMIT,
    engine::RESULT_TOO_LARGE,
    engine::SQL_FAILED,
    NO_SQL_ENGINE,
    NO_DATABASE,
    NO_TABLE,
    RESTORING,
];

/// Adds the endpoints of SQL to the service.
pub fn register(service: Service) -> Service {
    let params = [("price".to_string(), Json(4.into()))].into();
    let request = SqlRequest::default().sql("SELECT 3 * $price AS total".into()).params(params);
    let response = SqlResponse { columns: vec!["total".into()], rows: vec![vec![Json(12.into())]] };
    let service = service.handler(sql).query(copy::step).refuses::<SqlRequest>(ERRORS);
    service.example("Run a query with a parameter", request, response)
}

async fn sql(cx: Cx, request: SqlRequest) -> Result<SqlResponse> {
    let engine = cx.node_context().resource::<SqlEngine>().ok_or_else(|| {
        NO_SQL_ENGINE.because("this node has no SQL engine: start it with `commons` or with node::cli::main_with")
    })?;
    let time_left = || cx.time_left().map_or(TIME_DEFAULT, |left| left - TIME_TO_REPLY.min(left / 4));
    let mut extent = Extent::Part;
    loop {
        let (tables, comparisons) = columns::tables(&cx, &request.database).await?;
        // A query takes its turn first, so that those in the engine's queue hold no memory.
        let mut session = engine.0.start(cx.account(), time_left()).await?;
        let memory = QueryMemory::reserve(&cx, &mut *session, extent, time_left() / 2).await?;
        session.set_comparisons(comparisons);
        let query = Query { sql: request.sql.clone(), params: request.params.clone(), tables };
        extent = match memory.run(&cx, run(&cx, session, &request.database, query)).await {
            Some(Err(error)) if error.is(&engine::SQL_MEMORY_LIMIT) && !memory.is_whole => Extent::Whole,
            Some(result) => return result,
            None if extent == Extent::Part => Extent::Least,
            None => return Err(no_memory()),
        };
    }
}

async fn run(cx: &Cx, mut session: Box<dyn Session>, database: &str, query: Query) -> Result<SqlResponse> {
    let start = |needed: Needed| CopyPosition::default().conditions(listing::encode(&needed)).table(needed.table);
    let positions: Vec<_> = session.prepare(query).await?.into_iter().map(start).collect();
    if database.is_empty() {
        for position in positions {
            load_standalone(cx, &mut *session, position).await?;
        }
    } else {
        let request = CopyRecordsRequest::default().part(database_key(database)).positions(positions);
        load(cx, &mut *session, request).await?;
    }
    let Answer { columns, rows } = session.finish().await?;
    Ok(SqlResponse { columns, rows })
}

async fn load_standalone(cx: &Cx, session: &mut dyn Session, position: CopyPosition) -> Result<()> {
    let part = call(cx, FindRequest { table: position.table.clone() }).await?.table;
    let Looked { table, mut others } = call(cx, LookRequest { part: part.clone() }).await?;
    let spread_until = if others.is_empty() { 0 } else { table.version };
    others.insert(0, Other { part, mark: 0 });
    for Other { part, mark } in others {
        load(cx, session, CopyRecordsRequest { part, mark, spread_until, positions: vec![position.clone()] }).await?;
    }
    Ok(())
}

/// Copies tables of one entity into the session.
async fn load(cx: &Cx, session: &mut dyn Session, mut request: CopyRecordsRequest) -> Result<()> {
    loop {
        let mut step = call(cx, request.clone()).await?;
        while step.behind {
            step = cx.follow(request.clone(), &step).await.map_err(as_own)?;
        }
        request.positions.clear();
        for CopiedTable { position, starts_over, records, changes } in step.tables {
            session.load(Batch { table: position.table.clone(), starts_over, records, changes }).await?;
            request.positions.push(position);
        }
        if step.done {
            return Ok(());
        }
    }
}
