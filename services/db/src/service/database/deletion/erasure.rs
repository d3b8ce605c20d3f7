//! `Erase`: a [cascade] that leaves nothing in the histories, followed by the purge of what they already have.
//!
//! Like a user's deletion, it does not wait for a migration, because it depends on no value that is being converted.

use super::cascade::{self, ERASING, Eraser};
use crate::api::inner::*;
use crate::api::*;
use crate::service::database::events;
use crate::service::database::files::collector;
use crate::service::database::history::removal;
use crate::service::database::integrity::{marks, references};
use crate::service::database::schema::{OnDelete, Schema, catalog};
use crate::service::database::transaction::submit;
use crate::service::table::part;
use sdk::prelude::*;
use service_event::EraseEventsRequest;
use service_support_common::inner::{as_own, call};

pub async fn erase(cx: Cx, erase: EraseRequest) -> Result<EraseResponse> {
    catalog::check_in_database(&erase.table)?;
    let database = erase.table.split('/').next().unwrap_or_default().to_string();
    let id = call(&cx, BeginErasureRequest { erase }).await?.cascade;
    if !id.is_empty() {
        submit::await_cascade(&cx, AwaitCascadeRequest { database: database.clone(), id }).await?;
    }
    // The erasure goes on whatever happens to these calls.
    let interrupted = |error: Error| as_own(error).with_outcome(wire::Outcome::Unknown);
    let progress = AwaitErasuresRequest { database: database.clone() };
    cx.follow(progress, &ErasureProgress::default()).await.map_err(interrupted)?;
    cx.call(ConfirmErasuresRequest { database }).await.map_err(interrupted)?;
    Ok(EraseResponse {})
}

pub fn begin(tx: &mut Tx, BeginErasureRequest { erase }: BeginErasureRequest) -> Result<BegunErasure> {
    let schema = catalog::load_for(tx, &erase.table)?;
    let root = (&*catalog::defined(tx, &schema, &erase.table)?.name, &*erase.id);
    // The call waits for these timers, which the restore of an account leaves paused until they are set again.
    collector::wake(tx)?;
    removal::wake(tx)?;
    if !part::has(&tx.read_section(root.0), root.1)? {
        return cascade::erase_remains(tx, &schema, root, Eraser::Call).map(|()| BegunErasure::default());
    }
    Ok(BegunErasure { cascade: begin_cascade(tx, &schema, root, &erase.on_behalf_of, Eraser::Call)?.0 })
}

/// Begins to erase a stored record, and takes the first step. Returns the id of the cascade, and its outcome if it is
/// so small that it has ended.
pub fn begin_cascade(
    tx: &mut Tx,
    schema: &Schema,
    (table, root): (&str, &str),
    on_behalf_of: &str,
    eraser: Eraser,
) -> Result<(String, Option<CascadeOutcome>)> {
    let id = marks::begin_or_join(tx, schema, table, root, "", on_behalf_of)?;
    tx.put_at(&ERASING, &id, &eraser)?;
    let begun = marks::running(tx)?.into_iter().find(|cascade| cascade.id == id).expect("the cascade has been stored");
    let outcome = cascade::advance(tx, schema, begun)?;
    if outcome.is_some() {
        tx.cancel_timer(&marks::timer(&id))?;
    }
    Ok((id, outcome))
}

pub fn progress(view: &View, _: AwaitErasuresRequest) -> Result<ErasureProgress> {
    catalog::load(view)?;
    Ok(ErasureProgress { done: !removal::is_purging(view)? && collector::is_idle(view)? })
}

/// Messages arrive in order, and the reply waits for these.
pub fn confirm(tx: &mut Tx, _: ConfirmErasuresRequest) -> Result<Done> {
    let schema = catalog::load(tx)?;
    for table in schema.names() {
        for topic in events::topics(tx, &schema, table) {
            tx.send(EraseEventsRequest::default().topic(topic))?.or_parked();
        }
    }
    Ok(Done {})
}

pub fn cascades(view: &View, req: ReadCascadesRequest) -> Result<Cascades> {
    let schema = catalog::load_for(view, &req.table)?;
    let root = &catalog::defined(view, &schema, &req.table)?.name;
    let describe = |name: &str| {
        let referrers = schema.referrers(name).into_iter().filter(|(.., to)| to.on_delete == OnDelete::Cascade);
        let referrers = referrers.map(|(child, _, to)| (child.name.clone(), to.path.clone())).collect();
        CascadingTable { name: name.into(), files: schema.tables[name].files.keys().cloned().collect(), referrers }
    };
    let others = references::reach(&schema, root).into_iter().filter(|name| name != root);
    Ok(Cascades { tables: [root.as_str()].into_iter().chain(others).map(describe).collect() })
}
