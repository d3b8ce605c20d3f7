//! One real node at its doors, its disk and its command line. One binary, since linking takes longer than most tests.

mod accounts;
mod bad_input;
mod conformance;
mod contract;
mod damage;
mod dev;
mod durability;
mod failing_disk;
mod http_pages;
mod http_protocol;
mod http_robustness;
mod idempotency;
mod isolation;
mod large;
mod mcp;
mod npm_clients;
mod observe;
mod outcome;
mod parked;
mod programs;
mod rpc_garbage;
mod sensitive;
mod session;
