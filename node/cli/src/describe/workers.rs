//! The part of `commons describe NAME` that shows an installation's workers.

use node_command::connect::ConnectArgs;
use node_command::failure::Failure;
use node_command::table;
use service_package::{Interface, READY, Worker, WorkersRequest};

/// Returns the connected workers, or `None` if the token may not see them.
pub async fn fetch(target: &ConnectArgs, name: &str) -> Result<Option<Vec<Worker>>, Failure> {
    match target.connect().await?.call(WorkersRequest::default().name(name.into())).await {
        Err(client::Error::Answered(error)) if error.code == 403 => Ok(None),
        listed => Ok(Some(listed?.workers)),
    }
}

pub fn text(interface: &Interface, workers: &[Worker]) -> String {
    let row = |worker: &Worker| {
        let calls = format!("{} of {}", worker.calls, worker.concurrency);
        vec![worker.label.clone(), worker.node.to_string(), worker.status.clone(), calls, worker.endpoints.join(" ")]
    };
    let mut parts = vec![];
    if !workers.is_empty() {
        parts.push(table::table(&["worker", "node", "status", "calls", "endpoints"], workers.iter().map(row)));
    }
    let is_served = |name: &String| workers.iter().any(|it| it.status == READY && it.endpoints.contains(name));
    let unserved = Vec::from_iter(interface.endpoints.keys().filter(|name| !is_served(name)).cloned());
    if !unserved.is_empty() {
        parts.push(format!("No worker is ready for {}.", unserved.join(", ")));
    }
    parts.join("\n\n")
}
