//! What notes, lists, comments and contacts have in common: one row each, listed by age, changed under a version.

use sdk::prelude::*;
use wire::limits::Bound;

/// The record has another version than the call was for: read it again.
pub const STALE_VERSION: Reason = Reason::conflict("stale_version");
/// `fields` names something that an update cannot set.
pub const UNKNOWN_FIELD: Reason = Reason::bad_request("unknown_field");

pub const ANY_ID: Bound = Bound::bytes(0, 64);
pub const VERSION: Bound = Bound::range(0, i64::MAX);
pub const ANY_TAG: Bound = Bound::bytes(0, 64);
pub const TAGS: Bound = Bound::items(0, 32).each(&Bound::bytes(1, 64));
pub const FIELDS: Bound = Bound::items(0, 16).each(&Bound::bytes(0, 32));

/// A record's row. `T` is also what callers see, so a change of it needs a new version of the row: a test of each service insists.
#[derive(Clone, Serialize, Deserialize)]
pub struct Dated<T> {
    /// To the nanosecond, unlike the time shown: records of one second are listed in the order they were made.
    pub created: Time,
    pub record: T,
}

/// Now, in whole seconds.
pub fn this_second(rows: &impl Read) -> Time {
    Time(rows.now().0 / 1_000_000_000 * 1_000_000_000)
}

/// The version behind `held`, if that is the one the caller `wanted`; 0 wants any.
pub fn next_version(what: &str, held: i64, wanted: i64) -> Result<i64> {
    if wanted != 0 && wanted != held {
        return Err(STALE_VERSION.because(format!("{what} changed meanwhile: its version is {held}, not {wanted}")));
    }
    Ok(held + 1)
}

/// The refusal of a name in `fields`.
pub fn unknown_field(field: &str, known: &[&str]) -> Error {
    UNKNOWN_FIELD.because(format!("fields: {field:?} is none of {}", known.join(", ")))
}

#[cfg(feature = "implementation")]
pub mod testing {
    use sdk::{Reason, Result};

    /// The detail of a refusal that has to be this one.
    #[track_caller]
    pub fn refused<T: std::fmt::Debug>(answer: Result<T>, reason: Reason) -> String {
        let error = answer.unwrap_err();
        assert!(error.is(&reason), "{error:?} is not {reason:?}");
        error.detail
    }

    /// Rows hold a `T` field by field, in this order.
    #[track_caller]
    pub fn stored_as<T: Default + serde::Serialize>(fields: &str) {
        let json = serde_json::to_value(T::default()).unwrap();
        let names: Vec<&str> = json.as_object().unwrap().keys().map(String::as_str).collect();
        assert_eq!(names.join(" "), fields, "rows on disk hold this type: they need a new version (CONTRIBUTING.md)");
    }
}
