//! Sign-in through an OpenID Connect provider.

use super::oidc_provider::{ISSUER, Provider, parameter};
use super::*;
use base64::Engine;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use sdk::end_user::CLOSED;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::sync::Arc;

const DISCOVERY: &str = "/.well-known/openid-configuration";
pub const GRACE: &str = "grace@example.com";

pub fn settings() -> SetOidcProviderRequest {
    let [name, issuer, client_id, client_secret] = ["id", ISSUER, "photos", "s3cret:+"].map(String::from);
    let redirect_urls = vec!["http://localhost:3000/".into(), PAGE.into()];
    SetOidcProviderRequest::default()
        .name(name)
        .issuer(issuer)
        .client_id(client_id)
        .client_secret(client_secret)
        .redirect_urls(redirect_urls)
}

pub fn with_provider() -> (Sandbox, Arc<Provider>) {
    let on = Sandbox::new(service());
    let provider = Provider::serve(&on);
    on.call(settings()).unwrap();
    (on, provider)
}

fn header() -> Value {
    json!({"alg": "ES256", "kid": "k"})
}

/// Returns Grace's claims for a sign-in, with `changes`. The provider is authoritative for her address.
fn claims(nonce: &str, changes: Value) -> Value {
    let mut claims =
        json!({"iss": ISSUER, "aud": "photos", "exp": 3600, "nonce": nonce, "sub": "g", "hd": "example.com"});
    (claims["email"], claims["email_verified"]) = (GRACE.into(), true.into());
    claims.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    claims
}

fn start_request(verifier: &str) -> StartOidcRequest {
    let code_challenge = BASE64_URL_SAFE_NO_PAD.encode(Sha256::digest(verifier));
    StartOidcRequest::default().provider("id".into()).redirect_url(PAGE.into()).code_challenge(code_challenge)
}

/// Starts a sign-in and makes the provider issue `id_token` for its nonce. Returns the request that the web page sends
/// after the provider redirects back to it.
fn visit_with(on: &Sandbox, provider: &Provider, id_token: impl Fn(&str) -> String) -> FinishOidcRequest {
    let verifier = sdk::hex(&on.cx().node_context().random::<32>());
    let url = on.call_as_user(&visitor(), start_request(&verifier)).unwrap().url;
    let code = keys::digest(&verifier);
    provider.codes.lock().unwrap().insert(code.clone(), id_token(parameter(&url, "nonce")));
    FinishOidcRequest::default().state(parameter(&url, "state").into()).code(code).code_verifier(verifier)
}

pub fn visit(on: &Sandbox, provider: &Provider, changes: Value) -> FinishOidcRequest {
    visit_with(on, provider, |nonce| provider.sign(&header(), &claims(nonce, changes.clone())))
}

fn finish(on: &Sandbox, request: FinishOidcRequest) -> Result<SignInResponse> {
    on.call_as_user(&visitor(), request)
}

pub fn sign_in_with(on: &Sandbox, provider: &Provider, changes: Value) -> Result<Account> {
    Ok(finish(on, visit(on, provider, changes))?.user)
}

pub fn reset_password(on: &Sandbox, email: &str) {
    on.call(SendPasswordResetEmailRequest::default().email(email.into())).unwrap();
    let mail = last_mail(on);
    let code = mail.lines().nth(2).unwrap();
    let [email, code, new_password, confirm_password] = [email, code, STRONG, STRONG].map(String::from);
    on.call(ResetPasswordRequest { email, code, new_password, confirm_password }).unwrap();
}

#[test]
fn the_first_sign_in_creates_a_verified_user_and_later_ones_match_by_subject() {
    let (on, provider) = with_provider();
    let request = visit(&on, &provider, json!({}));
    let first = finish(&on, request.clone()).unwrap();
    let seen = authenticate(&on, &first.access_token).unwrap();
    assert_eq!((seen.email.as_str(), seen.verified, seen.token), (GRACE, true, visitor().token));
    assert_eq!(seen.proved_email, GRACE);
    refused(finish(&on, request), BAD_AUTHORIZATION_CODE);
    refused(on.call(SignInRequest::default().email(GRACE.into())), WRONG_CREDENTIALS);

    let moved = json!({"email": "new@example.com", "email_verified": false});
    assert_eq!(sign_in_with(&on, &provider, moved).unwrap(), first.user);
    let other = sign_in_with(&on, &provider, json!({"sub": "h", "email": JOE, "email_verified": "true"})).unwrap();
    assert_ne!(other.id, first.user.id);

    on.call(SuspendRequest { user_id: first.user.id.clone(), lift: false }).unwrap();
    refused(sign_in_with(&on, &provider, json!({})), SUSPENDED);
    on.call(DeleteRequest { id: first.user.id.clone() }).unwrap();
    assert_ne!(sign_in_with(&on, &provider, json!({})).unwrap().id, first.user.id);
}

