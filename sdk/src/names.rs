//! Names that are unique across the entities of an account, such as users' email addresses (P11).
//!
//! Each name is an entity of the service, and the entity that wants it is the *claimant*. The claimant records its
//! claim before it asks for the name, so a name never belongs to an entity that does not know about it:
//!
//! | claimant | | name |
//! |---|---|---|
//! | [`take`]: writes the claim | `Reserve` → | reserved for the first claimant, or refused with [`Names::TAKEN`] |
//! | the claim is granted, [`Names::granted`] | ← `Granted` | |
//! | | `Confirm` → | the name is confirmed |
//! | or the claim is removed, [`Names::denied`] | ← the undo of `Reserve` | |
//! | [`give_up`]: removes the claim | `Release` → | freed, if this claim held it |
//!
//! An unconfirmed reservation does not expire. After [`OVERDUE_AFTER`], and then at doubling intervals, a timer of the
//! name sends `Check`, which asks the claimant. The claimant confirms the claim if it still has it, and releases the
//! name otherwise. Claim ids are never reused, so a claim that is gone cannot come back. For a name that is unique in
//! the whole cluster, use a `shared` entity, as the `url` service does.
//!
//! After a loss of writes every name asks its claimant, and then every claimant reserves its names again. If another
//! entity holds a name that had been granted, the claim is removed without a call of [`Names::denied`].

use crate::{Error, Key, Read, Reason, Request, Result, Row, Service, Table, Time, Tx};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::marker::PhantomData;
use std::time::Duration;
use wire::endpoint::kind;

/// The claimant is asked about a reservation that is still unconfirmed after this time.
pub const OVERDUE_AFTER: Duration = Duration::from_secs(30);

/// The timer of a name that is reserved and not confirmed.
const OVERDUE: &str = "reserved";
/// The most names that one claimant reserves again after a loss, because a command sends a limited number of messages.
const RECONCILED_CLAIMS_MAX: usize = 64;

/// Configures a service's unique names. Implement it on a unit struct such as `struct Emails;`.
pub trait Names: Clone + Default + Send + Sync + 'static {
    /// The name of the service.
    const SERVICE: &'static str;
    /// The error for a name that is taken. The caller gets it if the command is declared with `settles`, which makes
    /// the reply wait for the command's messages.
    const TAKEN: Reason;

    /// Builds the error for a name that is taken. Override it if different kinds of names need different reasons.
    fn taken(name: &str) -> Error {
        Self::TAKEN.because(format!("{name} is taken"))
    }

    /// Runs on the claimant when it has been granted the name. It must not return a refusal.
    fn granted(tx: &mut Tx, name: &str) -> Result<()>;

    /// Runs on the claimant when another entity has the name and the claim has been removed. It must not return a
    /// refusal.
    fn denied(tx: &mut Tx, name: &str) -> Result<()>;
}

/// The claimant that has reserved or confirmed this name. The row belongs to the name's entity.
static HOLDER: Row<Holder> = Row::new("names");
/// The claims of a claimant, keyed by the claimed name.
static CLAIMS: Table<String, Claim> = Table::new("claims");

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Holder {
    claimant: String,
    claim: String,
    since: Time,
    confirmed: bool,
}

/// A claim's id, and whether the claim has been granted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Claim {
    id: String,
    granted: bool,
}

/// The state of a claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Claimed {
    Asked,
    Granted,
}

/// A message to a name's entity.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, bound = "")]
#[schemars(bound = "")]
pub struct NameRequest<N: Names> {
    name: String,
    claimant: String,
    claim: String,
    word: NameWord,
    #[serde(skip)]
    of: PhantomData<fn() -> N>,
}

