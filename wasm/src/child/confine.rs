//! Restricts a child process, in case a guest escapes from WebAssembly or exploits the compiler.

use rustix::process::{Resource, Rlimit, setrlimit};
use std::path::Path;
use wasmtime::Result;

/// The node's consensus comes first when the cores are busy.
const NICENESS: i32 = 5;

/// Leaves this process no files but those in `readable`. Call it before starting any thread.
pub fn this_process(readable: Option<&Path>) -> Result<()> {
    // None of these is essential, and a container may refuse them.
    let _ = rustix::process::nice(NICENESS);
    let _ = setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) });
    let _ = std::fs::write("/proc/self/oom_score_adj", "1000");
    landlock(readable)
}

/// Landlock also denies TCP, signals to other processes and access to their memory, as far as the kernel supports it.
#[cfg(target_os = "linux")]
fn landlock(readable: Option<&Path>) -> Result<()> {
    use landlock::{ABI, Access, AccessFs, AccessNet, Ruleset, RulesetAttr, RulesetCreatedAttr, Scope};
    let ruleset = Ruleset::default()
        .handle_access(AccessFs::from_all(ABI::V6))?
        .handle_access(AccessNet::from_all(ABI::V6))?
        .scope(Scope::from_all(ABI::V6))?;
    ruleset.create()?.add_rules(landlock::path_beneath_rules(readable, AccessFs::ReadFile))?.restrict_self()?;
    Ok(())
}

#[cfg(not(target_os = "linux"))]
fn landlock(_: Option<&Path>) -> Result<()> {
    Ok(())
}
