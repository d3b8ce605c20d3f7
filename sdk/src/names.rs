//! Names that only one entity has: reserve, confirm, release (PROTOCOL P11). For what is unique across entities: a user's e-mail
//! address, a short link's id.
//!
//! A name is an entity of the service; so is whoever wants it, the *claimant*. The claimant writes its claim first and asks then,
//! so a name never belongs to anybody who does not know it:
//!
//! | claimant | | name |
//! |---|---|---|
//! | [`take`]: writes the claim | `Reserve` → | first comes, first served: reserved, or refused with [`Names::TAKEN`] |
//! | the claim is granted, [`Names::granted`] | ← `Granted` | |
//! | | `Confirm` → | its own |
//! | or the claim goes, [`Names::denied`] | ← the undo of `Reserve` | |
//! | [`give_up`]: the claim goes | `Release` → | free, if it was this claim's |
//!
//! A reservation that stays unconfirmed does not end by itself: `Check` has the claimant asked. It confirms what it claims, and
//! whatever it does not claim it never will: a claim has an id of its own that no other claim ever has, so one that is gone is
//! durably gone, and only that frees the name. A timer of the name's asks every [`OVERDUE_AFTER`]. Names are an account's own; what
//! is unique in the whole cluster is an entity that all accounts share (`services::url`).

use crate::{Error, Key, Read, Reason, Request, Result, Row, Service, Table, Time, Tx};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::marker::PhantomData;
use std::time::Duration;
use wire::endpoint::kind;

/// A reservation older than this has its claimant asked.
pub const OVERDUE_AFTER: Duration = Duration::from_secs(30);

/// The timer of a name that is reserved and not confirmed.
const OVERDUE: &str = "reserved";

/// A service's names; the type says nothing more, `struct Emails;` will do.
pub trait Names: Clone + Default + Send + Sync + 'static {
    /// The service's name.
    const SERVICE: &'static str;
    /// What the second one hears, of a command that `settles`.
    const TAKEN: Reason;

    /// The whole refusal: for a service with names of several kinds, each with a reason of its own.
    fn taken(name: &str) -> Error {
        Self::TAKEN.because(format!("{name} is taken"))
    }

    /// Runs on the claimant: the name is its own. It must not refuse.
    fn granted(tx: &mut Tx, name: &str) -> Result<()>;

    /// Runs on the claimant: the name is another's, and the claim gone. It must not refuse.
    fn denied(tx: &mut Tx, name: &str) -> Result<()>;
}

/// Whose the name is.
static HOLDER: Row<Holder> = Row::new("names");
/// What an entity claims, by name.
static CLAIMS: Table<String, Claim> = Table::new("claims");

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Holder {
    claimant: String,
    claim: String,
    since: Time,
    confirmed: bool,
}

/// A claim's id, and whether the name said yes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Claim {
    id: String,
    granted: bool,
}

/// How far a claim is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Claimed {
    Asked,
    Granted,
}

/// What a name hears.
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

/// What a claimant hears.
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

/// It was heard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Heard {}

impl<N: Names> Request for NameRequest<N> {
    type Response = Heard;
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
    type Response = Heard;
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
    /// Names of `N`: two internal endpoints, which stand in no `api.rs`, and their tables.
    pub fn names<N: Names>(self) -> Service {
        self.row(&HOLDER).table(&CLAIMS).command(name::<N>).command(claim::<N>)
    }
}

/// In a command of the claimant: wants `name`. What is claimed already is not asked for again.
pub fn take<N: Names>(tx: &mut Tx, name: &str) -> Result<Claimed> {
    if let Some(claimed) = claimed(tx, name)? {
        return Ok(claimed);
    }
    let (id, claimant) = (tx.new_id(), tx.key().to_string());
    tx.put_at(&CLAIMS, &name.to_string(), &Claim { id: id.clone(), granted: false })?;
    let denied = to_claimant::<N>(&claimant, name, &id, ClaimWord::Denied);
    tx.send(to_name::<N>(&claimant, name, &id, NameWord::Reserve))?.if_refused(denied)?;
    Ok(Claimed::Asked)
}

