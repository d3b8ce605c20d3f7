//! Tests which ways of verifying an email address also count as proof of ownership for database access rules.

use super::oidc::{sign_in_with, visit, with_provider};
use super::oidc_provider::Provider;
use super::*;
use serde_json::json;
use std::sync::Arc;

pub fn mailed_token(on: &Sandbox, email: &str) -> VerifyEmailRequest {
    let [email, subject, text_content] = [email, "Hi", "$verification_token"].map(String::from);
    on.call(SendVerificationEmailRequest { email, subject, text_content, ..Default::default() }).unwrap();
    VerifyEmailRequest { token: last_mail(on) }
}

fn reset(on: &Sandbox) {
    let [email, subject, text_content] = [JOE, "Hi", "$code"].map(String::from);
    on.call(SendPasswordResetEmailRequest { email, subject, text_content, ..Default::default() }).unwrap();
    let [email, new_password, confirm_password] = [JOE, STRONG, STRONG].map(String::from);
    on.call(ResetPasswordRequest { email, code: last_mail(on), new_password, confirm_password }).unwrap();
}

#[test]
fn a_token_proves_the_address_only_in_a_session_opened_with_the_password() {
    let on = with_joe(service());
    on.call(imported("2", "ada", "ada@example.com")).unwrap();
    let joe = sign_in(&on, PASSWORD).unwrap().access_token;
    let user_of = |token: &str| authenticate(&on, token).unwrap();
    let ada = on.call(SignInRequest::default().email("ada@example.com".into()).password("U*U".into())).unwrap();
    // A session from a magic link must not prove the address. Somebody else may have chosen the password, and would get
    // whatever an access rule grants to the owner of the mailbox.
    let by_link = refresh(&on, &redeem(&on, &magic_token(&on), "").unwrap().id).unwrap();
    for caller in [visitor(), user_of(&ada.access_token), user_of(&by_link.access_token)] {
        on.call_as_user(&caller, mailed_token(&on, JOE)).unwrap();
        assert_eq!((user_of(&joe).verified, user_of(&joe).proved_email.as_str()), (true, ""));
    }
    on.call_as_user(&user_of(&joe), mailed_token(&on, JOE)).unwrap();
    assert_eq!(user_of(&joe).proved_email, JOE);
    assert_eq!(user_of(&ada.access_token).proved_email, "");

    update(&on, "1", "", "boss@example.com").unwrap();
    assert_eq!(user_of(&joe).proved_email, "");
    on.call_as_user(&user_of(&joe), mailed_token(&on, "boss@example.com")).unwrap();
    assert_eq!(user_of(&joe).proved_email, "boss@example.com");
}

#[test]
fn a_reset_verifies_and_proves_the_address() {
    let on = with_joe(service());
    reset(&on);
    let joe = authenticate(&on, &sign_in(&on, STRONG).unwrap().access_token).unwrap();
    assert_eq!((joe.verified, joe.proved_email.as_str()), (true, JOE));
}

#[test]
fn a_magic_link_proves_the_first_address_of_a_user_without_a_password() {
    for (first, proved) in [(JOE, JOE), ("eve@example.com", "")] {
        let on = Sandbox::new(service());
        on.call(service_user::internals::InsertVerifiedRequest::default().id("1".into()).email(first.into())).unwrap();
        update(&on, "1", "", JOE).unwrap();
        let signed_in = refresh(&on, &redeem(&on, &magic_token(&on), "").unwrap().id).unwrap();
        assert_eq!(authenticate(&on, &signed_in.access_token).unwrap().proved_email, proved);
    }
}

/// Returns a sandbox with a user who signed up through a provider at format 4. They signed up with the
/// address `first`, and changed it to `JOE` before the upgrade.
fn upgraded_with_provider_user(first: &str) -> (Sandbox, Arc<Provider>, SignInResponse) {
    let (on, provider) = with_provider();
    let user = on.call_as_user(&visitor(), visit(&on, &provider, json!({"email": first}))).unwrap();
    on.advance(secs(1));
    update(&on, &user.user.id, "", JOE).unwrap();
    verify_by_link(&on, JOE);
    as_stored_in_format_4(&on, &user.user.id);
    enable(&on, everything());
    (on, provider, user)
}

