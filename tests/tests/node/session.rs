//! Replays `session.txt`, a captured command-line session. The output must be the same except for times, ids and sizes.
//! `COMMONS_CAPTURE=FILE` writes a new capture.

use anyhow::{Context, Result};
use serde_json::json;
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;
use tests::cli::{CommandOutput, call, commons_in};
use tests::{Node, Setup, Verb, wait};

const SESSION: &str = include_str!("session.txt");

/// Runs a command line with a separate configuration file for contexts.
fn run_cli(node: &Node, env: &[(&'static str, &str)], line: &str) -> Result<CommandOutput> {
    let line =
        line.replace("$NODE", &node.listen().to_string()).replace("$TOKEN_FILE", &node.path("token").to_string_lossy());
    let config = ("COMMONS_CONFIG", node.setup.folder().join("config.toml").into());
    commons_in(env.iter().map(|(name, value)| (*name, value.into())).chain([config]).collect(), line.split(' '))
}

/// Returns the words of a line, without those that differ from run to run. A JSON reply is kept whole.
fn stable_words(line: &str) -> Vec<&str> {
    let varies =
        |word: &&str| !word.starts_with('{') && word.contains(|letter: char| letter.is_ascii_digit() || letter == '█');
    line.split([' ', '=']).filter(|word| !word.is_empty() && (line.starts_with("[exit") || !varies(word))).collect()
}

#[tokio::test]
async fn ten_common_tasks_print_the_captured_output() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--slow-call-ms=0").start().await?;
    let (mut captured, mut trace) = (String::new(), String::new());
    for line in SESSION.lines().filter(|line| line.starts_with("# ") || line.starts_with("$ ")) {
        let Some(typed) = line.strip_prefix("$ commons ") else {
            captured += &format!("\n{line}\n");
            continue;
        };
        let output = wait::until(line, Duration::from_secs(30), || async {
            let output = run_cli(&node, &[], &typed.replace("$TRACE", &trace))?;
            // The trace's `fsync` span is recorded shortly after the reply, so wait for it.
            Ok((!typed.contains("$TRACE") || output.out.contains("fsync")).then_some(output))
        });
        let CommandOutput { code, out, err } = output.await?;
        if let Some((_, id)) = err.split_once("commons trace ") {
            trace = id.trim().into();
        }
        captured += &format!("{line}\n{err}{out}");
        if code != Some(0) {
            captured += &format!("[exit {}]\n", code.context("the command was killed by a signal")?);
        }
    }
    let captured = captured.trim_start();
    if let Some(file) = std::env::var_os("COMMONS_CAPTURE") {
        std::fs::write(file, captured)?;
    }
    assert!(!captured.contains('\x1b'), "captured output must not contain colour codes");
    for (now, then) in captured.lines().chain(["end"]).zip(SESSION.lines().chain(["end"])) {
        assert_eq!(stable_words(now), stable_words(then), "the output differs from session.txt:\n{captured}");
    }
    node.check_no_panic()
}

#[tokio::test]
async fn a_contexts_token_is_kept_private_and_sent_only_to_its_own_cluster() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let (key, at) = (node.token().context("no token")?, node.listen().to_string());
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
        let output = run_cli(&node, env, line)?;
        assert!(output.code == Some(code) && !format!("{output:?}").contains(&key), "{env:?} {line}: {output:?}");
    }
    assert_eq!(node.setup.folder().join("config.toml").metadata()?.permissions().mode() & 0o777, 0o600);
    Ok(())
}

