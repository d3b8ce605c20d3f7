//! A node that is drained or being removed is not assigned the leadership of any group.

use cluster::meta::Meta;
use cluster::meta::request::Directives;

/// Checks a directive of the placement controller.
pub fn who_may_lead(meta: &Meta, directives: &Directives) -> Result<(), String> {
    for (group, to) in &directives.hand_over {
        let node = meta.topology.node_of(*group, *to);
        if let Some((node, state)) = node.and_then(|node| Some((node, meta.duties.get(&node)?))) {
            return Err(format!("the leadership of {group} is assigned to {node}, whose desired state is {state:?}"));
        }
    }
    Ok(())
}
