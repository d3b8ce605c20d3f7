//! Recovery from damaged disks and lost nodes.
//!
//! | situation | module | who decides |
//! |---|---|---|
//! | One node's engines are damaged, and other nodes hold the same data. | `damage` | the node, at its next start |
//! | One node stays down. | `settings::replacement` | the meta leader, after a delay |
//! | The log of a single-node cluster is damaged. | [`repair`] | the operator: `commons repair` |
//! | A minority of the nodes is gone, and took the quorum of some groups. | [`crate::admin::force_remove`] | the operator: `commons remove --force` |
//! | A majority of the nodes is gone for good. | [`lost_quorum`] | the operator: `commons recover --lost-quorum` |
//!
//! The last three can lose acknowledged writes, which is why they never run by themselves. [`remedy`] tells the
//! operator which procedure applies to damaged or lost files.

pub(crate) mod damage;
pub mod lost_quorum;
pub mod regroup;
pub mod remedy;
pub mod repair;
pub mod restore;
pub mod survey;
