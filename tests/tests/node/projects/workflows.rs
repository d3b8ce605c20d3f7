//! A project's workflows, with the schedules and topics that start their runs.

use super::*;
use std::time::Duration;
use tests::wait;

const FILE: &str = "[workflows.greet]\nfile = \"flows.js\"\n";
const CODE: &str = "export const greet = workflow(async (flow, { name }) => `${await flow.waitFor('word')} ${name}`);
export const unnamed = workflow(async () => {});";

#[tokio::test]
async fn a_push_sets_and_removes_triggers_and_prunes_a_workflow_only_after_its_runs_end() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "flows").await?;
    project.write("flows.js", CODE)?;
    project.write("commons.toml", format!("{FILE}schedule = \"often\"\n[workflows.missing]\nfile = \"flows.js\""))?;
    assert_has(
        &project.refused("push")?,
        &["toml:3: workflows.greet: schedule", "workflows.missing", "nothing was changed"],
    );

    project.write("commons.toml", format!("{FILE}schedule = \"@yearly\"\ntopic = \"visits\""))?;
    assert_eq!(project.done("push")?, "create workflows.greet");
    let deployed = async || anyhow::Ok(project.call("workflow.Workflows", json!({})).await?["workflows"].take());
    let all = deployed().await?;
    assert_eq!(json!([all[0]["schedule"], all[0]["scopes"], all[1]]), json!(["@yearly", [], null]));
    project.call("event.Publish", json!({ "topic": "visits", "message": { "name": "Ada" } })).await?;
    let find = async |status: &str| {
        wait::until(status, Duration::from_secs(60), || async {
            let listed = project.call("workflow.List", json!({ "status": status })).await?;
            Ok(listed["runs"][0]["id"].as_str().map(String::from))
        })
        .await
    };
    let id = find("running").await?;

    project.write("commons.toml", FILE)?;
    assert_has(&project.done("push")?, &["update workflows.greet", "schedule", "topic"]);
    let all = deployed().await?;
    assert_eq!(json!([all[0]["schedule"], all[0]["topic"]]), json!(["", ""]));

    project.write("commons.toml", "")?;
    assert_has(&project.done("push --prune")?, &["keep workflows.greet", "unfinished runs"]);
    project.call("workflow.Signal", json!({ "name": "greet", "id": id, "signal": "word", "value": "Hello" })).await?;
    find("completed").await?;
    assert_eq!(project.done("push --prune")?, "remove workflows.greet");
    assert_eq!(deployed().await?, json!([]));
    assert_eq!(project.call("workflow.Status", json!({ "name": "greet", "id": id })).await?["result"], "Hello Ada");
    node.check_no_panic()
}

#[tokio::test]
async fn a_new_consumer_is_deployed_first_and_a_rollback_stops_it_even_if_it_has_unfinished_runs() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "consumers").await?;
    let function = "[functions.visit]\nfile = 'visit.js'\nprivate = true\n";
    project.write("flows.js", CODE)?;
    project.write("visit.js", "export default () => ({})")?;
    project.write("commons.toml", format!("{function}topic = 'visits'"))?;
    project.done("push")?;
    project.write("commons.toml", format!("{function}{FILE}topic = 'visits'\nenv.MODE = 'live'"))?;
    assert_has(&project.refused("push")?, &["workflows.greet does not continue where functions.visit stops"]);
    let pushed = project.run("push --force")?;
    assert!(pushed.out.starts_with("create  workflows.greet"), "{pushed:?}");
    project.call("workflow.Start", json!({"name": "greet", "id": "a", "input": {"name": "Ada"}})).await?;

    let deployed = async || {
        let reply = project.call("workflow.Describe", json!({"name": "greet"})).await?;
        anyhow::Ok(json!([reply["workflow"]["topic"], reply["env_vars"]["MODE"]]))
    };
    assert_has(&project.refused("rollback")?, &["at the end of the topic visits"]);
    assert_has(&project.done("rollback --force")?, &["stop workflows.greet", "it has unfinished runs"]);
    assert_eq!(deployed().await?, json!(["", "live"]));
    project.done("push --force")?;
    assert_eq!(deployed().await?, json!(["visits", "live"]));
    node.check_no_panic()
}

