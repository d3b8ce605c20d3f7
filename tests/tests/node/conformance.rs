//! Runs the catalogue's published examples, as `cargo xtask conformance` does.

use anyhow::{Result, ensure};
use tests::conformance::{check, examples};
use tests::{Setup, Verb};

#[tokio::test]
async fn every_published_example_is_answered_as_documented() -> Result<()> {
    let node = Setup::new(Verb::Start)?.arg("--outbound").arg("private").arg("--mail=outbox").start().await?;
    let all = examples()?;
    for service in ["cache", "helloworld", "wallet"] {
        assert!(all.iter().any(|example| example.service == service), "no example of {service}");
    }
    let mut failures = vec![];
    for example in all {
        if let Err(why) = check(&node.caller(), &example).await {
            failures.push(format!("{} ({}): {why:#}", example.id(), example.title));
        }
    }
    ensure!(failures.is_empty(), "{}", failures.join("\n"));
    node.check_no_panic()
}