#[tokio::test]
async fn unknown_fields_are_refused() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let request = r#"{"name":"Ann","colour":"red"}"#;
    call(&node, ["db", "Create", r#"{"record":{"id":"1"}}"#])?.json()?;
    for args in [["helloworld", "Call", request], ["db", "Truncate", r#"{"tabel":"drafts"}"#]] {
        let output = call(&node, args)?;
        assert!(output.code == Some(1) && output.err.contains("unknown field `"), "{args:?}: {output:?}");
    }
    call(&node, ["db", "Read", "--id", "1"])?.json()?["records"].get(0).context("the default table was emptied")?;
    node.check_no_panic()
}

#[tokio::test]
async fn a_field_is_read_from_a_file() -> Result<()> {
    let node = Setup::new(Verb::Start)?.start().await?;
    let cards = node.setup.folder().join("contacts.vcf");
    let text = "\u{feff}BEGIN:VCARD\r\nVERSION:3.0\r\nFN:Zoë\r\nEND:VCARD\r\n";
    std::fs::write(&cards, text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>())?;
    call(&node, ["contact", "Import", "--content-file", &cards.display().to_string()])?.json()?;
    assert!(call(&node, ["contact", "List"])?.out.contains("Zoë"));

    // Together, the photos in these cards exceed the size limit of any request.
    let photo = format!("{}\r\n ", "A".repeat(74)).repeat(3_000);
    let card = |n| format!("BEGIN:VCARD\r\nVERSION:3.0\r\nFN:Guest {n}\r\nPHOTO;ENCODING=b:{photo}AA\r\nEND:VCARD\r\n");
    std::fs::write(&cards, (0..100).map(card).collect::<String>())?;
    let imported = call(&node, ["contact", "Import", "--content-file", &cards.display().to_string()])?.json()?;
    assert_eq!(imported["ids"].as_array().map(Vec::len), Some(100), "{imported}");
    assert!(imported["warnings"].to_string().contains("PHOTO"), "{imported}");

    let picture = concat!("@", env!("CARGO_MANIFEST_DIR"), "/../node/console/screenshot.png");
    let output = call(&node, ["image", "Upload", "--file", picture])?;
    assert_eq!(output.code, Some(0), "{output:?}");
    let output = call(&node, ["image", "Upload", "--file", "@missing.png"])?;
    assert!(output.code == Some(2) && output.err.contains("cannot read missing.png"), "{output:?}");
    let output = call(&node, ["helloworld", "Call", "--name", "@ada"])?;
    assert!(output.out.contains("@ada") && output.err.is_empty(), "{output:?}");
    node.check_no_panic()
}

#[tokio::test]
async fn in_dev_mode_the_javascript_client_of_a_missing_user_is_not_the_operator() -> Result<()> {
    let node = Setup::new(Verb::Dev)?.start().await?;
    let script = ["clients/npm/missing_token.mjs".to_string(), format!("http://{}", node.http())];
    let ran = std::process::Command::new("node").args(script).output()?;
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    node.check_no_panic()
}

#[tokio::test]
async fn dev_mode_can_require_a_token() -> Result<()> {
    let node = Setup::new(Verb::Dev)?.arg("--require-token").start().await?;
    let hints = ["--token=", "--token=cmn_damaged"].map(|token| {
        let output = call(&node, ["wallet", "Balance", token])?;
        assert_eq!(output.code, Some(1), "{output:?}");
        output.err.split(". Hint: ").nth(1).map(str::to_string).context(output.err.clone())
    });
    let [missing, damaged] = hints;
    assert_ne!(missing?, damaged?);
    assert_eq!(node.caller().call("/v1/wallet/Balance", &json!({})).await?.code, 401);
    let output = run_cli(&node, &[], "--node $NODE --token-file $TOKEN_FILE call wallet Balance")?;
    assert_eq!(output.code, Some(0), "{output:?}");
    node.check_no_panic()
}

#[tokio::test]
async fn the_start_command_allows_the_configured_origins() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--cors-origin=https://app.example.com").start().await?;
    for (origin, is_allowed) in [("https://app.example.com", true), ("https://other.example.com", false)] {
        let headers = [("Origin", origin), ("Access-Control-Request-Method", "POST")];
        let reply = node.caller().send("OPTIONS", "/v1/wallet/Balance", &headers, b"").await?;
        assert_eq!(reply.header("access-control-allow-origin"), is_allowed.then_some(origin));
    }
    node.check_no_panic()
}

#[test]
fn tab_completes_commands_services_endpoints_and_fields() -> Result<()> {
    for (typed, offered) in [
        ("doct", "doctor"),
        ("call wall", "wallet"),
        ("describe wallet Cred", "Credit"),
        ("call wallet Credit --amo", "--amount"),
        ("call wallet Credit --amount 5 --ref", "--reference"),
        ("timers --service cro", "cron"),
    ] {
        let output = commons_in(vec![("COMMONS_COMPLETE", "fish".into())], format!("-- commons {typed}").split(' '))?;
        assert_eq!(
            output.out.lines().filter_map(|line| line.split('\t').next()).collect::<Vec<_>>(),
            [offered],
            "{output:?}"
        );
    }
    assert!(commons_in(vec![], ["completion", "bash"])?.out.contains("COMMONS_COMPLETE"));
    Ok(())
}
