//! Runs the client's example program and the `chaos` program.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::time::Duration;
use tests::{Setup, Verb, binary, is_alive, place, wait};

#[tokio::test]
async fn the_clients_example_runs_against_a_node() -> Result<()> {
    let node = Setup::new(Verb::Dev)?.start().await?;
    let output = Command::new(binary::example("wallet")?)
        .env("COMMONS_NODE", node.listen().to_string())
        .env_remove("COMMONS_TOKEN")
        .output()?;
    let (out, err) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    ensure!(output.status.success(), "{out}{err}");
    ensure!(out.contains("balance 5") && out.contains("not enough for the rent"), "{out}");
    Ok(())
}

fn chaos(args: &[&str]) -> Result<(Option<i32>, String)> {
    let output =
        Command::new(env!("CARGO_BIN_EXE_chaos")).env("COMMONS_BIN", binary::commons()?).args(args).output()?;
    Ok((output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned()))
}

#[test]
fn chaos_finds_no_violation_on_a_correct_node() -> Result<()> {
    let (code, out) = chaos(&["--nodes", "1", "--rounds", "3", "--seed", "11"])?;
    ensure!(code == Some(0) && out.contains("3 rounds, seed 11") && out.contains("no violation"), "{out}");
    Ok(())
}

/// Checks the harness itself. If it could not detect lost writes in a data directory, its passing runs would prove
/// nothing.
#[test]
fn chaos_detects_lost_writes() -> Result<()> {
    let (code, out) = chaos(&["--nodes", "1", "--rounds", "5", "--seed", "12", "--sabotage"])?;
    ensure!(code == Some(1), "{out}");
    let line = out.lines().find(|line| line.starts_with("VIOLATION")).context(out.clone())?;
    // Which check notices the loss first depends on the calls that were under way.
    let signs_of_loss = ["is gone", "asked again under its id", "had been reached", "but an increment returned"];
    ensure!(signs_of_loss.iter().any(|sign| line.contains(sign)), "{line}");
    let kept = line.split("the node's folder: ").nth(1).and_then(|rest| rest.split(':').next()).context("no path")?;
    ensure!(place::contents(std::path::Path::new(kept))?.len() > 5, "{kept} lacks the node's files");
    std::fs::remove_dir_all(kept)?;
    Ok(())
}

#[test]
fn chaos_rejects_invalid_arguments() -> Result<()> {
    for args in [&["--nodes", "10"][..], &["--rounds", "many"], &["--nodes"], &["--what", "1"]] {
        ensure!(chaos(args)?.0 == Some(2), "{args:?}");
    }
    Ok(())
}

/// The processes that a test starts must end with it, even if it is killed, so that none is left on a developer's
/// machine.
#[tokio::test]
async fn a_harness_that_is_killed_leaves_no_process() -> Result<()> {
    let mut chaos = Command::new(env!("CARGO_BIN_EXE_chaos"));
    chaos.env("COMMONS_BIN", binary::commons()?).args(["--rounds", "1000", "--seed", "13"]).stdout(Stdio::piped());
    let mut chaos = chaos.spawn()?;
    let mut first = String::new();
    BufReader::new(chaos.stdout.take().context("chaos has no stdout pipe")?).read_line(&mut first)?;
    let children = std::fs::read_to_string(format!("/proc/{0}/task/{0}/children", chaos.id()))?;
    chaos.kill()?;
    chaos.wait()?;
    ensure!(first.starts_with("round"), "{first}");
    let children: Vec<u32> = children.split_whitespace().filter_map(|pid| pid.parse().ok()).collect();
    wait::until("all children of the killed harness to exit", Duration::from_secs(10), || async {
        Ok(children.iter().all(|pid| !is_alive(*pid)).then_some(()))
    })
    .await
}

#[tokio::test]
async fn a_third_party_service_runs_in_its_own_binary() -> Result<()> {
    let node = Setup::new(Verb::Start)?.program(Some(binary::program("poll")?)).start().await?;
    let http = node.caller();
    http.call("/v1/poll/Create", &json!({"id": "lunch", "question": "What?", "choices": ["soup", "rice"]}))
        .await?
        .done()?;
    let mut live = http.follow("/v1/poll/Watch", &json!({"id": "lunch"})).await?;
    assert_eq!(live.next().await?.context("no initial count")?["votes"], json!({"rice": "0", "soup": "0"}));
    // Vote with the standard `commons` binary, which learns about the service from the node.
    let voted = tests::cli::call(&node, "poll Vote --id lunch --voter ada --choice soup".split(' '))?;
    ensure!(voted.code == Some(0), "{voted:?}");
    assert_eq!(live.next().await?.context("no update")?["votes"], json!({"rice": "0", "soup": "1"}));
    http.call("/v1/wallet/Balance", &json!({})).await?.done()?;
    node.check_no_panic()
}
