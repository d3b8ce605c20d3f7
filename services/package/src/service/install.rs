//! Installs, upgrades and removes packages. The handlers make the checks that need no rows, and the commands the rest.

use super::rows::{self, INSTALLATIONS, INTERFACES};
use super::{compatibility, interface};
use crate::api::*;
use guest::settings::{SECRET_SCOPE, Settings};
use sdk::prelude::*;
use service_support_common::inner;
use wire::endpoint::encode;

/// Every node that serves an account reads all its interfaces in one reply, and keeps them in memory.
const INTERFACES_BYTES_MAX: usize = 4 << 20;
/// How many breaking changes a reply or an error lists.
const LISTED_MAX: usize = 50;

pub async fn prepare(cx: Cx, mut req: PrepareRequest) -> Result<PrepareResponse> {
    check_name(&req.name)?;
    if req.project && !req.grants.is_empty() {
        return Err(BAD_GRANT.because("grants: a project's endpoints have the scopes of their function instead"));
    }
    let mut scopes = vec![];
    for grant in &req.grants {
        if let Grant::Call { .. } = Grant::parse(grant)? {
            scopes.push(grant.clone());
        }
    }
    if req.secrets.as_ref().is_some_and(|keys| !keys.is_empty()) {
        scopes.push(SECRET_SCOPE.into());
    }
    Settings::default().scopes(scopes).authorize(&cx, &std::mem::take(&mut req.context), &[])?;
    let declared = req.interface.clone();
    cx.compute(move || interface::check_new(&declared)).await??;
    inner::call(&cx, StoreRequest { request: req }).await
}

pub async fn activate(cx: Cx, req: ActivateRequest) -> Result<ActivateResponse> {
    let declared = req.interface.clone();
    cx.compute(move || interface::check(&declared)).await??;
    inner::call(&cx, SwitchRequest { request: req }).await
}

pub fn store(tx: &mut Tx, StoreRequest { request: req }: StoreRequest) -> Result<PrepareResponse> {
    let mut installation = match rows::find(tx, &req.name)? {
        Some(installation) if installation.project != req.project => return Err(name_taken(&installation)),
        Some(installation) => installation,
        None if rows::all(tx)?.len() >= INSTALLATIONS_MAX => {
            return Err(TOO_MANY.because(format!("an account may have at most {INSTALLATIONS_MAX} installations")));
        }
        None => {
            let id = if req.dry_run { String::new() } else { sdk::hex(&tx.random().to_le_bytes()) };
            Installation::default().name(req.name).id(id).created(tx.now()).project(req.project)
        }
    };
    let breaking_changes = check_switch(tx, &installation, &req.interface, req.breaking)?;
    installation.grants = req.grants;
    if let Some(secrets) = req.secrets {
        installation.secrets = secrets;
    }
    if installation.status != ACTIVE {
        installation.status = INSTALLING.into();
    }
    if !req.dry_run {
        rows::write(tx, &installation)?;
    }
    Ok(PrepareResponse { installation, breaking_changes })
}

fn name_taken(Installation { name, project, .. }: &Installation) -> Error {
    let owner = match project {
        true => "a project's endpoints, until a push with --prune removes them",
        false => "an installed package, until package.Erase deletes it with its data",
    };
    NAME_TAKEN.because(format!("name: {name} belongs to {owner}"))
}

pub fn switch(tx: &mut Tx, SwitchRequest { request: req }: SwitchRequest) -> Result<ActivateResponse> {
    let installation = rows::need(tx, &req.name)?;
    // Only `Prepare` checks that its caller may hand out the grants, which become effective again.
    if installation.status == REMOVED {
        return Err(NOT_FOUND.because(format!("name: {} has been removed: push it again", req.name)));
    }
    check_switch(tx, &installation, &req.interface, req.breaking)?;
    tx.put_at(&INTERFACES, &installation.id, &req.interface)?;
    rows::write(tx, &installation.status(ACTIVE.into())).map(|()| ActivateResponse {})
}

pub fn remove(tx: &mut Tx, req: RemoveRequest) -> Result<RemoveResponse> {
    let installation = rows::need(tx, &req.name)?;
    // There is no data to keep, so the name becomes free.
    if installation.project {
        tx.delete_at(&INTERFACES, &installation.id)?;
        tx.delete_at(&INSTALLATIONS, &installation.id)?;
        return rows::revise(tx).map(|()| RemoveResponse {});
    }
    rows::write(tx, &installation.status(REMOVED.into())).map(|()| RemoveResponse {})
}

/// Checks that an installation may switch to the interface `new`, and returns the changes that `breaking` allows.
fn check_switch(tx: &Tx, installation: &Installation, new: &Interface, breaking: bool) -> Result<Vec<String>> {
    if installation.project && new.workers {
        return Err(BAD_INTERFACE.because("workers: they serve only the endpoints of a package"));
    }
    let old = rows::interface(tx, installation)?;
    if old == *new {
        return Ok(vec![]);
    }
    let mut bytes = encode(new)?.len();
    for other in rows::all(tx)?.iter().filter(|other| other.id != installation.id) {
        bytes += encode(&rows::interface(tx, other)?)?.len();
    }
    if bytes > INTERFACES_BYTES_MAX {
        let detail = format!("an account's interfaces may have at most {INTERFACES_BYTES_MAX} bytes together");
        return Err(TOO_MANY.because(detail));
    }
    let mut changes = compatibility::breaking_changes(&old, new);
    if changes.len() > LISTED_MAX {
        let more = changes.split_off(LISTED_MAX).len();
        changes.push(format!("and {more} more"));
    }
    if breaking || changes.is_empty() {
        return Ok(changes);
    }
    let (name, changes) = (&installation.name, changes.join("; "));
    Err(BREAKING_CHANGE.because(format!("these changes could break callers of {name}, and need --breaking: {changes}")))
}
