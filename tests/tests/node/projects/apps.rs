//! Tests that a push gives an app the URLs and the publishable token that are valid in the app's account.

use super::*;

const SHOP: &str = "[apps.shop]\nfolder = \"site\"\npublishable = [\"db\"]\n";

#[tokio::test]
async fn a_push_gives_an_app_current_urls_and_a_token_of_its_own_account() -> Result<()> {
    let mut node = node().await?;
    let project = Project::new(&node, "staging").await?;
    project.write("commons.toml", SHOP)?;
    project.write("site/index.html", "<h1>Shop</h1>")?;
    project.done("push")?;

    // A push records the app's publishable token in a secret (`note` below). A token without the scope `account` can
    // push, unless the recorded token was copied from another account.
    let weak = Project { http: node.caller().new_token("staging", &["*"]).await?, ..project.clone() };
    assert_eq!(weak.done("push")?, "");
    let key = project.call("secret.List", json!({})).await?["keys"][0].take();
    let note = project.call("secret.Get", json!({ "key": key })).await?["value"].take();
    let copied = note.as_str().context("the secret has no value")?.replace("cmn_staging_", "cmn_prod_");
    project.call("secret.Set", json!({ "key": key, "value": copied })).await?;
    assert_has(&weak.refused("push")?, &["apps.shop: publishable: "]);
    project.call("secret.Set", json!({ "key": key, "value": note })).await?;

    let uses = "env.API = \"${apps.backend.url}\"\n";
    let new = format!("[apps.admin]\nfolder = \"site\"\n{uses}[apps.backend]\nfolder = \"site\"");
    project.write("commons.toml", format!("{SHOP}{uses}{new}"))?;
    let pushed = project.done("push")?;
    let order: Vec<_> = pushed.split(' ').filter(|word| word.starts_with("apps.")).collect();
    assert_eq!(order, ["apps.backend", "apps.admin", "apps.shop", "apps.admin"], "{pushed}");

    node.stop().await?;
    node.setup.set("--public-url", "http://moved.localhost");
    node.restart().await?;
    assert_has(&project.done("push")?, &["update apps.shop", "current public URL"]);
    let config = node.caller().get("/apps/shop/commons.json").await?.json()?;
    assert_eq!(config["nodes"], json!(["http://moved.localhost"]));
    node.check_no_panic()
}
