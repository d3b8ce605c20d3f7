//! Erases an installation.
//!
//! The node that receives `Erase` deletes the rows before it replies. A job deletes them again later, because that node
//! may have crashed, and calls that were in flight may have written since.

use super::rows::{self, INSTALLATIONS, INTERFACES};
use crate::api::*;
use sdk::prelude::*;
use sdk::{Job, Retry};
use std::time::Duration;

/// The longest deadline of a call, and a margin for the nodes to notice the erasure.
const SWEEP_AFTER: Duration = Duration::from_secs(75);
/// The delays between the job's attempts. Each attempt continues the work of the previous one.
const RESTS: [Duration; 60] = [Duration::from_secs(60); 60];

/// The request of `_.Erase`. It is declared again here, because services cannot depend on the runtime.
#[derive(Clone, Default, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
struct EraseRows {
    account: String,
}

impl wire::Request for EraseRows {
    /// The number of rows.
    type Response = u64;
    type Kind = wire::endpoint::kind::Handler;
    const SERVICE: &'static str = "_";
    const ENDPOINT: &'static str = "Erase";
    const FREES: bool = true;
}

pub fn erase(tx: &mut Tx, req: EraseRequest) -> Result<EraseResponse> {
    let installation = rows::need(tx, &req.name)?.status(ERASING.into()).grants(vec![]);
    tx.delete_at(&INTERFACES, &installation.id)?;
    rows::write(tx, &installation)?;
    let (id, due) = (installation.id, tx.now().plus(SWEEP_AFTER));
    tx.set_timer(&format!("erase {id}"), due, BeginSweepRequest { id: id.clone() })?;
    Ok(EraseResponse { id })
}

pub fn begin_sweep(tx: &mut Tx, BeginSweepRequest { id }: BeginSweepRequest) -> Result<Forgotten> {
    tx.start(&format!("erase {id}"), SweepRequest { id }, Retry::after(&RESTS))?;
    Ok(Forgotten {})
}

pub async fn sweep(job: Job, SweepRequest { id }: SweepRequest) -> Result<()> {
    // `account_busy` is temporary, although its status is 409.
    job.retry_any_error();
    // A restore may have brought the installation back.
    if job.call(ListRequest {}).await?.installations.iter().any(|one| one.id == id && one.status == ERASING) {
        job.call(EraseRows { account: wire::installation::account(&job.account(), &id) }).await?;
        job.call(ForgetRequest { id }).await?;
    }
    Ok(())
}

pub fn forget(tx: &mut Tx, req: ForgetRequest) -> Result<Forgotten> {
    if tx.get_at(&INSTALLATIONS, &req.id)?.is_some_and(|installation| installation.status == ERASING) {
        tx.delete_at(&INSTALLATIONS, &req.id)?;
        rows::revise(tx)?;
    }
    Ok(Forgotten {})
}