/// A message to a claimant.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, bound = "")]
#[schemars(bound = "")]
pub struct ClaimRequest<N: Names> {
    claimant: String,
    name: String,
    claim: String,
    word: ClaimWord,
    #[serde(skip)]
    of: PhantomData<fn() -> N>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
enum NameWord {
    Reserve,
    Confirm,
    Release,
    #[default]
    Check,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
enum ClaimWord {
    Granted,
    Denied,
    #[default]
    Asked,
}

/// The empty reply to a message about a name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Heard")]
pub struct Ack {}

impl<N: Names> Request for NameRequest<N> {
    type Response = Ack;
    type Kind = kind::Command;
    const SERVICE: &'static str = N::SERVICE;
    const ENDPOINT: &'static str = "~Name";
    const KEY: &'static str = "name";
    const INTERNAL: bool = true;
    fn key(&self) -> Key {
        Key::Entity(self.name.clone())
    }
}

impl<N: Names> Request for ClaimRequest<N> {
    type Response = Ack;
    type Kind = kind::Command;
    const SERVICE: &'static str = N::SERVICE;
    const ENDPOINT: &'static str = "~Claim";
    const KEY: &'static str = "claimant";
    const INTERNAL: bool = true;
    fn key(&self) -> Key {
        Key::Entity(self.claimant.clone())
    }
}

impl Service {
    /// Adds the tables and the two internal endpoints that unique names need. They do not appear in `api.rs`.
    pub fn names<N: Names>(self) -> Service {
        let service = self.row(&HOLDER).table(&CLAIMS).command(name::<N>).command(claim::<N>);
        service.reconcile(HOLDER.name(), ask_claimant::<N>).reconcile(CLAIMS.name(), reserve_again::<N>)
    }
}

/// Claims `name` for the command's entity. If it has claimed the name already, this only returns the claim's state.
pub fn take<N: Names>(tx: &mut Tx, name: &str) -> Result<Claimed> {
    if let Some(claimed) = claimed(tx, name)? {
        return Ok(claimed);
    }
    let id = tx.new_id();
    tx.put_at(&CLAIMS, &name.to_string(), &Claim { id: id.clone(), granted: false })?;
    reserve::<N>(tx, name, &id)?;
    Ok(Claimed::Asked)
}

fn reserve<N: Names>(tx: &mut Tx, name: &str, claim: &str) -> Result<()> {
    let claimant = tx.key().to_string();
    let denied = to_claimant::<N>(&claimant, name, claim, ClaimWord::Denied);
    tx.send(to_name::<N>(&claimant, name, claim, NameWord::Reserve))?.if_refused(denied)
}

/// Frees the name if its claimant has lost the claim.
fn ask_claimant<N: Names>(tx: &mut Tx) -> Result<Vec<String>> {
    if let Some(Holder { claimant, claim, .. }) = tx.get(&HOLDER)? {
        let question = to_claimant::<N>(&claimant, tx.key(), &claim, ClaimWord::Asked);
        tx.send(question)?.or_parked();
    }
    Ok(vec![])
}

/// Gives the claimant back the names that have lost their holder.
fn reserve_again<N: Names>(tx: &mut Tx) -> Result<Vec<String>> {
    let claims = tx.scan(&CLAIMS).take(RECONCILED_CLAIMS_MAX + 1)?;
    for (name, claim) in claims.iter().take(RECONCILED_CLAIMS_MAX) {
        reserve::<N>(tx, name, &claim.id)?;
    }
    let unchecked = || format!("only the first {RECONCILED_CLAIMS_MAX} names of {:?} were checked", tx.key());
    Ok(Vec::from_iter((claims.len() > RECONCILED_CLAIMS_MAX).then(unchecked)))
}

/// Releases the entity's claim of `name`, if it has one, whether or not it was granted. An entity must release its
/// names before it is deleted, because a confirmed name is never checked again.
pub fn give_up<N: Names>(tx: &mut Tx, name: &str) -> Result<()> {
    let Some(claim) = tx.get_at(&CLAIMS, &name.to_string())? else { return Ok(()) };
    tx.delete_at(&CLAIMS, &name.to_string())?;
    let claimant = tx.key().to_string();
    // Messages are ordered, so this arrives after a reservation that is still in flight.
    tx.send(to_name::<N>(&claimant, name, &claim.id, NameWord::Release))?.or_parked();
    Ok(())
}

/// Returns the state of this entity's claim of `name`, or `None` if it has none.
pub fn claimed(rows: &impl Read, name: &str) -> Result<Option<Claimed>> {
    let claim = rows.get_at(&CLAIMS, &name.to_string())?;
    Ok(claim.map(|claim| if claim.granted { Claimed::Granted } else { Claimed::Asked }))
}

/// Returns the entity that holds this name. Call it on the name's entity. An unconfirmed reservation does not count.
pub fn holder(rows: &impl Read) -> Result<Option<String>> {
    Ok(rows.get(&HOLDER)?.filter(|holder| holder.confirmed).map(|holder| holder.claimant))
}

/// Returns the command that asks the claimant of `name` about an overdue reservation.
pub fn check<N: Names>(name: &str) -> NameRequest<N> {
    to_name("", name, "", NameWord::Check)
}

fn name<N: Names>(tx: &mut Tx, req: NameRequest<N>) -> Result<Ack> {
    let NameRequest { name, claimant, claim, word, .. } = req;
    let holder = tx.get(&HOLDER)?;
    let is_its = holder.as_ref().is_some_and(|holder| holder.claim == claim);
    match (word, holder) {
        (NameWord::Reserve, Some(_)) if !is_its => return Err(N::taken(&name)),
        (NameWord::Reserve, Some(Holder { confirmed: true, .. })) => {}
        (NameWord::Reserve, _) => {
            let granted = to_claimant::<N>(&claimant, &name, &claim, ClaimWord::Granted);
            let since = tx.now();
            tx.put(&HOLDER, &Holder { claimant, claim, since, confirmed: false })?;
            tx.set_timer(OVERDUE, since.plus(OVERDUE_AFTER), check::<N>(&name))?;
            tx.send(granted)?.or_parked();
        }
        (NameWord::Confirm, Some(holder)) if is_its => {
            tx.put(&HOLDER, &Holder { confirmed: true, ..holder })?;
            tx.cancel_timer(OVERDUE)?;
        }
        (NameWord::Release, Some(_)) if is_its => {
            tx.delete(&HOLDER)?;
            tx.cancel_timer(OVERDUE)?;
        }
        (NameWord::Check, Some(Holder { claimant, claim, since, confirmed: false }))
            if since.plus(OVERDUE_AFTER) <= tx.now() =>
        {
            tx.send(to_claimant::<N>(&claimant, &name, &claim, ClaimWord::Asked))?.or_parked();
            // The delay doubles each time, because a claimant that answers wrongly due to a bug will keep doing so.
            let again = tx.now().plus(since.until(tx.now()));
            tx.set_timer(OVERDUE, again, check::<N>(&name))?;
        }
        // There is nothing to do if the name is free, held by another claim, already confirmed or not overdue.
        (NameWord::Confirm | NameWord::Release | NameWord::Check, _) => {}
    }
    Ok(Ack {})
}

fn claim<N: Names>(tx: &mut Tx, req: ClaimRequest<N>) -> Result<Ack> {
    let ClaimRequest { claimant, name, claim: id, word, .. } = req;
    let claim = tx.get_at(&CLAIMS, &name)?.filter(|claim| claim.id == id);
    match (word, claim) {
        (ClaimWord::Denied, None) => {}
        (ClaimWord::Denied, Some(claim)) => {
            tx.delete_at(&CLAIMS, &name)?;
            if !claim.granted {
                N::denied(tx, &name)?;
            }
        }
        // `Asked` implies `Granted`, because both mean that the name is reserved for this claim.
        (ClaimWord::Granted | ClaimWord::Asked, Some(claim)) => {
            tx.put_at(&CLAIMS, &name, &Claim { granted: true, ..claim.clone() })?;
            tx.send(to_name::<N>(&claimant, &name, &id, NameWord::Confirm))?.or_parked();
            if !claim.granted {
                N::granted(tx, &name)?;
            }
        }
        // The claim is gone and its id is never reused, so the name can be released.
        (ClaimWord::Granted | ClaimWord::Asked, None) => {
            tx.send(to_name::<N>(&claimant, &name, &id, NameWord::Release))?.or_parked();
        }
    }
    Ok(Ack {})
}

fn to_name<N: Names>(claimant: &str, name: &str, claim: &str, word: NameWord) -> NameRequest<N> {
    NameRequest { name: name.into(), claimant: claimant.into(), claim: claim.into(), word, of: PhantomData }
}

fn to_claimant<N: Names>(claimant: &str, name: &str, claim: &str, word: ClaimWord) -> ClaimRequest<N> {
    ClaimRequest { claimant: claimant.into(), name: name.into(), claim: claim.into(), word, of: PhantomData }
}
