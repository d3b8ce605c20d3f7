//! Tests the rules of the registry. The black-box tests are in `tests/tests/{node,cluster}/accounts.rs`.

use super::api::*;
use super::private::*;
use super::{scope, secret, service};
use sdk::Sandbox;
use std::time::Duration;
use wire::Error;

fn words(text: &str) -> Vec<String> {
    text.split(' ').map(str::to_string).collect()
}

fn by(scopes: &str) -> Option<Actor> {
    Some(Actor { account: "acme".into(), token: "t".into(), scopes: words(scopes), expires: None })
}

fn create(sandbox: &Sandbox, name: &str) -> Result<Account, Error> {
    sandbox.call(CreateRequest { account: name.into(), by: by("admin"), ..Default::default() })
}

fn acme() -> Sandbox {
    let sandbox = Sandbox::new(service());
    create(&sandbox, "acme").unwrap();
    sandbox
}

fn mint(sandbox: &Sandbox, by: Option<Actor>, scopes: &str, ttl: i64) -> Result<CreateTokenResponse, Error> {
    sandbox.call(CreateTokenRequest { account: "acme".into(), scopes: words(scopes), ttl, by, ..Default::default() })
}

#[test]
fn broader_scopes_cover_narrower_ones() {
    for (held, covered, beyond) in [
        ("admin", "admin * account:* wallet:Debit", ""),
        ("*", "*:read wallet wallet:write", "admin metrics account:read _"),
        ("*:read", "wallet:read", "* wallet wallet:write account:read"),
        ("wallet", "wallet:* wallet:read wallet:Debit", "cache:read *:read"),
        ("wallet:Debit", "wallet:Debit", "wallet:write wallet:Credit"),
    ] {
        for wanted in covered.split_whitespace() {
            assert!(scope::need(&words(held), wanted).is_ok(), "{held} {wanted}");
        }
        for wanted in beyond.split_whitespace() {
            assert!(scope::need(&words(held), wanted).is_err(), "{held} {wanted}");
        }
    }
}

#[test]
fn a_token_with_one_wrong_character_is_malformed() {
    let token = secret::mint("a-1", &[7; 20]);
    assert_eq!(secret::account_of(&token), Some("a-1"));
    for at in 0..token.len() {
        for other in ["z", "é", ""] {
            assert_eq!(secret::account_of(&format!("{}{other}{}", &token[..at], &token[at + 1..])), None);
        }
    }
}

#[test]
fn account_names_are_validated_and_never_reused() {
    let sandbox = acme();
    for name in ["_", "_audit", "~public", "Acme", "a_b", "-a", &"a".repeat(33)] {
        assert!(create(&sandbox, name).unwrap_err().is(&BAD_NAME), "{name}");
    }
    let delete = |name: &str| sandbox.call(DeleteRequest { account: name.into(), by: by("admin") });
    assert!(delete("local").unwrap_err().is(&BAD_NAME) && delete("nobody").unwrap_err().is(&NOT_FOUND));
    assert_eq!(delete("acme").unwrap(), delete("acme").unwrap());
    assert!(["acme", "local"].iter().all(|name| create(&sandbox, name).unwrap_err().is(&EXISTS)));
    assert!(mint(&sandbox, by("admin"), "*", 0).err().unwrap().is(&NOT_FOUND));
    let log = sandbox.call(AuditRequest::default()).unwrap().entries;
    assert_eq!(log.iter().map(|entry| &entry.action).collect::<Vec<_>>(), ["account.Delete", "account.Create"]);
}

#[test]
fn a_token_cannot_create_or_revoke_a_broader_token_or_create_one_that_outlives_it() {
    let sandbox = acme();
    let great = mint(&sandbox, by("admin"), "*", 60).unwrap().token;
    assert!(mint(&sandbox, by("account cache"), "cache wallet:read", 0).err().unwrap().is(&FORBIDDEN));
    let revoke = RevokeTokenRequest { account: "acme".into(), id: great.id, by: by("account cache") };
    assert!(sandbox.call(revoke).unwrap_err().is(&FORBIDDEN));
    for ttl in [0, 61] {
        let mortal = by("account cache").map(|by| Actor { expires: great.expires, ..by });
        assert_eq!(mint(&sandbox, mortal, "cache:read", ttl).unwrap().token.expires, great.expires);
    }
    sandbox.advance(Duration::from_secs(60));
    assert_eq!(sandbox.call(ListTokensRequest { account: "acme".into() }).unwrap().tokens, []);
}

#[test]
fn the_number_of_tokens_per_account_is_limited() {
    let sandbox = acme();
    assert!((0..TOKENS_MAX).all(|_| mint(&sandbox, by("admin"), "*", 0).is_ok()));
    assert!(mint(&sandbox, by("admin"), "*", 0).err().unwrap().is(&TOO_MANY_TOKENS));
}

#[test]
fn a_usage_report_is_counted_once_under_its_day() {
    let sandbox = acme();
    let report = |reporter, number| {
        let calls = vec![Count { endpoint: "cache.Get".into(), calls: 5, errors: 1 }];
        sandbox.call(ReportRequest { account: "acme".into(), reporter, number, calls, tokens: vec![] }).unwrap();
    };
    [(1, 1), (1, 1), (2, 1), (1, 2), (1, 1)].into_iter().for_each(|(reporter, number)| report(reporter, number));
    sandbox.advance(Duration::from_secs(86_400));
    report(1, 3);
    let calls = |days| {
        let told = sandbox.call(UsageRequest { account: "acme".into(), days, ..Default::default() }).unwrap();
        told.usage.iter().map(|usage| usage.calls).collect::<Vec<_>>()
    };
    assert_eq!((calls(1), calls(2)), (vec![5], vec![15, 5]));
}

#[test]
fn leases_add_up_to_the_rate_plus_one_second_of_burst() {
    for rate in [1, 7, 1000] {
        let sandbox = acme();
        let mut granted = 0;
        for _ in 0..=1000 {
            let lease = LeaseRequest { account: "acme".into(), bucket: String::new(), calls_per_second: rate };
            granted += sandbox.call(lease).unwrap().calls;
            sandbox.advance(Duration::from_millis(10));
        }
        assert_eq!(granted, 11 * rate);
    }
}

#[test]
fn only_a_publishable_token_is_listed_as_one() {
    let sandbox = acme();
    mint(&sandbox, by("admin"), "*", 0).unwrap();
    let request = CreatePublishableTokenRequest::default().account("acme".into()).scopes(words("db")).by(by("admin"));
    let id = sandbox.call(request).unwrap().token.id;
    let listed = sandbox.call(ListTokensRequest { account: "acme".into() }).unwrap().tokens;
    assert!(listed.len() == 2 && listed.iter().all(|token| token.publishable == (token.id == id)));
}

#[test]
fn both_stored_forms_of_a_log_message_become_entries() {
    let sandbox = Sandbox::new(service());
    let line = serde_json::json!({"by": "acme/t", "action": "account.Create", "detail": "account=a"});
    for stored in [serde_json::json!({"entry": line, "address": "192.0.2.1"}), line] {
        sandbox.call(serde_json::from_value::<LogRequest>(stored).unwrap()).unwrap();
    }
    let entries = sandbox.call(AuditRequest::default()).unwrap().entries;
    let shown: Vec<_> =
        entries.iter().map(|it| format!("{} {} {} {}", it.by, it.action, it.detail, it.address)).collect();
    assert_eq!(shown, ["acme/t account.Create account=a ", "acme/t account.Create account=a 192.0.2.1"]);
}
