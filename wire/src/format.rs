//! Format numbers. One number covers everything that nodes write: messages to each other, log entries, rows and files.
//!
//! | format | what it introduced |
//! |---|---|
//! | 1 | Nodes did not announce a format. Such nodes are refused with an error that says so. |
//! | 2 | The handshake lists the sender's formats. The meta group's rows have a version byte and are sent as rows. `Away` frames announce a shutdown. |
//! | 3 | The data key is wrapped under the cluster secret. Routers send messages in batches. Idempotency records can mark a reply as waiting for its saga. |
//! | 4 | Extensions of released endpoints, and the rows and messages that they need. Idempotency records hash requests with XXH3. |
//! | 5 | The stored replies of functions, request ids with a prefix for the kind of invoker, the meta group's record of each group's voters, clock heartbeats, audits, databases, actors, workflows, reusable rows for sessions' idempotency records, and the word counts of search. |
//! | 6 | The journals of invocations, the causes of errors, packages, comparisons of replicas and partial restores. |
//! | 7 | Declared triggers, vectors, rate limits, votes on the clock, the history of backups, and secret sources. |
//! | 8 | Schemas, code and runs have one meaning, and each endpoint has one version. The crate `migrations` converts earlier data. |
//!
//! A binary *knows* a range of formats ([`Formats::KNOWN`]). A cluster writes only its *active* format, which is a row
//! of the meta group and is raised once every node knows a newer one. Until then each node can go back to its previous
//! binary. From then on an older binary is refused: by other nodes in the handshake, by the meta group when it
//! registers, and by the data directory, which records the highest format that it may contain.
//!
//! A release may raise [`Formats::newest`] but never [`Formats::oldest`], so data of format 3 opens in every later
//! release, directly or through a tested migration. Services run only on data of format 8 or later.
//! `docs/internals/compatibility.md` explains how to change a row or a message.
//!
//! Rows, log entries, log write groups, snapshot chunks and datagrams also begin with a version byte of their own, so
//! that misplaced data is reported and never misread. The client protocol has its own number
//! ([`crate::frame::VERSION`]), and the types of each endpoint have a schema hash.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// A format number: one line of the table in the [module documentation](self).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Format(pub u32);

impl Format {
    /// The format of the first release.
    pub const V3: Format = Format(3);
    /// The format of release 0.1.1.
    pub const V4: Format = Format(4);
    /// The format of release 0.1.2.
    pub const V5: Format = Format(5);
    /// The format of release 0.1.3.
    pub const V6: Format = Format(6);
    /// The format of release 0.1.4.
    pub const V7: Format = Format(7);
    /// The format of release 0.2.0. Earlier data is migrated before any service runs.
    pub const V8: Format = Format(8);
}

/// An inclusive range of formats that a binary can read and write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Formats {
    pub oldest: Format,
    pub newest: Format,
}

impl Formats {
    /// The formats of this binary.
    pub const KNOWN: Formats = Formats { oldest: Format(2), newest: Format::V8 };

    /// Returns the range that contains only `format`.
    pub const fn only(format: Format) -> Formats {
        Formats { oldest: format, newest: format }
    }

    /// Returns whether the range contains `format`.
    pub fn has(self, format: Format) -> bool {
        (self.oldest..=self.newest).contains(&format)
    }

    /// Returns the newest format that is in both ranges.
    pub fn common(self, other: Formats) -> Option<Format> {
        let newest = self.newest.min(other.newest);
        (newest >= self.oldest.max(other.oldest)).then_some(newest)
    }

    /// Removes the formats older than `active`, which no node writes any more.
    pub fn since(self, active: Format) -> Formats {
        Formats { oldest: self.oldest.max(active), ..self }
    }

    /// Returns the formats that a node offers to its peers. Nodes from before and after format 8 never work together.
    pub fn for_peers(self) -> Formats {
        if self.has(Format::V8) { self.since(Format::V8) } else { self }
    }

    /// Returns advice for the operator if a binary with these formats cannot work in the `active` format.
    pub fn mismatch_advice(self, active: Format) -> Option<String> {
        let what = match self.has(active) {
            true => return None,
            false if self.newest < active => "it is too old",
            false => "it skips a release",
        };
        Some(format!(
            "{what}: start this node on the same data directory with a program that knows {active} (`commons version` tells what a program knows)"
        ))
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "format {}", self.0)
    }
}

impl fmt::Display for Formats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.oldest == self.newest {
            true => self.newest.fmt(f),
            false => write!(f, "formats {} to {}", self.oldest.0, self.newest.0),
        }
    }
}

/// Parses one format, such as `2`, or a range, such as `2-3`.
impl FromStr for Formats {
    type Err = String;

    fn from_str(text: &str) -> Result<Formats, String> {
        let number = |text: &str| text.parse().map(Format).map_err(|why| format!("{text:?} is not a format: {why}"));
        let (oldest, newest) = text.split_once('-').unwrap_or((text, text));
        let formats = Formats { oldest: number(oldest)?, newest: number(newest)? };
        if formats.oldest > formats.newest { Err(format!("{text}: put the older format first")) } else { Ok(formats) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn formats(text: &str) -> Formats {
        text.parse().unwrap()
    }

    #[test]
    fn only_overlapping_ranges_have_a_format_in_common() {
        for (ours, theirs, common) in [
            ("2-3", "2-3", Some(3)),
            ("2-3", "3-4", Some(3)),
            ("2-3", "1-2", Some(2)),
            ("2-3", "4-5", None),
            ("2-3", "0-1", None),
        ] {
            assert_eq!(formats(ours).common(formats(theirs)), common.map(Format), "{ours} and {theirs}");
            assert_eq!(formats(theirs).common(formats(ours)), common.map(Format), "{theirs} and {ours}");
        }
        assert_eq!(formats("2-3").since(Format(3)), formats("3"));
        assert_eq!(formats("2-3").since(Format(1)), formats("2-3"));
    }

    #[test]
    fn a_format_mismatch_comes_with_advice() {
        assert_eq!(formats("2-3").mismatch_advice(Format(2)), None);
        assert!(formats("2-3").mismatch_advice(Format(4)).unwrap().contains("too old"));
        assert!(formats("2-3").mismatch_advice(Format(1)).unwrap().contains("knows format 1"));
    }

    #[test]
    fn format_ranges_parse_and_print() {
        assert_eq!(formats("7-8").to_string(), "formats 7 to 8");
        assert_eq!(formats("7").to_string(), "format 7");
        for wrong in ["", "-", "3-2", "x", "1-2-3"] {
            wrong.parse::<Formats>().unwrap_err();
        }
    }

    #[test]
    fn every_format_of_the_first_release_stays_supported() {
        assert!(Formats::KNOWN.has(Format(2)) && Formats::KNOWN.has(Format::V3));
        assert_eq!(Formats::KNOWN.common(formats("2-3")), Some(Format::V3));
    }
}
