//! Runs the `build` commands of a project's apps before a push reads their folders.

use super::Result;
use super::adapters::TOOLS;
use node_command::failure::Failure;
use node_command::output;
use node_push::model::file::File;
use node_push::model::kind::Kind;
use node_push::model::project::Project;
use std::path::Path;
use std::process::{Command, ExitStatus, Stdio};
use std::{env, io};

#[derive(Clone, Copy, PartialEq)]
pub enum Apps {
    All,
    /// Only those whose folder does not exist. Under `--watch`, the files that a build writes would start the next one.
    Missing,
}

pub fn run(file: &File, wanted: Apps) -> Result<()> {
    // The push reports the mistakes, so nothing is built for a file that has some.
    let project = Project::outline(&TOOLS, file);
    for app in project.of_kind(Kind::App).filter(|_| project.mistakes.is_empty()) {
        let code = app.spec.code();
        let (Some(command), Some(folder)) = (code.build.typed(), code.folder.typed()) else { continue };
        if wanted == Apps::Missing && file.folder.join(folder).exists() {
            continue;
        }
        output::remark(&format!("building apps.{}: {command}", app.name[0]));
        let why = match shell(command, &Path::new(".").join(&file.folder)) {
            Ok(status) if status.success() => continue,
            Ok(status) => status.to_string(),
            Err(why) => why.to_string(),
        };
        let why = format!("build: the command failed ({why}), so nothing was changed");
        return Err(Failure::Run(file.mistake(&app.path, &why)));
    }
    Ok(())
}

/// The command finds this binary on its path, and does not inherit the token. Its output goes to standard error, because
/// standard output may be JSON.
fn shell(command: &str, folder: &Path) -> io::Result<ExitStatus> {
    let mut path: Vec<_> = env::split_paths(&env::var_os("PATH").unwrap_or_default()).collect();
    path.extend(env::current_exe()?.parent().map(Path::to_path_buf));
    let mut shell = Command::new("sh");
    shell.args(["-c", command]).current_dir(folder).env("PATH", env::join_paths(path).map_err(io::Error::other)?);
    shell.env_remove("COMMONS_TOKEN").env_remove("COMMONS_TOKEN_FILE");
    shell.stdin(Stdio::null()).stdout(io::stderr()).status()
}
