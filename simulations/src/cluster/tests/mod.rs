//! Tests of the cluster world: random seeds, determinism, mutants, and scripted scenarios that random faults do not
//! reach.

mod archive;
mod backups;
mod clock_lead;
mod clock_steps;
mod clocks;
#[cfg(feature = "long-tests")]
mod counts;
mod deaths;
mod determinism;
mod differences;
mod directed;
mod disks;
mod duties;
mod failover;
#[cfg(feature = "long-tests")]
mod lost_messages;
mod lost_money;
mod lost_nodes;
mod migration;
mod mutants;
mod old_disks;
mod partial_partitions;
mod planned_moves;
mod regrouping;
mod replacement;
mod replication;
mod seeds;
mod two_sides;
mod worker_cost;
mod yields;
