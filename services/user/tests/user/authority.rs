//! An address that a provider verified at some time opens no account and proves nothing.

use super::oidc::{GRACE, reset_password, settings, visit, with_provider};
use super::oidc_provider::{ISSUER, Provider, parameter};
use super::presets::{CONSUMERS, TENANT, apple, preset, serve, start};
use super::proof::mailed_token;
use super::*;
use serde_json::{Value, json};

const GOOGLE: &str = "https://accounts.google.com";

/// The claims of somebody who once verified Joe's address.
fn once_verified() -> Value {
    json!({"sub": "once", "email": JOE, "hd": null})
}

fn enter(on: &Sandbox, provider: &Provider, claims: Value, session_id: &str) -> Result<SignInResponse> {
    on.call_as_user(&visitor(), visit(on, provider, claims).session_id(session_id.into()))
}

fn is_proved(on: &Sandbox, user: &SignInResponse) -> bool {
    !authenticate(on, &user.access_token).unwrap().proved_email.is_empty()
}

fn present_mailed_token(on: &Sandbox, user: &SignInResponse) {
    on.call_as_user(&authenticate(on, &user.access_token).unwrap(), mailed_token(on, JOE)).unwrap();
}

/// Sets the provider `p` to this issuer, and signs in through it.
fn enter_at(on: &Sandbox, issuer: &str, email: &str, changes: Value) -> Result<SignInResponse> {
    let (settings, token, keys) = match issuer.strip_suffix("/v2.0") {
        Some(base) => (preset("microsoft"), format!("{base}/oauth2/v2.0/token"), format!("{base}/discovery/v2.0/keys")),
        None => {
            let settings = if issuer.contains("apple") { apple() } else { preset("") };
            (settings, format!("{issuer}/auth/token"), format!("{issuer}/auth/keys"))
        }
    };
    let document = json!({"issuer": issuer, "authorization_endpoint": PAGE, "token_endpoint": token, "jwks_uri": keys});
    serve(on, json!({format!("{issuer}/.well-known/openid-configuration"): document}));
    let (url, finish) = start(on, settings.issuer(issuer.into()));
    let mut claims = json!({"iss": issuer, "aud": "photos", "exp": 60, "sub": "s", "nonce": parameter(&url, "nonce"),
        "email": email, "email_verified": true, "xms_edov": true});
    claims.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    let provider = Provider::new();
    let id_token = provider.sign(&json!({"alg": "ES256"}), &claims);
    let key_set = provider.pages.lock().unwrap()["/keys"].clone();
    serve(on, json!({token: {"id_token": id_token}, keys: key_set}));
    on.call_as_user(&visitor(), finish)
}

#[test]
fn only_an_authoritative_provider_proves_an_address_or_opens_its_account() {
    let [work, personal] = [TENANT, CONSUMERS].map(|tenant| format!("https://login.microsoftonline.com/{tenant}/v2.0"));
    for (issuer, email, claims, is_authoritative) in [
        (GOOGLE, "joe@gmail.com", json!({}), true),
        (GOOGLE, JOE, json!({"hd": "firm.example"}), true),
        (GOOGLE, JOE, json!({}), false),
        (GOOGLE, "joe@notgmail.com", json!({"hd": ""}), false),
        (ISSUER, JOE, json!({"hd": "example.com"}), true),
        (ISSUER, JOE, json!({"hd": "firm.example"}), false),
        (ISSUER, "joe@gmail.com", json!({"is_authoritative": true}), false),
        (work.as_str(), JOE, json!({"tid": TENANT}), true),
        (work.as_str(), JOE, json!({"tid": TENANT, "idp": "live.com"}), false),
        (personal.as_str(), "joe@outlook.com", json!({"tid": CONSUMERS}), true),
        (personal.as_str(), JOE, json!({"tid": CONSUMERS}), false),
        ("https://appleid.apple.com", "joe@icloud.com", json!({}), true),
        ("https://appleid.apple.com", JOE, json!({}), false),
    ] {
        let case = format!("{issuer} {email} {claims}");
        let on = Sandbox::new(service());
        let new = enter_at(&on, issuer, email, claims.clone()).unwrap();
        assert!(new.user.verified && new.user.profile.is_empty(), "{case}");
        assert_eq!(is_proved(&on, &new), is_authoritative, "{case}");

        let on = Sandbox::new(service());
        let user = ImportedUser::default().id("1".into()).email(email.into()).verified(true);
        on.call(ImportRequest::default().users(vec![user])).unwrap();
        assert_eq!(enter_at(&on, issuer, email, claims).is_ok(), is_authoritative, "{case}");
    }
}

#[test]
fn an_old_verification_joins_a_user_only_in_their_session() {
    let (on, provider) = with_provider();
    enable(&on, everything());
    let joe = follow_link(&on, &mailed_link(&on, JOE, ""), "").unwrap();
    for session_id in [String::new(), guest(&on).session_id] {
        assert!(refused(enter(&on, &provider, once_verified(), &session_id), EMAIL_TAKEN).contains("magic link"));
    }
    for session_id in [joe.session_id.as_str(), ""] {
        assert_eq!(enter(&on, &provider, once_verified(), session_id).unwrap().user.id, joe.user.id);
    }
    assert!(is_proved(&on, &joe));
}

