//! Login sessions. Each is stored under the digest of its id.

use super::keys;
use super::{accounts, limits};
use crate::api::*;
use sdk::prelude::*;

const LIFETIME_SECS: i64 = 7 * 86_400;
const SESSIONS_MAX: usize = 100;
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
    tx.put_at_until(&SESSIONS, &keys::digest(&id), &login, Time(expires.saturating_mul(1_000_000_000)))?;
    Ok(Session { id, user_id, created, expires })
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
