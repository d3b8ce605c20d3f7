//! Tests packages against a real node.

mod adding;
mod as_user;
mod calls;
mod contract;
mod handlers;
mod isolation;
mod journals;
mod own;
mod probe;
mod pushing;
mod secrets;
mod shipped;
pub(crate) mod simulated;
mod stripe;
mod switching;
mod tenancy;
mod upgrades;
mod values;
mod workers;

use crate::projects::{Project, assert_has, node};
use anyhow::Result;
use tests::Node;

/// Makes an account and an empty project of this name. Its token may install packages.
async fn host(node: &Node, name: &str) -> Result<Project> {
    let mut host = Project::new(node, name).await?;
    host.http = node.caller().new_token(name, &["*", "account", "package"]).await?;
    host.write("commons.toml", "name = 'host'\n")?;
    Ok(host)
}

/// Writes the files of a package beside the project, and adds it as `name`. Earlier files of that package stay.
fn add(host: &Project, name: &str, files: &[(&str, &str)], grants: &[&str]) -> Result<()> {
    let package = host.with_folder(&format!("package-{name}"));
    files.iter().try_for_each(|(path, text)| package.write(path, text))?;
    let grants: String = grants.iter().map(|grant| format!(" --grant {grant}")).collect();
    host.done(&format!("add {} --as {name}{grants}", package.folder.display())).map(drop)
}

/// Adds a package and pushes the project.
fn install(host: &Project, name: &str, files: &[(&str, &str)], grants: &[&str]) -> Result<()> {
    add(host, name, files, grants)?;
    host.done("push").map(drop)
}
