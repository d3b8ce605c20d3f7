//! With `--secret-source`, neither the cluster secret nor the operator token is ever in a data directory.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tests::cli::{CommandOutput, commons};
use tests::http::Http;
use tests::{Node, Setup, Verb, wait};

const TIMEOUT: Duration = Duration::from_secs(60);
const STORED: &str = "the key of a payment provider";

/// Runs a command line in which no argument contains a space.
fn run(line: &str) -> Result<CommandOutput> {
    commons(line.split_whitespace())
}

fn succeed(line: &str) -> Result<String> {
    let output = run(line)?;
    ensure!(output.code == Some(0), "{line}: {output:?}");
    Ok(output.out.trim().into())
}

fn refuse(line: &str, why: &str) -> Result<()> {
    let output = run(line)?;
    ensure!(output.code != Some(0) && output.err.contains(why), "{line}: expected {why:?} in {output:?}");
    Ok(())
}

fn source(setup: &Setup) -> PathBuf {
    setup.folder().join("source")
}

/// Writes a node's source as Notepad would.
fn list(setup: &Setup, secrets: &[&str]) -> Result<()> {
    Ok(fs::write(source(setup), format!("\u{feff}{}\r\n", secrets.join("\r\n")))?)
}

fn small() -> Result<Setup> {
    Ok(Setup::new(Verb::Start)?.arg("--groups").arg("2").env("COMMONS_BALLAST", "0"))
}

fn secret(verb: &str, node: &Node) -> Result<String> {
    succeed(&format!("secret {verb} --data {}", node.data().display()))
}

async fn store(node: &Node, token: &str) -> Result<()> {
    let request = json!({"key": "k", "value": STORED});
    let reply = Http::new(node.http(), Some(token.into())).call("/v1/secret/Set", &request).await?;
    ensure!(reply.code == 200, "{}", reply.text());
    Ok(())
}

async fn check_readable(node: &Node, token: &str) -> Result<()> {
    let http = Http::new(node.http(), Some(token.into()));
    let is_read = || async {
        let reply = http.call("/v1/secret/Get", &json!({"key": "k"})).await?;
        Ok((reply.code == 200 && reply.json()?["value"] == STORED).then_some(()))
    };
    wait::until("the stored secret", TIMEOUT, is_read).await.with_context(|| node.stderr())
}

/// Returns the files that contain one of these secrets or tokens, as text or as the bytes that the text encodes.
fn files_with(folder: &Path, credentials: &[&str]) -> Result<Vec<PathBuf>> {
    let mut needles = vec![STORED.as_bytes().to_vec()];
    for digits in credentials.iter().map(|text| &text[4..36]) {
        let bytes = (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(&digits[at..at + 2], 16));
        needles.extend([digits.as_bytes().to_vec(), bytes.collect::<Result<_, _>>()?]);
    }
    let mut found = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            found.extend(files_with(&path, credentials)?);
            continue;
        }
        // Log segments are allocated ahead, and their zeros would make an unoptimised search slow.
        let bytes = fs::read(&path)?;
        let blocks = bytes.chunks(4096).filter(|block| **block != [0; 4096]);
        let bytes = blocks.collect::<Vec<_>>().concat();
        if needles.iter().any(|needle| bytes.windows(needle.len()).any(|part| part == needle)) {
            found.push(path);
        }
    }
    Ok(found)
}

fn check_hidden(data: &Path, credentials: &[&str]) -> Result<()> {
    let found = files_with(data, credentials)?;
    ensure!(found.is_empty(), "a credential is in {found:?}");
    Ok(())
}

