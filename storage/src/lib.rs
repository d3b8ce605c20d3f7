//! The storage of a node, which consists of two engines.
//!
//! - The write-ahead [`log`] holds the Raft entries of all the node's groups.
//! - The [`state`] engine holds the rows that those entries are applied to. [`replica`] divides it among the replicas.
//!
//! Both live in the node's [`data_dir`], and the log reaches its files through [`disk`]. The engines are separate
//! because an apply must never wait for an fsync: a single engine for both was five times slower.

pub mod data_dir;
pub mod disk;
pub mod log;
pub mod replica;
pub mod state;
