//! A drain followed to its end: a bar on a terminal, a line now and then elsewhere, and what it waits for.

use crate::failure::Failure;
use crate::output;
use client::Client;
use node_server::admin::api::{DutyResponse, MovesRequest, MovesResponse, NodesRequest};
use std::collections::BTreeSet;
use std::io::{IsTerminal, Write};
use std::time::{Duration, Instant};
use tokio::time::MissedTickBehavior;

const LOOK: Duration = Duration::from_millis(300);
/// A line so often, without a terminal.
const SAY: Duration = Duration::from_secs(5);
/// Nothing moved for so long: what is in the way?
const STILL: Duration = Duration::from_secs(30);

/// Ten boxes.
pub fn bar(percent: i64) -> String {
    let full = usize::try_from(percent.clamp(0, 100) / 10).unwrap_or_default();
    format!("[{}{}] {percent:>3} %", "#".repeat(full), "-".repeat(10 - full))
}

/// Looks until the node holds nothing (drained) or is gone (removed). Ended from outside, the cluster goes on by itself.
pub async fn until_done(client: &Client, begun: DutyResponse) -> Result<DutyResponse, Failure> {
    let terminal = std::io::stderr().is_terminal();
    let (most, mut left) = (begun.replicas.max(1), begun.replicas);
    let (mut said, mut moved) = (Instant::now(), Instant::now());
    let mut looks = tokio::time::interval(LOOK);
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut told = begun;
    while !matches!(told.state.as_str(), "drained" | "removed") {
        looks.tick().await;
        told = stand(client, &told).await?;
        if told.replicas != left {
            (left, moved) = (told.replicas, Instant::now());
        }
        let percent = 100 - i64::try_from(told.replicas * 100 / most).unwrap_or_default().min(100);
        let line = format!("n{} is {}: {} {} replicas left", told.node, told.state, bar(percent), told.replicas);
        if terminal {
            let _ = write!(std::io::stderr(), "\r\x1b[K{line}");
        } else if said.elapsed() >= SAY {
            said = Instant::now();
            output::remark(&line);
        }
        if moved.elapsed() >= STILL {
            moved = Instant::now();
            let waits = waits_for(client).await?;
            let waits = if waits.is_empty() { "nothing it could name: commons doctor".into() } else { waits };
            let end = if terminal { "\n" } else { "" };
            output::remark(&format!("{end}no progress for {} s; it waits for {waits}", STILL.as_secs()));
        }
    }
    if terminal {
        let _ = write!(std::io::stderr(), "\r\x1b[K");
    }
    Ok(told)
}

/// How the node stands now.
async fn stand(client: &Client, before: &DutyResponse) -> Result<DutyResponse, Failure> {
    let nodes = client.call(NodesRequest {}).await?.nodes;
    let Some(shown) = nodes.into_iter().find(|shown| shown.node == before.node) else {
        return Ok(DutyResponse { node: before.node, state: "removed".into(), replicas: 0 });
    };
    let replicas = shown.replicas + shown.leaving;
    // A dead node is drained like any other: by the rest.
    let state = match shown.state.as_str() {
        "dead" if before.state == "draining" && replicas == 0 => "drained".into(),
        "dead" => before.state.clone(),
        "working" => return Err(Failure::Run(format!("somebody undrained n{} meanwhile", before.node))),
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
    fn a_bar_is_as_wide_whatever_it_shows() {
        assert_eq!(
            (bar(0).as_str(), bar(43).as_str(), bar(100).as_str()),
            ("[----------]   0 %", "[####------]  43 %", "[##########] 100 %")
        );
    }
}
