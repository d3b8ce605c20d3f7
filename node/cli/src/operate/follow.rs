//! This module waits for a drain or a removal to finish. It shows a progress bar on a terminal and prints an occasional
//! line elsewhere. If progress stalls, it prints what the cluster is waiting for.

use client::Client;
use indicatif::{ProgressBar, ProgressStyle};
use node_command::failure::Failure;
use node_command::output;
use node_server::admin::api::{DutyResponse, MovesRequest, MovesResponse, NodesRequest};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use tokio::time::MissedTickBehavior;

const POLL_EVERY: Duration = Duration::from_millis(300);
/// How often a progress line is printed if stderr is not a terminal.
const PRINT_EVERY: Duration = Duration::from_secs(5);
/// After this long without progress, the cause is printed.
const STALLED_AFTER: Duration = Duration::from_secs(30);

/// Formats a percentage as a bar of ten cells, for a table or a log, where indicatif cannot draw.
pub fn bar(percent: i64) -> String {
    let full = usize::try_from(percent.clamp(0, 100) / 10).unwrap_or_default();
    format!("[{}{}] {percent:>3} %", "#".repeat(full), "-".repeat(10 - full))
}

/// Polls until the node is drained or removed. If the command is interrupted, the cluster continues without it.
pub async fn until_done(client: &Client, begun: DutyResponse) -> Result<DutyResponse, Failure> {
    let style = ProgressStyle::with_template("{prefix} [{bar:10}] {pos:>3} % {msg}").expect("the template is valid");
    // The bar is hidden if stderr is not a terminal, and clears its line when it is dropped.
    let progress = ProgressBar::new(100).with_style(style.progress_chars("#-"));
    let (most, mut left) = (begun.replicas.max(1), begun.replicas);
    let (mut said, mut moved) = (Instant::now(), Instant::now());
    let mut looks = tokio::time::interval(POLL_EVERY);
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut told = begun;
    while !matches!(told.state.as_str(), "drained" | "removed") {
        looks.tick().await;
        told = current_state(client, &told).await?;
        if told.replicas != left {
            (left, moved) = (told.replicas, Instant::now());
        }
        let percent = 100 - i64::try_from(told.replicas * 100 / most).unwrap_or_default().min(100);
        let (state, rest) = (format!("n{} is {}:", told.node, told.state), format!("{} replicas left", told.replicas));
        if progress.is_hidden() && said.elapsed() >= PRINT_EVERY {
            said = Instant::now();
            output::remark(&format!("{state} {} {rest}", bar(percent)));
        }
        progress.set_prefix(state);
        progress.set_position(percent.unsigned_abs());
        progress.set_message(rest);
        if moved.elapsed() >= STALLED_AFTER {
            moved = Instant::now();
            let waits = waits_for(client).await?;
            let cause = match waits.is_empty() {
                true => "run `commons doctor` to look for the cause".into(),
                false => format!("waiting for {waits}"),
            };
            progress.suspend(|| output::remark(&format!("no progress for {} s; {cause}", STALLED_AFTER.as_secs())));
        }
    }
    Ok(told)
}

/// Returns the node's current state.
async fn current_state(client: &Client, before: &DutyResponse) -> Result<DutyResponse, Failure> {
    let nodes = client.call(NodesRequest {}).await?.nodes;
    let Some(shown) = nodes.into_iter().find(|shown| shown.node == before.node) else {
        return Ok(DutyResponse { node: before.node, state: "removed".into(), replicas: 0 });
    };
    let replicas = shown.replicas + shown.leaving;
    // A dead node can be drained too, because the other nodes do the work.
    let state = match shown.state.as_str() {
        "dead" | "unreachable" if before.state == "draining" && replicas == 0 => "drained".into(),
        "dead" | "unreachable" => before.state.clone(),
        "working" => return Err(Failure::Run(format!("the drain of n{} was cancelled by an undrain", before.node))),
        other => other.to_string(),
    };
    Ok(DutyResponse { node: before.node, state, replicas })
}

async fn waits_for(client: &Client) -> Result<String, Failure> {
    let MovesResponse { moves } = client.call(MovesRequest {}).await?;
    let all: BTreeSet<String> = moves.into_iter().map(|one| one.waits_for).filter(|waits| !waits.is_empty()).collect();
    Ok(all.into_iter().collect::<Vec<_>>().join("; "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_progress_bar_has_the_same_width_at_every_percentage() {
        assert_eq!(
            (bar(0).as_str(), bar(43).as_str(), bar(100).as_str()),
            ("[----------]   0 %", "[####------]  43 %", "[##########] 100 %")
        );
    }
}
