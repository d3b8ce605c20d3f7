//! The scope `NAME:serve` opens one installation with its grants, and nothing else.

use super::*;
use crate::packages::isolation::{CLOSED, OWN};
use crate::projects::node;
use client::Client;

/// Returns whether a call gets past the check of its scopes.
async fn is_open(client: &Client, service: &str, endpoint: &wire::Endpoint) -> bool {
    let result = match endpoint.kind {
        wire::Kind::Stream => client.stream_json(service, endpoint.name, &json!({})).await.map(drop),
        _ => client.call_json(service, endpoint.name, &json!({})).await.map(drop),
    };
    !result.is_err_and(|error| error.answer().is_some_and(|answer| answer.code == 403))
}

#[tokio::test]
async fn a_workers_token_reaches_nothing_else() -> Result<()> {
    let node = node().await?;
    let (host, serving) = shop(&node).await?;
    install(&host, "other-one", &[("commons.toml", MANIFEST)], &["wallet:Credit"])?;
    let client = connect(&node, &serving).await?;
    let mut tried = 0;
    for service in services::all() {
        for endpoint in service.endpoints().filter(|it| !it.internal) {
            let id = format!("{}.{}", endpoint.service, endpoint.name);
            let is_in = |list: &str| list.split(' ').any(|it| it == id);
            let expected = [
                ("", is_in("package.Serve package.Reply package.Describe")),
                ("shop-prices.", OWN.contains(&endpoint.service) && !is_in(CLOSED) || is_in("actor.Take actor.Commit")),
                ("shop-prices.host.", is_in("wallet.Credit")),
                ("host.", false),
                ("other-one.", false),
                ("other-one.host.", false),
                ("shop-prices.host.other-one.", false),
            ];
            for (prefix, expected) in expected {
                let service = format!("{prefix}{}", endpoint.service);
                assert_eq!(is_open(&client, &service, endpoint).await, expected, "{prefix}{id}");
                tried += 1;
            }
        }
    }
    assert!(tried > 3300, "{tried}");
    assert_eq!(client.call_json("package", "Describe", &json!({})).await?["interfaces"], json!({}));

    let refused = [
        ("package/Serve", json!({"name": "other-one", "endpoints": ["Pay"]})),
        ("package/Reply", json!({"ticket": "other-one.1.1.1"})),
        ("shop-prices/Pay", json!({})),
        ("other-one/Pay", json!({})),
        ("shop-prices.host.other-one/Pay", json!({})),
        ("shop-prices.actor/Deploy", json!({"runtime": "js", "source": "export class A { go() {} }"})),
        ("shop-prices.secret/SetNote", json!({"key": "commons-project/releases", "value": "[]"})),
        ("shop-prices.space/Create", json!({"name": "open", "object": "YQ==", "visibility": "public"})),
    ];
    let of_server = ["account/CreateToken", "account/ListTokens", "_/Outcome", "_/Export"];
    let of_server =
        ["", "shop-prices.", "shop-prices.host."].map(|prefix| of_server.map(|path| format!("{prefix}{path}")));
    let of_server = of_server.iter().flatten().map(|path| (path.as_str(), json!({"id": "key"})));
    for (path, request) in refused.into_iter().chain(of_server) {
        assert_eq!(serving.call(&format!("/v1/{path}"), &request).await?.code, 403, "{path}");
    }

    // Whether other scopes include `NAME:serve` with its grants.
    let others: [(&[&str], bool); 4] = [
        (&["account", "*", NAME, "shop-prices:*", "package:read", "package:write"], false),
        (&["account", "other-one:serve"], false),
        (&["account", "package"], false),
        (&["account", "package", "*"], true),
    ];
    for (scopes, includes) in others {
        let http = node.caller().new_token(ACCOUNT, scopes).await?;
        assert_eq!(Worker::connect(&http, &["Pay"], 1).await.is_ok(), includes, "{scopes:?}");
        assert_eq!(http.new_token(ACCOUNT, &["shop-prices:serve"]).await.is_ok(), includes, "{scopes:?}");
        let credit = http.call("/v1/shop-prices.host.wallet/Credit", &json!({"amount": 1, "reference": "r"})).await?;
        assert_eq!(credit.code, if includes { 200 } else { 403 }, "{scopes:?}");
    }
    for (endpoint, scope) in [("CreatePublishableToken", "shop-prices:serve"), ("CreateToken", "*:serve")] {
        let reply = host.http.call(&format!("/v1/account/{endpoint}"), &json!({"scopes": [scope]})).await?;
        assert_eq!(reply.json()?["reason"], "bad_scope", "{scope}");
    }

    // A stream of the host ends with its grant.
    let interface = host.call("package.Read", json!({ "name": NAME })).await?["interface"].take();
    let grant =
        |grants: Value| host.call("package.Prepare", json!({"name": NAME, "interface": interface, "grants": grants}));
    grant(json!(["mq:Subscribe"])).await?;
    let mut messages = serving.follow("/v1/shop-prices.host.mq/Subscribe", &json!({"topic": "t"})).await?;
    grant(json!([])).await?;
    assert_eq!(messages.next().await?.context("the stream ended without an error")?["reason"], "not_granted");
    node.check_no_panic()
}
