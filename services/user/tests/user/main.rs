mod access;
mod accounts;
mod authority;
mod example_values;
mod guessing;
mod guests;
mod import;
mod linking;
mod logins;
mod losses;
mod mails;
mod oidc;
mod oidc_provider;
mod options;
mod presets;
mod proof;
mod provider;
mod races;
mod sessions;
mod set_password;
mod sign_ups;
mod spellings;
mod templates;

use sdk::{EndUser, Read, Result, Row, Sandbox, Service, Table};
use service_support_common::records::testing::refused;
use service_user::internals::provider::MailProvider;
use service_user::internals::{credentials, email, examples, hashes, keys, with_mail};
use service_user::*;
use std::time::Duration;

const PASSWORD: &str = "Password1";
const STRONG: &str = "a long password";
/// The hash of the password `U*U`, from Openwall's test vectors. Importing it avoids computing a hash.
const BCRYPT: &str = "$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW";
const JOE: &str = "joe@example.com";
const PAGE: &str = "https://photos.example.com/";

fn secs(secs: u64) -> Duration {
    Duration::from_secs(secs)
}

fn imported(id: &str, username: &str, email: &str) -> CreateRequest {
    CreateRequest {
        id: id.into(),
        username: username.into(),
        email: email.into(),
        password_hash: BCRYPT.into(),
        ..Default::default()
    }
}

/// Returns a sandbox with one user, whose id is `1` and whose username is `joe`.
fn with_joe(service: Service) -> Sandbox {
    let on = Sandbox::new(service);
    on.call(CreateRequest { password: PASSWORD.into(), password_hash: String::new(), ..imported("1", "joe", JOE) })
        .unwrap();
    on
}

fn read(on: &Sandbox, id: &str, username: &str, email: &str) -> Result<Account> {
    on.call(ReadRequest { id: id.into(), username: username.into(), email: email.into() }).map(|read| read.account)
}

fn update(on: &Sandbox, id: &str, username: &str, email: &str) -> Result<Done> {
    on.call(UpdateRequest { id: id.into(), username: username.into(), email: email.into(), ..Default::default() })
}

fn login(on: &Sandbox, username: &str, password: &str) -> Result<Session> {
    Ok(on.call(LoginRequest { username: username.into(), password: password.into(), ..Default::default() })?.session)
}

fn is_alive(on: &Sandbox, session: &Session) -> bool {
    let read = on.call(ReadSessionRequest { session_id: session.id.clone() });
    read.inspect_err(|error| assert!(error.is(&NOT_FOUND))).is_ok()
}

fn change_password(on: &Sandbox, old: &str, new: &str, again: &str) -> Result<Done> {
    let [user_id, old_password, new_password, confirm_password] = ["1", old, new, again].map(String::from);
    on.call(UpdatePasswordRequest { user_id, old_password, new_password, confirm_password })
}

fn last_mail(on: &Sandbox) -> String {
    on.call(OutboxRequest::default()).unwrap().mails.remove(0).text
}

fn magic_link() -> SendMagicLinkRequest {
    SendMagicLinkRequest {
        email: JOE.into(),
        subject: "Hi".into(),
        text_content: "$micro_verification_link".into(),
        from_name: "Us".into(),
        address: "example.com".into(),
        endpoint: "in".into(),
    }
}

fn magic_token(on: &Sandbox) -> String {
    on.call(magic_link()).unwrap();
    last_mail(on).strip_prefix("https://example.com/in/").unwrap().into()
}

fn redeem(on: &Sandbox, token: &str, code: &str) -> Option<Session> {
    let answer = on.call(VerifyTokenRequest { token: token.into(), code: code.into() }).unwrap();
    assert_eq!((answer.is_valid, answer.is_valid), (answer.session.is_some(), answer.message.is_empty()));
    answer.session
}

/// Somebody who has only a publishable token.
fn visitor() -> EndUser {
    EndUser::default().token("page".into())
}

fn joe_signs_in(password: &str) -> SignInRequest {
    SignInRequest::default().email(JOE.into()).password(password.into())
}

