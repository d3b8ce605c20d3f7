//! A node that is drained or being removed is not assigned the leadership of any group.

use cluster::meta::Meta;
use cluster::meta::request::Directives;

/// Checks a directive of the placement controller.
pub fn who_may_lead(meta: &Meta, orders: &Directives) -> Result<(), String> {
    for (group, to) in &orders.hand_over {
        let node = meta.topology.node_of(*group, *to);
        if let Some((node, duty)) = node.and_then(|node| Some((node, meta.duties.get(&node)?))) {
            return Err(format!("the leadership of {group} is assigned to {node}, whose desired state is {duty:?}"));
        }
    }
    Ok(())
}
