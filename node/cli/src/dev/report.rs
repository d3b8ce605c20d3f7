//! This module prints the progress messages of `commons dev`.

use super::{Node, Plan};
use std::io::Write;
use std::process::ExitStatus;
use std::time::Duration;

fn line(text: &str) {
    // `eprintln!` panics if stderr is closed, which would also stop the child nodes.
    let _ = writeln!(std::io::stderr(), "{text}");
}

pub fn beginning(plan: &Plan) {
    let nodes = if plan.nodes == 1 { "1 node".to_string() } else { format!("{} nodes", plan.nodes) };
    line(&format!("commons {}: {nodes}, data in {}", node_server::VERSION, plan.data.display()));
}

pub fn ready(node: &Node, after: Duration, first: bool) {
    let again = if first { "" } else { " again" };
    let (name, http, listen) = (&node.name, node.http, node.listen);
    line(&format!("  {name}  ready{again} in {:.1} s  http://{http}  tcp {listen}", after.as_secs_f64()));
}

/// Prints two example calls that the user can try.
pub fn first_calls(node: &Node, require_token: bool) {
    let (http, listen) = (node.http, node.listen);
    let header = if require_token { " -H \"Authorization: Bearer $COMMONS_TOKEN\"" } else { "" };
    let address = if listen.port() == 7070 { String::new() } else { format!(" --node {listen}") };
    line("");
    if require_token {
        let file = sdk::describe::shell::quoted(&node.data.join("token").to_string_lossy());
        line(&format!("  export COMMONS_TOKEN=$(cat {file})"));
    }
    line(&format!("  curl {http}/v1/helloworld/Call{header} -d '{{\"name\":\"John\"}}'"));
    line(&format!("  commons{address} call wallet Credit --amount 5 --reference tip"));
    line("");
    let access = if require_token { "Every call needs a token." } else { "Calls from this machine need no token." };
    line(&format!("  {access} Press Ctrl-C to stop."));
}

pub fn died(node: &Node, how: ExitStatus, was_ready: bool, wait: Duration) {
    let when = if was_ready { "" } else { " before it was ready" };
    let next = match wait.as_secs() {
        0 => "restarting it".to_string(),
        seconds => format!("restarting it in {seconds} s; see its messages above"),
    };
    line(&format!("  {}  exited{when} ({how}): {next}", node.name));
}

pub fn hangs(node: &Node) {
    line(&format!("  {}  did not stop in time and is being killed", node.name));
}

pub fn end() {
    line("all nodes have stopped");
}
