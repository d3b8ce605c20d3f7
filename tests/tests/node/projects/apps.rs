//! Tests that a push gives an app the URLs and the publishable token that are valid in the app's account.

use super::*;

const SHOP: &str = "[apps.shop]\nfolder = \"site\"\npublishable = [\"db\"]\n";

#[tokio::test]
async fn a_push_gives_an_app_current_urls_and_a_token_of_its_own_account() -> Result<()> {
    let mut node = node().await?;
    let project = Project::new(&node, "staging").await?;
    project.write("commons.toml", SHOP)?;
    project.write("site/index.html", "<h1>Shop</h1>")?;
    project.write("site/llms.txt", "the shop's own")?;
    project.write("site/docs/apps.md", "the shop's own")?;
    project.done("push")?;
    check_the_manual_hides_no_path_of_the_shop(&node).await?;

    // A push records the app's publishable token in a secret (`note` below). A token without the scope `account` can
    // push, unless the recorded token was copied from another account.
    let weak = Project { http: node.caller().new_token("staging", &["*"]).await?, ..project.clone() };
    assert_eq!(weak.done("push")?, "");
    let key = project.call("secret.ListNotes", json!({})).await?["keys"][0].take();
    let note = project.call("secret.GetNote", json!({ "key": key })).await?["value"].take();
    let copied = note.as_str().context("the secret has no value")?.replace("cmn_staging_", "cmn_prod_");
    project.call("secret.SetNote", json!({ "key": key, "value": copied })).await?;
    assert_has(&weak.refused("push")?, &["apps.shop: publishable: "]);
    project.call("secret.SetNote", json!({ "key": key, "value": note })).await?;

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

async fn check_the_manual_hides_no_path_of_the_shop(node: &tests::Node) -> Result<()> {
    let visitor = node.caller().visitor();
    for path in ["/llms.txt", "/docs/apps.md"] {
        let reply = visitor.send("GET", path, &[("Host", "shop.localhost")], b"").await?;
        assert_eq!(reply.text(), "the shop's own");
    }
    assert_has(&visitor.get("/llms.txt").await?.text(), &["# Commons", "/docs/guides/files.md): "]);
    assert_eq!(visitor.get("/docs/missing.md").await?.code, 404);
    let page = visitor.get("/docs/guides/files.md").await?.text();
    assert!(page.starts_with("# ") && !page.contains("<!-- test"), "{page}");
    assert_eq!(tests::cli::commons(["docs", "guides/files"])?.out.trim_end(), page.trim_end());
    assert_has(&tests::cli::commons(["docs", "../client/typescript/README.md"])?.out, &["signIn"]);
    assert_has(&tests::cli::commons(["docs", "changelog"])?.out, &["Upgrading to"]);
    assert_has(&tests::cli::commons(["docs"])?.out, &["getting-started.md"]);
    assert_has(&tests::cli::commons(["docs", "files", "upload"])?.out, &["guides/files: "]);
    Ok(())
}

const WHO: &str = "export default { async fetch(request) {
    const user = JSON.parse(request.headers.get('commons-user'));
    const visits = user && (await commons.cache.increment({ key: 'visits', value: 1 })).value;
    return Response.json([user?.email, visits, request.headers.get('authorization')]) } }";
const WHO_TEST: &str = "export async function who(t) {
    const response = await t.fetch('http://who.localhost/', { as: await t.createUser('ann') });
    t.equal((await response.json())[0], 'ann@example.com');
    t.equal((await commons.cache.get({ key: 'migrated' })).value, 'yes') }";

#[tokio::test]
async fn a_module_learns_only_a_verified_user_of_its_own_account() -> Result<()> {
    let node = node().await?;
    let (project, other) = (Project::new(&node, "own").await?, Project::new(&node, "other").await?);
    project.write("commons.toml", "[apps.who]\nfolder = \"who\"\nscopes = [\"cache\"]\n")?;
    project.write("who/app.js", WHO)?;
    let migration = "export async function migrate() { await commons.cache.set({ key: 'migrated', value: 'yes' }) }";
    project.write("migrations/001-mark.js", migration)?;
    project.write("tests/who.test.js", WHO_TEST)?;
    project.done("push")?;
    project.done("test --seeds 1 --project")?;

    let sign_up = async |at: &Project, email: &str| {
        at.call("user.SignUp", json!({"email": email, "password": "a long password"})).await
    };
    let visit = async |user: &Value, key: &str| {
        let http = Http::new(node.http(), user["access_token"].as_str().map(String::from));
        let headers = [("Commons-User", r#"{"email":"forged"}"#), ("Idempotency-Key", key)];
        http.send("POST", "/apps/who/", &headers, b"").await
    };
    let (ann, bob) = (sign_up(&project, "ann@example.com").await?, sign_up(&project, "bob@example.com").await?);
    for (user, visits) in [(&ann, "1"), (&bob, "2"), (&ann, "1")] {
        assert_eq!(visit(user, "1").await?.done()?, json!([user["user"]["email"], visits, null]));
    }
    let left = sign_up(&project, "left@example.com").await?;
    project.call("user.Logout", json!({"session_id": left["session_id"]})).await?;
    let damaged = json!({"access_token": "cmn_own_user_damaged"});
    let (foreign, uuid) = (sign_up(&other, "ann@example.com").await?, "0b9f5c1e-7d42-4a86-9c35-e1f20a6d8b47");
    for (stranger, key) in [(Value::Null, "1"), (left, uuid), (damaged, uuid), (foreign, "1")] {
        assert_eq!(visit(&stranger, key).await?.done()?, json!([null, null, null]), "{stranger}");
    }

    // A retry whose token has become invalid must not run as a new, anonymous request.
    project.call("user.Logout", json!({"session_id": ann["session_id"]})).await?;
    tests::wait::until("the node to learn of the logout", std::time::Duration::from_secs(10), || async {
        let retry = visit(&ann, "1").await?;
        assert!(retry.code == 401 || retry.json()? == json!(["ann@example.com", "1", null]), "{retry:?}");
        Ok((retry.code == 401).then_some(()))
    })
    .await?;
    let ann = project.call("user.SignIn", json!({"email": "ann@example.com", "password": "a long password"})).await?;
    assert_eq!(visit(&ann, "1").await?.done()?, json!(["ann@example.com", "1", null]));
    node.check_no_panic()
}

#[tokio::test]
async fn a_push_builds_its_site_first_and_changes_nothing_if_that_fails() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "built").await?;
    let file = |build: &str| format!("[databases.shop.tables.orders]\n[apps.built]\nfolder = 'dist'\nbuild = {build}");
    project.write("commons.toml", file("['make']"))?;
    assert_has(&project.refused("push")?, &["build: must be a command"]);
    project.write("commons.toml", file("'echo $((6 * 7)) mistakes; exit 3'"))?;
    assert_has(&project.refused("push")?, &["42 mistakes", "commons.toml:4: apps.built: build:", "exit status: 3"]);

    project.write("commons.toml", file("'mkdir -p dist && cp page.html dist/index.html'"))?;
    project.write("page.html", "first")?;
    assert_has(&project.done("push")?, &["create databases.shop", "create apps.built"]);
    assert_eq!(project.done("push")?, "");
    project.write("page.html", "second")?;
    assert_has(&project.done("push")?, &["update apps.built"]);
    node.check_no_panic()
}
