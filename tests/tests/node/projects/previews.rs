//! Tests `commons preview`.

use super::*;
use std::net::TcpListener;

const FILE: &str = r#"name = "shop"
[databases.shop.tables.items]
[apps.shop]
folder = "site"
domains = ["shop.example"]
[functions.mode]
file = "mode.js"
private = true
env.MODE = "live"
[environments.preview]
functions.mode.env.MODE = "secret:mode"
"#;

const SEED: &str = r#"export async function seed() {
  await commons.db.create({ table: "shop/items", record: { name: "Jam" } });
  await commons.email.send({ from: "Shop", to: "ann@example.com", subject: "Hello", text_body: "Hello" });
  await commons.sms.send({ from: "Shop", to: "+442079460000", message: "Hello" });
  await commons.user.create({ username: "ann", email: "ann@example.com", password: "correct horse battery" });
  await commons.user.sendPasswordResetEmail({ email: "ann@example.com", subject: "Reset", text_content: "$code", from_name: "Shop" });
}"#;

#[tokio::test]
async fn a_pipeline_makes_previews_that_send_nothing_and_cannot_reach_production() -> Result<()> {
    let node = node().await?;
    let provider = TcpListener::bind("127.0.0.1:0")?;
    let address = provider.local_addr()?;
    for (key, value) in [
        ("email.smtp_url", format!("smtp://{address}")),
        ("kannel.api", format!("http://{address}")),
        ("kannel.user", "user".into()),
        ("kannel.password", "secret".into()),
    ] {
        node.caller().call("/v1/_/SetSetting", &json!({ "key": key, "value": value })).await?.done()?;
    }
    let production = Project::new(&node, "shop").await?;
    production.write("commons.toml", FILE)?;
    production.write("site/index.html", "Shop")?;
    production.write("mode.js", "export default () => ({ mode: process.env.MODE })")?;
    production.write("seed.js", SEED)?;
    production.write("test.env", "mode=test")?;
    let preview = format!("preview --secrets {}", production.folder.join("test.env").display());
    assert_has(&production.refused("preview pr-1")?, &["needs mode", "--secrets"]);
    assert_has(&production.refused(&format!("{preview} pr-1"))?, &["account:preview"]);
    ensure!(production.call("account.CreateToken", json!({ "scopes": ["account:preview"] })).await.is_err());

    let pipeline = Project { http: node.caller().new_token("shop", &["account:preview"]).await?, ..production.clone() };
    ensure!(pipeline.call("db.ListDatabases", json!({})).await.is_err());
    let create = || -> Result<(Value, Project)> {
        let printed: Value = serde_json::from_str(&pipeline.done(&format!("{preview} feature/Cart -o json"))?)?;
        let http = Http { token: printed["token"].as_str().map(String::from), ..pipeline.http.clone() };
        Ok((printed, Project { http, ..pipeline.clone() }))
    };
    let (printed, first) = create()?;
    // The address with the app's plain name is left for production.
    ensure!(printed["urls"][0].as_str().is_some_and(|url| url.contains("/shop-")), "{printed}");
    assert_eq!(first.call("function.Call", json!({ "name": "mode" })).await?["response"]["mode"], "test");
    for (endpoint, list) in [("email.Outbox", "mails"), ("sms.Outbox", "messages"), ("user.Outbox", "mails")] {
        assert_eq!(first.call(endpoint, json!({})).await?[list].as_array().map(Vec::len), Some(1), "{endpoint}");
    }
    provider.set_nonblocking(true)?;
    ensure!(provider.accept().is_err(), "the preview has called a provider");
    ensure!(production.call("db.Count", json!({ "table": "shop/items" })).await.is_err());
    assert_has(&first.refused(&format!("{preview} nested"))?, &["account:preview"]);

    let (_, second) = create()?;
    pipeline.write("seed.js", "export function seed() { throw new Error('no jam') }")?;
    assert_has(&pipeline.refused(&format!("{preview} feature/Cart"))?, &["seed.js", "no jam", "an earlier one"]);
    assert_eq!(second.call("db.Count", json!({ "table": "shop/items" })).await?["count"], 1);
    pipeline.done("preview feature/Cart --delete")?;
    for preview in [first, second] {
        let is_closed = async || Ok(preview.call("db.Count", json!({ "table": "shop/items" })).await.err().map(drop));
        tests::wait::until("the preview's deletion", std::time::Duration::from_secs(60), is_closed).await?;
    }
    node.check_no_panic()
}
