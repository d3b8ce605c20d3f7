//! The `commons` binary: everything is in the library, so that a user's own binary starts from the same place.

use std::process::ExitCode;

/// This allocator suits memory that is freed on another thread: a listener's thread allocates a command's bytes, and
/// the applier frees them. See `benchmarks/README.md`.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    node::cli::main()
}
