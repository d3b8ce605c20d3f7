//! `cargo xtask conformance` starts a node, runs the published examples of every service against it, and prints one
//! line for each example.

use anyhow::Result;
use std::process::ExitCode;
use tests::conformance::{Comparison, check, examples};
use tests::{Setup, Verb};

#[tokio::main]
async fn main() -> ExitCode {
    match run().await {
        Ok(0) => ExitCode::SUCCESS,
        Ok(wrong) => {
            println!("{wrong} examples are not answered as documented");
            ExitCode::FAILURE
        }
        Err(why) => {
            eprintln!("conformance: {why:#}");
            ExitCode::from(2)
        }
    }
}

async fn run() -> Result<usize> {
    let node = Setup::new(Verb::Start)?.arg("--outbound").arg("private").arg("--mail=outbox").start().await?;
    let mut wrong = 0;
    for example in examples()? {
        let verdict = match check(&node.caller(), &example).await {
            Ok(Comparison::Same) => "same value".into(),
            Ok(Comparison::SameShape) => "same shape".into(),
            Ok(Comparison::Refused) => "refused".into(),
            Err(why) => {
                wrong += 1;
                format!("WRONG {why:#}")
            }
        };
        println!("{:<24} {verdict:<14} {}", example.id(), example.title);
    }
    Ok(wrong)
}
