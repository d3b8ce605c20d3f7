//! The preconditions `If-Match` and `If-None-Match` (RFC 9110, section 13). A file's entity tag is its quoted version.

use super::{FileTarget, get, tag};
use crate::accounts::api::FORBIDDEN;
use crate::ingress::IngressState;
use axum::http::{HeaderMap, HeaderName, header};
use service_file::{CHANGED, NOT_FOUND};
use wire::Error;

/// The special values of the service's `if_version` field, which mean "any version" and "the file does not exist".
const ANY_VERSION: i64 = 0;
const ABSENT: i64 = -1;

/// The preconditions of one request, each a list of entity tags or `*`.
pub struct Conditions {
    if_match: Option<Vec<String>>,
    if_none_match: Option<Vec<String>>,
}

impl Conditions {
    pub fn of(headers: &HeaderMap) -> Conditions {
        let list = |name: HeaderName| {
            let lines = headers.get_all(&name).iter().map(|line| line.to_str().unwrap_or_default());
            let tags = lines.flat_map(|line| line.split(',')).map(|tag| tag.trim().to_string());
            headers.contains_key(&name).then(|| tags.collect())
        };
        Conditions { if_match: list(header::IF_MATCH), if_none_match: list(header::IF_NONE_MATCH) }
    }

    /// Evaluates `If-Match`, for which a weak tag never matches.
    pub fn if_match_holds(&self, version: i64) -> bool {
        let matches = |given: &String| version != ABSENT && (given == "*" || *given == tag(version));
        self.if_match.as_ref().is_none_or(|tags| tags.iter().any(matches))
    }

    /// Evaluates `If-None-Match`, for which a weak tag matches like a strong one.
    pub fn if_none_match_holds(&self, version: i64) -> bool {
        let matches = |given: &String| given == "*" || given.trim_start_matches("W/") == tag(version);
        version == ABSENT || !self.if_none_match.iter().flatten().any(matches)
    }

    /// Returns the `if_version` that makes the service enforce the conditions as part of a write.
    pub(super) async fn if_version(&self, ingress: &IngressState, target: &FileTarget) -> Result<i64, Error> {
        match self.as_if_version() {
            Some(version) => Ok(version),
            None => self.check_current(ingress, target).await,
        }
    }

    /// Fails if the conditions are false already, so that the client need not send its body in vain.
    pub(super) async fn check_early(&self, ingress: &IngressState, target: &FileTarget) -> Result<(), Error> {
        if self.as_if_version() == Some(ANY_VERSION) {
            return Ok(());
        }
        match self.check_current(ingress, target).await {
            // A write-only token cannot read the current version in advance. The write itself still enforces the
            // condition.
            Err(error) if error.is(&FORBIDDEN) && self.as_if_version().is_some() => Ok(()),
            checked => checked.map(drop),
        }
    }

    /// Translates the conditions into an `if_version`, where that is possible without reading the file.
    fn as_if_version(&self) -> Option<i64> {
        match (self.if_match.as_deref(), self.if_none_match.as_deref()) {
            (None, None) => Some(ANY_VERSION),
            (None, Some([only])) if only == "*" => Some(ABSENT),
            (Some([only]), None) if only != "*" => {
                let version = only.trim_matches('"').parse().ok();
                // A tag that is not a quoted version is mapped to a version that no file has, so it never matches.
                Some(version.filter(|&version| version > 0 && *only == tag(version)).unwrap_or(i64::MAX))
            }
            _ => None,
        }
    }

    /// Reads the file's current version, and returns it if the conditions hold for it.
    async fn check_current(&self, ingress: &IngressState, target: &FileTarget) -> Result<i64, Error> {
        let version = match get::version(ingress, target).await {
            Err(error) if error.is(&NOT_FOUND) => ABSENT,
            read => read?,
        };
        match self.if_match_holds(version) && self.if_none_match_holds(version) {
            true => Ok(version),
            false => Err(CHANGED.refuse("file changed meanwhile")),
        }
    }
}
