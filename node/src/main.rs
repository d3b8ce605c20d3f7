//! The `commons` binary. All of its code is in the library, so that a user's own binary can use the same entry point.

use node_server::manual::{self, Page};
use std::ffi::{c_int, c_long};
use std::process::ExitCode;

/// This allocator suits memory that is freed on another thread: a listener's thread allocates a command's bytes, and
/// the thread that applies the log frees them.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The pages of `docs/`, which `build.rs` lists. They are embedded here, so that editing one recompiles no large crate.
static MANUAL: &[Page] = include!(concat!(env!("OUT_DIR"), "/manual.rs"));

/// Makes mimalloc give freed memory back to the system at once, instead of after a second or more.
#[allow(unsafe_code)]
fn stop_keeping_freed_memory() {
    /// `mi_option_purge_delay` in `mimalloc.h`, which the crate does not export.
    const PURGE_DELAY: c_int = 15;
    unsafe extern "C" {
        fn mi_option_set(option: c_int, value: c_long);
    }
    // SAFETY: The declaration matches `mimalloc.h`. The call stores one number, which the allocator reads at each purge.
    unsafe { mi_option_set(PURGE_DELAY, 0) }
}

fn main() -> ExitCode {
    node_server::start::allocator::register(stop_keeping_freed_memory);
    manual::register(MANUAL);
    node::cli::main()
}