#[test]
fn a_new_user_keeps_the_name_and_picture_that_the_provider_sends() {
    let (on, provider) = with_provider();
    on.call(settings().profile(true)).unwrap();
    let url = on.call_as_user(&visitor(), start_request("verifier")).unwrap().url;
    assert_eq!(parameter(&url, "scope"), "openid%20email%20profile");
    let sent = json!({"name": "Grace Hopper", "picture": "https://example.com/g.png"});
    assert_eq!(json!(sign_in_with(&on, &provider, sent.clone()).unwrap().profile), sent);
    assert_eq!(json!(sign_in_with(&on, &provider, json!({"name": "Other"})).unwrap().profile), sent);
    let unusable = json!({"sub": "h", "email": JOE, "name": 7, "picture": "x".repeat(1025)});
    assert!(sign_in_with(&on, &provider, unusable).unwrap().profile.is_empty());
}

#[test]
fn an_existing_user_is_linked_only_if_both_sides_have_verified_the_address() {
    let (on, provider) = with_provider();
    refused(sign_in_with(&on, &provider, json!({"email_verified": false})), EMAIL_NOT_VERIFIED);
    refused(read(&on, "", "", GRACE), NOT_FOUND);
    on.call(imported("1", "grace", GRACE)).unwrap();
    refused(sign_in_with(&on, &provider, json!({})), EMAIL_TAKEN);

    on.call(SendVerificationEmailRequest::default().email(GRACE.into())).unwrap();
    on.public_get(last_mail(&on).lines().nth(2).unwrap()).unwrap();
    for unverified in [json!(false), json!("false"), Value::Null] {
        refused(sign_in_with(&on, &provider, json!({"email_verified": unverified})), EMAIL_NOT_VERIFIED);
    }

    // Somebody else may have signed up with the address, so the user must also show that they know the password.
    on.call(imported("2", "joe", JOE)).unwrap();
    let session_of =
        |email: &str| on.call(SignInRequest::default().email(email.into()).password("U*U".into())).unwrap().session_id;
    let link = |session| finish(&on, visit(&on, &provider, json!({"email": "Grace@example.com"})).session_id(session));
    refused(link(String::new()), EMAIL_TAKEN);
    refused(link(session_of(JOE)), EMAIL_TAKEN);
    assert_eq!(link(session_of(GRACE)).unwrap().user.id, "1");
    assert_eq!(sign_in_with(&on, &provider, json!({})).unwrap().id, "1");
}

#[test]
fn a_password_reset_through_an_unverified_address_unlinks_provider_identities() {
    let (on, provider) = with_provider();
    let id = sign_in_with(&on, &provider, json!({})).unwrap().id;
    reset_password(&on, GRACE);
    assert_eq!(sign_in_with(&on, &provider, json!({"email_verified": false})).unwrap().id, id);
    update(&on, &id, "", JOE).unwrap();
    reset_password(&on, JOE);
    assert_eq!(sign_in(&on, STRONG).unwrap().user.id, id);
    assert_ne!(sign_in_with(&on, &provider, json!({})).unwrap().id, id);
}

#[test]
fn the_second_factor_applies_and_needs_no_second_visit_to_the_provider() {
    let (on, provider) = with_provider();
    let user_id = sign_in_with(&on, &provider, json!({})).unwrap().id;
    let app = on.call(EnrollTotpRequest { user_id: user_id.clone(), issuer: "Us".into() }).unwrap();
    assert!(app.uri.contains("grace"), "{}", app.uri);
    on.call(VerifyTotpRequest { user_id, code: logins::app_code(&app.secret, 1) }).unwrap();
    let request = visit(&on, &provider, json!({}));
    assert!(refused(finish(&on, request.clone()), SECOND_FACTOR).starts_with("totp_code: "));
    refused(finish(&on, request.clone().totp_code("000000".into())), SECOND_FACTOR);
    finish(&on, request.totp_code(app.recovery_codes[0].clone())).unwrap();
}

