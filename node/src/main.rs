//! The `commons` binary. All of its code is in the library, so that a user's own binary can use the same entry point.

use std::process::ExitCode;

/// This allocator suits memory that is freed on another thread: a listener's thread allocates a command's bytes, and
/// the thread that applies the log frees them. See `benchmarks/README.md`.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    node::cli::main()
}
