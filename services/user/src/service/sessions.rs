//! Login sessions. Each is stored under the digest of its first id, which is called its handle.

use super::{keys, limits, session_ids, users};
use crate::api::{internal::Verdict, internal_policy::*, *};
use sdk::end_user::SECOND_FACTOR_REQUIRED;
use sdk::prelude::*;

/// The length of a session, unless the account's options set another.
pub const LIFETIME_SECS: i64 = 7 * 86_400;
/// For this long after a session began, it may be used to change the user's sign-in methods or to delete the user.
pub const RECENT_SECS: i64 = 10 * 60;
pub const SESSIONS_MAX: usize = 100;
const ID_CHARS: usize = 128;

pub static SESSIONS: Table<String, Login> = Table::new("sessions").expiring();
/// The sessions that work only in this service, because their user lacks a required second factor.
pub static RESTRICTED: Table<String, ()> = Table::new("restricted_sessions").expiring();

#[derive(Clone, Serialize, Deserialize)]
pub struct Login {
    pub serial: u64,
    pub created: i64,
    pub expires: i64,
    pub device: String,
    pub ip: String,
}

pub fn open(tx: &mut Tx, user_id: String, device: String, ip: String) -> Result<Session> {
    let serial = limits::make_room(tx, &SESSIONS, SESSIONS_MAX, |login| login.serial)?;
    let (id, created) = (keys::token(tx, ID_CHARS), users::now_secs(tx));
    let expires = created + LIFETIME_SECS;
    let login = Login { serial, created, expires, device, ip };
    tx.put_at_until(&SESSIONS, &keys::digest(&id), &login, time(expires))?;
    Ok(Session { id, user_id, created, expires })
}

pub fn time(unix_secs: i64) -> Time {
    Time(unix_secs.saturating_mul(1_000_000_000))
}

/// Fails unless the session began within the last 10 minutes. Extending a sliding session does not change its start
/// time.
pub fn check_recent(rows: &impl Read, handle: &str) -> Result<()> {
    let login = rows.get_at(&SESSIONS, &handle.to_owned())?.ok_or_else(ended)?;
    if login.created >= users::now_secs(rows) - RECENT_SECS { Ok(()) } else { Err(not_recent()) }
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

pub fn is_restricted(rows: &impl Read, handle: &str) -> Result<bool> {
    Ok(rows.get_at(&RESTRICTED, &handle.to_owned())?.is_some())
}

pub fn is_current_id(view: &View, IsCurrentIdRequest { session_id: id }: IsCurrentIdRequest) -> Result<Verdict> {
    Ok(Verdict { accepted: end_of(view, &session_ids::handle(&id))?.is_none() || session_ids::is_current(view, &id)? })
}

pub fn adopt_id(tx: &mut Tx, AdoptIdRequest { session_id: id }: AdoptIdRequest) -> Result<Verdict> {
    let handle = session_ids::handle(&id);
    let accepted = session_ids::is_valid(tx, &id)?;
    match end_of(tx, &handle)? {
        Some(end) if accepted => tx.put_at_until(&session_ids::CURRENT, &handle, &keys::digest(&id), time(end))?,
        _ => tx.delete_at(&SESSIONS, &handle)?,
    }
    Ok(Verdict { accepted })
}

pub fn read(view: &View, req: ReadSessionRequest) -> Result<ReadSessionResponse> {
    let handle = session_ids::handle(&req.session_id);
    let login = if session_ids::is_valid(view, &req.session_id)? { view.get_at(&SESSIONS, &handle)? } else { None };
    let Login { created, expires, .. } = login.ok_or_else(|| NOT_FOUND.because("session not found"))?;
    if is_restricted(view, &handle)? {
        return Err(SECOND_FACTOR_REQUIRED.because("the session's user has not set up an authenticator app yet"));
    }
    let account = users::need(view)?;
    let session = Session { id: req.session_id, user_id: account.id.clone(), created, expires };
    Ok(ReadSessionResponse { session, account })
}

pub fn list(view: &View, _: ListSessionsRequest) -> Result<ListSessionsResponse> {
    users::need(view)?;
    let mut logins = view.scan(&SESSIONS).take(SESSIONS_MAX)?;
    logins.sort_by_key(|(_, login)| login.serial);
    let listed =
        |(handle, Login { created, expires, device, ip, .. })| ListedSession { handle, created, expires, device, ip };
    Ok(ListSessionsResponse { sessions: logins.into_iter().map(listed).collect() })
}

pub fn logout(tx: &mut Tx, req: LogoutRequest) -> Result<Done> {
    tx.delete_at(&SESSIONS, &session_ids::handle(&req.session_id))?;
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