#[tokio::test]
async fn a_token_that_can_deploy_a_consumer_can_reserve_its_events() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "missed").await?;
    project.write("f.js", "export default () => ({})")?;
    let file = |table: &str, function: &str| {
        format!("[databases.app.tables.posts]\n{table}\n[functions.post]\nfile = 'f.js'\n{function}\n")
    };
    project.write("commons.toml", file("", ""))?;
    project.done("push")?;
    project.call("event.Publish", json!({"topic": "used", "message": {}})).await?;
    for scopes in [["event:Consume", "function:read"], ["event:Read", "function"]] {
        let http = node.caller().new_token("missed", &scopes).await?;
        let reservation = json!({"topic": "used", "group": "function:react"});
        let refused = Project { http, ..project.clone() }.call("event.ReserveTrigger", reservation).await;
        assert_has(&format!("{refused:?}"), &["lacks the scope event:write"]);
    }
    let http = node
        .caller()
        .new_token("missed", &["db", "function", "secret", "event:Read", "event:Consume", "event:Publish"])
        .await?;
    let limited = Project { http, ..project.clone() };
    for (pusher, table, function, topic) in [
        (&limited, "", "", "used"),
        (&limited, "", "env.A = 'b'", "unused"),
        (&limited, "", "env.A = 'b'", "used"),
        (&limited, "topic = 'unused'", "", "unused"),
        (&project, "", "env.A = 'b'", "used"),
    ] {
        let consumer = format!("[functions.react]\nfile = 'f.js'\ntopic = '{topic}'");
        project.write("commons.toml", file(table, function) + &consumer)?;
        let pushed = pusher.run("push --waiting-events deliver")?;
        assert_has(&pushed.out, &["create  functions.react"]);
        assert!(!pushed.err.contains("can miss events"), "{pushed:?}");
        project.done("rollback")?;
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_push_that_renames_a_field_warns_of_the_unfinished_runs_that_could_misread_records() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "sleeping").await?;
    let edit = |keys: &str, result: &str| {
        let read = "const { records } = await flow.step('read', () => commons.db.read({ table: 'app/posts' }))";
        let code = format!("async (flow) => {{ {read}; await flow.waitFor('word'); return records[0].{result} }}");
        project.write("flows.js", format!("export const greet = workflow({code})"))?;
        project.write("commons.toml", format!("{FILE}scopes = ['db']\n[databases.app.tables.posts]\n{keys}"))
    };
    edit("", "price")?;
    project.done("push")?;
    edit("renamed.price = 'fee'", "fee")?;
    project.call("workflow.Start", json!({"name": "greet", "id": "a"})).await?;
    let is_listed = || async {
        let page = project.call("workflow.List", json!({"name": "greet", "status": "running"})).await?;
        Ok(page["runs"][0].is_object().then_some(()))
    };
    wait::until("the run is listed", Duration::from_secs(60), is_listed).await?;
    edit("renamed.price = 'fee'", "price + ' for coffee'")?;
    assert_has(&project.run("push")?.err, &["runs stay on version 1 (a)", "made 2 changes"]);

    edit("", "price")?;
    assert_has(&project.run("push --dry-run")?.err, &["workflows.greet may still use `price`"]);
    assert_has(&project.refused("push")?, &["pinned to version 1 (a)", "retires the name price"]);
    edit("renamed.price = 'fee'", "fee")?;
    let warning = "changes a line that may use `fee` of app/posts, so its run a may misread records if it is upgraded";
    assert_has(&project.run("push --dry-run")?.err, &[warning]);
    project.call("workflow.Cancel", json!({"name": "greet", "id": "a"})).await?;
    project.call("workflow.Start", json!({"name": "greet", "id": "b"})).await?;
    let is_replaced = || async {
        let page = project.call("workflow.List", json!({"name": "greet", "status": "running"})).await?;
        Ok((page["runs"][0]["id"] == "b" && page["runs"][1].is_null()).then_some(()))
    };
    wait::until("only the newer run is listed", Duration::from_secs(60), is_replaced).await?;
    let pushed = project.run("push")?;
    assert!(pushed.code == Some(0) && !pushed.err.contains("may misread"), "{pushed:?}");
    node.check_no_panic()
}
