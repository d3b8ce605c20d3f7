//! What a push does about unique indexes that fail and about misspelt fields.

use super::*;

#[tokio::test]
async fn a_failed_unique_index_fails_the_push_unless_a_migration_removes_the_duplicates() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "unique").await?;
    let set_index = |field: &str, more: &str| {
        let indexes = format!("indexes = [{{ fields = [\"{field}\"], unique = true }}]");
        project.write(
            "commons.toml",
            format!("[databases.other.tables.plain]\n{indexes}\n[databases.app.tables.people]\n{indexes}\n{more}"),
        )
    };
    let create = async |mail: &str| {
        let mut reasons = vec![];
        for table in ["other/plain", "app/people"] {
            let created = project.call("db.Create", json!({ "table": table, "record": { "mail": mail } })).await;
            reasons.extend(created.err().map(|error| format!("{error:#}").contains("not_unique")));
        }
        reasons
    };
    set_index("mail", "")?;
    project.done("push")?;
    for mail in ["a", "A", "b"] {
        assert!(create(mail).await.is_empty());
    }
    set_index("lower(mail)", "schema.properties.mail.not.const = \"A\"")?;
    let failed = project.run("push --prune")?;
    assert_eq!(failed.code, Some(1), "{failed:?}");
    assert_has(
        &failed.err,
        &["tables.plain: the index lower(mail)", "tables.people: the index lower(mail)", "keeps serving", "--prune"],
    );
    assert_eq!(create("b").await, [true; 2], "the old indexes still hold");

    let migration = r#"export async function migrate() {
        for (const table of ["other/plain", "app/people"]) {
            const { records } = await commons.call("db", "Read", { table, query: "mail == 'A'" });
            await commons.call("db", "Delete", { table, id: records[0].id });
        }
    }"#;
    project.write("migrations/1-duplicates.js", migration)?;
    let repaired = project.run("push --prune")?;
    assert!(repaired.code == Some(0) && !repaired.err.contains("warning"), "{repaired:?}");
    assert_eq!(create("B").await, [true; 2], "the new indexes hold");
    assert_eq!(project.done("push --prune")?, "");
    node.check_no_panic()
}

#[tokio::test]
async fn a_misspelt_field_is_refused_in_a_rule_and_in_a_query() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "typos").await?;
    let set = |field: &str| {
        let function = "[functions.read]\nprivate = true\nfile = \"read.js\"\nscopes = [\"db\"]";
        let table = format!(
            "schema = {{ properties.title = {{}}, additionalProperties = false }}\nrules.read = \"{field} == 1\""
        );
        project.write("commons.toml", format!("{function}\n[databases.app.tables.posts]\n{table}"))
    };
    let read = json!({ "table": "app/posts", "query": "titel == 1" });
    project.write("read.js", format!("export default () => commons.call('db', 'Read', {read})"))?;
    set("titel")?;
    assert_has(&project.refused("push")?, &["titel", "nothing was changed"]);
    set("title")?;
    project.done("push")?;
    let (token, request) = (project.http.token.clone().unwrap_or_default(), read.to_string());
    let called = commons_in(vec![], ["--node", &project.node, "--token", &token, "call", "db", "Read", &request])?;
    assert!(called.code == Some(1) && called.err.contains("title"), "{called:?}");
    let in_code = project.call("function.Call", json!({ "name": "read", "request": {} })).await;
    assert_has(&format!("{:#}", in_code.unwrap_err()), &["titel"]);
    node.check_no_panic()
}

#[tokio::test]
async fn renaming_an_indexed_field_asks_for_prune() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "renamed").await?;
    let set = |field: &str, indexed: &str| {
        let table = format!("schema.properties.{field} = {{}}\nindexes = [{{ fields = [\"{indexed}\"] }}]");
        project.write("commons.toml", format!("[databases.app.tables.people]\n{table}"))
    };
    set("email", "email")?;
    project.done("push")?;
    set("mail", "mail")?;
    assert_has(&project.refused("push")?, &["without --prune, the push keeps the index email of tables.people"]);
    project.done("push --prune")?;
    node.check_no_panic()
}
