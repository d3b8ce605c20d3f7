//! `commons tree` prints the supervision tree of a node's actors, and the node's busiest entities.

use super::{ask, show};
use actors::system::hot::HotEntity;
use actors::system::tree::{QuarantinedEntity, ServiceInfo, ShardInfo, TreeRequest, TreeResponse};
use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output::{Format, bold, one_line};
use node_command::table::columns;

pub async fn tree(target: &ConnectArgs, format: Format) -> Result<(), Failure> {
    let told = ask(&target.connect().await?, &TreeRequest {}).await?;
    show(format, &told, drawn)
}

fn drawn(tree: &TreeResponse) -> String {
    let mut lines = vec![bold(&format!("n{}", tree.node))];
    let last = tree.services.len().saturating_sub(1);
    for (n, service) in tree.services.iter().enumerate() {
        let (branch, below) = if n == last { ("└─", "  ") } else { ("├─", "│ ") };
        lines.push(format!("{branch} {}{}", service.service, beside(service)));
        // Healthy actors are only counted, next to the service's name.
        let odd: Vec<String> = service.shards.iter().filter(|shard| is_odd(shard)).flat_map(shard).collect();
        lines.extend(odd.into_iter().map(|line| format!("{below} {line}")));
    }
    if !tree.hottest.is_empty() {
        let row = |HotEntity { service, account, entity, per_second }: &HotEntity| {
            vec![service.clone(), account.clone(), one_line(entity), per_second.to_string()]
        };
        let head = ["service", "account", "busiest entity", "calls/s"].map(String::from).to_vec();
        lines.push(columns(std::iter::once(head).chain(tree.hottest.iter().map(row)).collect()));
    }
    lines.join("\n")
}

fn beside(service: &ServiceInfo) -> String {
    let running = service.shards.iter().filter(|shard| shard.state == "runs").count();
    let waiting: u64 = service.shards.iter().map(|shard| shard.waiting).sum();
    let actors = match running {
        0 => "  idle".to_string(),
        1 => "  1 actor".to_string(),
        many => format!("  {many} actors"),
    };
    if waiting == 0 { actors } else { format!("{actors}, {waiting} commands waiting") }
}

fn is_odd(shard: &ShardInfo) -> bool {
    shard.failures > 0 || !shard.resting.is_empty() || shard.state == "waits"
}

fn shard(shard: &ShardInfo) -> Vec<String> {
    let state = match shard.state.as_str() {
        "runs" => "running",
        "waits" => "stopped",
        "rests" => "idle",
        other => other,
    };
    let mut first = format!("g{} {state}", shard.group);
    if shard.starts_in_ms > 0 {
        first += &format!(", restarts in {} ms", shard.starts_in_ms);
    }
    if shard.failures > 0 {
        first += &format!(", failed {} times, last: {}", shard.failures, one_line(&shard.why));
    }
    let rests = |QuarantinedEntity { account, entity, panics, rests_ms }: &QuarantinedEntity| {
        format!("   {account}/{} panicked {panics} times in a row: quarantined for {rests_ms} ms", one_line(entity))
    };
    std::iter::once(first).chain(shard.resting.iter().map(rests)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unhealthy_actors_are_shown_in_full() {
        let runs = |group| ShardInfo { group, state: "runs".into(), ..Default::default() };
        let resting = QuarantinedEntity { account: "ann".into(), entity: "k".into(), panics: 4, rests_ms: 200 };
        let tree = TreeResponse {
            node: 2,
            services: vec![
                ServiceInfo {
                    service: "cache".into(),
                    shards: vec![
                        runs(1),
                        ShardInfo { resting: vec![resting], waiting: 7, ..runs(2) },
                        ShardInfo {
                            state: "waits".into(),
                            failures: 21,
                            why: "broken".into(),
                            starts_in_ms: 900,
                            ..runs(3)
                        },
                    ],
                },
                ServiceInfo { service: "otp".into(), shards: vec![] },
            ],
            hottest: vec![HotEntity {
                service: "cache".into(),
                account: "ann".into(),
                entity: "k".into(),
                per_second: 9,
            }],
        };
        let want = "n2\n\
                    ├─ cache  2 actors, 7 commands waiting\n\
                    │  g2 running\n\
                    │     ann/k panicked 4 times in a row: quarantined for 200 ms\n\
                    │  g3 stopped, restarts in 900 ms, failed 21 times, last: broken\n\
                    └─ otp  idle\n  \
                      service  account  busiest entity  calls/s\n  \
                      cache    ann      k               9";
        assert_eq!(drawn(&tree), want);
    }
}
