//! Tests of gathers over nodes that each hold only some groups, and between binaries whose types differ.

use super::cluster::{Cluster, Fate};
use super::fixture::bump;
use crate::test_service::*;
use wire::ids::GroupId;

/// Whether `node` has a replica of `group`. The first node has groups 1 and 2, the second group 3, and the third group
/// 4.
fn apart(node: u64, group: GroupId) -> bool {
    node == group.0.saturating_sub(1).max(1)
}

async fn filled(cluster: &Cluster) -> Vec<String> {
    cluster.lead_some(2, |group| group.0 == 3);
    cluster.lead_some(3, |group| group.0 == 4);
    let mut names: Vec<String> = (0..45).map(|n| format!("n{n}")).collect();
    for (n, name) in names.iter().enumerate() {
        cluster.at(1 + n as u64 % 3, bump(name, 1)).await.unwrap();
    }
    names.sort();
    cluster.sent();
    names
}

async fn pages(cluster: &Cluster, node: u64) -> Vec<String> {
    let (mut found, mut cursor) = (Vec::new(), String::new());
    loop {
        let page = cluster.at(node, AllRequest { limit: 10, cursor }).await.unwrap();
        found.extend(page.names);
        cursor = page.cursor;
        if cursor.is_empty() {
            return found;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_gather_sends_one_request_to_each_other_node() {
    let cluster = Cluster::of(apart, |_| service()).await;
    let names = filled(&cluster).await;
    for node in 1..=3 {
        assert_eq!(pages(&cluster, node).await, names);
        let others: Vec<_> = (1..=3).filter(|other| *other != node).map(|other| (node, other)).collect();
        assert_eq!(cluster.sent(), others.repeat(5));
    }
    // The request is repeated only to the node that failed to answer.
    cluster.next(2, [Fate::NotSent, Fate::Lost]);
    assert_eq!(pages(&cluster, 1).await, names);
    let sent = cluster.sent();
    assert_eq!(sent.iter().filter(|to| **to == (1, 2)).count(), 7);
    assert_eq!(sent.iter().filter(|to| **to == (1, 3)).count(), 5);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pages_are_full_when_one_group_has_most_of_their_items() {
    let cluster = Cluster::of(apart, |_| service()).await;
    let layout = cluster.routers[&1].meta().layout();
    let crowd = (0..).map(|n| format!("a{n}")).filter(|name| layout.owner("alice", "kit", name) == GroupId(1));
    let mut names: Vec<String> = crowd.take(130).chain((0..200).map(|n| format!("b{n}"))).collect();
    cluster.lead_some(2, |group| group.0 == 3);
    cluster.lead_some(3, |group| group.0 == 4);
    for name in &names {
        cluster.at(1, bump(name, 1)).await.unwrap();
    }
    names.sort();
    for node in 1..=3 {
        let mut cursor = String::new();
        for expected in names.chunks(100) {
            let page = cluster.at(node, AllRequest { limit: 100, cursor }).await.unwrap();
            assert_eq!(page.names, expected);
            cursor = page.cursor;
        }
        assert_eq!(cursor, "");
    }
}

/// A later version of the test service, in which the request and reply of `Bump` each have one more field.
mod later {
    use schemars::JsonSchema;
    use sdk::prelude::*;

    endpoints! { kit:
        Command  Bump(BumpRequest)   -> Counted, key entity;
        Query    Count(CountRequest) -> Counted, key entity;
        Gather   All(AllRequest)     -> AllResponse, page(names: Json, 10..100);
    }

    /// A request to add to a count, with the new field `times`.
    #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
    #[serde(default)]
    pub struct BumpRequest {
        pub entity: String,
        pub by: i64,
        pub times: Option<u8>,
    }
    /// A request to read a count.
    #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
    #[serde(default)]
    pub struct CountRequest {
        pub entity: String,
    }
    /// A count, with the new field `parity`.
    #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
    #[serde(default)]
    pub struct Counted {
        pub parity: u8,
        pub count: i64,
    }
    /// A request for a page of entity names.
    #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
    #[serde(default)]
    pub struct AllRequest {
        pub limit: i64,
        pub cursor: String,
        pub order: String,
    }
    /// A page of entity names.
    #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
    #[serde(default)]
    pub struct AllResponse {
        /// This type has the same JSON form as in the earlier version, but a different binary encoding.
        pub names: Vec<Json>,
        pub cursor: String,
    }
    pub static COUNT: Row<i64> = Row::new("count");

    pub fn service() -> Service {
        Service::new("kit", "For tests, later")
            .row(&COUNT)
            .command(|tx, req: BumpRequest| {
                let count = tx.get_or_default(&COUNT)? + req.by * i64::from(req.times.unwrap_or(1));
                tx.put(&COUNT, &count)?;
                Ok(Counted { parity: (count % 2) as u8, count })
            })
            .query(|view, _: CountRequest| {
                let count = view.get_or_default(&COUNT)?;
                Ok(Counted { parity: (count % 2) as u8, count })
            })
            .gather(Listing::of(&COUNT, |entity, _: i64, _: &AllRequest| Some(Json(entity.into()))))
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn binaries_of_two_versions_interoperate() {
    // The first node runs the later version.
    let program = |node| if node == 1 { later::service() } else { service() };
    let cluster = Cluster::of(apart, program).await;
    cluster.lead_some(2, |group| group.0 == 3);
    cluster.lead_some(3, |group| group.0 == 4);
    let mut names = Vec::new();
    for n in 0..30 {
        let entity = format!("n{n}");
        assert_eq!(cluster.at(2, bump(&entity, 5)).await.unwrap().count, 5, "{entity}");
        let later = later::BumpRequest { entity: entity.clone(), by: 5, times: None };
        let response = cluster.at(1, later).await.unwrap();
        // Where the older binary answered, the field that it does not know has its default.
        assert_eq!(response.count, 10, "{entity}");
        assert_eq!(cluster.count(3, &entity).await, 10);
        assert_eq!(cluster.at(1, later::CountRequest { entity: entity.clone() }).await.unwrap().count, 10);
        names.push(entity);
    }
    names.sort();
    assert_eq!(pages(&cluster, 2).await, names);
    let page = cluster.at(1, later::AllRequest { limit: 100, ..Default::default() }).await.unwrap();
    assert_eq!(page.names, names.into_iter().map(|name| wire::Json(name.into())).collect::<Vec<_>>());
}
