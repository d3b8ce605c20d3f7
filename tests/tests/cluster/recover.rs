//! Tests `commons recover --lost-quorum`: most nodes are lost for good, and one survivor continues alone.

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::Duration;
use tests::cli::{CommandOutput, commons, commons_in};
use tests::cluster::{Cluster, Size};
use tests::faults::{Call, Failing};
use tests::http::Http;
use tests::{Node, Setup, Verb, place, wait};

const TIMEOUT: Duration = Duration::from_secs(60);
const KEYS: usize = 40;
const CREDIT: &str = "/v1/wallet/Credit";

fn args<'a>(data: &'a str, more: &[&'a str]) -> Vec<&'a str> {
    [&["recover", "--lost-quorum", "--data", data][..], more].concat()
}

/// Runs `commons recover --lost-quorum --data …`.
fn recover(data: &Path, more: &[&str]) -> Result<CommandOutput> {
    commons(args(&data.display().to_string(), more))
}

fn assert_refused(data: &Path, expected: &str) -> Result<()> {
    for more in [&[][..], &["--yes"]] {
        let output = recover(data, more)?;
        ensure!(output.code == Some(1) && output.err.contains(expected), "not refused with {expected:?}: {output:?}");
    }
    Ok(())
}

fn recover_confirmed(data: &Path) -> Result<CommandOutput> {
    let output = recover(data, &["--yes"])?;
    ensure!(output.code == Some(0) && output.out.contains("a cluster of one"), "{output:?}");
    Ok(output)
}

/// Increments each key and credits each wallet once, each call with its own request id. Returns the replies.
async fn fill(http: &Http) -> Result<Vec<(Value, Value)>> {
    let mut answers = vec![];
    for n in 0..KEYS {
        answers.push(write_once(http, n).await?);
    }
    Ok(answers)
}

/// Makes the calls for key and wallet `n`. They always use the same request ids, so repeating them is safe.
async fn write_once(http: &Http, n: usize) -> Result<(Value, Value)> {
    let body = json!({"key": format!("k{n}"), "value": n + 1});
    let counted = http.call_with_id("/v1/cache/Increment", &body, &format!("count-{n}")).await?.done()?;
    let wallet = json!({"id": format!("w{n}"), "name": "saved"});
    http.call_with_id("/v1/wallet/Create", &wallet, &format!("create-{n}")).await?.done()?;
    let body = json!({"id": format!("w{n}"), "amount": n + 1, "reference": "once"});
    Ok((counted, http.call_with_id(CREDIT, &body, &format!("credit-{n}")).await?.done()?))
}

async fn read_count(http: &Http, n: usize) -> Result<Value> {
    Ok(http.call("/v1/cache/Get", &json!({"key": format!("k{n}")})).await?.done()?["value"].clone())
}

/// Checks that every call of [`fill`] has taken effect exactly once.
async fn check_all_writes(http: &Http, answers: &[(Value, Value)]) -> Result<()> {
    for (n, answer) in answers.iter().enumerate() {
        ensure!(write_once(http, n).await? == *answer, "a retry did not return the first answer: {answer:?}");
        let value = read_count(http, n).await?;
        let held = http.call("/v1/wallet/Balance", &json!({"id": format!("w{n}")})).await?.done()?;
        let once = (n + 1).to_string();
        ensure!(value == *once && held["balance"] == *once, "k{n} is {value}, w{n} holds {held}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_surviving_node_is_recovered_as_a_working_cluster() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 3, groups: 4 }, None).await?;
    cluster.settled(TIMEOUT).await?;
    let answers = fill(&cluster.http(1)).await?;
    let code = json!({"id": "somebody"});
    let sealed = cluster.http(2).call_with_id("/v1/otp/Generate", &code, "code").await?.done()?;
    // Read through the node that will survive, so that its replicas have applied every acknowledged write.
    check_all_writes(&cluster.http(0), &answers).await?;
    ensure!(cluster.http(0).call_with_id("/v1/otp/Generate", &code, "code").await?.done()? == sealed);

    let data = cluster.nodes[0].data();
    cluster.nodes[1].kill()?;
    cluster.nodes[2].kill()?;
    fs::remove_dir_all(cluster.nodes[2].data())?;
    assert_refused(&data, "is in use by another Commons process")?;
    // Recovery is refused while a second node answers, because two of three nodes are a quorum whatever state they are
    // in.
    cluster.nodes[0].kill()?;
    cluster.nodes[1].spawn()?;
    let listens = || async { Ok(cluster.http(1).get("/healthz").await.is_ok().then_some(())) };
    wait::until("the second node's listener", TIMEOUT, listens).await?;
    assert_refused(&data, &format!("a quorum still answers: n2 at {}", cluster.nodes[1].listen()))?;
    cluster.nodes[1].kill()?;

    let files = ["secret", "meta", "token"].map(|name| cluster.nodes[0].path(name));
    let before: Vec<Vec<u8>> = files.iter().map(fs::read).collect::<Result<_, _>>()?;
    let dry_run = recover(&data, &[])?;
    for expected in
        ["n1 of cluster", "n2, n3 acknowledged without n1", "n3 at", "no answer", "Nothing was changed", "--yes"]
    {
        ensure!(
            dry_run.code == Some(0) && dry_run.out.contains(expected),
            "the output lacks {expected:?}: {dry_run:?}"
        );
    }
    let after: Vec<Vec<u8>> = files.iter().map(fs::read).collect::<Result<_, _>>()?;
    ensure!(before == after, "the recovery changed files without --yes");
    let output = recover_confirmed(&data)?;
    let aside = data.join("before-recovery-1");
    ensure!(
        output.out.contains(&aside.display().to_string()) && output.out.contains("this is n4 of cluster"),
        "{output:?}"
    );
    for (name, old) in ["secret", "meta"].iter().zip(&before) {
        ensure!(
            fs::read(data.join(name))? != *old && fs::read(aside.join(name))? == *old,
            "{name} must be replaced, and its old content set aside"
        );
    }
    assert_refused(&data, "is a cluster of one")?;

    cluster.nodes[0].restart().await?;
    check_all_writes(&cluster.http(0), &answers).await?;
    let kept = cluster.http(0).call_with_id("/v1/otp/Generate", &code, "code").await?.done()?;
    ensure!(kept == sealed, "expected the stored reply {sealed}, but got {kept}");
    has_a_new_secret_and_history(&cluster.nodes[0]).await?;
    // An old node that comes back is rejected with a reason, and has no effect on the cluster.
    cluster.nodes[1].spawn()?;
    let rejected = wait::until("the old node to be rejected", TIMEOUT, || async {
        let stderr = cluster.nodes[1].stderr();
        Ok(stderr.contains("it does not hold this cluster's secret").then_some(stderr))
    });
    rejected.await?;
    ensure!(cluster.http(1).get("/readyz").await?.code == 503, "a node of the old cluster became ready");
    check_all_writes(&cluster.http(0), &answers).await?;
    cluster.nodes[1].kill()?;
    check_can_grow(&mut cluster, &answers).await
}

/// Checks that `commons doctor` warns that new backups need the new cluster secret. Also checks that new record
/// versions are higher than any that the recovery lost.
async fn has_a_new_secret_and_history(node: &tests::Node) -> Result<()> {
    let [store, secret] =
        [node.setup.folder().join("backups"), node.path("secret")].map(|path| path.display().to_string());
    let run = |args: &[&str]| tests::backups::run_cli(node, args);
    let (created, doctor) = (run(&["backup", "create", "--to", &store])?, run(&["doctor"])?);
    ensure!(
        doctor.code == Some(1) && doctor.out.contains("new backups need the cluster secret"),
        "{created:?} {doctor:?}"
    );
    let confirmed = run(&["backup", "confirm", "--secret-file", &secret])?;
    ensure!(node.metric("backup_problems").await? == 0.0, "{confirmed:?}");
    let created = node.caller().call("/v1/db/Create", &json!({"record": {"id": "a"}})).await?.done()?;
    ensure!(created["version"].as_str().context("the reply has no version")?.parse::<i64>()? > 1 << 50, "{created}");
    Ok(())
}

/// Checks that two new nodes can join the survivor, receive all the data, and continue without it.
async fn check_can_grow(cluster: &mut Cluster, answers: &[(Value, Value)]) -> Result<()> {
    let (first, token) = (&cluster.nodes[0], cluster.http(0).token.context("the node has no token")?);
    let mut new_nodes = vec![];
    for _ in 0..2 {
        let setup = Setup::new(Verb::Start)?.token(&token)?.arg("--join").arg(first.listen().to_string());
        new_nodes.push(setup.arg("--secret-file").arg(first.path("secret")).start().await?);
    }
    cluster.nodes.drain(1..).for_each(drop);
    cluster.nodes.extend(new_nodes);
    cluster.settled(TIMEOUT).await?;
    let status = cluster.status(1).await?;
    ensure!(status["tolerates_failures"] == 1 && status["node"] == 5, "{status}");
    cluster.nodes[0].kill()?;
    for number in 1..3 {
        check_all_writes(&cluster.http(number), answers).await?;
    }
    let body = json!({"key": "k0", "value": 1});
    let more = cluster.http(2).call_with_id("/v1/cache/Increment", &body, "after-all").await?.done()?;
    ensure!(more["value"] == "2", "{more}");
    cluster.check_no_panic()
}

/// Succeeds when each node has the only replica of its share of the groups, and has deleted the replicas that were
/// moved to other nodes.
pub async fn is_spread(cluster: &Cluster) -> Result<Option<()>> {
    // The meta group counts too.
    let share = (usize::from(cluster.size.groups) + 1) / cluster.size.nodes;
    for number in 0..cluster.size.nodes {
        let status = cluster.status(number).await?;
        let groups = status["groups"].as_array().context("no list of groups")?;
        let placed = |group: &&Value| group["nodes"] == json!([number + 1]);
        let has_share = groups.iter().filter(placed).count() >= share;
        let right = groups.iter().all(|group| placed(&group) != group["voters"].is_null());
        if !has_share || !right || groups.iter().any(|group| group["nodes"].as_array().map(Vec::len) != Some(1)) {
            return Ok(None);
        }
    }
    Ok(Some(()))
}

/// There are two nodes and one replica of each group. Each node, when recovered alone, keeps its own rows and gets an
/// empty group in place of each group of the other node.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn groups_without_a_surviving_replica_start_empty_and_are_reported() -> Result<()> {
    let size = Size { nodes: 2, groups: 6 };
    let mut cluster = Cluster::start_with(size, None, |_, setup| Ok(setup.arg("--replication").arg("1"))).await?;
    wait::until("each node to have half of the groups", TIMEOUT, || is_spread(&cluster)).await?;
    let answers = fill(&cluster.http(0)).await?;
    cluster.nodes.iter_mut().try_for_each(Node::kill)?;
    let mut surviving_keys = vec![];
    for number in 0..2 {
        let recovered = recover_confirmed(&cluster.nodes[number].data())?;
        ensure!(recovered.out.contains("of 6 groups, which have no replica on this node"), "{recovered:?}");
        // The node runs alone, because the other recovered node belongs to a separate cluster.
        cluster.nodes[number].restart().await?;
        let mut keys = BTreeSet::new();
        for (n, answer) in answers.iter().enumerate() {
            let value = read_count(&cluster.http(number), n).await?;
            ensure!(value == "" || value == *(n + 1).to_string(), "k{n} is {value}");
            if value != "" {
                ensure!(
                    write_once(&cluster.http(number), n).await?.0 == answer.0,
                    "a retry for k{n} must return the first reply"
                );
                keys.insert(n);
            }
        }
        // Every key can be written, whether or not it survived.
        for n in 0..KEYS {
            write_once(&cluster.http(number), n).await?;
            ensure!(
                read_count(&cluster.http(number), n).await? == *(n + 1).to_string(),
                "k{n} must be incremented exactly once"
            );
        }
        surviving_keys.push(keys);
        cluster.nodes[number].stop().await?;
    }
    let both: BTreeSet<usize> = surviving_keys[0].union(&surviving_keys[1]).copied().collect();
    ensure!(both.len() == KEYS && surviving_keys[0].is_disjoint(&surviving_keys[1]), "{surviving_keys:?}");
    ensure!(!surviving_keys[0].is_empty() && !surviving_keys[1].is_empty(), "{surviving_keys:?}");
    cluster.check_no_panic()
}

/// Kills the recovery at each of its renames, and at a sample of its syncs. Afterwards either the old node is
/// unchanged, or the recovery is completed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_recovery_killed_at_any_point_is_rolled_back_or_completed() -> Result<()> {
    let mut cluster = Cluster::start(Size { nodes: 3, groups: 2 }, None).await?;
    cluster.settled(TIMEOUT).await?;
    let answers = fill(&cluster.http(0)).await?;
    check_all_writes(&cluster.http(0), &answers).await?;
    cluster.nodes.iter_mut().try_for_each(Node::kill)?;
    let lost = cluster.nodes.remove(0);
    let token = lost.token().context("the node has no token")?;
    let (mut undone, mut finished) = (0, 0);
    for (call, grows_by) in [(Call::Rename, 0), (Call::Sync, 5)] {
        let (mut nth, mut step) = (1, 1);
        loop {
            let setup = Setup::new(Verb::Start)?;
            let data = setup.folder().join("data");
            place::copy(&lost.data(), &data)?;
            let env = Failing::killing(setup.folder(), &data, call, nth)?;
            let text = data.display().to_string();
            let output = commons_in(env, args(&text, &["--yes"]))?;
            let was_killed = output.code != Some(0);
            ensure!(!was_killed || output.code.is_none_or(|code| code > 100), "{call:?} {nth}: {output:?}");
            if was_killed {
                let then = recover(&data, &["--yes"])?;
                // A kill at the last sync comes after the recovery is complete. Which sync is the last depends on
                // RocksDB's files.
                let was_over = matches!(call, Call::Sync) && then.err.contains("is a cluster of one");
                let is_done = then.code == Some(0) && then.out.contains("a cluster of one");
                ensure!(was_over || is_done, "killed at {call:?} {nth}: {then:?}");
                match was_over || then.err.contains("is finished now") {
                    true => finished += 1,
                    false => undone += 1,
                }
            }
            let mut node = setup.spawn()?;
            node.ready().await.with_context(|| format!("killed at {call:?} {nth}"))?;
            check_all_writes(&Http::new(node.http(), Some(token.clone())), &answers).await?;
            ensure!(node.status().await?["node"] == 4, "killed at {call:?} {nth}: the recovered node must be n4");
            node.check_no_panic()?;
            if !was_killed {
                ensure!(nth > 8, "the recovery made too few {call:?} calls: {nth}");
                break;
            }
            (nth, step) = (nth + step, step + grows_by);
        }
    }
    println!("{undone} recoveries were rolled back, and {finished} were completed");
    ensure!(undone > 3 && finished > 3, "{undone} recoveries were rolled back, and {finished} were completed");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn recover_rejects_a_missing_directory_a_single_node_cluster_and_a_missing_flag() -> Result<()> {
    let mut alone = Setup::new(Verb::Start)?.start().await?;
    let nowhere = alone.setup.folder().join("nowhere");
    assert_refused(&nowhere, "is not a node's data directory")?;
    ensure!(!nowhere.exists(), "the recovery created the missing directory");
    alone.stop().await?;
    assert_refused(&alone.data(), "is a cluster of one")?;
    let output = commons(["recover", "--data", "x", "--yes"])?;
    ensure!(output.code == Some(2) && output.err.contains("--lost-quorum"), "{output:?}");
    alone.restart().await?;
    alone.check_no_panic()
}
