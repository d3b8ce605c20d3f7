//! `cargo xtask schemathesis` starts a node and runs Schemathesis on its `/openapi.json`. The configuration is in
//! `tests/clients/schemathesis`. Extra arguments are passed to Schemathesis after ours, so they take precedence.

use anyhow::{Context, Result, ensure};
use std::path::Path;
use std::process::{Command, ExitCode};
use tests::{Setup, Verb};
use wire::Kind;

/// The default arguments. A fixed seed and few examples give the same requests on every run, in a few minutes. Pass
/// `--seed` and `--max-examples` to search further.
const DEFAULT_ARGS: [&str; 5] = ["--seed", "1", "--max-examples", "5", "--no-color"];

/// The streams that end by themselves.
const FINITE_STREAMS: [&str; 2] = ["file/Download", "helloworld/Stream"];

/// Returns a pattern that matches the paths of all other streams. They never end, so a client that reads the whole
/// response would hang. They have their own tests.
fn endless_streams_pattern() -> String {
    let mut paths: Vec<String> = Vec::new();
    for service in services::all() {
        let streams = service.endpoints().filter(|it| it.kind == Kind::Stream);
        paths.extend(streams.map(|it| format!("{}/{}", it.service, it.name)));
    }
    paths.retain(|path| !FINITE_STREAMS.contains(&path.as_str()));
    format!("^/v1/({})$", paths.join("|"))
}

#[tokio::main]
async fn main() -> ExitCode {
    match run().await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("schemathesis: {error:#}");
            ExitCode::FAILURE
        }
    }
}

async fn run() -> Result<()> {
    let installed =
        std::env::var_os("SCHEMATHESIS_IN").context("run it as `cargo xtask schemathesis`, which installs it")?;
    let installed = Path::new(&installed);
    // Use the current checkout. Checkouts share the target directory, so another one may have built this binary.
    let folder = std::env::current_dir()?.join("tests/clients/schemathesis");
    let node = Setup::new(Verb::Dev)?.arg("--outbound=off").start().await?;
    let paths = std::env::join_paths([installed, &folder])?;
    let mut command = Command::new("python3");
    // Run Schemathesis in its installation directory, so that the files it creates go there.
    command.current_dir(installed).env("PYTHONPATH", paths).env("PYTHONDONTWRITEBYTECODE", "1");
    command.arg(installed.join("bin/schemathesis")).arg("--config-file").arg(folder.join("schemathesis.toml"));
    command.arg("run").arg(format!("http://{}/openapi.json", node.http())).args(DEFAULT_ARGS);
    command.arg("--exclude-path-regex").arg(endless_streams_pattern());
    command.args(std::env::args().skip(1));
    let ended = tokio::task::spawn_blocking(move || command.status()).await?.context("python3")?;
    node.check_no_panic()?;
    ensure!(ended.success(), "Schemathesis failed; the output above shows each failing request as a curl command");
    Ok(())
}
