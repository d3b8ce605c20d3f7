//! Versions of a key that grow with every change, over its end too, so that one of them can stand for a lock.

use sdk::{Read, Reason, Result, Row, Tx};

/// `if_absent` and a version at once: no key can be both.
pub const CONTRADICTION: Reason = Reason::bad_request("contradiction");
/// The key has a value, and the call was to set it only if it had none.
pub const NOT_ABSENT: Reason = Reason::conflict("not_absent");
/// The key's version is another one than the call was for, or the key is gone.
pub const OTHER_VERSION: Reason = Reason::conflict("other_version");

/// Whether a key may be set that has the version `held`, as the caller wants it; `if_version` 0: whatever that is.
pub fn check(held: Option<i64>, if_absent: bool, if_version: i64) -> Result<()> {
    match (held, if_absent, if_version) {
        (_, true, 1..) => Err(CONTRADICTION.because("if_absent and if_version cannot both be met")),
        (Some(_), true, _) => Err(NOT_ABSENT.because("the key has a value")),
        (None, _, 1..) => Err(OTHER_VERSION.because("there is no such key")),
        (Some(held), _, wanted @ 1..) if held != wanted => {
            Err(OTHER_VERSION.because(format!("the version is {held}, not {wanted}")))
        }
        _ => Ok(()),
    }
}

/// Greater than every version the key ever had; `held`: the one that it has. The clock is what remembers a key that is gone: it
/// is behind a version only by the changes of one moment, and then the `floor` helps.
pub fn next(tx: &Tx, floor: &Row<i64>, held: Option<i64>) -> Result<i64> {
    let before = match held {
        Some(version) => version,
        None => tx.get(floor)?.unwrap_or(0),
    };
    Ok(tx.now().0.max(before.saturating_add(1)))
}

/// The key, whose last version is this, is gone at `end_ns`: until the clock has passed the version the floor has it.
pub fn ends(tx: &mut Tx, floor: &Row<i64>, version: i64, end_ns: i64) -> Result<()> {
    match version >= end_ns {
        true => tx.put_until(floor, &version, wire::Rfc3339(version.saturating_add(1))),
        false => Ok(()),
    }
}
