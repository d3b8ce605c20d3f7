//! Login sessions. Each is stored under the digest of its id.

use super::keys;
use super::{accounts, guests, limits, proof};
use crate::api::{internal_sign_in::SetSessionEndRequest, *};
use sdk::prelude::*;

/// The length of a session, unless the account's options set another.
pub const LIFETIME_SECS: i64 = 7 * 86_400;
/// For this long after a session began, it may be used to change the user's sign-in methods or to delete the user.
pub const RECENT_SECS: i64 = 10 * 60;
pub const SESSIONS_MAX: usize = 100;
const ID_CHARS: usize = 128;

pub static SESSIONS: Table<String, Login> = Table::new("sessions").expiring();

#[derive(Clone, Serialize, Deserialize)]
pub struct Login {
    serial: u64,
    created: i64,
    expires: i64,
    device: String,
    ip: String,
}

pub fn open(tx: &mut Tx, user_id: String, device: String, ip: String) -> Result<Session> {
    let serial = limits::make_room(tx, &SESSIONS, SESSIONS_MAX, |login| login.serial)?;
    let (id, created) = (keys::token(tx, ID_CHARS), accounts::now_secs(tx));
    let expires = created + LIFETIME_SECS;
    let login = Login { serial, created, expires, device, ip };
    tx.put_at_until(&SESSIONS, &keys::digest(&id), &login, time(expires))?;
    Ok(Session { id, user_id, created, expires })
}

pub fn time(unix_secs: i64) -> Time {
    Time(unix_secs.saturating_mul(1_000_000_000))
}

pub fn set_end(tx: &mut Tx, req: SetSessionEndRequest) -> Result<Done> {
    let Some(login) = tx.get_at(&SESSIONS, &req.session)? else { return Ok(Done {}) };
    let expires = req.seconds + if req.from_now { accounts::now_secs(tx) } else { login.created };
    tx.put_at_until(&SESSIONS, &req.session, &Login { expires, ..login }, time(expires))?;
    proof::session_end_moved(tx, &req.session, time(expires))?;
    if guests::is_guest(&accounts::need(tx)?) {
        guests::expire_after(tx, time(expires))?;
    }
    Ok(Done {})
}

/// Fails unless the session began within the last 10 minutes. Extending a sliding session does not change its start
/// time.
pub fn check_recent(rows: &impl Read, handle: &str) -> Result<()> {
    let login = rows.get_at(&SESSIONS, &handle.to_owned())?.ok_or_else(ended)?;
    if login.created >= accounts::now_secs(rows) - RECENT_SECS { Ok(()) } else { Err(not_recent()) }
}

pub fn ended() -> Error {
    SESSION_ENDED.because("the session has ended: sign in again")
}

pub fn not_recent() -> Error {
    SIGN_IN_AGAIN.because("this needs a session that began within the last 10 minutes")
}

pub fn end_all(tx: &mut Tx) {
    tx.delete_table(&SESSIONS);
}

/// Returns the end of a session in Unix seconds, or `None` if it is over.
pub fn end_of(rows: &impl Read, handle: &str) -> Result<Option<i64>> {
    Ok(rows.get_at(&SESSIONS, &handle.to_owned())?.map(|login| login.expires))
}

pub fn read(view: &View, req: ReadSessionRequest) -> Result<ReadSessionResponse> {
    let login = view.get_at(&SESSIONS, &keys::digest(&req.session_id))?;
    let Login { created, expires, .. } = login.ok_or_else(|| NOT_FOUND.because("session not found"))?;
    let account = accounts::need(view)?;
    let session = Session { id: req.session_id, user_id: account.id.clone(), created, expires };
    Ok(ReadSessionResponse { session, account })
}

pub fn list(view: &View, _: ListSessionsRequest) -> Result<ListSessionsResponse> {
    accounts::need(view)?;
    let mut logins = view.scan(&SESSIONS).take(SESSIONS_MAX)?;
    logins.sort_by_key(|(_, login)| login.serial);
    let listed =
        |(handle, Login { created, expires, device, ip, .. })| ListedSession { handle, created, expires, device, ip };
    Ok(ListSessionsResponse { sessions: logins.into_iter().map(listed).collect() })
}

pub fn logout(tx: &mut Tx, req: LogoutRequest) -> Result<Done> {
    tx.delete_at(&SESSIONS, &keys::digest(&req.session_id))?;
    Ok(Done {})
}

pub fn revoke(tx: &mut Tx, req: RevokeSessionRequest) -> Result<Done> {
    tx.delete_at(&SESSIONS, &req.handle)?;
    Ok(Done {})
}

pub fn logout_all(tx: &mut Tx, _: LogoutAllRequest) -> Result<Done> {
    end_all(tx);
    Ok(Done {})
}
