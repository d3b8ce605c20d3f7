//! Starts and restricts the child processes that run users' functions and SQL, in case their input exploits the engine.

use rustix::process::{Resource, Rlimit, setrlimit};
use std::io::Result;
use std::path::Path;

/// Child processes run at a lower priority, so that the node's consensus work comes first when the cores are busy.
const NICENESS: i32 = 5;

/// Returns a command that runs this program as a child, which learns nothing of the node from its environment.
pub fn child(role: &str) -> Result<tokio::process::Command> {
    // On Linux this is the running program even after an upgrade has replaced its file.
    let program = if cfg!(target_os = "linux") { "/proc/self/exe".into() } else { std::env::current_exe()? };
    let mut command = tokio::process::Command::new(program);
    command.arg0("commons").arg(role).env_clear().current_dir("/").kill_on_drop(true);
    // Ctrl-C must reach only the node, which lets the calls in flight finish.
    command.process_group(0);
    command.envs(std::env::var_os("LD_LIBRARY_PATH").map(|path| ("LD_LIBRARY_PATH", path)));
    command.stdin(std::process::Stdio::piped()).stdout(std::process::Stdio::piped());
    Ok(command)
}

/// Denies this process access to all files except those in `readable`. Call it before starting any thread.
pub fn this_process(readable: Option<&Path>) -> Result<()> {
    // None of these is essential, and a container may refuse them.
    let _ = rustix::process::nice(NICENESS);
    let _ = setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) });
    let _ = std::fs::write("/proc/self/oom_score_adj", "1000");
    landlock(readable).map(drop)
}

/// Landlock also denies TCP, signals to other processes and access to their memory, as far as the kernel supports it.
/// Returns whether the kernel has Landlock at all.
#[cfg(target_os = "linux")]
pub fn landlock(readable: Option<&Path>) -> Result<bool> {
    use landlock::{ABI, Access, AccessFs, AccessNet, Ruleset, RulesetAttr, RulesetCreatedAttr, Scope};
    let restrict = || {
        let ruleset = Ruleset::default()
            .handle_access(AccessFs::from_all(ABI::V6))?
            .handle_access(AccessNet::from_all(ABI::V6))?
            .scope(Scope::from_all(ABI::V6))?;
        let rules = landlock::path_beneath_rules(readable, AccessFs::ReadFile);
        ruleset.create()?.add_rules(rules)?.restrict_self()
    };
    Ok(restrict().map_err(std::io::Error::other)?.ruleset != landlock::RulesetStatus::NotEnforced)
}

/// Only Linux has Landlock.
#[cfg(not(target_os = "linux"))]
pub fn landlock(_: Option<&Path>) -> Result<bool> {
    Ok(false)
}
