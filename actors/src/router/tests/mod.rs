//! The router over a real node of one: threads, log on a memory disk, memory engine, ractor.

mod batching;
mod cluster;
mod failing;
mod fixture;
mod forwarding;
mod gathering;
mod kinds;
mod live;
mod messaging;
mod minority;
mod outcome;
mod parked;
mod services;
mod tables;
mod timers;
