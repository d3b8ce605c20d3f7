//! What happens to waiting events when a push renames, removes or restores their consumer.

use super::*;
use std::time::Duration;
use tests::wait;

const CODE: &str = "export default { async fetch(request, env) {
  await commons.wallet.credit({ amount: (await request.json()).amount, reference: 'order' });
  if (env.DOWN) throw new Error('the server is down');
  return new Response('');
} }";

impl Project {
    fn push_consumer(&self, name: &str, keys: &str) -> Result<String> {
        self.write_consumer(name, keys)?;
        self.done("push --prune")
    }

    /// Pushes a consumer in place of one that has another group.
    fn force_consumer(&self, name: &str, keys: &str) -> Result<String> {
        self.write_consumer(name, keys)?;
        assert_has(&self.refused("push")?, &["Events during the switch can reach both", "Nothing was changed"]);
        self.done("push --prune --force")
    }

    fn write_consumer(&self, name: &str, keys: &str) -> Result<()> {
        self.write("f.js", CODE)?;
        let entry = format!("[functions.{name}]\nfile = 'f.js'\ntopic = 'orders'\nscopes = ['wallet']\n{keys}");
        self.write("commons.toml", entry)
    }

    /// Publishes an event. All have the same key, so one that fails holds back the later ones.
    async fn order(&self, amount: u32) -> Result<Value> {
        self.call("event.Publish", json!({"topic": "orders", "key": "shop", "message": {"amount": amount}})).await
    }

    async fn reaches(&self, balance: &str, dead_letters: usize) -> Result<()> {
        wait::until(&format!("{balance} and {dead_letters} dead letters"), Duration::from_secs(60), || async {
            let dead = self.call("event.DeadLetters", json!({"topic": "orders"})).await?;
            let has_letters = dead["dead_letters"].as_array().map(Vec::len) == Some(dead_letters);
            Ok((has_letters && self.call("wallet.Balance", json!({})).await?["balance"] == balance).then_some(()))
        })
        .await
    }

    fn dead_letters(&self, arguments: &str) -> Result<String> {
        let token = self.http.token.clone().unwrap_or_default();
        let line = format!("function dead-letters {arguments} --node {} --token {token}", self.node);
        let output = commons_in(vec![], line.split(' '))?;
        ensure!(output.code == Some(0), "{output:#?}");
        Ok(output.out)
    }
}

#[tokio::test]
async fn a_renamed_consumer_keeps_its_group_and_replays_its_dead_letters_without_paying_twice() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "renamed").await?;
    project.push_consumer("pay", "max_attempts = 1\nenv.DOWN = 'yes'")?;
    project.order(1).await?;
    project.reaches("1", 1).await?;
    assert_has(
        &project.push_consumer("pay", "backoff_ms = 2000\nmax_backoff_ms = 20000\nenv.DOWN = 'yes'")?,
        &["max_attempts: removed"],
    );
    assert_eq!(project.done("push --prune")?, "");
    project.order(10).await?;
    project.order(100).await?;
    project.reaches("11", 1).await?;
    project.push_consumer("charge", "group = 'pay'")?;
    assert_has(&project.dead_letters("charge")?, &["the server is down"]);
    assert_has(&project.dead_letters("charge --replay")?, &["replayed 1, and 0 remain"]);
    project.order(1000).await?;
    project.reaches("1111", 0).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_consumer_that_is_renamed_without_prune_does_no_work_twice() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "once").await?;
    project.push_consumer("pay", "")?;
    project.write_consumer("charge", "group = 'pay'")?;
    assert_has(&project.done("push")?, &["create functions.charge", "stop functions.pay"]);
    for (amount, balance) in [(1, "1"), (10, "11")] {
        project.order(amount).await?;
        project.reaches(balance, 0).await?;
    }
    project.done("rollback")?;
    project.order(100).await?;
    project.reaches("111", 0).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_pruned_consumer_leaves_dead_letters_and_a_rollback_continues_where_it_stopped() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "pruned").await?;
    project.push_consumer("pay", "env.DOWN = 'yes'")?;
    project.order(1).await?;
    project.order(10).await?;
    project.reaches("1", 0).await?;
    project.force_consumer("charge", "")?;
    project.reaches("1", 2).await?;
    project.dead_letters("charge --from pay --replay")?;
    project.reaches("11", 0).await?;

    project.write("commons.toml", "")?;
    assert_eq!(project.done("push --prune")?, "remove functions.charge");
    project.order(100).await?;
    project.done("rollback --waiting-events deliver")?;
    project.reaches("111", 0).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_consumer_that_returns_with_its_group_skips_what_its_replacement_has_handled() -> Result<()> {
    let node = node().await?;
    for way in ["rollback", "push"] {
        let project = Project::new(&node, way).await?;
        project.push_consumer("charge", "group = 'pay'")?;
        project.force_consumer("bill", "")?;
        project.order(1).await?;
        project.reaches("1", 0).await?;
        wait::until("the event to be finished", Duration::from_secs(60), || async {
            Ok((project.call("function.Backlog", json!({"name": "bill"})).await?["events"] == "0").then_some(()))
        })
        .await?;
        match way {
            "push" => project.force_consumer("charge", "group = 'pay'")?,
            _ => project.done("rollback --force")?,
        };
        project.order(10).await?;
        project.reaches("11", 0).await?;
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_replay_to_another_consumer_leaves_the_dead_letters_of_events_that_it_has_received() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "dropped").await?;
    let other = "[functions.charge]\nfile = 'f.js'\ntopic = 'orders'\nscopes = ['wallet']";
    project.push_consumer("pay", &format!("max_attempts = 1\nenv.DOWN = 'yes'\n{other}"))?;
    project.order(1).await?;
    project.reaches("2", 1).await?;
    assert_has(&project.dead_letters("charge --from pay --replay")?, &["replayed 0, left 1 that charge has"]);
    project.reaches("2", 1).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_consumer_that_is_rolled_back_continues_in_the_next_push_and_other_reservations_stay() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "again").await?;
    let http = node.caller().new_token("again", &["function", "secret", "wallet", "event:Consume"]).await?;
    let limited = Project { http, ..project.clone() };
    project.write("f.js", CODE)?;
    project.write("commons.toml", "[functions.pay]\nfile = 'f.js'")?;
    project.done("push")?;
    project.call("event.ReserveTrigger", json!({"topic": "mails", "group": "function:send"})).await?;
    limited.push_consumer("pay", "")?;
    limited.done("rollback")?;
    project.order(1).await?;
    limited.done("push --waiting-events deliver")?;
    project.reaches("1", 0).await?;

    // This push fails after it has made a reservation of its own.
    project.write("bad.wat", "(module")?;
    let file = std::fs::read_to_string(project.folder.join("commons.toml"))?;
    project.write("commons.toml", format!("{file}\n[functions.bad]\nfile = 'bad.wat'\ntopic = 'mails'"))?;
    assert_has(&project.run("push")?.err, &["the push stopped at the stage switch"]);
    let groups = project.call("event.Groups", json!({"topic": "mails", "triggers": true})).await?["groups"].take();
    assert_eq!(json!([groups[0]["name"], groups[0]["reserved"], groups[1]]), json!(["function:send", true, null]));
    node.check_no_panic()
}