#[test]
fn a_second_subject_of_an_issuer_needs_the_users_session() {
    let stored_forms: [fn(&Sandbox, &str); 3] = [as_stored_in_format_4, as_stored_in_format_5, |_, _| {}];
    for to_stored_form in stored_forms {
        let (on, provider) = with_provider();
        let grace = enter(&on, &provider, json!({}), "").unwrap();
        refused(enter(&on, &provider, json!({"sub": "h"}), ""), EMAIL_TAKEN);
        to_stored_form(&on, &grace.user.id);
        refused(enter(&on, &provider, json!({"sub": "h"}), ""), EMAIL_TAKEN);
        assert_eq!(enter(&on, &provider, json!({"sub": "h"}), &grace.session_id).unwrap().user.id, grace.user.id);
    }
}

#[test]
fn issuers_are_compared_whatever_their_providers_are_called() {
    let (on, provider) = with_provider();
    let grace = enter(&on, &provider, json!({}), "").unwrap();
    let hosted = || json!({"hd": "example.com"});
    refused(enter_at(&on, ISSUER, GRACE, hosted()), EMAIL_TAKEN);
    on.call(DeleteOidcProviderRequest::default().name("id".into())).unwrap();
    refused(enter_at(&on, ISSUER, GRACE, hosted()), EMAIL_TAKEN);
    Provider::serve(&on);
    on.call(settings()).unwrap();
    refused(enter_at(&on, GOOGLE, GRACE, json!({})), EMAIL_TAKEN);
    assert_eq!(enter_at(&on, GOOGLE, GRACE, hosted()).unwrap().user.id, grace.user.id);
}

#[test]
fn the_owner_of_the_mailbox_locks_out_a_former_owner_who_signed_up_first() {
    let recoveries: [fn(&Sandbox); 2] =
        [|on| reset_password(on, JOE), |on| drop(take_over_by_link(on, &mailed_link(on, JOE, ""), "").unwrap())];
    for recover in recoveries {
        for has_password in [false, true] {
            let (on, provider) = with_provider();
            enable(&on, everything());
            let mut session_id = String::new();
            if has_password {
                on.call(imported("1", "joe", JOE)).unwrap();
                verify_by_link(&on, JOE);
                session_id = sign_in(&on, "U*U").unwrap().session_id;
            }
            let former = enter(&on, &provider, once_verified(), &session_id).unwrap();
            refused(enter_at(&on, GOOGLE, JOE, json!({"hd": "example.com"})), EMAIL_TAKEN);
            if has_password {
                present_mailed_token(&on, &refresh(&on, &redeem(&on, &magic_token(&on), "").unwrap().id).unwrap());
            }
            assert!(!is_proved(&on, &former));
            recover(&on);
            refused(refresh(&on, &former.session_id), SESSION_ENDED);
            refused(enter(&on, &Provider::serve(&on), once_verified(), ""), EMAIL_TAKEN);
        }
    }
}

#[test]
fn a_mail_proves_the_address_in_a_session_of_the_only_provider_which_stays_linked() {
    let by_link: fn(&Sandbox, &SignInResponse) =
        |on, joe| drop(follow_link(on, &mailed_link(on, JOE, ""), &joe.session_id).unwrap());
    for prove in [by_link, present_mailed_token] {
        let (on, provider) = with_provider();
        enable(&on, everything());
        let [laptop, phone] = [(); 2].map(|()| enter(&on, &provider, once_verified(), "").unwrap());
        prove(&on, &phone);
        assert!(is_proved(&on, &laptop));
        assert_eq!(enter(&on, &provider, once_verified(), "").unwrap().user.id, laptop.user.id);
    }
}

#[test]
fn a_proof_is_never_shared_with_another_provider_or_its_sessions() {
    let (on, provider) = with_provider();
    // A server's magic link shares an account that was created before format 6.
    let former = enter(&on, &provider, once_verified(), "").unwrap();
    as_stored_in_format_5(&on, &former.user.id);
    let user_id = former.user.id.clone();
    let id = on.call(ListLinkedProvidersRequest::default().user_id(user_id.clone())).unwrap().providers.remove(0).id;
    let by_link = redeem(&on, &magic_token(&on), "").unwrap();
    present_mailed_token(&on, &enter(&on, &provider, json!({"email": JOE}), &by_link.id).unwrap());
    assert!(!is_proved(&on, &former));

    on.call(UnlinkProviderRequest::default().user_id(user_id).id(id)).unwrap();
    let owner = enter(&on, &provider, json!({"email": JOE}), "").unwrap();
    present_mailed_token(&on, &owner);
    assert!(is_proved(&on, &owner));
    refused(refresh(&on, &former.session_id), SESSION_ENDED);
}

