//! Tests of the router on a real single node, with threads and actors, and with the log and the rows in memory.

mod batching;
mod cluster;
mod context;
mod failing;
mod fixture;
mod formats;
mod forwarding;
mod gathering;
mod immutable;
mod kinds;
mod live;
mod messaging;
mod migration;
mod minority;
mod outcome;
mod parked;
mod scans;
mod services;
mod tables;
mod timers;
mod turns;