#[tokio::test]
async fn the_events_that_wait_for_a_rolled_back_consumer_are_reported_and_can_be_skipped() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "inline").await?;
    project.write("commons.toml", "[databases.logs]")?;
    project.done("push")?;
    project.push_consumer("pay", "")?;
    for command in ["rollback --dry-run", "rollback"] {
        assert_has(&project.run(command)?.err, &["wait for functions.pay", "asks whether to deliver them"]);
    }
    project.order(1).await?;
    assert_has(
        &project.run("push --waiting-events deliver")?.err,
        &["functions.pay starts in the topic orders with 1 waiting event"],
    );
    project.reaches("1", 0).await?;

    project.done("rollback")?;
    project.order(10).await?;
    project.call("event.DeleteGroup", json!({"topic": "orders", "group": "function:pay", "trigger": true})).await?;
    assert!(!project.run("push")?.err.contains("waiting event"));
    project.order(100).await?;
    project.reaches("101", 0).await?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_failed_push_ends_the_reservation_of_code_that_waited_for_the_address_of_an_app() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "waited").await?;
    project.write("site/index.html", "hello")?;
    project.write("bad.wat", "(module")?;
    project.write("f.js", CODE)?;
    let file = "apps.site.folder = 'site'
        functions.bad = { file = 'bad.wat', env.SITE = '${apps.site.url}' }
        functions.pay = { file = 'f.js', env.SITE = '${apps.site.url}', topic = 'orders' }";
    project.write("commons.toml", file)?;
    assert_has(&project.refused("push")?, &["the push stopped at the stage switch"]);
    let reply = project.call("event.Groups", json!({"topic": "orders", "triggers": true})).await?;
    assert_eq!(reply["groups"], json!([]));
    node.check_no_panic()
}

#[tokio::test]
async fn a_release_asks_what_to_do_with_the_events_of_a_returning_trigger() -> Result<()> {
    let node = node().await?;
    let project = Project::new(&node, "asked").await?;
    project.write("f.js", CODE)?;
    let file = "[functions.pay]\nfile = 'f.js'\nscopes = ['wallet']\nprivate = true\n";
    project.write("commons.toml", file)?;
    project.done("push")?;
    project.write("commons.toml", format!("{file}topic = 'orders'"))?;
    project.done("push")?;
    for (choice, balance) in [("discard", "10"), ("deliver", "21")] {
        project.done("rollback")?;
        project.order(1).await?;
        assert_has(&project.refused("push --force")?, &["with 1 waiting event", "--waiting-events discard"]);
        project.done("push --dry-run")?;
        project.done(&format!("push --waiting-events {choice}"))?;
        project.order(10).await?;
        project.reaches(balance, 0).await?;
    }
    project.write("commons.toml", file)?;
    for (choice, balance) in [("discard", "31"), ("deliver", "42")] {
        project.done("push")?;
        project.order(1).await?;
        assert_has(&project.refused("rollback --force")?, &["--waiting-events discard"]);
        project.done(&format!("rollback --waiting-events {choice}"))?;
        project.order(10).await?;
        project.reaches(balance, 0).await?;
    }
    node.check_no_panic()
}
