//! Linking providers to a user who is signed in, and guests who sign up through a provider.

use super::oidc::{reset_password, sign_in_with, visit, with_provider};
use super::oidc_provider::Provider;
use super::*;
use sdk::end_user::NOT_ALLOWED;
use serde_json::{Value, json};
use std::sync::Arc;

/// Returns a sandbox with Joe, who has a password, and his session.
fn with_joe_signed_in() -> (Sandbox, Arc<Provider>, SignInResponse) {
    let (on, provider) = with_provider();
    enable(&on, everything());
    on.call(imported("1", "joe", JOE)).unwrap();
    let joe = sign_in(&on, "U*U").unwrap();
    (on, provider, joe)
}

fn link(on: &Sandbox, provider: &Provider, session_id: &str, claims: Value) -> Result<Done> {
    let FinishOidcRequest { state, code, code_verifier, .. } = visit(on, provider, claims);
    on.call_as_user(
        &visitor(),
        LinkProviderRequest::default()
            .state(state)
            .code(code)
            .code_verifier(code_verifier)
            .session_id(session_id.into()),
    )
}

fn linked(on: &Sandbox) -> Vec<LinkedProvider> {
    on.call(ListLinkedProvidersRequest::default().user_id("1".into())).unwrap().providers
}

#[test]
fn linking_needs_a_verified_address_and_the_secret_of_a_recent_session() {
    let (on, provider, joe) = with_joe_signed_in();
    let link = |session_id: &str, claims| link(&on, &provider, session_id, claims);
    refused(link(&joe.session_id, json!({})), EMAIL_NOT_VERIFIED);
    refused(link(&guest(&on).session_id, json!({})), EMAIL_NOT_VERIFIED);
    verify_by_link(&on, JOE);
    refused(link(&joe.access_token["cmn_local_user_".len()..], json!({})), SESSION_ENDED);
    on.advance(secs(600));
    link(&joe.session_id, json!({})).unwrap();
    link(&joe.session_id, json!({})).unwrap();
    let user = sign_in_with(&on, &provider, json!({})).unwrap();
    assert_eq!((user.id.as_str(), user.email.as_str()), ("1", JOE));
    assert_eq!(authenticate(&on, &joe.access_token).unwrap().proved_email, "");

    let other = json!({"sub": "h", "email": "h@example.com"});
    sign_in_with(&on, &provider, other.clone()).unwrap();
    refused(link(&joe.session_id, other), IDENTITY_TAKEN);
    on.advance(secs(1));
    refused(link(&joe.session_id, json!({"sub": "i"})), SIGN_IN_AGAIN);
    assert_eq!(linked(&on).len(), 1);
}

#[test]
fn a_user_sees_and_unlinks_only_their_own_providers() {
    let (on, provider, joe) = with_joe_signed_in();
    verify_by_link(&on, JOE);
    link(&on, &provider, &joe.session_id, json!({})).unwrap();
    let [joe, other] = [joe, guest(&on)].map(|user| authenticate(&on, &user.access_token).unwrap());
    let list = || ListLinkedProvidersRequest::default().user_id("1".into());
    let shown = on.call_as_user(&joe, list()).unwrap().providers.remove(0);
    assert_eq!((shown.provider.as_str(), shown.email.as_str()), ("id", "grace@example.com"));
    let unlink = || UnlinkProviderRequest::default().user_id("1".into()).id(shown.id.clone());
    refused(on.call_as_user(&other, list()), NOT_ALLOWED);
    refused(on.call_as_user(&other, unlink()), NOT_ALLOWED);
    on.advance(secs(601));
    refused(on.call_as_user(&joe, unlink()), SIGN_IN_AGAIN);
    on.call_as_user(&authenticate(&on, &sign_in(&on, "U*U").unwrap().access_token).unwrap(), unlink()).unwrap();
    assert_ne!(sign_in_with(&on, &provider, json!({})).unwrap().id, "1");
}

#[test]
fn recovering_an_account_by_mail_unlinks_a_provider_that_an_impostor_linked() {
    let recoveries: [fn(&Sandbox); 2] =
        [|on| reset_password(on, JOE), |on| drop(take_over_by_link(on, &mailed_link(on, JOE, ""), "").unwrap())];
    for recover in recoveries {
        let (on, provider, squatter) = with_joe_signed_in();
        verify_by_link(&on, JOE);
        link(&on, &provider, &squatter.session_id, json!({})).unwrap();
        recover(&on);
        assert_ne!(sign_in_with(&on, &provider, json!({})).unwrap().id, "1");
    }
}

#[test]
fn a_reset_keeps_only_the_providers_that_have_the_users_address() {
    let (on, provider, joe) = with_joe_signed_in();
    verify_by_link(&on, JOE);
    for claims in
        [json!({"email": JOE}), json!({"sub": "h"}), json!({"sub": "i", "email": JOE, "email_verified": false})]
    {
        link(&on, &provider, &joe.session_id, claims).unwrap();
    }
    reset_password(&on, JOE);
    assert_eq!(linked(&on).into_iter().map(|kept| kept.email).collect::<Vec<_>>(), [JOE]);
}

#[test]
fn a_guest_who_signs_in_through_a_provider_keeps_their_id_unless_already_registered() {
    let (on, provider, _) = with_joe_signed_in();
    let (first, second) = (guest(&on), guest(&on));
    let finish = |guest: &SignInResponse, claims| {
        on.call_as_user(&visitor(), visit(&on, &provider, claims).session_id(guest.session_id.clone()))
    };
    refused(finish(&first, json!({"email_verified": false})), EMAIL_NOT_VERIFIED);
    refused(finish(&first, json!({"email": JOE})), EMAIL_TAKEN);
    let grace = finish(&first, json!({"name": "Grace"})).unwrap();
    assert_eq!((&grace.user.id, grace.user.profile["name"].as_str()), (&first.user.id, "Grace"));
    assert_eq!(authenticate(&on, &grace.access_token).unwrap().proved_email, "grace@example.com");
    refused(refresh(&on, &first.session_id), SESSION_ENDED);
    assert_eq!(finish(&second, json!({})).unwrap().user.id, first.user.id);

    // The server has given a guest somebody else's address, and a mail scanner has verified it.
    update(&on, &second.user.id, "", "h@example.com").unwrap();
    verify_by_link(&on, "h@example.com");
    refused(sign_in_with(&on, &provider, json!({"sub": "h", "email": "h@example.com"})), EMAIL_TAKEN);
}

#[test]
fn an_imported_user_without_a_password_is_linked_only_if_they_were_verified() {
    for verified in [false, true] {
        let (on, provider) = with_provider();
        let grace = ImportedUser::default().id("1".into()).email("grace@example.com".into()).verified(verified);
        on.call(ImportRequest::default().users(vec![grace])).unwrap();
        assert_eq!(sign_in_with(&on, &provider, json!({})).ok().map(|user| user.id), verified.then(|| "1".into()));
    }
}
