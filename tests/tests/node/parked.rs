//! Tests the permissions, arguments and output of `commons parked`. No service of the catalogue produces dead letters,
//! so the tests of `actors` and the server cover those.

use anyhow::Result;
use serde_json::json;
use tests::cli::commons;
use tests::{Setup, Verb};

const ID: &str = "wallet.1.local.17.wallet.1.1";

#[tokio::test]
async fn the_parked_commands_report_empty_lists_and_unknown_ids() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let (key, address) = (node.token().unwrap_or_default(), node.listen().to_string());
    let cli = |line: &str| commons(["--node", &address, "--token", &key].into_iter().chain(line.split(' ')));
    for line in ["parked", "parked list --service wallet --account local --limit 7", "parked retry --all"] {
        let output = cli(line)?;
        let expected = if line.ends_with("all") { "0 sent again" } else { "nothing is parked" };
        assert!(output.code == Some(0) && output.out.starts_with(expected), "{line}: {output:?}");
    }
    assert_eq!(cli("--output json parked")?.json()?, json!({"messages": [], "cursor": ""}));
    for verb in ["retry", "drop"] {
        let output = cli(&format!("--output json parked {verb} {ID}"))?;
        assert_eq!(output.json()?, json!({"done": [], "gone": [ID]}), "{verb}");
        let output = cli(&format!("parked {verb} {ID}"))?;
        assert!(output.out.contains(&format!("{ID} is not parked")), "{output:?}");
    }
    for (line, expected) in [
        ("parked drop nonsense", "not the name of a parked message"),
        ("parked drop wallet.999.local.17.wallet.1.1", "no group 999"),
        ("parked retry nobody.1.local.17.wallet.1.1", "there is no \"nobody\""),
        ("parked --service nobody", "there is no \"nobody\""),
        ("parked --cursor nonsense", "cursor: not one that this endpoint gave"),
    ] {
        let output = cli(line)?;
        assert!(output.code == Some(1) && output.err.contains(expected), "{line}: {output:?}");
    }
    assert_eq!(cli("parked retry")?.code, Some(2));
    node.check_no_panic()
}

#[tokio::test]
async fn the_parked_endpoints_work_over_http_and_need_the_token() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let (http, anonymous) = (node.caller(), tests::http::Http::new(node.http(), None));
    for (endpoint, body, expected) in [
        ("Parked", json!({}), json!({"messages": [], "cursor": ""})),
        ("RetryParked", json!({"ids": [ID]}), json!({"done": [], "gone": [ID]})),
        ("DropParked", json!({"ids": [ID, ID]}), json!({"done": [], "gone": [ID]})),
    ] {
        let path = format!("/v1/_/{endpoint}");
        assert_eq!(http.call(&path, &body).await?.done()?, expected, "{endpoint}");
        assert_eq!(anonymous.call(&path, &body).await?.code, 401, "{endpoint}");
    }
    let many: Vec<&str> = vec![ID; 1001];
    for (endpoint, body) in [
        ("DropParked", json!({})),
        ("RetryParked", json!({"ids": []})),
        ("RetryParked", json!({"ids": many})),
        ("Parked", json!({"limit": 1001})),
    ] {
        assert_eq!(http.call(&format!("/v1/_/{endpoint}"), &body).await?.code, 400, "{endpoint}");
    }
    node.check_no_panic()
}
