//! Public ids, which are unique in the cluster. Each id is a shared entity with one [`Entry`].
//!
//! A deploy first [`claim`]s an id, which holds it for a day. The command that stores the guest then sends a message
//! that [`bind`]s the id, and the command that deletes the guest sends one that [`release`]s it. A deploy that fails
//! halfway therefore holds no id for long.

use crate::http::Owned;
use sdk::{Cx, Error, Owner, Read, Reason, Request, Result, Row, Time, Tx, hex};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use wire::api_types;

/// The name is not 3 to 63 lower-case letters, digits and inner hyphens.
pub const BAD_NAME: Reason = Reason::bad_request("bad_name");
/// Another account has reserved the name or uses it.
pub const NAME_TAKEN: Reason = Reason::conflict("name_taken");

/// The regions that M3O offered. Each is accepted, and the guest runs on this cluster in every case.
pub const REGIONS: [&str; 5] = ["europe-west1", "us-central1", "us-east1", "us-west1", "asia-east1"];

const CLAIMED_FOR: Duration = Duration::from_secs(86_400);
const RESERVED_FOR: Duration = Duration::from_secs(365 * 86_400);
/// An id must fit into one label of a host name.
const ID_BYTES_MAX: usize = 63;
const SUFFIX_BYTES: usize = 8;

/// Records which guest holds a public id. Declare its row as `static ENTRY: Row<Entry> = Row::new("id").expiring()`,
/// and register the row with `Service::owned`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    pub owner: Owner,
    guest: Owned,
    is_bound: bool,
    reservation: Option<Reservation>,
}

api_types! {
    /// A name that is held for one account.
    pub struct Reservation {
        /// The name.
        pub name: String,
        /// The account that holds it.
        pub owner: String,
        /// A random identifier of the reservation. It grants nothing.
        pub token: String,
        /// When the name was first reserved.
        pub created: Time,
        /// When the reservation ends.
        pub expires: Time,
    }

    /// The result of a claim.
    pub struct Claimed {
        /// Another id to try, if this one is taken. It is empty if the claim succeeded.
        pub instead: String,
    }
}

/// Returns a name as it is stored, without surrounding blanks and in lower case.
pub fn normal(name: &str) -> String {
    name.trim().to_ascii_lowercase()
}

/// Refuses a name that cannot be the label of a host name.
pub fn check_name(name: &str) -> Result<()> {
    let is_label = name.bytes().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == b'-');
    if is_label && (3..=ID_BYTES_MAX).contains(&name.len()) && name.trim_matches('-') == name {
        return Ok(());
    }
    Err(BAD_NAME.because("Invalid name: use 3 to 63 letters, digits and hyphens, without a hyphen at either end"))
}

/// Returns the id for a new guest: its name, or another id if that is taken. `request` returns the command that calls
/// [`claim`] for an id.
pub async fn claim_free<R>(cx: &Cx, name: &str, request: impl Fn(String) -> R) -> Result<String>
where
    R: Request<Response = Claimed>,
{
    let mut id = name.to_string();
    loop {
        // The error gets the name of the calling handler instead of the internal endpoint's.
        match cx.call(request(id.clone())).await.map_err(|error| Error { id: String::new(), ..error })?.instead {
            instead if instead.is_empty() => return Ok(id),
            instead => id = instead,
        }
    }
}

/// Returns the id that a public function of an installation should claim. It fails without the function's grant.
#[doc(hidden)]
pub async fn granted_id(cx: &Cx, name: &str) -> Result<String> {
    let installation = crate::resources::gateway(cx)?.check_grant(cx.account(), format!("public:{name}")).await?;
    let id = format!("{installation}-{name}");
    Ok(id[..id.floor_char_boundary(ID_BYTES_MAX)].trim_end_matches('-').into())
}

/// Claims this entity's id for the caller's guest.
pub fn claim(tx: &mut Tx, row: &Row<Entry>, guest: Owned) -> Result<Claimed> {
    let name = guest.name.clone();
    if let Some(entry) = own(tx, row, guest)? {
        return store(tx, row, &entry, CLAIMED_FOR).map(|()| Claimed::default());
    }
    let stem = &name[..name.floor_char_boundary(ID_BYTES_MAX - SUFFIX_BYTES - 1)];
    Ok(Claimed { instead: format!("{stem}-{}", &hex(&tx.random().to_le_bytes())[..SUFFIX_BYTES]) })
}

/// Assigns the id to the guest until [`release`] is called. This does nothing if the id belongs to another guest.
pub fn bind(tx: &mut Tx, row: &Row<Entry>, guest: Owned) -> Result<()> {
    own(tx, row, guest)?.map_or(Ok(()), |entry| tx.put(row, &Entry { is_bound: true, ..entry }))
}

/// Frees the id, unless it is reserved.
pub fn release(tx: &mut Tx, row: &Row<Entry>, guest: Owned) -> Result<()> {
    own(tx, row, guest)?.map_or(Ok(()), |entry| store(tx, row, &Entry { is_bound: false, ..entry }, Duration::ZERO))
}

/// Holds the id for a year from now.
pub fn reserve(tx: &mut Tx, row: &Row<Entry>, guest: Owned) -> Result<Reservation> {
    let (name, owner) = (guest.name.clone(), guest.account.clone());
    let mut entry = own(tx, row, guest)?.ok_or_else(|| NAME_TAKEN.because("name already reserved"))?;
    let mut token = [0; 20];
    tx.fill(&mut token);
    let new = Reservation { name, token: hex(&token), created: tx.now(), ..Reservation::default() };
    let reservation = entry.reservation.unwrap_or(new).owner(owner).expires(tx.now().plus(RESERVED_FOR));
    entry.reservation = Some(reservation.clone());
    store(tx, row, &entry, Duration::ZERO).map(|()| reservation)
}

/// Returns the guest that has claimed the id. That guest may not be stored yet, or may have been deleted.
pub fn resolve(rows: &impl Read, row: &Row<Entry>) -> Result<Option<Owned>> {
    Ok(rows.get(row)?.map(|entry| entry.guest))
}

/// Returns the stored or a new entry for `guest`, or `None` if the id belongs to another guest.
fn own(tx: &Tx, row: &Row<Entry>, guest: Owned) -> Result<Option<Entry>> {
    Ok(match tx.get(row)? {
        None => Some(Entry { owner: tx.caller(), guest, is_bound: false, reservation: None }),
        // Update the stored account name, because the account may have been imported under another name.
        Some(entry) if entry.owner == tx.caller() && entry.guest.name == guest.name => Some(Entry { guest, ..entry }),
        Some(_) => None,
    })
}

/// Stores an entry, which is kept for as long as the id is bound or reserved, and for at least `time`.
fn store(tx: &mut Tx, row: &Row<Entry>, entry: &Entry, time: Duration) -> Result<()> {
    let reserved = entry.reservation.as_ref().map(|reservation| reservation.expires).unwrap_or_default();
    match reserved.max(tx.now().plus(time)) {
        _ if entry.is_bound => tx.put(row, entry),
        due if due > tx.now() => tx.put_until(row, entry, due),
        _ => tx.delete(row),
    }
}
