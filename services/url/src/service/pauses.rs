//! Stops the links of an account that is being moved, because its export would lack the later visits.
//!
//! One shared row lists the owners of such links. It is almost always empty, which each node remembers for a second.

use super::commands::LINK;
use crate::api::*;
use futures::future::{Either, select};
use sdk::Owner;
use sdk::prelude::*;
use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use wire::endpoint::{decode, encode};

pub static PAUSED: Row<BTreeSet<Owner>> = Row::new("paused");

const SUSPENDED: Reason = Reason::forbidden("account_suspended");
/// How long a node uses its copy of the row. An export waits longer than this after it has suspended the account.
const TRUSTED: Duration = Duration::from_secs(1);
/// How long a visit waits for the row. Links must keep working while the group that stores it is unavailable.
const READ_WAIT: Duration = Duration::from_millis(500);

/// A node's copy of the row, and the time when it expires.
#[derive(Default)]
struct Cache(Mutex<(Bytes, Time)>);

pub fn pause(tx: &mut Tx, req: PauseRequest) -> Result<Noted> {
    let mut owners = tx.get_or_default(&PAUSED)?;
    owners.remove(&tx.caller());
    owners.extend(req.is_paused.then(|| tx.caller()));
    if owners.is_empty() { tx.delete(&PAUSED) } else { tx.put(&PAUSED, &owners) }.map(|()| Noted {})
}

pub fn list(view: &View, _: ListPausedRequest) -> Result<ListPausedResponse> {
    let owners = view.get(&PAUSED)?.map(|owners| encode(&owners)).transpose()?;
    Ok(ListPausedResponse { owners: Bytes(owners.unwrap_or_default()) })
}

pub fn check_owner(view: &View, req: CheckOwnerRequest) -> Result<Noted> {
    let paused: BTreeSet<Owner> = decode(&req.paused.0)?;
    match view.get(&LINK)?.is_some_and(|link| paused.contains(&link.owner)) {
        true => Err(SUSPENDED.refuse("the link's account is suspended")),
        false => Ok(Noted {}),
    }
}

/// Fails if the link's owner is paused.
pub async fn check(cx: &Cx, id: &str) -> Result<()> {
    let (cache, now) = (cx.node_context().resources().get_or_default::<Cache>(), cx.node_context().now());
    let lock = || cache.0.lock().unwrap_or_else(PoisonError::into_inner);
    let (mut paused, expires) = lock().clone();
    if expires <= now || expires > now.plus(TRUSTED) {
        let (reading, timeout) = (pin!(cx.call(ListPausedRequest {})), pin!(cx.sleep(READ_WAIT)));
        if let Either::Left((Ok(listed), _)) = select(reading, timeout).await {
            paused = listed.owners;
        }
        *lock() = (paused.clone(), now.plus(TRUSTED));
    }
    if paused.0.is_empty() { Ok(()) } else { cx.call(CheckOwnerRequest { id: id.into(), paused }).await.map(drop) }
}
