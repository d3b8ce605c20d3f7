//! When a release changes the default of a setting, a cluster that an earlier release created keeps the old default.

use anyhow::Result;
use serde_json::json;
use tests::{Node, Setup, Verb};

/// Returns the default that `commons config` shows for the spam check, and whether spam is really refused.
async fn spam_check(node: &Node) -> Result<(bool, bool)> {
    let listed = node.caller().call("/v1/_/Settings", &json!({"filter": "email.spam_check"})).await?.done()?;
    let spam = "XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X";
    let mail = json!({"from": "Shop", "to": "ana@example.com", "subject": "Test", "text_body": spam});
    let reply = node.caller().call("/v1/email/Send", &mail).await?.json()?;
    assert!(reply["reason"] == "spam" || reply["status"] == "stored", "{reply}");
    Ok((listed["settings"][0]["default_value"] == "true", reply["reason"] == "spam"))
}

#[tokio::test]
async fn the_spam_check_is_off_in_a_new_cluster_and_stays_on_in_an_upgraded_one() -> Result<()> {
    for (initial_formats, is_on) in [("2-5", false), ("2-4", true)] {
        let setup = Setup::new(Verb::Start)?.arg("--mail").arg("outbox");
        let mut node = setup.env("COMMONS_FORMATS", initial_formats).start().await?;
        assert_eq!(spam_check(&node).await?, (is_on, is_on));
        node.stop().await?;
        node.setup.set_env("COMMONS_FORMATS", "2-5");
        node.restart().await?;
        assert_eq!(spam_check(&node).await?, (is_on, is_on));
        let opposite = json!({"key": "email.spam_check", "value": (!is_on).to_string()});
        node.caller().call("/v1/_/SetSetting", &opposite).await?.done()?;
        assert_eq!(spam_check(&node).await?, (is_on, !is_on));
        node.caller().call("/v1/_/UnsetSetting", &json!({"key": "email.spam_check"})).await?.done()?;
        assert_eq!(spam_check(&node).await?, (is_on, is_on));
        node.check_no_panic()?;
    }
    Ok(())
}
