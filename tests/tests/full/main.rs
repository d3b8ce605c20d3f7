//! Black-box tests that need the release binary or take long. Only `cargo xtask test --full` runs them.

mod actors;
mod applications;
mod backups;
mod clones;
mod diagnosis;
mod forty_days;
mod memory_pool;
mod package;
mod partial_partitions;
mod replication;
mod restarts;
mod retention;
mod scrub;
mod slow_work;
mod stalled_clients;
mod watchers;
mod workflows;
