//! Editions, with which a project chooses safer defaults than released programs rely on.

use crate::error::reasons;
use crate::{Error, Format, Reason};
use serde::{Deserialize, Serialize};

/// The request names an edition that this release does not know.
pub const BAD_EDITION: Reason = Reason::bad_request("bad_edition");

/// A set of defaults. It is stored with each database and each version of code, as its year.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "i32", into = "i32")]
#[non_exhaustive]
pub enum Edition {
    /// The behaviour of everything that names no edition.
    #[default]
    E2026,
    /// A request means what it says, or is refused.
    E2027,
}

impl Edition {
    /// The edition of new projects.
    pub const NEWEST: Edition = Edition::E2027;

    /// Reads the field `edition` of a request, in which 0 means that none is given.
    pub fn given(year: i32) -> Result<Option<Edition>, Error> {
        (year != 0).then(|| Edition::try_from(year)).transpose()
    }

    /// Returns the number by which requests and project files name the edition.
    pub const fn year(self) -> i32 {
        match self {
            Edition::E2026 => 2026,
            Edition::E2027 => 2027,
        }
    }

    /// Fails unless every node knows the edition. Call this before it is stored.
    pub fn check_format(self, is_active: impl FnOnce(Format) -> bool) -> Result<(), Error> {
        // Gate: edition 2027.
        if self == Edition::E2026 || is_active(Format::V7) {
            return Ok(());
        }
        Err(reasons::UPGRADE_PENDING.refuse(format!("edition {self} can be used once every node has been upgraded")))
    }
}

impl TryFrom<i32> for Edition {
    type Error = Error;

    fn try_from(year: i32) -> Result<Edition, Error> {
        let known = [Edition::E2026, Edition::E2027].into_iter().find(|edition| edition.year() == year);
        known.ok_or_else(|| BAD_EDITION.because(format!("edition: must be 2026 or 2027, but is {year}")))
    }
}

impl From<Edition> for i32 {
    fn from(edition: Edition) -> i32 {
        edition.year()
    }
}

impl std::str::FromStr for Edition {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Edition, &'static str> {
        text.parse().ok().and_then(|year: i32| year.try_into().ok()).ok_or("the edition must be 2026 or 2027")
    }
}

impl std::fmt::Display for Edition {
    fn fmt(&self, f: &mut std::fmt::Formatter) -> std::fmt::Result {
        self.year().fmt(f)
    }
}
