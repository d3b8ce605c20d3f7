//! The stored state of the [proof](super::proof) of a user's email address.

use sdk::prelude::*;

/// Whether the user's address is proved. The row is missing until the address is proved or in doubt, and in data
/// from before format 5, so read it through `proof::current`.
pub static PROOF: Row<Proof> = Row::new("proof");
/// Exists while the user may be a former owner of the address: they signed up through a provider that is not
/// authoritative for it, and have not proved it.
pub static UNPROVED_SIGN_UP: Row<()> = Row::new("unproved_sign_up");

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Proof {
    Proved,
    /// The address is in doubt: the sessions and identities may belong to somebody who does not own it. Either it has
    /// changed, or it came from a provider that is not authoritative for it.
    Changed,
    /// The address is the user's first one, and has not been proved.
    First,
}

pub fn is_proved(rows: &impl Read) -> Result<bool> {
    Ok(rows.get(&PROOF)? == Some(Proof::Proved))
}

pub fn may_be_former_owner(rows: &impl Read) -> Result<bool> {
    Ok(rows.get(&UNPROVED_SIGN_UP)?.is_some())
}

pub fn set(tx: &mut Tx, proof: Proof) -> Result<()> {
    if proof == Proof::Proved && may_be_former_owner(tx)? {
        tx.delete(&UNPROVED_SIGN_UP)?;
    }
    tx.put(&PROOF, &proof)
}

pub fn address_changed(tx: &mut Tx) -> Result<()> {
    set(tx, Proof::Changed)
}

pub fn doubt_unless_proved(tx: &mut Tx) -> Result<()> {
    if is_proved(tx)? { Ok(()) } else { set(tx, Proof::Changed) }
}
