//! Limits the first stage of `cargo xtask dev`, a binary with only the core services, to what it can do correctly.
//!
//! It must never open data that the whole binary has used, because it would ignore the other services' rows. So it marks
//! the directory that it creates, opens no other, and the first node of the whole binary removes the mark.

use crate::command::Command;
use crate::project::Verb;
use actors::unbuilt;
use node_command::failure::Failure;
use std::path::Path;
use std::{fs, io};

/// The file beside the nodes' directories. `cargo xtask dev` looks for it too.
const MARK: &str = "first-stage-only";

/// Fails if this binary may not run the command.
pub fn admit(command: &Command) -> Result<(), Failure> {
    if !unbuilt::is_first_stage() {
        return match command {
            Command::Start(start) => remove_mark(&start.data.join("..").join(MARK)),
            _ => Ok(()),
        };
    }
    let is_allowed = match command {
        Command::Dev(dev) => mark_if_empty(&dev.data).map_err(|why| unwritable(&dev.data, why))?,
        Command::Start(start) => start.with_parent && start.data.with_file_name(MARK).exists(),
        // These need the script engine.
        Command::Test(_) | Command::Function(_) | Command::Actor(_) | Command::Workflow(_) => false,
        // These would leave out the other services.
        Command::Client(_) | Command::Data(_) | Command::Project(Verb::Pull(_)) => false,
        Command::Export(_) | Command::Import(_) | Command::Backup(_) | Command::Restore(_) => false,
        Command::Repair(_) | Command::Recover(_) | Command::Failed(_) => false,
        _ => true,
    };
    if is_allowed { Ok(()) } else { Err(Failure::Run(unbuilt::message("this command needs the whole binary, which"))) }
}

/// Returns whether the directory has the mark afterwards.
fn mark_if_empty(data: &Path) -> io::Result<bool> {
    fs::create_dir_all(data)?;
    if fs::read_dir(data)?.next().is_none() {
        fs::write(data.join(MARK), "")?;
    }
    Ok(data.join(MARK).exists())
}

fn remove_mark(mark: &Path) -> Result<(), Failure> {
    match fs::remove_file(mark) {
        Err(why) if mark.exists() => Err(unwritable(mark, why)),
        _ => Ok(()),
    }
}

fn unwritable(path: &Path, why: io::Error) -> Failure {
    Failure::Run(format!("cannot write {}: {why}", path.display()))
}
