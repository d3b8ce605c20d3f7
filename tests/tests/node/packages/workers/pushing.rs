//! Workers in the push, `commons test`, `describe` and `doctor`.

use super::*;
use crate::packages::probe::TIMEOUT;
use crate::projects::{assert_has, node};
use tests::wait::until;

const UNSAFE_RETRY: &str = "409 unsafe_retry unknown";
const MAIN: &str = "export const Quote = () => ({ cents: 7 });
export const Pay = () => commons.call('actor', 'Call', { class: 'Till', key: 'one', method: 'ring' });";
const TEST: &str = "export async function quotes(t) {
  t.equal(await t.owner.service('under-test').quote({ item: 'tea' }), { cents: 7 });
}";

#[tokio::test]
async fn main_serves_only_in_tests_and_a_push_switches_between_it_and_the_workers() -> Result<()> {
    let node = node().await?;
    let (host, serving) = shop(&node).await?;
    let doctor_complains = async |expected: bool| {
        let has_problem = || Ok::<_, anyhow::Error>(command(&node, &node.caller(), "doctor")?.contains(NAME));
        until("the doctor", TIMEOUT, || async { Ok((has_problem()? == expected).then_some(())) }).await
    };
    assert_has(&command(&node, &host.http, "describe shop-prices -o table")?, &["No worker is ready for Pay, Quote"]);
    doctor_complains(true).await?;
    let mut worker = Worker::connect(&serving, &["Quote", "Pay"], 3).await?;
    assert_has(&command(&node, &host.http, "describe shop-prices -o table")?, &["by hand", "0 of 3", "ready"]);
    doctor_complains(false).await?;
    let copy = host.with_folder("pulled");
    copy.done("pull")?;
    let pulled = std::fs::read_to_string(copy.folder.join("services/shop-prices/commons.toml"))?;
    assert_has(&pulled, &["workers = true", "timeout = 120"]);

    let with_main = MANIFEST.replace("timeout = 120", "main = 'api.js'");
    let push = |manifest: &str| {
        let files = [("commons.toml", manifest), ("api.js", MAIN), ("tests/quote.test.js", TEST)];
        install(&host, NAME, &files, &["wallet:Credit"])
    };
    let mut worker_answers = async || {
        let call = quote(&host.http, "tea");
        reply(&serving, &worker.next().await?, json!({"response": {"cents": 1}})).await?;
        assert_eq!(call.await?.done()?["cents"], 1);
        assert_eq!(host.call("shop-prices.function.List", json!({})).await?["functions"], json!([]));
        anyhow::Ok(())
    };
    push(&with_main)?;
    worker_answers().await?;
    host.with_folder("package-shop-prices").done("test --seeds 1 --project")?;

    push(&with_main.replace("workers = true", ""))?;
    assert_eq!(quote(&host.http, "tea").await?.done()?["cents"], 7);
    host.done("rollback")?;
    worker_answers().await?;

    // A script that reaches its time limit while its message waits for an actor's worker may still have an effect.
    push(&with_main.replace("workers = true", "timeout = 3"))?;
    serving.call("/v1/shop-prices.actor/Deploy", &json!({"runtime": "worker", "class": "Till"})).await?.done()?;
    for call in [pay(&host.http, "key"), start(&host.http, "Pay", json!({}), &[])] {
        assert_eq!(error_of(call).await?, "504 time_limit unknown service");
    }
    push(MANIFEST)?;
    assert_has(&error_of(pay(&host.http, "key")).await?, &[UNSAFE_RETRY]);
    worker_answers().await?;
    let refused = push(&MANIFEST.replace("reads = true", "stream = true")).err().context("a stream was pushed")?;
    assert_has(&refused.to_string(), &["workers cannot serve a stream"]);
    node.check_no_panic()
}

#[tokio::test]
async fn a_script_runs_only_the_calls_that_no_worker_has_begun() -> Result<()> {
    let node = node().await?;
    let (host, serving) = shop(&node).await?;
    let mut worker = Worker::connect(&serving, &["Pay"], 1).await?;
    let call = pay(&host.http, "begun");
    reply(&serving, &worker.next().await?, json!({"crash": "out of paper", "drain": true})).await?;
    assert_eq!(call.await?.code, 500);
    for call in [pay(&host.http, "begun"), pay(&host.http, "unserved")] {
        assert_has(&error_of(call).await?, &["no_worker"]);
    }

    let manifest = MANIFEST.replace("workers = true", "main = 'api.js'");
    let main = "export const Quote = () => ({ cents: 7 });\nexport const Pay = () => ({ paid: 7 });";
    install(&host, NAME, &[("commons.toml", manifest.as_str()), ("api.js", main)], &["wallet:Credit"])?;
    assert_has(&error_of(pay(&host.http, "begun")).await?, &[UNSAFE_RETRY]);
    assert_eq!(pay(&host.http, "unserved").await?.done()?["paid"], 7);

    host.done("rollback")?;
    let mut worker = Worker::connect(&serving, &["Pay"], 1).await?;
    let call = pay(&host.http, "begun");
    reply(&serving, &worker.next().await?, json!({"response": {"paid": 1}})).await?;
    assert_eq!(call.await?.done()?["paid"], 1);
    node.check_no_panic()
}

#[tokio::test]
async fn a_push_and_a_pull_warn_of_a_variable_that_no_code_gets() -> Result<()> {
    let node = node().await?;
    let (host, _) = shop(&node).await?;
    let file = host.folder.join("commons.toml");
    let header = "[services.shop-prices]\n";
    std::fs::write(&file, std::fs::read_to_string(&file)?.replace(header, &format!("{header}env.MODE = 'live'\n")))?;
    let pushed = host.run("push")?;
    assert_has(&(pushed.out + &pushed.err), &["env.MODE: workers do not get"]);
    let pulled = host.with_folder("pulled").run("pull")?;
    assert_has(&(pulled.out + &pulled.err), &["env.MODE: the account has no value"]);
    node.check_no_panic()
}
