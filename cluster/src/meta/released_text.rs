//! The only code of this crate that reads an error's text, because older nodes send nothing else.

use super::desired_state;
use wire::ids::NodeId;

/// Returns whether a refusal tells `node` of its removal, as nodes do before format 6.
pub(super) fn is_removal(why: &str, node: NodeId) -> bool {
    why == desired_state::removed(node)
}
