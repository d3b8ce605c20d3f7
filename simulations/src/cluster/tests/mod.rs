//! Seeds, the same seed three times, rules left out, and schedules that chance does not find.

mod clocks;
mod counts;
mod determinism;
mod directed;
mod disks;
mod duties;
mod mutants;
mod old_disks;
mod seeds;
mod yields;