/// In a command of the claimant: does not want `name` any more, granted or not yet. No error if it never did. An entity that is
/// deleted gives up its names first, for nobody asks after one that is confirmed.
pub fn give_up<N: Names>(tx: &mut Tx, name: &str) -> Result<()> {
    let Some(claim) = tx.get_at(&CLAIMS, &name.to_string())? else { return Ok(()) };
    tx.delete_at(&CLAIMS, &name.to_string())?;
    let claimant = tx.key().to_string();
    // Behind the reservation, should that still be under way.
    tx.send(to_name::<N>(&claimant, name, &claim.id, NameWord::Release))?.or_parked();
    Ok(())
}

/// On the claimant: how far its claim of `name` is; `None` = it has none.
pub fn claimed(rows: &impl Read, name: &str) -> Result<Option<Claimed>> {
    let claim = rows.get_at(&CLAIMS, &name.to_string())?;
    Ok(claim.map(|claim| if claim.granted { Claimed::Granted } else { Claimed::Asked }))
}

/// On the name: whose it is. One that is only reserved is nobody's yet.
pub fn holder(rows: &impl Read) -> Result<Option<String>> {
    Ok(rows.get(&HOLDER)?.filter(|holder| holder.confirmed).map(|holder| holder.claimant))
}

/// The command that has the claimant of `name` asked, if its reservation is overdue.
pub fn check<N: Names>(name: &str) -> NameRequest<N> {
    to_name("", name, "", NameWord::Check)
}

fn name<N: Names>(tx: &mut Tx, req: NameRequest<N>) -> Result<Heard> {
    let NameRequest { name, claimant, claim, word, .. } = req;
    let holder = tx.get(&HOLDER)?;
    let is_its = holder.as_ref().is_some_and(|holder| holder.claim == claim);
    match (word, holder) {
        (NameWord::Reserve, Some(_)) if !is_its => return Err(N::taken(&name)),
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
            // Twice as long each time: what answers wrong for a mistake of its author's answers so for ever.
            let again = tx.now().plus(since.until(tx.now()));
            tx.set_timer(OVERDUE, again, check::<N>(&name))?;
        }
        // Free, another claim's, confirmed or not overdue.
        (NameWord::Confirm | NameWord::Release | NameWord::Check, _) => {}
    }
    Ok(Heard {})
}

fn claim<N: Names>(tx: &mut Tx, req: ClaimRequest<N>) -> Result<Heard> {
    let ClaimRequest { claimant, name, claim: id, word, .. } = req;
    let claim = tx.get_at(&CLAIMS, &name)?.filter(|claim| claim.id == id);
    match (word, claim) {
        (ClaimWord::Denied, None) => {}
        (ClaimWord::Denied, Some(_)) => {
            tx.delete_at(&CLAIMS, &name)?;
            N::denied(tx, &name)?;
        }
        // Being asked says the same as the yes: the name waits for this claim.
        (ClaimWord::Granted | ClaimWord::Asked, Some(claim)) => {
            tx.put_at(&CLAIMS, &name, &Claim { granted: true, ..claim.clone() })?;
            tx.send(to_name::<N>(&claimant, &name, &id, NameWord::Confirm))?.or_parked();
            if !claim.granted {
                N::granted(tx, &name)?;
            }
        }
        // Never: no claim will have this id again.
        (ClaimWord::Granted | ClaimWord::Asked, None) => {
            tx.send(to_name::<N>(&claimant, &name, &id, NameWord::Release))?.or_parked();
        }
    }
    Ok(Heard {})
}

fn to_name<N: Names>(claimant: &str, name: &str, claim: &str, word: NameWord) -> NameRequest<N> {
    NameRequest { name: name.into(), claimant: claimant.into(), claim: claim.into(), word, of: PhantomData }
}

fn to_claimant<N: Names>(claimant: &str, name: &str, claim: &str, word: ClaimWord) -> ClaimRequest<N> {
    ClaimRequest { claimant: claimant.into(), name: name.into(), claim: claim.into(), word, of: PhantomData }
}