#[test]
fn every_claim_and_the_signature_of_an_id_token_are_checked() {
    let (on, provider) = with_provider();
    on.advance(secs(1000));
    let rows = on.row_count();
    let why = |request| refused(finish(&on, request), PROVIDER_FAILED).replace("the provider's ID token ", "");
    for (changes, want) in [
        (json!({"iss": "https://other.example.com"}), "has another issuer"),
        (json!({"aud": "other"}), "is for another client"),
        (json!({"aud": ["photos", "other"]}), "was issued to another party"),
        (json!({"azp": "other"}), "was issued to another party"),
        (json!({"exp": 940}), "has expired"),
        (json!({"exp": null}), "has expired"),
        (json!({"nbf": 1061}), "is not valid yet"),
        (json!({"nonce": "other"}), "belongs to another sign-in"),
        (json!({"nonce": null}), "belongs to another sign-in"),
        (json!({"sub": ""}), "has no subject"),
    ] {
        assert_eq!(why(visit(&on, &provider, changes)), want);
    }
    for (signer, header, want) in [
        (&Provider::new(), header(), "is not signed by a published key"),
        (&provider, json!({"alg": "ES256", "kid": "other"}), "is not signed by a published key"),
        (&provider, json!({"alg": "RS256", "kid": "k"}), "is not signed by a published key"),
        (&provider, json!({"alg": "HS256", "kid": "k"}), "is signed with neither RS256 nor ES256"),
        (&provider, json!({"alg": "none"}), "is signed with neither RS256 nor ES256"),
        (&provider, json!({"alg": "ES256", "crit": ["b64"]}), "needs an extension that is not supported"),
    ] {
        assert_eq!(why(visit_with(&on, &provider, |nonce| signer.sign(&header, &claims(nonce, json!({}))))), want);
    }
    assert_eq!(why(visit_with(&on, &provider, |_| "a.b".into())), "is missing or malformed");
    assert_eq!(on.row_count(), rows, "a sign-in that is only started or that fails stores nothing");
    sign_in_with(&on, &provider, json!({"aud": ["other", "photos"], "azp": "photos", "exp": 941})).unwrap();
}

#[test]
fn only_the_browser_that_started_a_sign_in_can_finish_it_and_only_for_ten_minutes() {
    let (on, provider) = with_provider();
    let [mine, theirs, late] = [(); 3].map(|()| visit(&on, &provider, json!({})));
    on.account("other").call(settings()).unwrap();
    let fetches = on.fetches().len();
    refused(finish(&on, theirs.clone().code_verifier(mine.code_verifier.clone())), BAD_STATE);
    refused(finish(&on, mine.clone().state(mine.state.replace(".600.", ".900."))), BAD_STATE);
    refused(finish(&on, mine.clone().code_verifier("short".into())), BAD_PKCE);
    refused(finish(&on.account("other"), mine.clone()), BAD_STATE);
    on.call(settings().client_id("other".into())).unwrap();
    refused(finish(&on, mine.clone()), BAD_STATE);
    assert_eq!(on.fetches().len(), fetches + 1, "only the discovery document was read");

    on.call(settings()).unwrap();
    assert!(refused(finish(&on, mine.clone().code(theirs.code)), PROVIDER_FAILED).ends_with("another sign-in"));
    refused(finish(&on, mine.clone().code("unknown".into())), BAD_AUTHORIZATION_CODE);
    on.advance(secs(599));
    finish(&on, mine).unwrap();
    on.advance(secs(1));
    refused(finish(&on, late), BAD_STATE);
}

#[test]
fn a_sign_in_starts_only_with_a_listed_redirect_url() {
    let (on, _) = with_provider();
    let start = |request| on.call_as_user(&visitor(), request);
    for url in ["https://photos.example.com", "https://photos.example.com/x", "https://photos.example.com/?a"] {
        refused(start(start_request("v").redirect_url(url.into())), BAD_REDIRECT_URL);
    }
    refused(start(start_request("v").provider("other".into())), UNKNOWN_PROVIDER);
    refused(start(start_request("v").code_challenge("plain&prompt=none".into())), BAD_PKCE);
}

