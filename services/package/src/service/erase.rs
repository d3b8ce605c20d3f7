//! Erases an installation.

use super::rows::{self, INSTALLATIONS, INTERFACES};
use crate::api::*;
use sdk::prelude::*;

pub fn erase(tx: &mut Tx, req: EraseRequest) -> Result<EraseResponse> {
    let installation = rows::need(tx, &req.name)?.status(ERASING.into()).grants(vec![]);
    tx.delete_at(&INTERFACES, &installation.id)?;
    rows::write(tx, &installation)?;
    Ok(EraseResponse { id: installation.id })
}

pub fn forget(tx: &mut Tx, req: ForgetRequest) -> Result<Forgotten> {
    if tx.get_at(&INSTALLATIONS, &req.id)?.is_some_and(|installation| installation.status == ERASING) {
        tx.delete_at(&INSTALLATIONS, &req.id)?;
        rows::revise(tx)?;
    }
    Ok(Forgotten {})
}
