//! `commons restore --groups N`: every service gives the same answers after 16 groups became 3 and then 7,
//! and after those became one group and have regrouped twice while serving.

use crate::isolation::{ActualValues, leaves, path, send_as_owner};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tests::backups::run_cli;
use tests::http::Http;
use tests::{Node, Setup, Verb, cli, wait};
use wire::Kind;

/// The examples of endpoints whose names begin with these words are not run, so that each service still has data to
/// compare afterwards.
const REMOVALS: [&str; 7] = ["Delete", "Drop", "Erase", "Truncate", "Remove", "Logout", "Clear"];

/// The path and the body of a call that only reads.
type ReadCall = (String, Value);

fn setup() -> Result<Setup> {
    Ok(Setup::new(Verb::Start)?.arg("--public-url").arg("https://example.com").arg("--mail=outbox"))
}

/// Runs the examples of the services that store data, and returns the successful read-only calls among them.
async fn run_examples(owner: &Http) -> Result<Vec<ReadCall>> {
    let mut read_calls = vec![];
    for service in services::all().into_iter().filter(|service| !service.tables().is_empty()) {
        let mut actual = ActualValues::default();
        for (step, example) in service.examples().iter().enumerate() {
            let endpoint = service.endpoints().find(|endpoint| endpoint.name == example.endpoint);
            let is_kept = !REMOVALS.iter().any(|word| example.endpoint.starts_with(word));
            let Some(endpoint) = endpoint.filter(|it| is_kept && !it.internal && it.kind != Kind::Stream) else {
                continue;
            };
            let request = actual.substitute(&tests::examples::sent(endpoint, &example.request)?);
            let observed = send_as_owner(owner, endpoint, &request, step).await?;
            actual.learn(&example.response, &observed.body);
            if observed.done && endpoint.reads && endpoint.kind != Kind::Local {
                read_calls.push((path(endpoint), request));
            }
        }
    }
    Ok(read_calls)
}

/// Backs up `node`, and starts a paused copy with another number of groups.
async fn copy(node: &Node, groups: &str) -> Result<Node> {
    let setup = setup()?;
    let paths = [setup.folder().join("backups"), node.path("secret"), setup.folder().join("data")];
    let [store, secret, data] = paths.map(|path| path.display().to_string());
    let output = run_cli(node, &["backup", "create", "--to", &store])?;
    ensure!(output.code == Some(0), "{output:?}");
    let restored =
        cli::commons(["restore", "--from", &store, "--secret-file", &secret, "--data", &data, "--groups", groups])?;
    ensure!(restored.code == Some(0), "{restored:?}");
    let copy = setup.start().await?;
    let listed = run_cli(&copy, &["groups", "--output", "json"])?.json()?;
    ensure!(listed["groups"].as_array().map(Vec::len) == Some(groups.parse().unwrap_or(1 + 8 + 32) + 1), "{listed}");
    Ok(copy)
}

/// Returns the reply to each read-only call in `read_calls`, and the exported rows of each service.
async fn observe(node: &Node, token: &str, read_calls: &[ReadCall]) -> Result<BTreeMap<String, String>> {
    let (owner, mut observed) = (Http::new(node.http(), Some(token.into())), BTreeMap::new());
    for (path, request) in read_calls {
        let answer = leaves(&owner.call(path, request).await?.json()?, String::new());
        observed.insert(format!("{path} {request}"), format!("{answer:?}"));
    }
    let stored = node.caller().call("/v1/_/Stored", &json!({"account": "owner"})).await?.done()?;
    for usage in stored["services"].as_array().context("the reply has no list of services")? {
        let (mut request, mut rows) = (json!({"account": "owner", "service": usage["service"]}), BTreeSet::new());
        while request["cursor"] != "" {
            let page = node.caller().call("/v1/_/Export", &request).await?.done()?;
            rows.extend(page["rows"].as_array().context("the page has no rows")?.iter().map(Value::to_string));
            request["cursor"] = page["cursor"].clone();
        }
        observed.insert(format!("the rows of {}", usage["service"]), format!("{rows:?}"));
    }
    Ok(observed)
}

