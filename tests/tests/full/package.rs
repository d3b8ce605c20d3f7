//! Tests the packages that `cargo xtask dist` builds, as a user who installs them without compiling would use them.

use anyhow::{Result, ensure};
use std::process::Command;
use tests::cli::CommandOutput;
use tests::{Setup, Verb, binary};

fn run(command: &mut Command) -> Result<String> {
    let output = CommandOutput::from(command.output()?);
    ensure!(
        output.code == Some(0),
        "{:?} ended with {:?}:\n{}{}",
        command.get_program(),
        output.code,
        output.out,
        output.err
    );
    Ok(output.out)
}

#[test]
fn the_package_installs_serves_upgrades_and_leaves_only_the_data() -> Result<()> {
    // On a machine that already has a node installed, the test would start a duplicate of it.
    let can_install = binary::is_root() && binary::on_path("dpkg") && !std::fs::exists("/var/lib/commons")?;
    ensure!(can_install, "this test needs root on a Debian where Commons is not installed");
    let setup = Setup::new(Verb::Start)?;
    for revision in ["1", "2"] {
        let mut dist = Command::new(binary::program("xtask")?);
        dist.args(["dist", "--uncompressed", "--revision", revision, "--binary"]).arg(binary::commons()?);
        run(dist.arg("--out").arg(setup.folder()))?;
    }
    let unpack = "sha256sum --check SHA256SUMS && tar xf *.tar && cd commons-*/ && ./commons version \
                  && test -f Dockerfile && grep -q GeoNames NOTICE && grep -q 'Tokio Contributors' NOTICE";
    run(Command::new("sh").args(["-c", unpack]).current_dir(setup.folder()))?;
    // Run the installation in its own namespaces, so that its mounts and processes are removed when it ends.
    let mut isolated = Command::new("timeout");
    isolated.args([
        "--signal=KILL",
        "300",
        "unshare",
        "--mount",
        "--pid",
        "--kill-child",
        "bash",
        "-c",
        include_str!("package.sh"),
    ]);
    isolated.env("HTTP", setup.http().to_string()).env("COMMONS_NODE", setup.listen().to_string());
    run(isolated.env_remove("COMMONS_TOKEN").env("COMMONS_TEST_LOOPBACK_ONLY", "1").current_dir(setup.folder()))
        .map(drop)
}
