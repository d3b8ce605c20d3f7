//! The cluster layer: the Raft groups of a node, the metadata that says which node holds what, and the network between
//! nodes.
//!
//! Data is divided among a fixed number of *groups*. Each group is a Raft group with one *replica* on each of several
//! nodes. The *meta* group holds the cluster's own metadata. An *incarnation* is one run of a node's process.
//!
//! | module | job |
//! |---|---|
//! | [`consensus`] | The Raft state machines of one node, without I/O. |
//! | [`runtime`] | Drives consensus with threads, the log and the state engine. |
//! | [`group`], [`entry`] | The interface that services use to write to a group, and the format of what they write. |
//! | [`meta`], [`topology`], [`placement`] | The cluster's metadata, and the decisions about where replicas and leaders go. |
//! | [`layout`], [`meta::layouts`] | Which groups own the entities, and how a growing cluster moves on to more groups. |
//! | [`meta::eviction`] | The removal of lost nodes, and the rebuilding of groups that lost their quorum. |
//! | [`exclusions`] | The reasons why a node should lead no group at present. |
//! | [`contact`] | Which groups a node can use while it does not hear every other node. |
//! | [`member`] | The background tasks that keep a node in line with the metadata. |
//! | [`transport`], [`gossip`], [`trust`] | Connections between nodes, liveness hints, and the cluster secret. |
//! | `routes` | The choice of the nodes that relay connections around a broken link. |
//! | [`skew`], [`invariants`] | Checks of the clock and of a replica's own state. |

pub mod consensus;
pub mod contact;
pub mod entry;
pub mod exclusions;
pub mod gossip;
pub mod group;
pub mod invariants;
pub mod layout;
pub mod member;
pub mod meta;
pub mod placement;
#[doc(hidden)]
pub mod routes;
pub mod runtime;
pub mod skew;
pub mod topology;
pub mod transport;
pub mod trust;