/// Starts the node, which must exit with `why` and leave its secret file as it was.
async fn refuse_start(node: &mut Node, why: &str) -> Result<()> {
    let before = fs::read(node.path("secret")).ok();
    node.spawn()?;
    let exit = node.ended(TIMEOUT).await?;
    ensure!(exit.code() == Some(1) && exit.stderr.contains(why), "expected {why:?} in {}", exit.stderr);
    ensure!(fs::read(node.path("secret")).ok() == before, "a refused start changed the secret file");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_adopts_a_source_that_matches_is_restored_with_it_and_leaves_it() -> Result<()> {
    let mut node = small()?.start().await?;
    let (own, token, other) = (secret("show", &node)?, secret("token", &node)?, succeed("secret new")?);
    let (data, path) = (node.data(), source(&node.setup));
    store(&node, &token).await?;
    node.kill()?;
    ensure!(files_with(&data, &[&own, &token])?.len() == 2, "the search should find the two plain files");

    node.setup.set("--secret-source", node.path("secret"));
    refuse_start(&mut node, "inside the data directory").await?;
    node.setup.set("--secret-source", &path);
    refuse_start(&mut node, "does not exist").await?;
    list(&node.setup, &[&other])?;
    refuse_start(&mut node, "wrong secret").await?;
    list(&node.setup, &[&other, &own])?;
    fs::write(node.path("secret-0a1b2c3d"), &other)?;
    refuse_start(&mut node, "secret-0a1b2c3d holds an earlier secret").await?;
    fs::remove_file(node.path("secret-0a1b2c3d"))?;
    node.restart().await?;
    ensure!(secret("show", &node)? == own && secret("token", &node)? == token);

    // `DIR/token` still works as a flag, although the file is gone.
    let (folder, listed) = (node.setup.folder().display().to_string(), path.display());
    let operator = format!("--token-file {}/token", data.display());
    succeed(&format!("backup create --to {folder}/backups {operator}"))?;
    ensure!(!succeed(&format!("doctor {operator}"))?.contains("no backup"));
    refuse(&format!("backup confirm --secret-file {}/secret {operator}", data.display()), "is encrypted")?;
    let origin = format!("--from {folder}/backups --secret-source {listed}");
    succeed(&format!("backup drill {origin} --scratch {folder} {operator}"))?;
    let restored = Setup::new(Verb::Start)?.env("COMMONS_BALLAST", "0");
    succeed(&format!("restore {origin} --groups 3 --data {}/data", restored.folder().display()))?;
    check_hidden(&restored.folder().join("data"), &[&own, &other, &token])?;
    // The directory remembers its source, so it needs no flag.
    let mut restored = restored.start().await?;
    check_readable(&restored, &token).await?;
    restored.kill()?;
    check_hidden(&restored.data(), &[&own, &other, &token])?;
    node.kill()?;
    check_hidden(&data, &[&own, &other, &token])?;

    // An operator who has moved the secret file to make it the source has left the directory without one.
    fs::remove_file(node.path("secret"))?;
    let changed = format!("cmn_{}", &succeed("secret new")?[4..52]);
    fs::write(node.path("token"), &changed)?;
    list(&node.setup, &[&other])?;
    refuse_start(&mut node, "wrong secret").await?;
    list(&node.setup, &[&other, &own])?;
    node.restart().await?;
    check_readable(&node, &changed).await?;
    node.kill()?;
    check_hidden(&data, &[&own, &changed])?;

    node.setup.clear_overrides();
    node.setup.set("--secret-file", &path);
    node.restart().await?;
    check_readable(&node, &changed).await?;
    ensure!(fs::read_to_string(node.path("secret"))?.starts_with(&own) && node.token() == Some(changed));
    node.check_no_panic()
}

#[tokio::test]
async fn a_source_is_refused_while_the_cluster_can_go_back_to_an_earlier_release() -> Result<()> {
    let mut node = small()?.env("COMMONS_FORMATS", "5-6").spawn()?;
    node.awaits_upgrade_from(6).await?;
    let mut joiner = small()?.env("COMMONS_FORMATS", "5-6");
    list(&joiner, &[&secret("show", &node)?])?;
    let path = source(&joiner);
    joiner.set("--secret-source", &path);
    joiner.set("--join", node.listen().to_string());
    let mut joiner = joiner.spawn()?;
    let exit = joiner.ended(TIMEOUT).await?;
    ensure!(exit.code() == Some(1) && exit.stderr.contains("upgrade is finished"), "{}", exit.stderr);
    node.kill()?;
    node.setup.clear_overrides();
    node.setup.set("--secret-source", &path);
    refuse_start(&mut node, "upgrade is finished").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_only_source_is_checked_by_the_doctor_and_holds_a_rotation_back_while_its_node_is_down() -> Result<()> {
    let first = small()?.start().await?;
    let joining = || anyhow::Ok(small()?.arg("--join").arg(first.listen().to_string()));
    let mut setup = joining()?;
    list(&setup, &[&secret("show", &first)?])?;
    setup.set("--secret-source", source(&setup));
    let mut with_source = setup.start().await?;
    let _third = joining()?.arg("--secret-file").arg(first.path("secret")).start().await?;
    let tolerates = || async { Ok((first.status().await?["tolerates_failures"] == 1).then_some(())) };
    wait::until("a cluster that tolerates a failure", TIMEOUT, tolerates).await?;

    let operator = format!("--token-file {}/token", first.data().display());
    ensure!(!run(&format!("doctor {operator}"))?.out.contains("secret source"));
    fs::remove_file(source(&with_source.setup))?;
    ensure!(run(&format!("doctor {operator}"))?.out.contains("the secret source of n2 cannot be read"));

    succeed(&format!("backup create --to {}/backups {operator}", first.setup.folder().display()))?;
    with_source.stop().await?;
    let refused = run(&format!("secret rotate --data {}", first.data().display()))?;
    ensure!(refused.err.contains("n2 is down") && !refused.err.contains("is now saved"), "{refused:?}");
    let is_copy = |entry: fs::DirEntry| entry.file_name().to_string_lossy().starts_with("secret-");
    ensure!(!fs::read_dir(first.data())?.flatten().any(is_copy), "the refused rotation has left a copy of the secret");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rotation_waits_for_every_source_and_survives_restarts_a_missed_end_and_a_recovery() -> Result<()> {
    let [old, new, unused] = [succeed("secret new")?, succeed("secret new")?, succeed("secret new")?];
    let mut nodes: Vec<Node> = vec![];
    // A node that joins must use the cluster's secret, and not the first that its source lists.
    for listed in [&[old.as_str()][..], &[&unused, &old], &[&old]] {
        let mut setup = small()?;
        list(&setup, listed)?;
        setup.set("--secret-source", source(&setup));
        nodes.iter().take(1).for_each(|first| setup.set("--join", first.listen().to_string()));
        nodes.push(setup.start().await?);
    }
    let token = secret("token", &nodes[0])?;
    ensure!(secret("show", &nodes[1])? == old && secret("token", &nodes[2])? == token);
    let http = Http::new(nodes[0].http(), Some(token.clone()));
    let tolerates = || async { Ok((http.get("/status").await?.json()?["tolerates_failures"] == 1).then_some(())) };
    wait::until("a cluster that tolerates a failure", TIMEOUT, tolerates).await?;
    store(&nodes[0], &token).await?;

    let rotate = format!("secret rotate --window 0 --data {} --node {}", nodes[0].data().display(), nodes[0].listen());
    refuse(&rotate, "commons secret new")?;
    list(&nodes[0].setup, &[&new, &old])?;
    refuse(&rotate, "the source of n2 lacks the new secret")?;
    nodes.iter().try_for_each(|node| list(&node.setup, &[&new, &old]))?;
    let before = [fs::read(nodes[2].path("secret"))?, fs::read(nodes[2].path("meta"))?];
    nodes[2].stop().await?;
    refuse(&rotate, "n3 is down")?;
    nodes[2].restart().await?;
    let rotated = || async { Ok((run(&rotate)?.code == Some(0)).then_some(())) };
    wait::until("the rotation", TIMEOUT, rotated).await?;
    refuse(&rotate, "uses or has used")?;

    // The third node gets its old files back, as if it had crashed just as the rotation began.
    nodes.iter_mut().try_for_each(Node::kill)?;
    fs::write(nodes[2].path("secret"), &before[0])?;
    fs::write(nodes[2].path("meta"), &before[1])?;
    nodes[..2].iter().try_for_each(|node| list(&node.setup, &[&new]))?;
    nodes.iter_mut().try_for_each(Node::spawn)?;
    for node in &mut nodes {
        node.ready().await?;
        check_readable(node, &token).await?;
    }
    let has_followed = || async { Ok((secret("show", &nodes[2])? == new).then_some(())) };
    wait::until("the third node to use the new secret", TIMEOUT, has_followed).await?;
    nodes.iter_mut().try_for_each(Node::kill)?;
    for node in &nodes {
        node.check_no_panic()?;
        check_hidden(&node.data(), &[&old, &new, &unused, &token])?;
    }

    // A stopped service has no systemd credential, so the recovery is given a copy.
    let (survivor, copy) = (&mut nodes[0], tests::place::TempDir::new()?);
    let (copy, data) = (copy.path().join("copy"), survivor.data());
    fs::write(&copy, fs::read(source(&survivor.setup))?)?;
    fs::remove_file(source(&survivor.setup))?;
    let recover = format!("recover --lost-quorum --yes --data {}", data.display());
    refuse(&recover, "--secret-source")?;
    succeed(&format!("{recover} --secret-source {}", copy.display()))?;
    list(&survivor.setup, &[&new])?;
    survivor.restart().await?;
    let recovered = secret("show", survivor)?;
    ensure!(recovered != new && survivor.stderr().contains("the secret source lacks this node's secret"));
    ensure!(secret("ca", survivor)?.matches("BEGIN").count() == 1, "the lost nodes' secret is still accepted");
    survivor.kill()?;
    list(&survivor.setup, &[&recovered])?;
    survivor.restart().await?;
    check_readable(survivor, &token).await?;
    survivor.kill()?;
    check_hidden(&data, &[&old, &new, &recovered, &token])
}
