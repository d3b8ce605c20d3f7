//! Black-box tests of one real node: its listeners, its disk and its command line. They share one test binary, because
//! linking takes longer than most tests.

mod accounts;
mod bad_input;
mod conformance;
mod contract;
mod damage;
mod dev;
mod durability;
mod end_users;
mod failing_disk;
mod fields;
mod functions;
mod http_pages;
mod http_protocol;
mod http_replies;
mod http_robustness;
mod https;
mod idempotency;
mod isolation;
mod large;
mod mcp;
mod nginx;
mod npm_clients;
mod observe;
mod operations;
mod outcome;
mod parked;
mod people;
mod pictures;
mod programs;
mod public;
mod records;
mod rpc_garbage;
mod sensitive;
mod session;
mod space;
