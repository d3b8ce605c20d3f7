//! `_.Logs`, which returns the most recent log lines of all nodes, merged by time.

use super::api::{LogLine, LogsRequest, LogsResponse};
use super::{Observer, Question, page};
use actors::env::{Env, SystemEnv};
use actors::ring::Ring;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use tracing::field::{Field, Visit};
use tracing_subscriber::layer::{Context, Layer};
use wire::error::reasons;
use wire::ids::NodeId;
use wire::{Error, Rfc3339};

/// The log levels, from the least severe to the most severe.
pub const LEVELS: [&str; 5] = ["trace", "debug", "info", "warn", "error"];
const LINES_KEPT: usize = 2000;
/// The most characters that are kept of a message or a field. The full text goes to stderr.
const CHARS_MAX: usize = 1000;

/// A logging layer that keeps the most recent lines in memory. Clones share the same lines.
#[derive(Clone)]
pub struct Logs(Arc<Ring<LogLine>>);

/// For each node, the time of the last line that a reader has received. A single time for all nodes would skip lines
/// from a node whose clock is behind.
type Positions = BTreeMap<u64, i64>;

impl Default for Logs {
    fn default() -> Logs {
        Logs(Arc::new(Ring::new(LINES_KEPT)))
    }
}

impl fmt::Debug for Logs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Logs")
    }
}

impl<S: tracing::Subscriber> Layer<S> for Logs {
    fn on_event(&self, event: &tracing::Event<'_>, _: Context<'_, S>) {
        let mut line = LogLine { level: event.metadata().level().as_str().to_lowercase(), ..LogLine::default() };
        event.record(&mut line);
        // Timestamps strictly increase, so that they can serve as read positions, even across restarts.
        self.0.push_after(|last| LogLine {
            at: Rfc3339(SystemEnv.wall_ns().max(last.map_or(0, |last| last.at.0 + 1))),
            ..line
        });
    }
}

impl Visit for LogLine {
    fn record_str(&mut self, field: &Field, value: &str) {
        let value = value.chars().take(CHARS_MAX).collect();
        match field.name() {
            "message" => self.message = value,
            name => drop(self.fields.insert(name.into(), value)),
        }
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.record_str(field, &format!("{value:?}"));
    }
}

impl Logs {
    /// Returns the lines of this node, `me`, that match the request.
    pub(super) fn select(&self, me: NodeId, asked: &LogsRequest) -> Result<Vec<LogLine>, Error> {
        let (levels, after) = (levels(&asked.level)?, positions(&asked.after)?.remove(&me.0).unwrap_or(0));
        let wanted = |line: &LogLine| {
            line.at.0 > after
                && levels.contains(&line.level.as_str())
                && (asked.account.is_empty() || line.fields.get("account") == Some(&asked.account))
                && line.fields.values().chain([&line.message]).any(|text| text.contains(&asked.contains))
        };
        let limit = page(asked.limit);
        let lines = self.0.newest(if asked.after.is_empty() { limit } else { LINES_KEPT }, wanted);
        Ok(lines.into_iter().rev().take(limit).map(|line| LogLine { node: me.0, ..line }).collect())
    }
}

impl Observer {
    pub(super) async fn log_lines(&self, asked: LogsRequest) -> Result<LogsResponse, Error> {
        levels(&asked.level)?;
        positions(&asked.after)?;
        let nodes: Vec<NodeId> = self.nodes().into_iter().filter(|node| [0, node.0].contains(&asked.node)).collect();
        if nodes.is_empty() {
            return Err(reasons::BAD_FIELD.refuse(format!("node: this cluster has no n{}", asked.node)));
        }
        let (lines, unreachable) = self.ask(nodes, &Question::Logs(asked.clone())).await;
        Ok(LogsResponse { unreachable, ..merge(lines, &asked)? })
    }
}

/// Merges the nodes' lines. A new reader gets the most recent ones, and a reader with a cursor gets the next ones after
/// it.
fn merge(mut lines: Vec<LogLine>, asked: &LogsRequest) -> Result<LogsResponse, Error> {
    let (limit, mut positions) = (page(asked.limit), positions(&asked.after)?);
    lines.sort_by_key(|line| line.at);
    if !asked.after.is_empty() {
        lines.truncate(limit);
    }
    positions.extend(lines.iter().map(|line| (line.node, line.at.0)));
    lines.drain(..lines.len().saturating_sub(limit));
    let pairs: Vec<String> = positions.iter().map(|(node, at)| format!("{node}:{at}")).collect();
    // The cursor is never empty, so that a reader that has received no lines yet can still follow the log.
    Ok(LogsResponse { lines, after: format!("@{}", pairs.join(",")), unreachable: vec![] })
}

fn positions(after: &str) -> Result<Positions, Error> {
    let pair = |pair: &str| pair.split_once(':').and_then(|(node, at)| node.parse().ok().zip(at.parse().ok()));
    let pairs: Option<Positions> = after.trim_start_matches('@').split_terminator(',').map(pair).collect();
    pairs.ok_or_else(|| reasons::BAD_FIELD.refuse("after: is not a cursor that this endpoint returned"))
}

/// Returns the level `least` and all more severe levels.
fn levels(least: &str) -> Result<&'static [&'static str], Error> {
    let first = LEVELS.iter().position(|level| least.is_empty() || *level == least);
    let wrong = || reasons::BAD_FIELD.refuse(format!("level: must be one of {}", LEVELS.join(", ")));
    first.map(|first| &LEVELS[first..]).ok_or_else(wrong)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reader_that_follows_the_log_gets_each_line_once_even_if_node_clocks_differ() {
        let nodes = [Logs::default(), Logs::default()];
        let write = |node: usize, times: &[i64]| {
            times.iter().for_each(|at| {
                nodes[node].0.push(LogLine { at: Rfc3339(*at), level: "info".into(), ..Default::default() })
            });
        };
        let mut asked = LogsRequest { limit: 2, ..Default::default() };
        let mut read = || {
            let parts = nodes.iter().zip(1..).flat_map(|(logs, node)| logs.select(NodeId(node), &asked).unwrap());
            let page = merge(parts.collect(), &asked).unwrap();
            asked.after = page.after;
            page.lines.iter().map(|line| line.at.0).collect::<Vec<_>>()
        };
        write(0, &[1, 2, 3]);
        write(1, &[101, 102, 103]);
        assert_eq!(read(), [102, 103]);
        write(0, &[4, 5, 6]);
        write(1, &[104, 105]);
        assert_eq!([read(), read(), read(), read()], [vec![4, 5], vec![6, 104], vec![105], vec![]]);
    }
}
