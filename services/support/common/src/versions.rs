//! Key versions that rise with every change, even across deletion and expiry, so that a version can serve as a fencing
//! token.

use sdk::{Read, Reason, Result, Row, Tx};

/// The request sets both `if_absent` and a version, which no key can satisfy.
pub const CONTRADICTION: Reason = Reason::bad_request("contradiction");
/// The key has a value, and the call was to set it only if it had none.
pub const NOT_ABSENT: Reason = Reason::conflict("not_absent");
/// The key has a different version than the request names, or does not exist.
pub const OTHER_VERSION: Reason = Reason::conflict("other_version");

/// Checks the conditions of a write against the key's version `held`. An `if_version` of 0 accepts any version.
pub fn check(held: Option<i64>, if_absent: bool, if_version: i64) -> Result<()> {
    match (held, if_absent, if_version) {
        (_, true, 1..) => Err(CONTRADICTION.because("if_absent and if_version cannot be combined")),
        (Some(_), true, _) => Err(NOT_ABSENT.because("the key has a value")),
        (None, _, 1..) => Err(OTHER_VERSION.because("there is no such key")),
        (Some(held), _, wanted @ 1..) if held != wanted => {
            Err(OTHER_VERSION.because(format!("the version is {held}, not {wanted}")))
        }
        _ => Ok(()),
    }
}

/// Returns a version higher than any that the key has had. `held` is the key's current version.
///
/// For a deleted key, the new version comes from the clock. Several changes at one instant can push a version ahead of
/// the clock, so the `floor` row remembers such a version after the deletion.
pub fn next(tx: &Tx, floor: &Row<i64>, held: Option<i64>) -> Result<i64> {
    let before = match held {
        Some(version) => version,
        None => tx.get(floor)?.unwrap_or(0),
    };
    Ok(tx.now().0.max(before.saturating_add(1)))
}

/// Records that a key whose last version is `version` is deleted or expires at `end_ns`. `floor` keeps the version
/// until the clock has passed it.
pub fn ends(tx: &mut Tx, floor: &Row<i64>, version: i64, end_ns: i64) -> Result<()> {
    match version >= end_ns {
        true => tx.put_until(floor, &version, wire::Rfc3339(version.saturating_add(1))),
        false => Ok(()),
    }
}