#[test]
fn recovering_an_account_by_mail_locks_out_whoever_changed_its_address_before_format_5() {
    let by_link: fn(&Sandbox) = |on| drop(follow_link(on, &mailed_link(on, JOE, ""), "").unwrap());
    for recover in [by_link, reset] {
        for has_unlinked in [false, true] {
            let (on, provider, eve) = upgraded_with_provider_user("eve@example.com");
            if has_unlinked {
                let user_id = eve.user.id.clone();
                let listed = on.call(ListLinkedProvidersRequest::default().user_id(user_id.clone())).unwrap();
                on.call(UnlinkProviderRequest::default().user_id(user_id).id(listed.providers[0].id.clone())).unwrap();
            }
            redeem(&on, &magic_token(&on), "").unwrap();
            assert_eq!(authenticate(&on, &eve.access_token).unwrap().proved_email, "");
            recover(&on);
            refused(refresh(&on, &eve.session_id), SESSION_ENDED);
            assert_ne!(sign_in_with(&on, &provider, json!({})).unwrap().id, eve.user.id);
        }
    }
}

#[test]
fn a_user_who_signed_up_through_a_provider_before_format_5_proves_their_first_address_and_keeps_the_provider() {
    let (on, provider, joe) = upgraded_with_provider_user(JOE);
    let user = || authenticate(&on, &joe.access_token).unwrap();
    on.call_as_user(&user(), mailed_token(&on, JOE)).unwrap();
    assert_eq!(user().proved_email, JOE);
    assert_eq!(sign_in_with(&on, &provider, json!({})).unwrap().id, joe.user.id);
}

#[test]
fn a_session_from_before_format_5_does_not_count_as_opened_by_the_password() {
    let on = with_joe(service());
    let squatter = sign_in(&on, PASSWORD).unwrap();
    let owner = redeem(&on, &magic_token(&on), "").unwrap();
    as_stored_in_format_4(&on, "1");
    enable(&on, everything());
    take_over_by_link(&on, &mailed_link(&on, JOE, ""), &owner.id).unwrap();
    refused(refresh(&on, &squatter.session_id), SESSION_ENDED);
    refused(sign_in(&on, PASSWORD), WRONG_CREDENTIALS);
}

#[test]
fn a_password_session_can_still_prove_the_address_after_a_renewal_and_a_change_of_address() {
    let on = with_joe(service());
    enable(&on, everything());
    reset(&on);
    let joe = sign_in(&on, STRONG).unwrap();
    for _ in 0..2 {
        on.advance(secs(6 * 86_400));
        refresh(&on, &joe.session_id).unwrap();
    }
    update(&on, "1", "", "boss@example.com").unwrap();
    follow_link(&on, &mailed_link(&on, "boss@example.com", ""), &joe.session_id).unwrap();
    login(&on, "joe", STRONG).unwrap();
}

#[test]
fn a_link_reports_that_it_removed_the_password() {
    let on = with_joe(service());
    enable(&on, everything());
    for is_first in [true, false] {
        assert_eq!(take_over_by_link(&on, &mailed_link(&on, JOE, ""), "").unwrap().password_removed, is_first);
    }
    refused(sign_in(&on, PASSWORD), WRONG_CREDENTIALS);
}

#[test]
fn a_user_keeps_their_password_and_sessions_by_entering_it_with_the_link() {
    let on = Sandbox::new(service());
    on.call(imported("1", "joe", JOE)).unwrap();
    enable(&on, everything());
    let laptop = sign_in(&on, "U*U").unwrap();
    let app = on.call(EnrollTotpRequest { user_id: "1".into(), issuer: String::new() }).unwrap();
    on.call(VerifyTotpRequest { user_id: "1".into(), code: logins::app_code(&app.secret, 1) }).unwrap();
    let (token, code) = (mailed_link(&on, JOE, ""), &app.recovery_codes[0]);
    let follow = |password: &str, code: &str| {
        let request = SignInWithLinkRequest::default().token(token.clone()).totp_code(code.into());
        on.call_as_user(&visitor(), request.keep_password(password.is_empty()).password(password.into()))
    };
    for password in ["", "1", "2", "3", "4", "5"] {
        refused(follow(password, code), PASSWORD_NEEDED);
    }
    refused(follow("U*U", code), TOO_MANY_LOGINS);
    on.advance(secs(61));
    refused(follow("U*U", ""), SECOND_FACTOR);
    assert!(!follow("U*U", code).unwrap().password_removed);
    assert_eq!(authenticate(&on, &laptop.access_token).unwrap().proved_email, JOE);
    refused(sign_in(&on, "U*U"), SECOND_FACTOR);
}
