//! Keeps `sudo` from leaving files in a data directory that the node's own user cannot open.

use super::args::Secret;
use super::command::Command;
use node_command::failure::Failure;
use node_command::output;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// If root runs a command that writes to another user's data directory, continues as that user.
///
/// It changes only the calling thread and the threads that it starts later, so call it before there are others.
pub fn become_owner(command: &Command) -> Result<(), Failure> {
    let data = match command {
        Command::Repair(repair) => &repair.data,
        Command::Recover(recover) => &recover.data,
        Command::Secret(Secret::Set(node)) => &node.data,
        _ => return Ok(()),
    };
    let Some((user, group)) = other_owner(data) else { return Ok(()) };
    switch_user(user, group)
        .map_err(|why| Failure::Run(format!("cannot become user {user} ({why}); run this command as that user")))?;
    output::remark(&format!("running as user {user}, who owns {}", data.display()));
    Ok(())
}

#[cfg(target_os = "linux")]
fn switch_user(user: u32, group: u32) -> io::Result<()> {
    use rustix::thread::{Gid, Uid, set_thread_groups, set_thread_res_gid, set_thread_res_uid};
    let (uid, gid) = (Uid::from_raw(user), Gid::from_raw(group));
    set_thread_groups(&[])?;
    set_thread_res_gid(gid, gid, gid)?;
    Ok(set_thread_res_uid(uid, uid, uid)?)
}

/// rustix can change the user only on Linux. Elsewhere the command fails before it writes any file as root.
#[cfg(not(target_os = "linux"))]
fn switch_user(_user: u32, _group: u32) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Returns the user and group that own a node's files, if this process runs as root and the files belong to another
/// user.
pub fn other_owner(data: &Path) -> Option<(u32, u32)> {
    // Check the owner of the `identity` file before that of the directory. A node that runs as root may keep its data
    // in a volume that another user owns.
    let owner = data.join("identity").metadata().or_else(|_| data.metadata()).ok()?;
    (rustix::process::geteuid().is_root() && owner.uid() != 0).then(|| (owner.uid(), owner.gid()))
}
