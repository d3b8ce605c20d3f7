//! Restricts a child process, in case a guest escapes from WebAssembly or exploits the compiler.

use rustix::process::{Resource, Rlimit, setrlimit};
use std::path::Path;
use wasmtime::Result;

/// Child processes run at a lower priority, so that the node's consensus work comes first when the cores are busy.
const NICENESS: i32 = 5;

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
fn landlock(readable: Option<&Path>) -> Result<bool> {
    use landlock::{ABI, Access, AccessFs, AccessNet, Ruleset, RulesetAttr, RulesetCreatedAttr, Scope};
    let ruleset = Ruleset::default()
        .handle_access(AccessFs::from_all(ABI::V6))?
        .handle_access(AccessNet::from_all(ABI::V6))?
        .scope(Scope::from_all(ABI::V6))?;
    let rules = landlock::path_beneath_rules(readable, AccessFs::ReadFile);
    Ok(ruleset.create()?.add_rules(rules)?.restrict_self()?.ruleset != landlock::RulesetStatus::NotEnforced)
}

#[cfg(not(target_os = "linux"))]
fn landlock(_: Option<&Path>) -> Result<bool> {
    Ok(false)
}

#[cfg(test)]
mod tests {
    use std::fs;

    #[test]
    fn a_confined_thread_can_only_read_the_cache() {
        let data = tempfile::tempdir().unwrap();
        let (cache, secret) = (data.path().join("cache"), data.path().join("secret"));
        fs::create_dir(&cache).unwrap();
        fs::write(cache.join("code"), "code").unwrap();
        fs::write(&secret, "secret").unwrap();
        // Landlock restricts the thread that asks for it, so the other tests are not affected.
        let confined = std::thread::spawn(move || {
            let is_enforced = super::landlock(Some(&cache)).unwrap();
            assert_eq!(fs::read(cache.join("code")).unwrap(), b"code");
            assert_eq!(fs::read(secret).is_err(), is_enforced);
            assert_eq!(fs::write(cache.join("code"), "other").is_err(), is_enforced);
        });
        confined.join().unwrap();
    }
}
