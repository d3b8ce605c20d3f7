//! Tests of direct routing to group leaders. They use mock nodes that reply with their own id.

use bytes::BytesMut;
use client::Client;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use wire::codec;
use wire::error::reasons;
use wire::frame::{Frame, Kind};
use wire::ids::{ClusterId, NodeId};
use wire::rpc::{Body, Call, Reply, Welcome};

wire::endpoints! { who:
    Query Leads(LeadsRequest) -> LeadsResponse, key entity;
}

/// Asks which node answers for an entity.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
struct LeadsRequest {
    entity: String,
}

/// Identifies the node that answered.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
struct LeadsResponse {
    node: u64,
}

/// A mock cluster.
#[derive(Clone)]
struct MockCluster(Arc<Mutex<MockState>>);

struct MockState {
    topology: Value,
    /// The nodes that reject calls, each with the reason that it gives.
    refuse: Vec<(u64, wire::Reason)>,
    /// Whether calls get no answer.
    is_silent: bool,
}

impl MockCluster {
    fn new() -> MockCluster {
        MockCluster(Arc::new(Mutex::new(MockState { topology: Value::Null, refuse: vec![], is_silent: false })))
    }

    /// Sets the leaders of groups 1 and 2.
    fn set_leaders(&self, leaders: [u64; 2], nodes: &[(u64, String)]) {
        let nodes: Vec<_> = nodes.iter().map(|(id, listen)| json!({"id": id, "listen": listen})).collect();
        let leaders = [json!({"group": 1, "node": leaders[0]}), json!({"group": 2, "node": leaders[1]})];
        self.0.lock().unwrap().topology =
            json!({"version": 1, "groups": 2, "account": "local", "leaders": leaders, "nodes": nodes});
    }

    fn refuse(&self, refuse: &[(u64, wire::Reason)]) {
        self.0.lock().unwrap().refuse = refuse.to_vec();
    }

    /// Starts a node that replies with its id. Aborting its task closes its connections and its port.
    async fn node(&self, id: u64) -> (String, tokio::task::JoinHandle<()>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let cluster = self.clone();
        let serving = tokio::spawn(async move {
            let mut connections = tokio::task::JoinSet::new();
            while let Ok((stream, _)) = listener.accept().await {
                connections.spawn(cluster.clone().serve(id, stream));
            }
        });
        (address, serving)
    }

    async fn serve(self, id: u64, mut stream: TcpStream) {
        let (mut input, mut out) = (BytesMut::new(), BytesMut::new());
        loop {
            while let Some(frame) = Frame::decode(&mut input).unwrap() {
                let (kind, payload) = match frame.kind {
                    Kind::Hello => {
                        let version = String::new();
                        let welcome = Welcome { cluster: ClusterId([5; 16]), node: NodeId(id), version };
                        (Kind::Welcome, codec::encode(&welcome).unwrap())
                    }
                    Kind::Call if self.0.lock().unwrap().is_silent => continue,
                    Kind::Call => match self.answer(id, &codec::decode(&frame.payload).unwrap()) {
                        Ok(body) => (Kind::Reply, codec::encode(&Reply { body, stale: false }).unwrap()),
                        Err(error) => (Kind::Error, codec::encode(&error).unwrap()),
                    },
                    _ => continue,
                };
                Frame::new(kind, frame.stream, payload).encode(&mut out);
            }
            if stream.write_all_buf(&mut out).await.is_err() || stream.read_buf(&mut input).await.unwrap_or(0) == 0 {
                return;
            }
        }
    }

    fn answer(&self, id: u64, call: &Call) -> Result<Body, wire::Error> {
        let state = self.0.lock().unwrap();
        if call.service == "_" {
            let mut topology = state.topology.clone();
            topology["node"] = id.into();
            return Ok(Body::Json(wire::Bytes(topology.to_string().into_bytes())));
        }
        if let Some((_, reason)) = state.refuse.iter().find(|(node, _)| *node == id) {
            return Err(reason.refuse("as the test has it"));
        }
        let bytes = codec::encode(&LeadsResponse { node: id }).unwrap();
        Ok(Body::Binary { schema: 0, bytes: wire::Bytes(bytes) })
    }
}

/// Returns the id of an entity that belongs to the group.
fn entity(group: u64) -> String {
    let mut names = (0..).map(|n| format!("e{n}"));
    names.find(|name| wire::slot::owner(2, "local", "who", name).0 == group).unwrap()
}

