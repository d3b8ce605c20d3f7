//! Tests that a function that goes over a limit, or an engine that crashes, harms no other call.

use super::{TIMEOUT, assert_error, node};
use anyhow::{Context, Result};
use serde_json::json;
use tests::{Node, Setup, Verb, wait};

const COUNTS: &str = "let calls = 0;
    exports.counts = () => {
        const seen = [++calls, globalThis.left, [].left, Math.random()];
        globalThis.left = Array.prototype.left = 'behind';
        return { seen };
    }";

/// Returns the processes that the node has started and that still run.
pub(super) fn children(node: &Node) -> Result<Vec<u32>> {
    let mut all = String::new();
    for thread in std::fs::read_dir(format!("/proc/{}/task", node.pid()))? {
        all += &std::fs::read_to_string(thread?.path().join("children")).unwrap_or_default();
    }
    Ok(all.split_whitespace().flat_map(str::parse).collect())
}

#[tokio::test]
async fn each_runaway_function_fails_without_affecting_another_account() -> Result<()> {
    let node = node().await?;
    let (runaway, other_account) = (node.caller().new_account("wild").await?, node.caller().new_account("calm").await?);
    other_account.deploy("counts", COUNTS, json!({})).await?;
    let runaways = [
        ("spins", "for (;;) try { for (;;); } catch {}", 1, "time_limit", "time limit of 1.0 s"),
        ("matches", "/(a+)+$/.test('a'.repeat(99) + '!')", 1, "time_limit", "time limit"),
        ("sleeps", "await new Promise((done) => setTimeout(done, 1e9))", 1, "time_limit", "time limit"),
        (
            "hoards",
            "for (const all = []; ; ) try { all.push(new ArrayBuffer(1e6)) } catch {}",
            0,
            "limit_exceeded",
            "32 MiB",
        ),
        ("recurses", "(function again() { again() })()", 0, "function_failed", "call stack"),
        ("floods", "for (;;) console.log('x'.repeat(100))", 0, "limit_exceeded", "logged more than 64 KiB"),
        ("shouts", "return 'x'.repeat(2e6)", 0, "limit_exceeded", "the response is longer"),
        ("loops", "await commons.call('function', 'Call', { name: 'loops' })", 0, "function_failed", "8 levels deep"),
    ];
    for (name, body, timeout, ..) in runaways {
        runaway
            .deploy(name, &format!("exports.run = async () => {{ {body} }}"), json!({"timeout": timeout, "memory": 32}))
            .await?;
    }
    let mut failing =
        std::pin::pin!(futures::future::try_join_all(runaways.map(|(name, ..)| runaway.invoke(name, json!({})))));
    let mut randoms = std::collections::BTreeSet::new();
    let errors = loop {
        tokio::select! {
            biased;
            errors = &mut failing => break errors?,
            response = other_account.invoke("counts", json!({})) => {
                let response = response?;
                assert_eq!(response["seen"].as_array().context("no response")?[..3], [json!(1), json!(null), json!(null)]);
                assert!(randoms.insert(response["seen"][3].to_string()), "Math.random repeated a value");
            }
        }
    };
    assert!(randoms.len() >= 2, "the runaway functions blocked the other account's calls");
    for (error, (.., reason, expected)) in errors.iter().zip(runaways) {
        assert_error(error, reason, expected);
    }
    node.check_no_panic()
}

#[tokio::test]
async fn the_engine_starts_on_first_use_and_again_after_a_crash() -> Result<()> {
    let mut node = Setup::new(Verb::Start)?.env("COMMONS_MARKER", "1").arg("--groups").arg("2").start().await?;
    let http = node.caller();
    assert!(children(&node)?.is_empty());
    let source = "exports.waits = async ({ body }) => {
        if (body.long) await commons.call('cache', 'Set', { key: 'started', value: 'yes' });
        await new Promise((done) => setTimeout(done, body.long ? 1e9 : 0));
        return 'done' }";
    http.deploy("waits", source, json!({})).await?;
    let [worker] = children(&node)?[..] else { anyhow::bail!("expected exactly one child process") };
    assert!(!String::from_utf8_lossy(&std::fs::read(format!("/proc/{worker}/environ"))?).contains("COMMONS"));
    let crash = async {
        let started = || async { Ok(http.call("/v1/cache/Get", &json!({"key": "started"})).await?.text().find("yes")) };
        wait::until("a running call", TIMEOUT, started).await?;
        tests::signal(worker, "KILL")
    };
    let (error, ()) = tokio::try_join!(http.invoke("waits", json!({"long": true})), crash)?;
    assert_error(&error, "engine_down", "ended during this call");
    assert_eq!(error["outcome"], "unknown");
    assert_eq!(http.invoke("waits", json!({})).await?, json!({"result": "done"}));
    let worker = children(&node)?.into_iter().find(|&pid| pid != worker).context("no new worker was started")?;
    node.kill()?;
    let ended =
        || async { Ok(std::fs::read(format!("/proc/{worker}/cmdline")).unwrap_or_default().is_empty().then_some(())) };
    wait::until("the worker to exit", TIMEOUT, ended).await
}

#[tokio::test]
async fn damaged_compiled_code_is_compiled_again() -> Result<()> {
    let mut node = Setup::new(Verb::Start)?.env("COMMONS_WASM_CACHE", "").arg("--groups").arg("2").start().await?;
    let http = node.caller();
    http.deploy("echo", include_str!("echo.wat"), json!({"runtime": "wasm"})).await?;
    let answers = || async { Ok(http.invoke("echo", json!({"n": 1})).await?.get("n").cloned()) };
    wait::until("a compiled module", TIMEOUT, answers).await?;
    node.stop().await?;
    let file = std::fs::read_dir(node.path("wasm-cache"))?.next().context("the cache is empty")??.path();
    let mut bytes = std::fs::read(&file)?;
    bytes[4100] ^= 1;
    std::fs::write(&file, &bytes)?;
    node.restart().await?;
    assert_eq!(http.invoke("echo", json!({"n": 1})).await?, json!({"n": 1}));
    assert!(std::fs::read(&file)? != bytes);
    node.check_no_panic()
}
