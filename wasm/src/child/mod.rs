//! The code of the child processes. Nothing here runs in the node.

mod call;
mod command;
pub mod compiler;
mod component;
mod component_tape;
mod grant;
mod held;
mod link;
mod page_map;
mod scheduler;
mod script;
mod simulated;
mod tape;
mod task;
mod upload;
mod wasi;
pub mod worker;

use wasmtime::{Config, Engine, Result};

/// The native stack that a guest may use. QuickJS reaches its own limit first, and then throws a `RangeError`.
const GUEST_STACK_BYTES: usize = 6 << 20;
/// The stack of a thread or fiber that runs a guest and its host calls.
const STACK_BYTES: usize = 8 << 20;

/// Returns wasmtime with the configuration that the compiler and the worker share.
fn engine() -> Result<Engine> {
    let mut config = Config::new();
    config.epoch_interruption(true).max_wasm_stack(GUEST_STACK_BYTES).async_stack_size(STACK_BYTES);
    config.native_unwind_info(false).generate_address_map(false);
    Engine::new(&config)
}
