//! The only code of this crate that reads an error's text, because older nodes send nothing else.

use super::JOB_UNKNOWN;

/// Returns whether a node of release 0.1.2 or earlier reports that an attempt may have had an unrepeatable effect.
pub(super) fn is_unknown_effect(why: &str) -> bool {
    why.starts_with(JOB_UNKNOWN.word)
}