#[test]
fn an_email_missing_from_the_id_token_is_read_from_userinfo_if_the_subject_matches() {
    let (on, provider) = with_provider();
    let with_userinfo = |subject: &str| {
        provider.pages.lock().unwrap().insert("/me", json!({"sub": subject, "email": JOE, "email_verified": true}));
        sign_in_with(&on, &provider, json!({"email": null}))
    };
    refused(with_userinfo("other"), PROVIDER_FAILED);
    assert_eq!(with_userinfo("g").unwrap().email, JOE);
}

#[test]
fn the_client_authenticates_in_the_way_that_the_provider_supports() {
    let (on, provider) = with_provider();
    let token_request = || {
        sign_in_with(&on, &provider, json!({})).unwrap();
        let fetch = on.fetches().into_iter().rfind(|fetch| fetch.url.ends_with("/token")).unwrap();
        let basic = fetch.headers.into_iter().find(|(name, _)| name == "authorization").map(|(_, value)| value);
        (basic, String::from_utf8(fetch.body).unwrap())
    };
    let (basic, body) = token_request();
    assert_eq!(basic.unwrap(), format!("Basic {}", BASE64_STANDARD.encode("photos:s3cret%3A%2B")));
    assert!(!body.contains("s3cret") && parameter(&body, "redirect_uri") == "https%3A%2F%2Fphotos.example.com%2F");

    provider.pages.lock().unwrap().get_mut(DISCOVERY).unwrap()["token_endpoint_auth_methods_supported"] =
        json!(["client_secret_post"]);
    for (secret, end) in [("s3cret:+", "&client_id=photos&client_secret=s3cret%3A%2B"), ("", "&client_id=photos")] {
        on.call(settings().client_secret(secret.into())).unwrap();
        let (basic, body) = token_request();
        assert!(basic.is_none() && body.ends_with(end), "{body}");
    }
}

#[test]
fn a_provider_is_checked_when_it_is_set_and_its_secret_is_never_shown() {
    let (on, provider) = with_provider();
    for (request, want) in [
        (settings().name("My.Id".into()), "name: "),
        (settings().issuer("http://id.example.com".into()), "must be an https URL"),
        (settings().issuer(format!("{ISSUER}/")), "names the issuer \"https://id.example.com\""),
        (settings().issuer(format!("{ISSUER}/other")), "answered 404"),
        (settings().redirect_urls(vec![format!("{PAGE}#top")]), "redirect_urls: "),
    ] {
        assert!(refused(on.call(request), BAD_PROVIDER).contains(want), "{want}");
    }
    refused(on.call_as_user(&visitor(), settings()), CLOSED);
    let names = on.call_as_user(&visitor(), ListOidcProvidersRequest::default()).unwrap().providers;
    assert_eq!(names, [OidcProvider::default().name("id".into())]);
    assert!(!on.dump().concat().contains(&sdk::hex(b"s3cret")));

    for n in 1..20 {
        on.call(settings().name(n.to_string())).unwrap();
    }
    assert!(refused(on.call(settings().name("more".into())), BAD_PROVIDER).contains("at most 20"));
    on.call(settings()).unwrap();
    provider.pages.lock().unwrap().get_mut(DISCOVERY).unwrap()["token_endpoint"] = json!("http://id.example.com/token");
    assert!(refused(on.call(settings()), BAD_PROVIDER).ends_with("has no https URL as token_endpoint"));
}

/// Returns a sandbox whose mock provider accepts the authorization code that the examples use.
pub fn for_examples() -> Sandbox {
    let on = Sandbox::new(service());
    let provider = Provider::serve(&on);
    for (code, changes) in
        [("the-code", json!({})), ("another-code", json!({"sub": "w", "email": "grace@work.example"}))]
    {
        let id_token = provider.sign(&header(), &claims(&keys::digest(examples::oidc::STATE), changes));
        provider.codes.lock().unwrap().insert(code.into(), id_token);
    }
    on
}
