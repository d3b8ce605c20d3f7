//! What notes, lists, comments and contacts have in common: each is one row, is listed by age, and has a version for
//! optimistic locking.

use sdk::prelude::*;
use wire::limits::Bound;

/// The record's version differs from the one in the request. The caller must read it again.
pub const STALE_VERSION: Reason = Reason::conflict("stale_version");
/// `fields` names something that an update cannot set.
pub const UNKNOWN_FIELD: Reason = Reason::bad_request("unknown_field");

pub const ANY_ID: Bound = Bound::bytes(0, 64);
pub const VERSION: Bound = Bound::range(0, i64::MAX);
pub const ANY_TAG: Bound = Bound::bytes(0, 64);
pub const TAGS: Bound = Bound::items(0, 32).each(&Bound::bytes(1, 64));
pub const FIELDS: Bound = Bound::items(0, 16).each(&Bound::bytes(0, 32));

/// The stored row of a record. `T` is both an API type and part of this row, so a change to `T` needs a new row
/// version. A test in each service checks this.
#[derive(Clone, Serialize, Deserialize)]
pub struct Dated<T> {
    /// The creation time in nanoseconds. The API shows less precision, but records of the same second must be listed in
    /// order.
    pub created: Time,
    pub record: T,
}

/// Returns the current time, rounded down to a second.
pub fn this_second(rows: &impl Read) -> Time {
    Time(rows.now().0 / 1_000_000_000 * 1_000_000_000)
}

/// Returns the next version if the stored version `held` equals `wanted`, the version that the caller expects. A
/// `wanted` of 0 accepts any version.
pub fn next_version(what: &str, held: i64, wanted: i64) -> Result<i64> {
    if wanted != 0 && wanted != held {
        return Err(STALE_VERSION.because(format!("{what} has changed: its version is {held}, not {wanted}")));
    }
    Ok(held + 1)
}

/// Like [`next_version`], but the result is also higher than any version that was lost when a backup was restored.
pub fn unused_version(rows: &impl Read, what: &str, held: i64, wanted: i64) -> Result<i64> {
    Ok(next_version(what, held, wanted)?.max(rows.history()? + 1))
}

/// Returns the error for an unknown name in `fields`.
pub fn unknown_field(field: &str, known: &[&str]) -> Error {
    UNKNOWN_FIELD.because(format!("fields: {field:?} is not one of {}", known.join(", ")))
}

#[cfg(feature = "implementation")]
pub mod testing {
    use sdk::{Reason, Result};

    /// Asserts that `answer` is an error with this reason, and returns its detail.
    #[track_caller]
    pub fn refused<T: std::fmt::Debug>(answer: Result<T>, reason: Reason) -> String {
        let error = answer.unwrap_err();
        assert!(error.is(&reason), "{error:?} is not {reason:?}");
        error.detail
    }

    /// Asserts that `T` has these fields in this order, which is how stored rows encode it.
    #[track_caller]
    pub fn stored_as<T: Default + serde::Serialize>(fields: &str) {
        let json = serde_json::to_value(T::default()).unwrap();
        let names: Vec<&str> = json.as_object().unwrap().keys().map(String::as_str).collect();
        assert_eq!(names.join(" "), fields, "rows on disk hold this type: they need a new version (CONTRIBUTING.md)");
    }
}
