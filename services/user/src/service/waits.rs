//! The option `growing_waits`, which slows wrong passwords down as the `otp` service does wrong codes. It applies to
//! unknown names too, because it would otherwise reveal which users exist.
//!
//! A stranger who keeps guessing can use up every attempt. The user's way past them is a new password, which suspends
//! the waits until it has been used. Wrong attempts do not cancel the reset code that this needs: see `tokens`.

use super::policy::Policy;
use crate::api::{internal_policy::CountGuessRequest, *};
use sdk::prelude::*;
use service_otp::apps::{WRONG_CODES_KEPT, Wrong};
use service_support_common::inner;
use std::time::Duration;

const SUSPENSION: Duration = Duration::from_secs(5 * 60);
/// So many wrong passwords end a suspension, which would otherwise allow any number of guesses.
const WRONG_WHILE_SUSPENDED_MAX: u32 = 100;

/// The number of wrong passwords in a row.
pub static WRONG: Row<Wrong> = Row::new("wrong_passwords").expiring();
/// Exists while the waits are suspended.
pub static SUSPENDED_WAITS: Row<()> = Row::new("suspended_waits").expiring();

/// With the option, fails if the password was wrong or the user must wait. The fixed limit of five failures a minute
/// then never counts one. `salt` comes from the attempt's `Challenge`, so that a retry is counted once.
pub async fn admit(cx: &Cx, options: &SignInOptions, key: &str, salt: &str, is_right: bool) -> Result<()> {
    if !Policy::of(options).has_growing_waits {
        return Ok(());
    }
    inner::call(&cx.under(&format!(" guess {salt}")), CountGuessRequest { key: key.into(), is_right }).await?;
    if is_right { Ok(()) } else { Err(wrong_credentials()) }
}

pub fn wrong_credentials() -> Error {
    WRONG_CREDENTIALS.because("unauthorized: unknown user or wrong password")
}

pub fn count(tx: &mut Tx, req: CountGuessRequest) -> Result<Done> {
    let mut wrong = tx.get_or_default(&WRONG)?;
    let is_suspended = wrong.codes < WRONG_WHILE_SUSPENDED_MAX && tx.get(&SUSPENDED_WAITS)?.is_some();
    if wrong.locked_until > tx.now() && !is_suspended {
        let wait_ms = tx.now().until(wrong.locked_until).as_nanos().div_ceil(1_000_000) as u32;
        let detail = format!("too many failed logins: wait {} seconds, or reset the password", wait_ms.div_ceil(1000));
        return Err(TOO_MANY_LOGINS.because(detail).retry_after_ms(wait_ms));
    }
    if req.is_right {
        tx.delete(&WRONG)?;
    } else {
        wrong.count(tx.now());
        tx.put_until(&WRONG, &wrong, tx.now().plus(WRONG_CODES_KEPT))?;
    }
    Ok(Done {})
}

pub fn password_replaced(tx: &mut Tx) -> Result<()> {
    if tx.get(&WRONG)?.is_none() {
        return Ok(());
    }
    tx.delete(&WRONG)?;
    tx.put_until(&SUSPENDED_WAITS, &(), tx.now().plus(SUSPENSION))
}

/// Ends a suspension. A right password alone does not, because the user repeats it with their second factor.
pub fn signed_in(tx: &mut Tx) -> Result<()> {
    if tx.get(&SUSPENDED_WAITS)?.is_some() { tx.delete(&SUSPENDED_WAITS) } else { Ok(()) }
}
