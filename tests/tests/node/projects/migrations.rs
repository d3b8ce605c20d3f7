//! Migrations run once each, in order.

use super::*;

const CREDIT: &str = r#"await commons.call("wallet", "Credit", { amount: AMOUNT, reference: "migration" });"#;

fn credit(amount: u32, then: &str) -> String {
    format!("export async function migrate(resume = 0) {{ {} {then} }}", CREDIT.replace("AMOUNT", &amount.to_string()))
}

async fn credits(project: &Project) -> Result<Value> {
    Ok(project.call("wallet.Balance", json!({})).await?["balance"].take())
}

#[tokio::test]
async fn migrations_run_once_in_order_and_a_failed_one_continues_without_repeating_a_write() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "migrated").await?;
    project.write("commons.toml", "name = \"a\"\n[functions.late]\nfile = \"late.js\"")?;
    project.write("late.js", "export default () => ({})")?;
    project.write("migrations/README.md", "Not a migration.")?;
    project.write("migrations/9-steps.js", credit(1, "return { resume: resume < 2 && resume + 1 }"))?;
    let waits = r#"if (!(await commons.call("db", "ListTables", {})).tables.length) throw new Error("no table");
        await commons.call("wallet", "Debit", { id: "fees", amount: 1, reference: "migration" })"#;
    project.write("migrations/10-fails.ts", credit(10, waits))?;
    assert_has(&project.done("push --dry-run")?, &["9-steps.js run", "10-fails.ts create functions.late"]);
    assert_eq!(credits(&project).await?, "0");
    for _ in 0..2 {
        assert_has(&project.refused("push")?, &["no table", "the push stopped at"]);
        assert_eq!(credits(&project).await?, "13");
        assert_eq!(project.call("function.List", json!({})).await?["functions"], json!([]));
    }
    project.call("db.Create", json!({ "record": { "a": 1 } })).await?;
    // A refused write is tried again by the next push.
    project.call("wallet.Create", json!({ "id": "fees" })).await?;
    assert_has(&project.refused("push")?, &["insufficient credit"]);
    project.call("wallet.Credit", json!({ "id": "fees", "amount": 1, "reference": "top-up" })).await?;
    project.done("push")?;
    assert_eq!(credits(&project).await?, "13");

    // The push is refused if another project has run migrations with the same file names, and the content of at least
    // one differs.
    let other = project.with_folder("other");
    other.write("commons.toml", "name = \"other\"")?;
    other.write("migrations/10-fails.ts", credit(1000, ""))?;
    for first in [credit(1000, ""), std::fs::read_to_string(project.folder.join("migrations/9-steps.js"))?] {
        other.write("migrations/9-steps.js", first)?;
        assert_has(&other.refused("push")?, &["the project \"a\" has run 10-fails", "2 mistakes"]);
    }

    // Neither editing a migration nor renaming the project makes the migration run again.
    project.write("commons.toml", "name = \"b\"")?;
    assert_eq!(project.done("push")?, "");
    project.write("migrations/9-steps.js", credit(1000, ""))?;
    assert_has(&project.run("push")?.err, &["9-steps was edited after it ran"]);
    project.write("migrations/8-early.js", credit(1000, ""))?;
    for command in ["push", "push --rerun"] {
        assert_has(&project.refused(command)?, &["8-early.js: ", "needs a higher number"]);
    }
    std::fs::remove_file(project.folder.join("migrations/8-early.js"))?;

    project.write("migrations/11-wrong.js", credit(100, "throw new Error('wrong')"))?;
    project.refused("push")?;
    project.write("migrations/11-wrong.js", credit(100, ""))?;
    assert_has(&project.refused("push")?, &["--rerun"]);
    assert_eq!(credits(&project).await?, "113");
    project.done("push --rerun")?;
    assert_eq!(credits(&project).await?, "213");

    project.write("migrations/12-raced.js", credit(1000, ""))?;
    let raced =
        std::thread::scope(|scope| [(); 3].map(|()| scope.spawn(|| project.run("push"))).map(|push| push.join()));
    assert!(raced.iter().flatten().flatten().any(|output| output.code == Some(0)), "{raced:#?}");
    assert_eq!((project.done("push")?, credits(&project).await?), (String::new(), json!("1213")));
    node.check_no_panic()
}

#[tokio::test]
async fn a_push_warns_of_a_script_whose_secret_was_deleted_and_of_one_that_runs_out_of_order() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "forgetful").await?;
    project.write("commons.toml", "[databases.app.tables.items]")?;
    project.write("migrations/2-credit.js", credit(1, ""))?;
    project.done("push")?;
    let key =
        project.call("secret.ListNotes", json!({ "prefix": "commons-project/migrations/" })).await?["keys"][0].take();
    let key = key.get("name").unwrap_or(&key);
    let stored = project.call("secret.GetNote", json!({ "key": key })).await?;
    project.call("secret.DeleteNote", json!({ "key": key })).await?;
    assert_has(&project.run("push --dry-run")?.err, &["2-credit has lost its note", "up to date"]);

    // The notes of 0.1.2 do not say which migrations came before.
    let mut note: Value = serde_json::from_str(stored["value"].as_str().context("no note")?)?;
    note["follows"] = Value::Null;
    project.call("secret.SetNote", json!({ "key": key, "value": note.to_string() })).await?;
    project.write("migrations/1-inserted.js", credit(10, ""))?;
    assert_has(&project.run("push --rerun")?.err, &["1-inserted runs after 2-credit"]);
    assert_eq!(credits(&project).await?, "11");
    node.check_no_panic()
}