#[tokio::test]
async fn every_service_answers_the_same_after_the_number_of_groups_changed_twice() -> Result<()> {
    let mut original = setup()?.start().await?;
    let operator = original.caller();
    operator.call_account("Create", json!({"account": "owner"})).await?;
    let token = operator.call_account("CreateToken", json!({"account": "owner", "scopes": ["*", "package"]})).await?;
    let token = token["secret"].as_str().context("no secret")?;
    let owner = Http::new(original.http(), Some(token.into()));
    let read_calls = run_examples(&owner).await?;
    let credit = json!({"id": "retried", "amount": 70, "reference": "once"});
    owner.call("/v1/wallet/Create", &json!({"id": "retried"})).await?.done()?;
    let first_reply = owner.call_with_id("/v1/wallet/Credit", &credit, "credit-1").await?.done()?;
    let job = json!({"id": "tick", "name": "tick", "interval": "@every 10s", "callback": "http://127.0.0.1:1/"});
    owner.call("/v1/cron/Schedule", &job).await?.done()?;

    // The copies are paused, so their data changes only where it expires.
    let sixteen = copy(&original, "16").await?;
    original.kill()?;
    let mut three = copy(&sixteen, "3").await?;
    let seven = copy(&three, "7").await?;
    let grown = copy(&seven, "auto").await?;
    for next in [32, 0] {
        ensure!(run_cli(&grown, &["groups", "spread"])?.code == Some(0));
        let has_ended = || async {
            let has_switched = run_cli(&grown, &["groups", "--output", "json"])?.json()?["next"] == next;
            let moves = grown.caller().call("/v1/_/Moves", &json!({})).await?.done()?;
            Ok((has_switched && moves["moves"] == json!([])).then_some(()))
        };
        wait::until("the end of the regrouping", Duration::from_secs(60), has_ended).await?;
    }
    let shrunk = copy(&grown, "auto").await?;
    ensure!(run_cli(&shrunk, &["groups", "--output", "json"])?.json()?["next"] == 8);
    let before = observe(&sixteen, token, &read_calls).await?;
    let mut moved = vec![];
    for node in [&three, &seven, &grown, &shrunk] {
        moved.push(observe(node, token, &read_calls).await?);
    }
    let after = observe(&sixteen, token, &read_calls).await?;
    // An answer that changes by itself, such as one with a signed link, cannot be compared.
    let stable: Vec<_> = before.iter().filter(|(name, answer)| after.get(*name) == Some(answer)).collect();
    ensure!(stable.len() >= 100 && stable.len() * 10 >= before.len() * 8, "{}/{} stable", stable.len(), before.len());
    for (name, answer) in stable {
        moved.iter().try_for_each(|moved| {
            ensure!(moved.get(name) == Some(answer), "{name}: {:?}, but 16 groups gave {answer}", moved.get(name));
            Ok(())
        })?;
    }

    let mut export = json!({"account": "owner", "service": "wallet"});
    export["cursor"] = sixteen.caller().call("/v1/_/Export", &export).await?.done()?["cursor"].clone();
    ensure!(export["cursor"] != "" && seven.caller().call("/v1/_/Export", &export).await?.code == 400);
    three.kill()?;

    let owner = Http::new(seven.http(), Some(token.into()));
    ensure!(owner.call_with_id("/v1/wallet/Credit", &credit, "credit-1").await?.done()? == first_reply);
    ensure!(owner.call("/v1/wallet/Balance", &json!({"id": "retried"})).await?.done()?["balance"] == "70");
    let runs = async || owner.call("/v1/cron/Runs", &json!({"id": "tick"})).await?.done();
    let paused = runs().await?;
    ensure!(run_cli(&seven, &["resume"])?.code == Some(0));
    wait::until("a cron run", Duration::from_secs(60), || async { Ok((runs().await? != paused).then_some(())) })
        .await?;
    [sixteen, seven, grown, shrunk].iter().try_for_each(Node::check_no_panic)
}
