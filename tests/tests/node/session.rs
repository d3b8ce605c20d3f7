//! Replays `session.txt`, a captured command-line session. The output must be the same except for times, ids and sizes.
//! `COMMONS_CAPTURE=FILE` writes a new capture.

use anyhow::{Context, Result};
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;
use tests::cli::{Ran, commons_in};
use tests::{Node, Setup, Verb, wait};

const SESSION: &str = include_str!("session.txt");

/// With a file of contexts of its own.
fn type_in(node: &Node, env: &[(&'static str, &str)], line: &str) -> Result<Ran> {
    let line =
        line.replace("$NODE", &node.listen().to_string()).replace("$TOKEN_FILE", &node.path("token").to_string_lossy());
    let config = ("COMMONS_CONFIG", node.setup.folder().join("config.toml").into());
    commons_in(env.iter().map(|(name, value)| (*name, value.into())).chain([config]).collect(), line.split(' '))
}

/// Its words, without those that differ from run to run. A reply in JSON stays whole.
fn steady(line: &str) -> Vec<&str> {
    let varies =
        |word: &&str| !word.starts_with('{') && word.contains(|letter: char| letter.is_ascii_digit() || letter == '█');
    line.split([' ', '=']).filter(|word| !word.is_empty() && (line.starts_with("[exit") || !varies(word))).collect()
}

#[tokio::test]
async fn ten_usual_tasks_read_as_captured() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--slow-call-ms=0").start().await?;
    let (mut captured, mut trace) = (String::new(), String::new());
    for line in SESSION.lines().filter(|line| line.starts_with("# ") || line.starts_with("$ ")) {
        let Some(typed) = line.strip_prefix("$ commons ") else {
            captured += &format!("\n{line}\n");
            continue;
        };
        let ran = wait::until(line, Duration::from_secs(30), || async {
            let ran = type_in(&node, &[], &typed.replace("$TRACE", &trace))?;
            // That span is added a moment after the reply.
            Ok((!typed.contains("$TRACE") || ran.out.contains("fsync")).then_some(ran))
        });
        let Ran { code, out, err } = ran.await?;
        if let Some((_, id)) = err.split_once("commons trace ") {
            trace = id.trim().into();
        }
        captured += &format!("{line}\n{err}{out}");
        if code != Some(0) {
            captured += &format!("[exit {}]\n", code.context("it was killed")?);
        }
    }
    let captured = captured.trim_start();
    if let Some(file) = std::env::var_os("COMMONS_CAPTURE") {
        std::fs::write(file, captured)?;
    }
    assert!(!captured.contains('\x1b'), "colours are for terminals");
    for (now, then) in captured.lines().chain(["end"]).zip(SESSION.lines().chain(["end"])) {
        assert_eq!(steady(now), steady(then), "in\n{captured}");
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_contexts_key_is_kept_private_and_goes_to_its_own_cluster_only() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let (key, at) = (node.token().context("a token")?, node.listen().to_string());
    for (env, line, code) in [
        (&[][..], &*format!("context set prod --node $NODE --token {key}"), 0),
        (&[], "call helloworld Call --name x --context prod", 0),
        (&[], "context use prod", 0),
        (&[], "context list -o json", 0),
        (&[], "status", 0),
        (&[], "status --node $NODE", 1),
        (&[], "status --token=", 1),
        (&[("COMMONS_NODE", &*at)], "status", 1),
        (&[("COMMONS_NODE", &at), ("COMMONS_TOKEN", &key)], "status", 0),
        (&[("COMMONS_TOKEN", "another")], "status", 2),
        (&[("COMMONS_TOKEN", "another")], "status --context prod", 0),
        (&[], "context delete prod", 0),
        (&[], "status --context prod", 2),
    ] {
        let ran = type_in(&node, env, line)?;
        assert!(ran.code == Some(code) && !format!("{ran:?}").contains(&key), "{env:?} {line}: {ran:?}");
    }
    assert_eq!(node.setup.folder().join("config.toml").metadata()?.permissions().mode() & 0o777, 0o600);
    Ok(())
}

#[test]
fn tab_completes_commands_services_endpoints_and_fields() -> Result<()> {
    for (typed, offered) in [
        ("doc", "doctor"),
        ("call wall", "wallet"),
        ("describe wallet Cred", "Credit"),
        ("call wallet Credit --amo", "--amount"),
        ("call wallet Credit --amount 5 --ref", "--reference"),
        ("timers --service cro", "cron"),
    ] {
        let ran = commons_in(vec![("COMMONS_COMPLETE", "fish".into())], format!("-- commons {typed}").split(' '))?;
        assert_eq!(
            ran.out.lines().filter_map(|line| line.split('\t').next()).collect::<Vec<_>>(),
            [offered],
            "{ran:?}"
        );
    }
    assert!(commons_in(vec![], ["completion", "bash"])?.out.contains("COMMONS_COMPLETE"));
    Ok(())
}
