//! Whether a user has proved that their email address is theirs. Database access rules see only a proved address.
//!
//! Anybody can sign up under another person's address, and a mail scanner can then set `verified`. What a rule grants
//! goes to the account, so a proof must show that the owner of the mailbox also controls every way to sign in:
//!
//! - A password reset proves the address, because it replaces the password and ends all sessions.
//! - A mailed token or an authoritative provider proves it in a session that was opened with the password. A user
//!   without a password needs a session only if the address is in doubt, and their only provider must have opened it.
//! - Otherwise a magic link from a page proves it by removing the password, the providers and all sessions. A magic
//!   link from a server does that only if the user may be a former owner of the address.

use super::proof_state::{PROOF, Proof, is_proved, set};
use super::{credentials, identity_rows, keys, sessions, tokens, unlinking, users};
use crate::api::{internal::ProveRequest, *};
use sdk::prelude::*;

/// The sessions that were opened with the password since format 5. For earlier sessions the sign-in method is unknown.
/// For a user without a password, it holds the sessions that their present providers opened. The two kinds never mix,
/// because setting or removing a password ends all sessions.
pub static WITH_PASSWORD: Table<String, ()> = Table::new("sessions_with_password").expiring();

/// Returns the stored state, or infers it. A change of address before format 5 left no row. If the user linked an
/// identity before format 5, their address therefore counts as changed, unless it was verified at the moment of
/// sign-up.
fn current(tx: &Tx) -> Result<Proof> {
    if let Some(proof) = tx.get(&PROOF)? {
        return Ok(proof);
    }
    if !identity_rows::any_predates_format_5(tx)? {
        return Ok(Proof::First);
    }
    let account = users::need(tx)?;
    Ok(if account.verified && account.verification_date == account.created { Proof::First } else { Proof::Changed })
}

/// Stores the state that [`current`] infers. Call it before unlinking an identity or verifying an address again,
/// because both change the data from which the state is inferred.
pub fn store_inferred(tx: &mut Tx) -> Result<()> {
    if tx.get(&PROOF)?.is_some() || !identity_rows::any_predates_format_5(tx)? {
        return Ok(());
    }
    let proof = current(tx)?;
    set(tx, proof)
}

pub fn password_was_reset(tx: &mut Tx) -> Result<()> {
    if is_in_doubt(tx)? {
        unlinking::unlink_all(tx)?;
    }
    unlinking::unlink_other_addresses(tx)?;
    set(tx, Proof::Proved)
}

/// Whether somebody who does not own the address may have a session or an identity. See [`Proof::Changed`].
pub fn is_in_doubt(tx: &Tx) -> Result<bool> {
    Ok(current(tx)? == Proof::Changed)
}

/// Marks the address as proved for a caller who owns its mailbox. `handle` names their session, if they have one. If
/// somebody else may have access to the account, this removes its password, providers and sessions.
pub fn hand_to_mailbox_owner(tx: &mut Tx, handle: &str) -> Result<()> {
    mailbox_shown(tx, handle)?;
    if is_proved(tx)? {
        return Ok(());
    }
    unlinking::unlink_all(tx)?;
    credentials::replace(tx, String::new())?;
    set(tx, Proof::Proved)
}

/// Marks the address as proved for a caller who has shown that they own its mailbox, provided that they also control
/// the account. `handle` names their session, and may be empty.
pub fn mailbox_shown(tx: &mut Tx, handle: &str) -> Result<()> {
    let is_recorded = is_recorded(tx, handle)?;
    let controls_account = if credentials::exists(tx)? {
        is_recorded
    } else if is_recorded && is_in_doubt(tx)? && identity_rows::count(tx)? == 1 {
        end_unrecorded_sessions(tx)?;
        true
    } else {
        current(tx)? == Proof::First
    };
    if controls_account { set(tx, Proof::Proved) } else { Ok(()) }
}

/// Whether [`hand_to_mailbox_owner`] would remove a password.
pub fn would_remove_password(tx: &Tx, handle: &str) -> Result<bool> {
    Ok(credentials::exists(tx)? && !is_proved(tx)? && !is_recorded(tx, handle)?)
}

fn is_recorded(tx: &Tx, handle: &str) -> Result<bool> {
    Ok(sessions::end_of(tx, handle)?.is_some() && tx.get_at(&WITH_PASSWORD, &handle.to_owned())?.is_some())
}

/// Ends the sessions that may have been opened through a provider that is no longer linked.
fn end_unrecorded_sessions(tx: &mut Tx) -> Result<()> {
    for (handle, _) in tx.scan(&sessions::SESSIONS).take(sessions::SESSIONS_MAX)? {
        if tx.get_at(&WITH_PASSWORD, &handle)?.is_none() {
            tx.delete_at(&sessions::SESSIONS, &handle)?;
        }
    }
    Ok(())
}

/// Records a session that a provider has just opened, if the provider takes the place of a password in a proof.
pub fn opened_with_provider(tx: &mut Tx, session: &Session) -> Result<()> {
    if !credentials::exists(tx)? && is_in_doubt(tx)? { opened_with_password(tx, session) } else { Ok(()) }
}

/// Forgets which sessions providers have opened. Call it when one is unlinked, because its sessions remain.
pub fn forget_provider_sessions(tx: &mut Tx) -> Result<()> {
    if !credentials::exists(tx)? {
        tx.delete_table(&WITH_PASSWORD);
    }
    Ok(())
}

/// Records a session that was just opened with the password. This is needed even if the address is already proved,
/// because the address may change.
pub fn opened_with_password(tx: &mut Tx, session: &Session) -> Result<()> {
    // The rows of sessions that ended early stay until they expire or the table is full.
    let recorded = tx.scan(&WITH_PASSWORD).take(sessions::SESSIONS_MAX)?;
    if recorded.len() == sessions::SESSIONS_MAX {
        for (handle, ()) in recorded {
            if sessions::end_of(tx, &handle)?.is_none() {
                tx.delete_at(&WITH_PASSWORD, &handle)?;
            }
        }
    }
    tx.put_at_until(&WITH_PASSWORD, &keys::digest(&session.id), &(), sessions::time(session.expires))
}

/// Accepts a verification token as evidence that the signed-in user owns their mailbox. A token's row is deleted when
/// the address changes, so a token that still has a row was sent to the current address.
pub fn prove(tx: &mut Tx, req: ProveRequest) -> Result<Done> {
    let is_own_session = sessions::end_of(tx, &req.session)?.is_some();
    if is_own_session && tx.get_at(&tokens::VERIFICATIONS, &keys::digest(&req.token))?.is_some() {
        mailbox_shown(tx, &req.session)?;
    }
    Ok(Done {})
}
