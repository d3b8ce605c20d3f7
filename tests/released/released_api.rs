//! Uses every public Rust item of every release. Clippy compiles this program, and it is never run.

#[path = "ac7b04c/rust_api.rs"]
mod ac7b04c;
#[path = "c7dd7f7/rust_api.rs"]
mod c7dd7f7;
#[path = "cedd9a7/rust_api.rs"]
mod cedd9a7;
#[path = "db3261c/rust_api.rs"]
mod db3261c;