fn sign_in(on: &Sandbox, password: &str) -> Result<SignInResponse> {
    on.call_as_user(&visitor(), joe_signs_in(password))
}

fn refresh(on: &Sandbox, session_id: &str) -> Result<SignInResponse> {
    on.call_as_user(&visitor(), RefreshRequest::default().session_id(session_id.into()))
}

fn authenticate(on: &Sandbox, access_token: &str) -> Result<EndUser> {
    let (_, credential) = sdk::end_user::parse_access_token(access_token).unwrap();
    on.call(sdk::end_user::AuthenticateRequest::default().credential(credential.into()))
}

fn signed_in_joe(on: &Sandbox) -> EndUser {
    authenticate(on, &sign_in(on, PASSWORD).unwrap().access_token).unwrap()
}

/// Returns options that turn everything on.
fn everything() -> SignInOptions {
    let options = SignInOptions::default().guests(true).magic_link_urls(vec![PAGE.into()]).linking(true);
    options.self_deletion(true).deletion_topic("deleted".into()).sliding_sessions(true)
}

/// Removes the row about a user's address that format 5 did not have.
fn as_stored_in_format_5(on: &Sandbox, id: &str) {
    on.change(&keys::of_id(id), |tx| tx.delete(&Row::<()>::new("unproved_sign_up"))).unwrap();
}

/// Removes the rows about a user's address, sessions and identities that format 4 did not have.
fn as_stored_in_format_4(on: &Sandbox, id: &str) {
    as_stored_in_format_5(on, id);
    let remove = |tx: &mut sdk::Tx| {
        tx.delete_table(&Table::<String, ()>::new("identity_details"));
        tx.delete_table(&Table::<String, ()>::new("sessions_with_password").expiring());
        tx.delete(&Row::<()>::new("proof"))
    };
    on.change(&keys::of_id(id), remove).unwrap();
}

fn reset_code(on: &Sandbox) -> String {
    on.call(SendPasswordResetEmailRequest::default().email(JOE.into())).unwrap();
    last_mail(on).lines().nth(2).unwrap().into()
}

fn reset(on: &Sandbox, code: &str, password: &str) -> Result<Done> {
    let [email, code, new_password, confirm_password] = [JOE, code, password, password].map(String::from);
    on.call(ResetPasswordRequest { email, code, new_password, confirm_password })
}

fn enable(on: &Sandbox, options: SignInOptions) {
    on.call(SetSignInOptionsRequest::default().options(options)).unwrap();
}

fn guest(on: &Sandbox) -> SignInResponse {
    on.call_as_user(&visitor(), SignInAsGuestRequest::default()).unwrap()
}

/// Asks for a magic link as a page does, and returns its token.
fn mailed_link(on: &Sandbox, email: &str, session_id: &str) -> String {
    on.call_as_user(&visitor(), SendSignInLinkRequest::default().email(email.into()).session_id(session_id.into()))
        .unwrap();
    last_mail(on).lines().nth(2).unwrap().strip_prefix(&format!("{PAGE}#sign_in=")).unwrap().into()
}

fn follow_link(on: &Sandbox, token: &str, session_id: &str) -> Result<SignInResponse> {
    on.call_as_user(&visitor(), SignInWithLinkRequest::default().token(token.into()).session_id(session_id.into()))
}

/// Follows a link as a user who has agreed that it removes the account's password.
fn take_over_by_link(on: &Sandbox, token: &str, session_id: &str) -> Result<SignInResponse> {
    let request = SignInWithLinkRequest::default().token(token.into()).session_id(session_id.into());
    on.call_as_user(&visitor(), request.remove_password(true))
}

/// Verifies an address by fetching its verification link without a session, as a mail scanner does.
fn verify_by_link(on: &Sandbox, email: &str) {
    on.call(SendVerificationEmailRequest::default().email(email.into())).unwrap();
    on.public_get(last_mail(on).lines().nth(2).unwrap()).unwrap();
}

#[test]
fn documented_examples_match_the_responses() {
    oidc::for_examples().run_examples();
}
