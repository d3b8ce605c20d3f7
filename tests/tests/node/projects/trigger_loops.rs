//! A trigger that keeps waking itself is reported, and no other is.

use super::*;
use std::time::Duration;
use tests::wait;

const REPORT: &str = "keeps waking itself";
const TIMEOUT: Duration = Duration::from_secs(120);

const PROJECT: &str = "
databases.desk.tables.docs = {}
api = { name = 'desk-api', main = 'api.js', scopes = ['db'] }
endpoints.Count.on.table = 'desk/docs'
endpoints.Watch.on.table = 'desk/docs'
functions.twice = { file = 'echo.js', topic = 'twice', scopes = ['event'], private = true }
functions.brief = { file = 'echo.js', topic = 'brief', scopes = ['event'], private = true }
workflows.again = { file = 'again.js', topic = 'again', scopes = ['event'] }";

// Every loop ends by itself, so a report cannot come from a later round.
const API: &str = "export function Watch() {}
export async function Count({ id, record: { left } }) {
  if (left) await commons.db.update({ table: 'desk/docs', id, record: { left: left - 1 } });
}";
const ECHO: &str = "export default async ({ body: { topic, key, left, copies } }) => {
  const events = Array.from({ length: copies }, (_, n) => ({ key: key + n, message: { topic, key: key + n, left: left - 1, copies } }));
  return left ? commons.event.publishBatch({ topic, events }) : {};
}";
const AGAIN: &str = "export const again = workflow(async (flow, { left }) => {
  if (left) await flow.step('publish', () => commons.event.publish({ topic: 'again', message: { left: left - 1 } }));
})";

#[tokio::test]
async fn loops_of_every_kind_of_trigger_reach_its_log_and_the_doctor() -> Result<()> {
    let node = node().await?;
    let mut project = Project::new(&node, "loops").await?;
    project.http = node.caller().new_token("loops", &["*", "package"]).await?;
    for (path, text) in [("commons.toml", PROJECT), ("api.js", API), ("echo.js", ECHO), ("again.js", AGAIN)] {
        project.write(path, text)?;
    }
    project.done("push")?;
    let echo = |topic: &str, key: u32, left: u32, copies: u32| json!({"message": {"topic": topic, "key": key.to_string(), "left": left, "copies": copies}});
    let batch = Vec::from_iter((0..40).map(|key| echo("brief", key, if key < 17 { 4 } else { 0 }, 1)));
    project.call("event.PublishBatch", json!({"topic": "brief", "events": batch})).await?;
    project.call("event.PublishBatch", json!({"topic": "twice", "events": [echo("twice", 0, 6, 2)]})).await?;
    project.call("event.Publish", json!({"topic": "again", "message": {"left": 36}})).await?;
    let record = json!({"left": 36, "text": "x".repeat(40_000)});
    project.call("db.Create", json!({"table": "desk/docs", "record": record})).await?;

    let is_reported = async |service: &str, name: &str| -> Result<bool> {
        Ok(project.call(&format!("{service}.Logs"), json!({"name": name})).await?.to_string().contains(REPORT))
    };
    for (service, name) in [("function", "desk-api-on-count"), ("function", "twice"), ("workflow", "again")] {
        wait::until(&format!("the report of {name}"), TIMEOUT, || async {
            Ok(is_reported(service, name).await?.then_some(()))
        })
        .await?;
    }
    for name in ["desk-api-on-watch", "brief"] {
        wait::until(&format!("{name} to finish"), TIMEOUT, || async {
            Ok((project.call("function.Backlog", json!({"name": name})).await?["events"] == "0").then_some(()))
        })
        .await?;
        assert!(!is_reported("function", name).await?, "{name} is reported");
    }
    wait::until("the doctor to count the loops", TIMEOUT, || async {
        let report = tests::backups::run_cli(&node, &["doctor"])?.out.split_whitespace().collect::<Vec<_>>().join(" ");
        Ok(report.contains("waking themselves in the last hour: 3, the latest in the trigger").then_some(()))
    })
    .await?;
    node.check_no_panic()
}
