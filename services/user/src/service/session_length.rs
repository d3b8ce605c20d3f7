//! Moves the end of a session, and of the rows that last as long as it does.

use super::sessions::{Login, RESTRICTED, SESSIONS, time};
use super::{proof, session_ids, users};
use crate::api::{internal_sign_in::SetSessionEndRequest, *};
use sdk::Stored;
use sdk::prelude::*;

pub fn set_end(tx: &mut Tx, req: SetSessionEndRequest) -> Result<Done> {
    let Some(login) = tx.get_at(&SESSIONS, &req.session)? else { return Ok(Done {}) };
    let is_guest = users::is_guest(&users::need(tx)?);
    let mut expires = req.seconds + if req.from_now { users::now_secs(tx) } else { login.created };
    // A guest cannot sign in again, and would lose their data.
    if req.max_seconds != 0 && !is_guest {
        let limit = login.created + req.max_seconds;
        // A session that was stored before format 8 may have been extended beyond the default limit.
        expires = expires.min(if req.keeps_granted_time { limit.max(login.expires) } else { limit });
    }
    if expires <= users::now_secs(tx) {
        tx.delete_at(&SESSIONS, &req.session)?;
        return Ok(Done {});
    }
    tx.put_at_until(&SESSIONS, &req.session, &Login { expires, ..login }, time(expires))?;
    keep_until(tx, &proof::WITH_PASSWORD, &req.session, expires)?;
    keep_until(tx, &RESTRICTED, &req.session, expires)?;
    keep_until(tx, &session_ids::CURRENT, &req.session, expires)?;
    if is_guest {
        users::expire_guest_after(tx, time(expires))?;
    }
    Ok(Done {})
}

fn keep_until<V: Stored>(tx: &mut Tx, table: &Table<String, V>, handle: &str, expires: i64) -> Result<()> {
    let handle = handle.to_owned();
    tx.get_at(table, &handle)?.map_or(Ok(()), |row| tx.put_at_until(table, &handle, &row, time(expires)))
}
