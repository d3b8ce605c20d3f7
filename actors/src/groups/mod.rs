//! Access to the cluster's Raft groups, wherever their replicas are.
//!
//! | module | purpose |
//! |---|---|
//! | [`view`] | what this node knows about nodes, replicas and leaders |
//! | [`search`] | chooses the next node to try for a group |
//! | [`retry`], [`budget`] | decide whether and when a failed attempt is repeated |
//! | [`local`] | runs commands and reads on this node's replicas |
//! | [`gates`] | make commands wait at the end of a regrouping |
//! | [`scatter`] | runs one operation on many groups |
//! | [`lease`] | obtains a worker number from the meta group |

mod budget;
pub(crate) mod gates;
pub(crate) mod lease;
pub(crate) mod local;
pub(crate) mod retry;
pub(crate) mod scatter;
pub(crate) mod search;
pub(crate) mod view;
