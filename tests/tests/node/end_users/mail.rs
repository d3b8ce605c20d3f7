//! Tests what a visitor, a developer and an operator see when an allowance is used up.

use super::{authenticate, call, node, page, reason};
use anyhow::Result;
use serde_json::json;
use std::time::Duration;
use tests::wait::until;

#[tokio::test]
async fn a_used_up_allowance_shows_in_the_request_log_and_the_doctor() -> Result<()> {
    let node = node().await?;
    let operator = node.caller();
    let set = |key: &str, value: &str| call(&operator, "_/SetSetting", json!({"key": key, "value": value}));
    // No mail is sent, so this server need not speak SMTP.
    let server = std::net::TcpListener::bind("127.0.0.1:0")?;
    set("email.smtp_url", &format!("smtp://{}", server.local_addr()?)).await?;
    set("email.sign_in_per_hour", "0").await?;
    set("sms.per_day", "0").await?;
    let owner = operator.new_account("shop").await?;
    let (visitor, _) = page(&operator, "shop", &["user"]).await?;
    authenticate(&visitor, "SignUp", "ann").await?;

    let reset = || reason(&visitor, "user/SendPasswordResetEmail", json!({"email": "ann@example.com"}));
    assert_eq!(reset().await?, "");
    let failed =
        call(&operator, "account/RecentCalls", json!({"account": "shop", "requests": true, "failed": true})).await?;
    let request = &failed["calls"][0];
    assert!(request["code"] == 200 && request["caused_failure"] == true, "{failed}");
    let trace =
        call(&operator, "account/ReadTrace", json!({"account": "shop", "id": request["id"]})).await?.to_string();
    assert!(trace.contains("mail_not_sent") && trace.contains("email.sign_in_per_hour"), "{trace}");

    // An unknown address is a hidden failure too. In another account, the visitor has a new share of the mail.
    operator.new_account("other").await?;
    let (stranger, _) = page(&operator, "other", &["user"]).await?;
    assert_eq!(reason(&stranger, "user/SendPasswordResetEmail", json!({"email": "bob@example.com"})).await?, "");
    let failed =
        call(&operator, "account/RecentCalls", json!({"account": "other", "requests": true, "failed": true})).await?;
    assert_eq!(failed["calls"][0]["caused_failure"], true, "{failed}");
    // One of these may be the first request of a new hour.
    assert!([reset().await?, reset().await?].contains(&"too_many_mails".to_string()));

    let text = |to: &str| reason(&owner, "sms/Send", json!({"from": "Shop", "to": to, "message": "Hello"}));
    assert_eq!(text("+447700900123").await?, "allowance_used");
    let reports = async |expected: [bool; 2]| {
        until("the doctor's report", Duration::from_secs(90), || async {
            let report = call(&operator, "_/Doctor", json!({})).await?.to_string();
            let is_named = |key: &str| report.contains(&format!("used up: {key} (0) of the account shop"));
            Ok((["email.sign_in_per_hour", "sms.per_day"].map(is_named) == expected).then_some(()))
        })
        .await
    };
    reports([true, true]).await?;
    set("sms.per_day", "10").await?;
    assert_eq!(text("+447700900124").await?, "");
    reports([true, false]).await
}
