//! What release 0.1.3 concluded from an endpoint's name. A program's own service has no properties, and relies on it.

/// The list is frozen.
const OVERWRITING: &str = "Cancel Configure Copy Deploy Disable Edit Import Index Move Put Rename Replace \
    Reset Rollback Rotate Save Schedule Set Update Upload";

/// Returns whether a write with this name probably replaces or discards something.
pub(super) fn overwrites(name: &str) -> bool {
    OVERWRITING.split(' ').any(|verb| name.starts_with(verb))
}