async fn ask(client: &Client, group: u64) -> u64 {
    client.call(LeadsRequest { entity: entity(group) }).await.unwrap().node
}

/// Repeats calls until `nodes[0]` answers for group 1 and `nodes[1]` answers for group 2.
async fn until(client: &Client, nodes: [u64; 2]) {
    let give_up = Instant::now() + Duration::from_secs(30);
    while [ask(client, 1).await, ask(client, 2).await] != nodes {
        assert!(Instant::now() < give_up, "the calls were not routed to the nodes {nodes:?} in time");
    }
}

#[tokio::test]
async fn a_typed_call_goes_to_the_leader_and_follows_it() {
    let cluster = MockCluster::new();
    let (one, _) = cluster.node(1).await;
    let (two, _) = cluster.node(2).await;
    let nodes = [(1, one.clone()), (2, two)];
    cluster.set_leaders([1, 2], &nodes);
    let client = Client::connect(one).await.unwrap();
    until(&client, [1, 2]).await;
    for _ in 0..20 {
        assert_eq!([ask(&client, 1).await, ask(&client, 2).await], [1, 2], "calls should keep going to the leaders");
    }
    // The leadership moves, and the old leader rejects calls.
    cluster.set_leaders([2, 1], &nodes);
    cluster.refuse(&[(2, reasons::NO_LEADER)]);
    let moved = tokio::spawn({
        let client = client.clone();
        async move { ask(&client, 2).await }
    });
    assert_eq!(moved.await.unwrap(), 1, "the rejected call should be retried on node 1");
    cluster.refuse(&[]);
    until(&client, [2, 1]).await;
}

#[tokio::test]
async fn calls_for_an_unreachable_leader_go_through_another_node() {
    let cluster = MockCluster::new();
    let (one, _) = cluster.node(1).await;
    // The port is bound and released at once, so nothing listens at this address.
    let gone = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap().to_string();
    cluster.set_leaders([2, 2], &[(1, one.clone()), (2, gone)]);
    let client = Client::connect(one).await.unwrap();
    for _ in 0..50 {
        assert_eq!([ask(&client, 1).await, ask(&client, 2).await], [1, 1]);
    }
}

#[tokio::test]
async fn the_client_uses_other_nodes_when_its_initial_node_is_gone() {
    let cluster = MockCluster::new();
    let (one, named) = cluster.node(1).await;
    let (two, _) = cluster.node(2).await;
    cluster.set_leaders([1, 2], &[(1, one.clone()), (2, two)]);
    let client = Client::connect(one).await.unwrap();
    until(&client, [1, 2]).await;
    named.abort();
    until(&client, [2, 2]).await;
}

#[tokio::test]
async fn the_client_switches_away_from_a_node_without_a_quorum() {
    let cluster = MockCluster::new();
    let (one, _) = cluster.node(1).await;
    let (two, _) = cluster.node(2).await;
    cluster.set_leaders([1, 1], &[(1, one.clone()), (2, two)]);
    let client = Client::connect(one).await.unwrap();
    until(&client, [1, 1]).await;
    cluster.refuse(&[(1, reasons::NO_QUORUM)]);
    assert_eq!(ask(&client, 1).await, 2);
}

#[tokio::test]
async fn no_quorum_from_every_node_ends_the_retries() {
    let cluster = MockCluster::new();
    let (one, _) = cluster.node(1).await;
    cluster.refuse(&[(1, reasons::NO_QUORUM)]);
    let client = Client::connect(one).await.unwrap().with_deadline(Duration::from_secs(60));
    let error = client.call(LeadsRequest::default()).await.unwrap_err();
    assert!(error.is(&reasons::NO_QUORUM), "{error:?}");
}

#[tokio::test]
async fn a_system_call_without_an_answer_may_have_run_unless_it_only_reads() {
    let cluster = MockCluster::new();
    let (one, _) = cluster.node(1).await;
    let client = Client::connect(one).await.unwrap().with_deadline(Duration::from_millis(500));
    cluster.0.lock().unwrap().is_silent = true;
    for (endpoint, outcome) in [("Erase", wire::Outcome::Unknown), ("Status", wire::Outcome::NotRun)] {
        let error = client.call_json("_", endpoint, &json!({})).await.unwrap_err();
        assert_eq!(error.outcome(), outcome, "{endpoint}: {error:?}");
    }
}
