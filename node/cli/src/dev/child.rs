//! This module starts, restarts and stops the process of one development node.

use super::backoff::Backoff;
use super::{Node, probe, report};
use node_server::shutdown::Stop;
use std::io;
use std::path::Path;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;
use tokio::process::{Child, ChildStdin, Command};
use tokio::time::{Instant, sleep_until, timeout};

/// A node shuts down gracefully within 15 s. One that has not exited after this time is killed.
const GONE_WITHIN: Duration = Duration::from_secs(16);

enum Ended {
    Died(ExitStatus),
    Stopped,
}

/// Keeps the node running until `stop`.
pub async fn keep(program: &Path, node: &Node, require_token: bool, mut stop: Stop) -> io::Result<()> {
    let (mut backoff, mut first) = (Backoff::default(), true);
    loop {
        let mut child = spawn(program, node, require_token)?;
        // Waiting for a child closes its stdin, unless the handle has been taken out.
        let stdin = child.stdin.take();
        let mut was_ready = false;
        match live(&mut child, node, require_token, &mut stop, &mut first, &mut was_ready).await? {
            Ended::Stopped => return stop_child(child, stdin, node).await,
            Ended::Died(how) => {
                if was_ready {
                    backoff.was_ready();
                }
                let wait = backoff.ended(was_ready);
                report::died(node, how, was_ready, wait);
                tokio::select! {
                    biased;
                    () = stop.wait() => return Ok(()),
                    () = sleep_until(Instant::now() + wait) => {}
                }
            }
        }
    }
}

async fn live(
    child: &mut Child,
    node: &Node,
    require_token: bool,
    stop: &mut Stop,
    first: &mut bool,
    was_ready: &mut bool,
) -> io::Result<Ended> {
    let started = Instant::now();
    loop {
        tokio::select! {
            biased;
            () = stop.wait() => return Ok(Ended::Stopped),
            died = child.wait() => return Ok(Ended::Died(died?)),
            () = probe::until_ready(node.http), if !*was_ready => {
                report::ready(node, started.elapsed(), *first);
                if *first && node.join.is_none() {
                    report::first_calls(node, require_token);
                }
                (*was_ready, *first) = (true, false);
            }
        }
    }
}

fn spawn(program: &Path, node: &Node, require_token: bool) -> io::Result<Child> {
    let mut command = Command::new(program);
    command.arg("start").arg("--dev").arg("--with-parent").arg("--data").arg(&node.data);
    command.arg("--http").arg(node.http.to_string()).arg("--listen").arg(node.listen.to_string());
    command.arg("--outbound").arg(node.outbound.word());
    if require_token {
        command.arg("--require-token");
    }
    if let Some(secret) = &node.secret {
        command.arg("--secret-file").arg(secret);
    }
    if let Some(first) = node.join {
        command.arg("--join").arg(first.to_string());
    }
    // By default a development node logs only problems.
    if std::env::var_os("RUST_LOG").is_none() {
        command.env("RUST_LOG", "warn");
    }
    // Ctrl-C goes to a whole process group. With its own group, the child is stopped gracefully by the parent instead.
    command.stdin(Stdio::piped()).stdout(Stdio::null()).process_group(0).kill_on_drop(true);
    let started = command.spawn();
    started.map_err(|why| io::Error::new(why.kind(), format!("cannot start {}: {why}", program.display())))
}

/// Stops the child by closing its stdin, and kills it if it does not exit in time.
async fn stop_child(mut child: Child, stdin: Option<ChildStdin>, node: &Node) -> io::Result<()> {
    drop(stdin);
    if timeout(GONE_WITHIN, child.wait()).await.is_err() {
        report::hangs(node);
        child.kill().await?;
    }
    Ok(())
}
