//! The manual's first calls. `cargo xtask dev` runs them and checks their results.

use crate::cargo::{self, Profile};
use anyhow::{Context, Result, bail};
use std::net::SocketAddr;
use std::process::{Command, Stdio};

pub struct Call {
    /// The command as the manual prints it.
    line: &'static str,
    exit: i32,
    /// Text that the output must contain if the data directory was empty.
    says: &'static str,
}

const CREDIT_ONCE: &str =
    r#"curl localhost:8080/v1/wallet/Credit -H 'Idempotency-Key: order-17' -d '{"amount":5,"reference":"tip"}'"#;

const EXAMPLE: &str = "cargo run -q --example wallet";

/// The calls that the first stage can make, and the Rust example, which is compiled with all services.
pub const BY_STAGE: (&[Call], &[Call]) = CALLS.split_at(CALLS.len() - 1);

pub const CALLS: &[Call] = &[
    Call {
        line: r#"curl localhost:8080/v1/wallet/Credit -d '{"amount":5,"reference":"tip"}'"#,
        exit: 0,
        says: r#"{"balance":"5"}"#,
    },
    Call { line: CREDIT_ONCE, exit: 0, says: r#"{"balance":"10"}"# },
    // Repeating the call with the same idempotency key gives the same reply, and credits the money only once.
    Call { line: CREDIT_ONCE, exit: 0, says: r#"{"balance":"10"}"# },
    Call {
        line: r#"curl localhost:8080/v1/wallet/Debit -d '{"amount":50,"reference":"too much"}'"#,
        exit: 0,
        says: r#""reason":"insufficient_credit""#,
    },
    Call { line: "commons call cache Increment --key visits --value 1", exit: 0, says: r#""value":"1""# },
    Call { line: EXAMPLE, exit: 0, says: "balance" },
];

/// Whether the data directory is new. With a new one the output of each call is checked, and with a used one only its
/// exit code.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Folder {
    Fresh,
    Used,
}

/// Makes each call and prints it with its output. All calls are made even if one fails, and the error lists every
/// failure.
pub fn make(profile: Profile, http: SocketAddr, listen: SocketAddr, folder: Folder, calls: &[Call]) -> Result<()> {
    let mut wrong = Vec::new();
    for call in calls {
        if call.line == EXAMPLE && profile == Profile::LocalRelease {
            eprintln!("(the Rust example is not part of a release build; run it with `{EXAMPLE}`)");
            continue;
        }
        let line = call.line.replace("localhost:8080", &shown(http));
        println!("$ {line}");
        // curl shows a progress meter when its output is captured, but not on a reader's terminal, so turn it off.
        let output =
            shell(&line.replacen("curl ", "curl -sS ", 1), profile, listen).output().context("cannot start sh")?;
        let said = [output.stdout, output.stderr].concat();
        let said = String::from_utf8_lossy(&said);
        println!("{}", said.trim_end());
        if output.status.code() != Some(call.exit) {
            wrong.push(format!("`{line}` ended with {}, not {}", output.status, call.exit));
        } else if folder == Folder::Fresh && !said.contains(call.says) {
            wrong.push(format!("`{line}` did not print {:?}", call.says));
        }
    }
    if !wrong.is_empty() {
        bail!("{}", wrong.join("\n"));
    }
    Ok(())
}

/// A shell in which `commons` is the binary just built and `cargo` uses the shared target directory.
fn shell(line: &str, profile: Profile, listen: SocketAddr) -> Command {
    let path = std::env::var("PATH").unwrap_or_default();
    let mut command = Command::new("sh");
    cargo::isolate(command.arg("-c").arg(line));
    command.env("PATH", format!("{}:{path}", profile.dir().display())).env("COMMONS_NODE", listen.to_string());
    command.stdin(Stdio::null());
    command
}

fn shown(http: SocketAddr) -> String {
    if http.ip().is_loopback() && http.is_ipv4() { format!("localhost:{}", http.port()) } else { http.to_string() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_shows_these_calls() {
        let read = |file| std::fs::read_to_string(crate::paths::root().join(file)).unwrap();
        let readme = read("README.md") + &read("docs/getting-started.md");
        for Call { line, .. } in CALLS.iter().filter(|call| call.line != EXAMPLE) {
            assert!(readme.contains(line), "the manual does not show `{line}`: change it, or xtask/src/dev/calls.rs");
        }
        assert!(readme.contains("client/examples/wallet.rs"), "the manual does not link to the client's example");
    }
}
