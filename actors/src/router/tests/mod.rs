//! The router over a real node of one: threads, log on a memory disk, memory engine, ractor.

mod batching;
mod cluster;
mod effects;
mod failing;
mod forwarding;
mod gathering;
mod kinds;
mod later;
mod live;
mod minority;
mod outcome;
mod parked;
mod rig;
mod services;
mod sys;
