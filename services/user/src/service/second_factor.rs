//! Authenticator apps as a second factor. This module runs the rules of the `otp` service, including its limit on wrong
//! codes, on the user's own entity. A code is therefore used up in the commit that opens the session, and the app is
//! deleted with its user.
//!
//! With the option `require_second_factor`, a user without an app gets a restricted session. Only the session in which
//! the first code is entered becomes a full one. The others end, because they could otherwise replace the app.

use super::sessions::{self, RESTRICTED, SESSIONS, SESSIONS_MAX};
use super::{keys, proof_state, users};
use crate::api::{internal_policy::*, *};
use sdk::end_user::SECOND_FACTOR_REQUIRED;
use sdk::prelude::*;
use service_otp::{self as otp, apps};
use service_support_common::inner;

pub const NEEDED: &str = "code: must be the current code of the user's authenticator app, or a recovery code";

pub fn enroll(tx: &mut Tx, req: EnrollTotpRequest) -> Result<EnrollResponse> {
    let Account { username, email, .. } = users::need(tx)?;
    // No mail removes a second factor, so it would lock the present owner of the mailbox out.
    if proof_state::may_be_former_owner(tx)? {
        return Err(EMAIL_NOT_VERIFIED.because(
            "only a provider has verified this address: before adding an authenticator app, pass a mailed token to \
             VerifyEmail with the user's access token",
        ));
    }
    let account = if keys::is_generated(&username) { email } else { username };
    apps::enroll(tx, otp::EnrollRequest { id: req.user_id, issuer: req.issuer, account })
}

pub fn verify(tx: &mut Tx, req: VerifyTotpRequest) -> Result<VerifyResponse> {
    confirm(tx, ConfirmTotpRequest::default().code(req.code))
}

pub fn confirm(tx: &mut Tx, req: ConfirmTotpRequest) -> Result<VerifyResponse> {
    users::need(tx)?;
    // Sessions that are older than the option have no restriction yet, and must end too.
    let is_first_required = !req.session.is_empty() && tx.get(&apps::APP)?.is_none();
    let verdict = check(tx, req.code)?;
    if verdict.success && (is_first_required || tx.scan(&RESTRICTED).first()?.is_some()) {
        for (handle, _) in tx.scan(&SESSIONS).take(SESSIONS_MAX)? {
            if handle != req.session {
                tx.delete_at(&SESSIONS, &handle)?;
            }
        }
        tx.delete_table(&RESTRICTED);
    }
    Ok(verdict)
}

pub fn restrict(tx: &mut Tx, req: RestrictRequest) -> Result<Done> {
    let Some(end) = sessions::end_of(tx, &req.session)? else { return Ok(Done {}) };
    if !req.is_restricted {
        tx.delete_at(&RESTRICTED, &req.session)?;
    } else if tx.get(&apps::APP)?.is_some() {
        // Another session has set up an app since the handler looked.
        tx.delete_at(&SESSIONS, &req.session)?;
    } else {
        tx.put_at_until(&RESTRICTED, &req.session, &(), sessions::time(end))?;
    }
    Ok(Done {})
}

pub fn read_factors(view: &View, _: ReadFactorsRequest) -> Result<Factors> {
    let lacks_app = view.get(&users::ACCOUNT)?.is_some() && view.get(&apps::APP)?.is_none();
    Ok(Factors { lacks_app, is_proved: proof_state::is_proved(view)? })
}

pub async fn factors(cx: &Cx, key: String) -> Result<Factors> {
    inner::call(&cx.under(" factors"), ReadFactorsRequest { key }).await
}

/// Whether the options require a second factor that the user does not have.
pub async fn is_missing(cx: &Cx, options: &SignInOptions, key: String) -> Result<bool> {
    Ok(options.require_second_factor && factors(cx, key).await?.lacks_app)
}

pub fn required() -> Error {
    SECOND_FACTOR_REQUIRED.because("the user needs an authenticator app: call EnrollTotp and VerifyTotp first")
}

pub fn disable(tx: &mut Tx, req: DisableTotpRequest) -> Result<Done> {
    users::need(tx)?;
    apps::unenroll(tx, otp::UnenrollRequest { id: req.user_id })?;
    Ok(Done {})
}

/// Returns the error for a missing or wrong code, for requests that name the field `totp_code` instead of `code`.
pub fn totp_code_needed() -> Error {
    SECOND_FACTOR.because(format!("totp_{NEEDED}"))
}

/// Returns true if the user has no app or if the code is right.
pub fn passes(tx: &mut Tx, code: String) -> Result<bool> {
    Ok(tx.get(&apps::APP)?.is_none() || check(tx, code)?.success)
}

/// An empty code does not count as a wrong one, because a login without a code is how an application learns that it
/// needs one.
fn check(tx: &mut Tx, code: String) -> Result<VerifyResponse> {
    if code.trim().is_empty() {
        return Ok(VerifyResponse::default());
    }
    apps::verify(tx, otp::VerifyRequest { id: tx.key().into(), code })
}
