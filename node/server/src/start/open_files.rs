//! Raises the process's limit of open files, and computes the state engine's share of it.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Raises the limit as far as the system allows. Shells set 1,024, which is less than one listener's connections.
pub fn raise() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    // `None` is no limit at all.
    if current.is_none() || current == maximum {
        return;
    }
    match setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }) {
        Ok(()) => tracing::debug!(?current, ?maximum, "raised the limit of open files"),
        Err(error) => {
            tracing::warn!(?current, %error, "cannot raise the limit of open files, so connections may be refused")
        }
    }
}

/// How many of them the state engine may keep open: a quarter, up to what some 50 GiB of rows lie in.
pub fn for_engine() -> u64 {
    (getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX) / 4).clamp(256, 8192)
}
