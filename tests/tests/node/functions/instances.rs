//! Tests the reuse of the script engine's instances, and calls that wait.

use super::isolation::children;
use super::{TIMEOUT, node};
use anyhow::{Context, Result};
use serde_json::json;
use std::fs::{self, File};
use std::os::unix::fs::{FileExt, MetadataExt};
use tests::wait;

const STACK_BYTES: u64 = 1 << 20;

/// Reading the clock keeps the top level out of a snapshot, so all calls can share one instance.
const DIRTY: &str = "const loaded = Date.now();
    export default async ({ body }) => {
        const seen = [globalThis.left, [].left];
        globalThis.left = Array.prototype.left = new Uint8Array(body.bytes).fill(7);
        let depth = 0;
        try { (function again() { depth++; again() })() } catch {}
        if (body.bytes === 1000) URLPattern.left = Intl.Collator.left = 'on pages that no earlier call has written';
        await commons.call('cache', 'Get', { key: 'none' });
        return { seen, isDeep: depth > 2045 };
    }";

/// Compares the whole memory of each instance in the worker with its snapshot, and returns how much each has grown. A
/// memory consists of the stack, a mapping of the snapshot's file, and the writable mappings that follow it.
fn check_instances(worker: u32) -> Result<Vec<usize>> {
    let (maps, mut mappings, mut growths) = (fs::read_to_string(format!("/proc/{worker}/maps"))?, vec![], vec![]);
    for line in maps.lines() {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let start = u64::from_str_radix(fields[0].split('-').next().context("no address")?, 16)?;
        let inode = fields[4].parse::<u64>().ok().filter(|_| line.contains("memfd:snapshot"));
        mappings.push((start, fields[1].starts_with("rw"), inode));
    }
    for &(start, _, inode) in mappings.iter().filter(|(.., inode)| inode.is_some()) {
        let (end, ..) = mappings.iter().find(|(at, is_writable, _)| *at > start && !is_writable).context("no end")?;
        let mut files = fs::read_dir(format!("/proc/{worker}/fd"))?.flatten().map(|entry| entry.path());
        let file = files.find(|file| file.is_file() && fs::metadata(file).ok().map(|found| found.ino()) == inode);
        let mut expected = [vec![0; STACK_BYTES as usize], fs::read(file.context("no snapshot")?)?].concat();
        let mut memory = vec![0; (STACK_BYTES + end - start) as usize];
        File::open(format!("/proc/{worker}/mem"))?.read_exact_at(&mut memory, start - STACK_BYTES)?;
        growths.push(memory.len() - expected.len());
        expected.resize(memory.len(), 0);
        assert!(memory == expected, "an idle instance differs from its snapshot");
    }
    Ok(growths)
}

#[tokio::test]
async fn the_whole_memory_is_clean_after_each_call_even_if_it_has_grown() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    http.deploy("dirty", DIRTY, json!({})).await?;
    let worker = *children(&node)?.first().context("no worker")?;
    for bytes in [0, 0, 0, 600_000, 600_000, 1000, 1000, 5_000_000, 5_000_000] {
        assert_eq!(http.invoke("dirty", json!({"bytes": bytes})).await?, json!({"seen": [null, null], "isDeep": true}));
        let growths = check_instances(worker)?;
        assert!(matches!(growths[..], [growth] if (bytes / 2..6_000_000).contains(&growth)), "{bytes}: {growths:?}");
    }
    node.check_no_panic()
}

#[tokio::test]
async fn calls_that_sleep_briefly_free_their_running_slots() -> Result<()> {
    const CALLS: usize = 36;
    let node = node().await?;
    let http = node.caller();
    let source = "export default async ({ body }) => {
        await commons.call('cache', 'Increment', { key: 'arrived', value: 1 });
        do await new Promise((done) => setTimeout(done, 300));
        while ((await commons.call('cache', 'Get', { key: 'arrived' })).value < body.calls);
        return 'met' }";
    http.deploy("meets", source, json!({})).await?;
    let meet = || async {
        let reply = http.invoke("meets", json!({"calls": CALLS})).await?;
        Ok((reply["reason"] != "too_many_calls").then_some(reply))
    };
    let replies = futures::future::try_join_all((0..CALLS).map(|_| wait::until("a slot", TIMEOUT, meet))).await?;
    assert_eq!(replies, vec![json!({"result": "met"}); CALLS]);
    node.check_no_panic()
}

#[tokio::test]
async fn a_fenced_call_has_no_effect_and_no_response() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    let source = "export default async ({ body }) => {
        await commons.call('cache', 'Get', { key: 'ran' });
        if (body.logs) console.log('it ran');
        if (body.writes) await commons.call('cache', 'Set', { key: 'ran', value: 'it ran' }).catch(() => {});
        return 'done' }";
    http.deploy("late", source, json!({})).await?;
    for id in ["reads", "logs", "writes"] {
        assert_eq!(
            http.get(&format!("/v1/_/outcome/{id}?fence=1&service=function")).await?.done()?["state"],
            "not_seen"
        );
        for _ in 0..2 {
            let request = json!({"name": "late", "request": { id: true }});
            let error = http.call_with_id("/v1/function/Call", &request, id).await?.json()?;
            assert_eq!(error["reason"], "request_id_given_up", "{error}");
        }
    }
    let log = http.function("Logs", json!({"name": "late"})).await?.done()?;
    let cached = http.call("/v1/cache/Get", &json!({"key": "ran"})).await?.done()?;
    assert!(!format!("{log}{cached}").contains("it ran"), "{log} {cached}");
    http.call_with_id("/v1/function/Call", &json!({"name": "late"}), "open").await?.done()?;
    assert_eq!(http.get("/v1/_/outcome/open").await?.done()?["state"], "done");
    node.check_no_panic()
}

#[tokio::test]
async fn a_slow_call_counts_as_started_before_its_first_effect() -> Result<()> {
    let node = node().await?;
    let http = node.caller();
    let source = "export default async () => {
        while (!(await commons.call('cache', 'Get', { key: 'go' })).value) await new Promise((r) => setTimeout(r, 200));
        return 'done' }";
    http.deploy("waits", source, json!({})).await?;
    let request = json!({"name": "waits"});
    let release = async {
        wait::until("the start of the call", TIMEOUT, || async {
            let outcome = http.get("/v1/_/outcome/slow?service=function").await?.done()?;
            Ok((outcome["calls"][0]["endpoint"] == "~Start").then_some(()))
        })
        .await?;
        http.call("/v1/cache/Set", &json!({"key": "go", "value": "yes"})).await?.done()
    };
    let (reply, released) = tokio::join!(http.call_with_id("/v1/function/Call", &request, "slow"), release);
    released?;
    assert_eq!(reply?.done()?["response"]["result"], "done");
    node.check_no_panic()
}
