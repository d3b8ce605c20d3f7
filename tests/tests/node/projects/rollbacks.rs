//! `commons rollback`, and the records of releases that it relies on.

use super::releases::{CODE, posts};
use super::*;

#[tokio::test]
async fn a_rollback_restores_set_up_and_code_unless_the_data_no_longer_fits() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "undone").await?;
    project.write("commons.toml", "[databases.app.tables.posts]")?;
    assert_has(&project.refused("rollback")?, &["no release"]);
    project.done("push")?;
    project.post(json!({ "never": "fitted" })).await?;
    let unique = "indexes = [{ fields = ['title'], unique = true }]";
    project.write("commons.toml", posts("title", &format!("{unique}\n{CODE}")))?;
    project.write_code("old", 200)?;
    project.done("push")?;
    let before = project.definitions().await?;
    project.call("function.Update", json!({ "name": "which", "env_vars": { "KEY": "set by hand" } })).await?;
    project.write("commons.toml", format!("[databases.app.tables.posts]\nrules.read = 'true'\n{CODE}"))?;
    project.write_code("new", 200)?;
    project.done("push --prune")?;

    project.post(json!({ "title": "twice" })).await?;
    for (record, reason) in [(json!({ "title": 1 }), "not fit"), (json!({ "title": "twice" }), "unique index")] {
        let id = project.post(record).await?["id"].take();
        assert_has(&project.refused("rollback")?, &["databases.app: ", reason, "nothing was changed"]);
        project.call("db.Delete", json!({ "table": "app/posts", "id": id })).await?;
    }
    assert_has(&project.done("rollback --dry-run")?, &["who may read posts", "update apps.site"]);
    assert_eq!(project.serving().await?, json!(["new", "new"]));
    project.done("rollback")?;
    assert_eq!((project.serving().await?, project.definitions().await?), (json!(["old", "old"]), before));
    let function = project.call("function.Describe", json!({ "name": "which" })).await?;
    assert_eq!(function["function"]["env_vars"]["KEY"], "set by hand");

    project.done("push --prune")?;
    assert_eq!(project.serving().await?, json!(["new", "new"]));
    project.done("rollback")?;
    assert_has(&project.done("rollback")?, &["remove apps.site", "remove functions.which"]);
    assert_has(&project.refused("rollback")?, &["release 1", "first"]);
    assert_eq!(json!(project.releases("undoes")?), json!([2, 5, null, 3, null, null, null]));
    node.check_no_panic()
}

#[tokio::test]
async fn a_rename_can_be_rolled_back_and_a_change_in_place_cannot() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "renamed").await?;
    let old = project.with_folder("old");
    old.write("commons.toml", posts("title", "indexes = [{ fields = ['title'], unique = true }]"))?;
    old.done("push")?;
    let renames = "renamed.title = 'name'\nindexes = [{ fields = ['name'], unique = true }]";
    project.write("commons.toml", posts("name", renames))?;
    project.done("push")?;
    project.post(json!({ "name": "a" })).await?;
    assert_has(&old.refused("push")?, &["title is the old name of name"]);
    let first =
        async || anyhow::Ok(project.call("db.Read", json!({ "table": "app/posts" })).await?["records"][0].take());
    project.done("rollback")?;
    old.done("push")?;
    assert_eq!(first().await?["title"], "a");
    assert!(old.post(json!({ "title": "a" })).await.is_err());

    let doubles =
        "export const table = 'app/posts'; export function convert({ name }) { return { name: name + name } }";
    project.write("migrations/1-double.js", doubles)?;
    project.write("commons.toml", posts("name", &format!("{renames}\n{CODE}")))?;
    project.write_code("new", 500)?;
    let failed = project.refused("push")?;
    assert!(failed.contains("app/posts") && !failed.contains("keeps serving"), "{failed}");
    assert_has(&project.refused("rollback")?, &["app/posts in place"]);
    project.write_code("new", 200)?;
    project.done("push")?;
    assert_eq!(first().await?["name"], "aa");
    assert_has(&project.refused("rollback")?, &["1-double has changed values in place"]);
    node.check_no_panic()
}

#[tokio::test]
async fn releases_name_their_token_and_commit_and_take_bounded_room() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "recorded").await?;
    let reader = Project { http: node.caller().new_token("recorded", &["*:read"]).await?, ..project.clone() };
    let project = Project { http: node.caller().new_token("recorded", &["db", "secret"]).await?, ..project };
    let git = |args: &str| {
        let mut command = std::process::Command::new("git");
        let ran = command.current_dir(&project.folder).args(args.split(' ')).output()?;
        ensure!(ran.status.success(), "{ran:?}");
        Ok(String::from_utf8(ran.stdout)?.trim().to_string())
    };
    project.write("commons.toml", "[databases.logs.tables.logs]")?;
    for args in ["init", "add .", "-c user.name=a -c user.email=a@example.com commit --no-gpg-sign -m first"] {
        git(args)?;
    }
    project.done("push")?;
    assert_eq!(reader.done("push")?, "");
    let mut counts = vec![];
    for level in 0..5 {
        project.write("commons.toml", format!("[databases.logs.tables.logs]\nrules.read = 'level == {level}'"))?;
        project.done("push")?;
        counts.push(project.call("secret.ListNotes", json!({})).await?["keys"].as_array().map(Vec::len));
    }
    assert_eq!(counts[2], counts[4]);
    let commit = git("rev-parse HEAD")?;
    assert_eq!(reader.releases("commit")?[4..], [format!("{commit}-dirty"), commit]);
    assert_eq!(reader.releases("token")?[0], project.call("account.Whoami", json!({})).await?["token"]);
    assert_eq!(reader.releases("changes")?[0], json!(["update databases.logs"]));

    // A checkout that lacks the newest commit may write a new rule, but not bring back one that was replaced.
    let drops = "[databases.a.tables.t]\ndropped = ['fax']";
    project.write("commons.toml", drops)?;
    project.done("push")?;
    project.write("commons.toml", "[databases.a.tables.t]\n[databases.logs.tables.logs]\nrules.read = 'level == 9'")?;
    git("-c user.name=a -c user.email=a@example.com commit --no-gpg-sign -am second")?;
    project.done("push")?;
    git("checkout HEAD~1")?;
    project.write("commons.toml", "[databases.logs.tables.logs]\nrules.read = 'level == 0'")?;
    assert_has(&project.refused("push")?, &["would bring back earlier access: who may read logs", "--force"]);
    project.done("push --force --dry-run")?;
    project.write("commons.toml", drops)?;
    assert_has(&project.refused("push")?, &["t.fax loses its values", "--force"]);
    project.write("commons.toml", "[databases.logs.tables.logs]\nrules.read = 'level == 10'")?;
    project.done("push")?;

    // A shallow clone cannot show that it has the newest commit, so it cannot bring an earlier rule back either.
    git("-c user.name=a -c user.email=a@example.com commit --no-gpg-sign -am third")?;
    git("clone --no-local --depth 1 . ../shallow")?;
    let shallow = project.with_folder("shallow");
    for (level, is_earlier) in [(11, false), (0, true)] {
        shallow.write("commons.toml", format!("[databases.logs.tables.logs]\nrules.read = 'level == {level}'"))?;
        let pushed = shallow.run("push --dry-run")?;
        assert_eq!(
            (pushed.code != Some(0), pushed.err.contains("bring back earlier access")),
            (is_earlier, is_earlier)
        );
    }
    shallow.write("commons.toml", drops)?;
    assert_has(&shallow.refused("push")?, &["t.fax loses its values", "--unshallow"]);
    node.check_no_panic()
}
