//! The JSON-only endpoints of the system service `_` that the RPC listener answers itself. Its other endpoints, such as
//! `_.Outcome`, are dispatched like those of any service.

use crate::accounts::Caller;
use crate::ingress::IngressState;
use serde_json::{Value, json};
use wire::Error;
use wire::rpc::{Body, Call};

/// The name of the system service. No service in the catalogue can have it.
pub const NAME: &str = actors::system::SERVICE;

/// Answers one of the following endpoints, or returns `None` for any other.
///
/// - `Status` returns the same as `GET /status`.
/// - `Topology` returns what a client needs to call leaders directly.
/// - `Services` returns the catalogue with its schemas, as `commons describe` shows it. With `names_only`, each
///   service has only its name, which is much less work.
pub fn answer(ingress: &IngressState, caller: &Caller, is_tunnel: bool, call: &Call) -> Option<Result<Value, Error>> {
    match (call.service.as_str(), call.endpoint.as_str()) {
        // The nodes' addresses are private to those who can reach them.
        (NAME, "Topology") if is_tunnel => None,
        (NAME, "Status") => Some(caller.need_admin().map(|()| ingress.status.status())),
        (NAME, "Topology") if caller.is_end_user() => {
            Some(Err(sdk::end_user::CLOSED.refuse("_.Topology is closed to end users").at("v1.blocked")))
        }
        (NAME, "Topology") => Some(
            caller.check_now().map(|()| topology(&ingress.status.status(), ingress.identity.node.0, caller.account())),
        ),
        (NAME, "Services") if wants_names_only(call) => {
            Some(Ok(ingress.catalogue.definitions().iter().map(|service| json!({"name": service.name()})).collect()))
        }
        (NAME, "Services") => Some(Ok(serde_json::to_value(ingress.catalogue.described()).unwrap_or_default())),
        _ => None,
    }
}

fn wants_names_only(call: &Call) -> bool {
    let Body::Json(text) = &call.body else { return false };
    serde_json::from_slice::<Value>(&text.0).is_ok_and(|request| request["names_only"] == true)
}

/// Extracts the topology from the status: its version, the number of serving groups, their known leaders, and the
/// addresses of the nodes, including those known only from gossip. The groups are numbered from 1, as the slot hash
/// numbers them. The result also names the answering node and the caller's account.
fn topology(status: &Value, me: u64, account: &str) -> Value {
    let list = |name: &str| status[name].as_array().map(Vec::as_slice).unwrap_or_default();
    let data_groups = list("groups").iter().filter(|group| group["serves"] == true);
    let names = ["id", "listen", "state", "services"];
    let nodes =
        list("nodes").iter().map(|node| names.iter().map(|name| (*name, node[name].clone())).collect::<Value>());
    json!({
        "version": status["topology_version"],
        "groups": data_groups.clone().count(),
        "leaders": data_groups.zip(1..).map(|(group, position)| json!({"group": position, "node": group["leader"]})).collect::<Vec<_>>(),
        "nodes": nodes.collect::<Vec<_>>(),
        "heard": list("heard"),
        "node": me,
        "account": account,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_topology_contains_only_the_status_fields_that_clients_need() {
        let status = json!({
            "topology_version": 9, "rows": 5,
            "groups": [
                {"id": 0, "leader": 1}, {"id": 1, "leader": 1, "serves": false},
                {"id": 2, "leader": 2, "applied": 7, "serves": true}, {"id": 3, "leader": null, "serves": true},
            ],
            "nodes": [{"id": 1, "listen": "a:7070", "state": "alive", "zone": "z", "services": ["cache"]}],
            "heard": ["b:7070"],
        });
        let actual = topology(&status, 1, "local");
        let want = json!({
            "version": 9, "groups": 2, "node": 1, "account": "local",
            "leaders": [{"group": 1, "node": 2}, {"group": 2, "node": null}],
            "nodes": [{"id": 1, "listen": "a:7070", "state": "alive", "services": ["cache"]}],
            "heard": ["b:7070"],
        });
        assert_eq!(actual, want);
        assert_eq!(topology(&json!({"nodes": []}), 1, "a")["groups"], 0, "a starting node reports no groups");
    }
}