#[test]
fn a_servers_magic_link_locks_out_a_former_owner_who_signed_up_first() {
    for was_guest in [false, true] {
        let (on, provider) = with_provider();
        enable(&on, everything());
        let session_id = if was_guest { guest(&on).session_id } else { String::new() };
        let former = enter(&on, &provider, once_verified(), &session_id).unwrap();
        let owner = refresh(&on, &redeem(&on, &magic_token(&on), "").unwrap().id).unwrap();
        assert!(is_proved(&on, &owner));
        refused(refresh(&on, &former.session_id), SESSION_ENDED);
        refused(enter(&on, &provider, once_verified(), ""), EMAIL_TAKEN);
    }
}

#[test]
fn a_servers_magic_link_reports_that_it_has_removed_the_password_of_a_possible_former_owner() {
    let (on, provider) = with_provider();
    let former = enter(&on, &provider, once_verified(), "").unwrap();
    on.call(SetPasswordRequest::default().user_id(former.user.id).password(PASSWORD.into())).unwrap();
    for is_first in [true, false] {
        assert_eq!(refresh(&on, &redeem(&on, &magic_token(&on), "").unwrap().id).unwrap().password_removed, is_first);
    }
}

#[test]
fn a_possible_former_owner_adds_a_second_factor_only_after_proving_the_address() {
    let (on, provider) = with_provider();
    let joe = enter(&on, &provider, once_verified(), "").unwrap();
    let enroll = || EnrollTotpRequest { user_id: joe.user.id.clone(), issuer: String::new() };
    let as_joe = || on.call_as_user(&authenticate(&on, &joe.access_token).unwrap(), enroll());
    verify_by_link(&on, JOE);
    refused(as_joe(), EMAIL_NOT_VERIFIED);
    refused(on.call(enroll()), EMAIL_NOT_VERIFIED);
    present_mailed_token(&on, &joe);
    as_joe().unwrap();
    redeem(&on, &magic_token(&on), "").unwrap();
    assert_eq!(enter(&on, &provider, once_verified(), "").unwrap().user.id, joe.user.id);
}

#[test]
fn a_sign_up_of_format_5_is_proved_by_the_next_authoritative_sign_in() {
    let (on, provider) = with_provider();
    let grace = enter(&on, &provider, json!({"hd": null}), "").unwrap();
    as_stored_in_format_5(&on, &grace.user.id);
    assert!(!is_proved(&on, &grace));
    for (claims, proves) in [(json!({"hd": null}), false), (json!({"email": JOE}), false), (json!({}), true)] {
        assert_eq!(is_proved(&on, &enter(&on, &provider, claims, "").unwrap()), proves);
    }
}

#[test]
fn the_hosted_domain_of_the_id_token_applies_to_an_address_from_userinfo() {
    for (domain, proves) in [("example.com", true), ("firm.example", false)] {
        let (on, provider) = with_provider();
        provider.pages.lock().unwrap().insert("/me", json!({"sub": "g", "email": JOE, "email_verified": true}));
        assert_eq!(is_proved(&on, &enter(&on, &provider, json!({"email": null, "hd": domain}), "").unwrap()), proves);
    }
}

#[test]
fn a_former_owner_never_keeps_access_once_the_owner_has_used_a_mail() {
    // Each seed encodes three actions of the former owner, and the way in which the owner then gets in.
    for seed in 0..4 * 4 * 4 * 2 {
        let (on, provider) = with_provider();
        enable(&on, everything());
        let mut former = vec![enter(&on, &provider, once_verified(), "").unwrap()];
        let (user_id, session_id) = (former[0].user.id.clone(), former[0].session_id.clone());
        let second = || json!({"sub": "twice", "email": JOE, "hd": null});
        for action in [seed % 4, seed / 4 % 4, seed / 16 % 4] {
            match action {
                0 => former.push(enter(&on, &provider, second(), &session_id).unwrap()),
                1 => verify_by_link(&on, JOE),
                2 => former.extend(enter(&on, &provider, once_verified(), "")),
                _ => {
                    let linked = on.call(ListLinkedProvidersRequest::default().user_id(user_id.clone())).unwrap();
                    for link in linked.providers {
                        on.call(UnlinkProviderRequest::default().user_id(user_id.clone()).id(link.id)).unwrap();
                    }
                }
            }
        }
        refused(on.call(EnrollTotpRequest { user_id, issuer: String::new() }), EMAIL_NOT_VERIFIED);
        match seed / 64 {
            0 => drop(redeem(&on, &magic_token(&on), "").unwrap()),
            _ => drop(follow_link(&on, &mailed_link(&on, JOE, ""), "").unwrap()),
        }
        assert!(former.iter().all(|user| refresh(&on, &user.session_id).is_err()), "seed {seed}");
        assert!([once_verified(), second()].into_iter().all(|claims| enter(&on, &provider, claims, "").is_err()));
    }
}
