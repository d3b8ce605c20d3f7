//! The only code of this crate that reads an error's text, because older nodes send nothing else.

/// The cause of a gap in the archive that means damage. The report that nodes exchange has the cause only as text.
pub(super) const MISSING_FILE: &str = "one of its files, or the backup that it continues, is missing";

pub(super) fn is_missing_file(why: &str) -> bool {
    why == MISSING_FILE
}
