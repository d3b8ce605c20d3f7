//! An exhaustive search of one group's membership (P29, P30).
//!
//! The production planner, controller, reconciler and eviction plan run against a small model of Raft, in which the log
//! holds only changes of the members. The search tries every *disturbance*, such as an operator's command or a death, in
//! every state, and every order of the cluster's own *steps* between them. Its *depth* is the number of disturbances.
//!
//! The meta group is not modelled: meta can always be changed, and reaches each running node that does not lag.

mod disturbances;
mod search;
mod state;
mod steps;
mod tests;
