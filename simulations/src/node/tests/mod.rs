//! Tests of the node world: random seeds, scripted scenarios named after their protocol rules, and mutants.

mod determinism;
mod mutants;
mod p13_p15_p18;
mod p1_views;
mod p2_panics;
mod p3_replies;
mod p5_once;
mod scenario;
mod seeds;
mod transfer_cost;
