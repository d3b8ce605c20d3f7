//! Tests the typed client of deployed code.

use super::node;
use anyhow::{Context, Result};
use serde_json::json;

const SOURCE: &str = include_str!("client.js");
const WORKFLOW: &str =
    "export const greet = workflow((flow, name) => flow.step('ask', () => commons.helloworld.call({ name })))";

#[tokio::test]
async fn deployed_code_has_the_methods_of_the_client() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    http.call("/v1/db/SetSchema", &json!({"database": "app", "tables": {"t": {}}})).await?.done()?;
    http.deploy("client", SOURCE, json!({})).await?;
    http.call_compiled("/v1/workflow/Deploy", json!({"source": WORKFLOW, "scopes": ["helloworld"]})).await?.done()?;
    let option = "idempotencyKey: in deployed code, this call has only the option key";
    for (name, expected) in [
        ("records", json!(["a", "b", "c"])),
        ("bytes", json!("/wH+Ag==")),
        ("stream", json!(["Hello Ada", "Hello Ada"])),
        ("mistakes", json!(["no_such_endpoint", option])),
        ("ownMembers", json!(["undefined", false, 1, 2])),
        (
            "sharedNames",
            json!([["class_not_found", "class_not_found"], [], ["call", "stream", "actor", "transaction"]]),
        ),
        ("workflow", json!([true, {"message": "Hello Ada"}])),
    ] {
        assert_eq!(http.invoke("client", json!({ "name": name })).await?, json!({ "result": expected }), "{name}");
    }

    let (document, mut endpoints, mut streams) = (http.get("/openapi.json").await?.done()?, vec![], vec![]);
    for (path, item) in document["paths"].as_object().context("no paths")? {
        if let Some(kind) = item["post"]["x-commons-kind"].as_str() {
            let names: Vec<&str> = path.split('/').skip(2).collect();
            streams.extend((kind == "stream").then(|| names.clone()));
            endpoints.push(names);
        }
    }
    let opened = http.invoke("client", json!({"name": "streams", "endpoints": endpoints})).await?;
    assert_eq!(opened, json!({ "result": streams }), "STREAMS in wasm/prelude/client.js must list every stream");
    node.check_no_panic()
}

#[tokio::test]
async fn the_prepared_methods_of_db_are_new_in_each_call_and_give_way_to_the_script() -> Result<()> {
    const CHANGES_METHOD: &str = "export default async function changeMethod() {
            const isNew = commons.db.get.isUsed === undefined;
            commons.db.get.isUsed = true;
            const error = await commons.db.get({ table: 'missing/t', id: 'a' }).catch((error) => error);
            return { isNew, error: [error instanceof CommonsError, error.name, error.stack.includes('changeMethod')] };
        }";
    let node = node().await?;
    let http = node.caller();
    http.deploy("changes", CHANGES_METHOD, json!({})).await?;
    for _ in 0..3 {
        let expected = json!({"isNew": true, "error": [true, "CommonsError", true]});
        assert_eq!(http.invoke("changes", json!({})).await?, expected);
    }
    http.deploy("own", "export default () => ({ db: (commons.db ??= 'own') })", json!({})).await?;
    assert_eq!(http.invoke("own", json!({})).await?, json!({"db": "own"}));
    node.check_no_panic()
}

#[tokio::test]
async fn a_password_is_set_once_and_appears_in_no_file() -> Result<()> {
    const PASSWORD: &str = "Qz8!vKw3#pXj";
    let node = node().await?;
    let http = node.caller();
    http.call("/v1/db/SetSchema", &json!({"database": "app", "tables": {"t": {}}})).await?.done()?;
    http.deploy("client", SOURCE, json!({"scopes": ["user:SetPassword", "user:Update"]})).await?;
    let ada = json!({"id": "ada", "username": "ada", "email": "ada@example.com", "password": "the first password"});
    http.call("/v1/user/Create", &ada).await?.done()?;
    let earlier = json!({"user_id": "ada", "password": "the second password"});
    http.call_with_id("/v1/user/SetPassword", &earlier, "earlier").await?.done()?;
    for (name, expected) in [("update", json!("unknown_field")), ("setPassword", json!({}))] {
        let call = json!({"name": "client", "request": {"name": name, "user_id": "ada", "password": PASSWORD}});
        assert_eq!(http.call_with_id("/v1/function/Call", &call, name).await?.done()?["response"]["result"], expected);
    }
    let login = http.call("/v1/user/Login", &json!({"username": "ada", "password": PASSWORD})).await?.done()?;
    http.call_with_id("/v1/user/SetPassword", &earlier, "earlier").await?.done()?;
    http.call("/v1/user/ReadSession", &json!({"session_id": login["session"]["id"]})).await?.done()?;

    let is_stored = |text: &str| {
        let mut grep = std::process::Command::new("grep");
        grep.args(["-rqsF", text]).arg(node.setup.folder()).status().map(|status| status.success())
    };
    assert!(is_stored("ada@example.com")? && !is_stored(PASSWORD)?);
    node.check_no_panic()
}

#[tokio::test]
async fn an_unknown_field_is_refused_in_a_call_and_in_a_stream() -> Result<()> {
    let node = node().await?;
    node.caller().deploy("client", SOURCE, json!({})).await?;
    let reasons = node.caller().invoke("client", json!({"name": "unknown"})).await?;
    assert_eq!(reasons["result"], json!(["unknown_field", "unknown_field"]));
    node.check_no_panic()
}

#[tokio::test]
async fn a_script_keeps_its_own_members_and_the_write_that_it_begins_before_it_throws() -> Result<()> {
    const SCRIPT: &str = "(commons).cache ??= new Map([['a', 1]]);
        export default async ({ body }) => {
            if (body.fails) {
                const credit = () => commons.wallet.credit({ amount: 1, reference: `${Math.random()}` });
                credit().then(credit);
                throw new Error('after the write');
            }
            // commons.wallet = 1
            const mycommons = { texts: ['commons.wallet = 1', /commons.wallet = '/, `é€ commons.wallet ??= ${1}`] };
            mycommons.wallet = `${commons['user']||=2}`; /* commons.wallet = 1 */
            if (!commons.time) commons.time = 3;
            return { own: [commons.cache.get('a'), commons.user, commons.time, commons.wallet === undefined] };
        }";
    let node = node().await?;
    let http = node.caller();
    http.deploy("own", SCRIPT, json!({})).await?;
    assert_eq!(http.invoke("own", json!({})).await?, json!({"own": [1, 2, 3, false]}));
    let common_js = "exports.own = () => ({ own: [commons.cache ??= 1, typeof commons.db] }) // commons.db = 1";
    http.deploy("common", common_js, json!({})).await?;
    assert_eq!(http.invoke("common", json!({})).await?, json!({"own": [1, "object"]}));
    for (id, balance) in [("a", "1"), ("b", "2"), ("a", "2")] {
        let call = json!({"name": "own", "request": {"fails": true}});
        let failed = http.call_with_id("/v1/function/Call", &call, id).await?.text();
        assert!(failed.contains("after the write"), "{failed}");
        assert_eq!(http.call("/v1/wallet/Balance", &json!({})).await?.done()?["balance"], balance);
    }
    node.check_no_panic()
}
