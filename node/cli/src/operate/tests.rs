//! This test parks messages on a real node, by sending them from a service that does not exist, and then handles them
//! with `commons parked`.

use super::*;
use crate::args::{Filter, Parked, ParkedPage, ParkedVerb, Retried};
use crate::testing::live_node::{TIMEOUT, keyring, live};
use actors::messaging::{Invocation, Message, MessageBatch, MessageKind, ShardAddress};
use actors::system::parked::{ParkedMessage, ParkedRequest};
use cluster::member::kind;
use cluster::transport::{self, Me};
use node_server::bootstrap::formats;
use services::wallet::{BalanceRequest, CreateRequest};
use std::path::Path;
use std::time::{Duration, Instant};
use tokio::time::{interval, timeout};
use wire::ids::GroupId;

/// The number of groups in the node that [`live`] starts.
const GROUPS: u16 = 2;

/// Sends a message that credits `wallet`, as if from another service. `n` is the message's sequence number.
async fn send(data: &Path, listen: &str, wallet: &str, n: u64) {
    let to = ShardAddress { service: "wallet".into(), group: wire::slot::owner(GROUPS, "local", "wallet", wallet) };
    let body = serde_json::json!({"id": wallet, "amount": 5, "reference": "late"}).to_string();
    let letter = Invocation { endpoint: "Credit".into(), entity: wallet.into(), body: wire::Bytes(body.into_bytes()) };
    let what = MessageKind::Letter { letter, undo: None };
    let message = Message { account: "local".into(), what, link: None, sent_ns: 1 };
    let from = ShardAddress { service: format!("of-{wallet}"), group: GroupId(1) };
    let batch = actors::delivery::encode_batch(MessageBatch { from, to, first: n, messages: vec![message] }).unwrap();
    let me = Me::asking(None, formats::known());
    transport::ask(listen, &keyring(data), me, kind::ROUTER, batch, Instant::now() + TIMEOUT).await.unwrap();
}

async fn lying(client: &Client) -> Vec<ParkedMessage> {
    ask(client, &ParkedRequest::default()).await.unwrap().messages
}

fn filter() -> Filter {
    Filter { service: String::new(), account: String::new() }
}

async fn run(listen: &str, verb: Option<ParkedVerb>) {
    let target = ConnectArgs { node: Some(listen.into()), ..ConnectArgs::default() };
    let page = ParkedPage { filter: filter(), limit: 100, cursor: String::new() };
    parked::parked(&target, Parked { verb, page }, Format::Table).await.unwrap();
}

#[test]
fn parked_messages_can_be_listed_retried_and_dropped() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path().join("data");
    live(&data, async |listen| {
        send(&data, &listen, "w1", 1).await;
        // A duplicate delivery is not parked as a second message.
        send(&data, &listen, "w1", 1).await;
        send(&data, &listen, "w2", 1).await;
    });
    live(&data, async |listen| {
        let client = Client::builder().node(listen.as_str()).connect().await.unwrap();
        let all = lying(&client).await;
        assert_eq!(all.len(), 2, "{all:?}");
        let first = all.iter().find(|message| message.entity == "w1").unwrap();
        assert_eq!(
            (first.from.as_str(), first.to.as_str(), first.account.as_str()),
            ("of-w1", "wallet.Credit", "local")
        );
        assert_eq!((&first.why.0["reason"], &first.request.0["amount"]), (&"invalid_account".into(), &"5".into()));
        let found = ask(&client, &DoctorRequest {}).await.unwrap().findings;
        assert!(found.iter().any(|one| one.severity == "warning" && one.what.contains("are parked: 2")), "{found:?}");
        run(&listen, None).await;

        // The wallet still does not exist, so the retried message is parked again under a new id.
        run(&listen, Some(ParkedVerb::Retry(Retried { ids: vec![first.id.clone()], all: false, filter: filter() })))
            .await;
        let again = async {
            let mut look = interval(Duration::from_millis(10));
            loop {
                look.tick().await;
                let all = lying(&client).await;
                if all.len() == 2 {
                    return all;
                }
            }
        };
        let again = timeout(TIMEOUT, again).await.expect("the retried message should be parked again");
        assert!(again.iter().all(|message| message.id != first.id), "{again:?}");

        let w2 = again.iter().find(|message| message.entity == "w2").unwrap().id.clone();
        run(&listen, Some(ParkedVerb::Drop { ids: vec![w2] })).await;
        for id in ["w1", "w2"] {
            client.call(CreateRequest { id: id.into(), ..Default::default() }).await.unwrap();
        }
        for _ in 0..2 {
            run(&listen, Some(ParkedVerb::Retry(Retried { ids: vec![], all: true, filter: filter() }))).await;
        }
        let credited = async {
            let mut look = interval(Duration::from_millis(10));
            while client.call(BalanceRequest { id: "w1".into() }).await.unwrap().balance != 5 {
                look.tick().await;
            }
        };
        timeout(TIMEOUT, credited).await.expect("the retried message should credit w1");
        assert_eq!(client.call(BalanceRequest { id: "w2".into() }).await.unwrap().balance, 0);
        assert!(lying(&client).await.is_empty());
    });
}
