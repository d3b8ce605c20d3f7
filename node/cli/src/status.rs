//! `commons status` shows the cluster as one node sees it. The text output is a summary, and `--output json` has every
//! detail.

use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, by_severity};
use node_command::table::{columns, plain, table};
use serde_json::Value;

pub async fn run(target: &ConnectArgs, format: Format) -> Result<(), Failure> {
    let status = target.connect().await?.call_json("_", "Status", &serde_json::json!({})).await?;
    output::show(format, &status, text)
}

fn text(status: &Value) -> String {
    let said = |name: &str| plain(&status[name]);
    let list = |name: &str| status[name].as_array().map(Vec::as_slice).unwrap_or_default();
    let in_use = || list("groups").iter().filter(|group| group["id"] == 0 || group["serves"] != false);
    let led = in_use().filter(|group| !group["leader"].is_null()).count();
    let free_mib = status["disk"]["free_bytes"].as_u64().unwrap_or(0) >> 20;
    let mut facts = vec![
        ("cluster", format!("{}, format {}", said("cluster_id"), said("format"))),
        ("this node", format!("n{}, about {} rows, {free_mib} MiB of disk free", said("node"), said("rows"))),
        ("groups", format!("{}, of which {led} have a known leader", in_use().count())),
        ("can lose", format!("{} of {} nodes", said("tolerates_failures"), list("nodes").len())),
        ("replicas", format!("up to {} of each group", said("replication"))),
    ];
    let regrouping = &status["regrouping"];
    if !regrouping.is_null() {
        let [from, to, percent, waits_for] =
            ["from", "to", "percent", "waits_for"].map(|name| plain(&regrouping[name]));
        let wait = if regrouping["waits_for"] == "" { String::new() } else { format!("; it waits for {waits_for}") };
        facts.push(("regrouping", format!("from {from} to {to} groups, about {percent} % copied{wait}")));
    }
    let migration = &status["migration"];
    if !migration.is_null() {
        let [from, step, done] = ["from", "step", "done"].map(|name| plain(&migration[name]));
        facts.push(("migration", format!("from format {from}, at the {step}, {done} done")));
    }
    let nodes = list("nodes").iter().map(|node| {
        let cells = ["state", "disk", "groups_led", "replicas", "version", "listen"].map(|name| plain(&node[name]));
        [format!("n{}", node["id"])].into_iter().chain(cells).collect()
    });
    let mut parts = vec![
        columns(facts.into_iter().map(|(name, fact)| vec![name.into(), fact]).collect()),
        table(&["node", "state", "disk", "leads", "replicas", "version", "listen"], nodes),
    ];
    let warnings = [
        (status["cut_off"] == true).then_some("this node reaches too few other nodes to serve calls"),
        (status["stopping"] == true).then_some("this node is stopping"),
        migration["error"].as_str(),
        status["clock"].as_str(),
        status["advice"].as_str(),
    ];
    parts.extend(warnings.into_iter().flatten().map(|warning| by_severity("warning", warning)));
    parts.join("\n\n")
}
