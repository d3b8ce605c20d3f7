//! The planner's decisions, as tables. No node runs: an account is the services in memory, or a snapshot made by hand.

mod entries;
mod installations;
mod migrations;
mod stages;
