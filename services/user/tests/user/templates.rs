//! Mail that end users request.

use super::*;
use sdk::end_user::{NOT_ALLOWED, SIGN_IN_REQUIRED};
use serde_json::json;

fn mails(on: &Sandbox) -> Vec<Mail> {
    on.call(OutboxRequest::default()).unwrap().mails
}

fn ask_for_reset(on: &Sandbox, email: &str) -> Result<Done> {
    on.call_as_user(&visitor(), SendPasswordResetEmailRequest::default().email(email.into()))
}

#[test]
fn a_visitor_resets_a_password_with_the_built_in_mail() {
    let on = with_joe(service());
    let before = sign_in(&on, PASSWORD).unwrap();
    let text = || String::from("Visit https://other.example/$code");
    let request = SendPasswordResetEmailRequest::default().email(JOE.into()).expiration(1);
    on.call_as_user(&visitor(), request.subject(text()).text_content(text()).from_name(text())).unwrap();
    let mail = mails(&on).remove(0);
    assert_eq!((mail.subject.as_str(), mail.from_name.as_str()), ("Reset your password", ""));
    assert!(!mail.text.contains("other.example"));

    on.advance(secs(60));
    let code = mail.text.lines().nth(2).unwrap();
    let [email, code, new_password, confirm_password] = [JOE, code, STRONG, STRONG].map(String::from);
    on.call_as_user(&visitor(), ResetPasswordRequest { email, code, new_password, confirm_password }).unwrap();
    refused(authenticate(&on, &before.access_token), SESSION_ENDED);
    sign_in(&on, STRONG).unwrap();
}

#[test]
fn the_reply_to_a_reset_request_is_the_same_for_every_address() {
    let on = with_joe(service());
    for _ in 0..7 {
        assert_eq!((ask_for_reset(&on, JOE), ask_for_reset(&on, "nobody@example.com")), (Ok(Done {}), Ok(Done {})));
    }
    assert_eq!(mails(&on).len(), 5);

    let broken = MailProvider::SendGrid { url: "https://mail.example".into(), key: "key".into(), from: JOE.into() };
    for (provider, succeeds) in [(broken, true), (MailProvider::None, false)] {
        let on = with_joe(with_mail(vec![service()], provider).remove(0));
        assert_eq!(ask_for_reset(&on, JOE), ask_for_reset(&on, "nobody@example.com"));
        assert_eq!(ask_for_reset(&on, JOE).is_ok(), succeeds);
    }
}

#[test]
fn a_user_verifies_their_own_address_with_the_accounts_template() {
    let on = with_joe(service());
    on.call(imported("2", "ada", "ada@example.com")).unwrap();
    let template = SetMailTemplateRequest::default().kind("verification".into()).from_name("Photos".into());
    let template = template.text_content("$micro_verification_link".into());
    on.call(template.redirect_url("https://photos.example/".into())).unwrap();
    let signed_in = sign_in(&on, PASSWORD).unwrap();
    let joe = authenticate(&on, &signed_in.access_token).unwrap();
    let request = || SendVerificationEmailRequest::default().redirect_url("https://other.example/".into());
    refused(on.call_as_user(&visitor(), request().email(JOE.into())), SIGN_IN_REQUIRED);
    refused(on.call_as_user(&joe, request().email("ada@example.com".into())), NOT_ALLOWED);
    on.call_as_user(&joe, request()).unwrap();

    let [mail] = &mails(&on)[..] else { panic!("expected exactly one mail") };
    assert_eq!([&mail.to, &mail.from_name, &mail.subject], [JOE, "Photos", "Verify your email address"]);
    assert_eq!(on.public_get(&mail.text).unwrap(), sdk::public::Served::redirect("https://photos.example/".to_owned()));
    assert!(authenticate(&on, &signed_in.access_token).unwrap().verified);
}

#[test]
fn a_backend_caller_must_supply_both_subject_and_text_or_use_the_template() {
    let on = with_joe(service());
    let send = |request| on.call_json("SendPasswordResetEmail", request);
    assert_eq!(refused(send(json!({"email": JOE, "subject": "Hi"})), MISSING_FIELD), "missing text_content");
    assert_eq!(refused(send(json!({"email": JOE, "text_content": "Hi"})), MISSING_FIELD), "missing subject");
    refused(send(json!({"email": "nobody@example.com"})), UNKNOWN_EMAIL);
    send(json!({"email": JOE, "from_name": "Us"})).unwrap();
    assert_eq!([&mails(&on)[0].from_name, &mails(&on)[0].subject], ["Us", "Reset your password"]);
}

#[test]
fn a_template_that_could_not_work_is_refused_and_an_empty_one_restores_the_default() {
    let on = Sandbox::new(service());
    let built_in = on.call(ListMailTemplatesRequest::default()).unwrap();
    let of = |kind: &str| SetMailTemplateRequest::default().kind(kind.into());
    for (request, field) in [
        (of("welcome"), "kind"),
        (of("verification").text_content("$code".into()), "text_content"),
        (of("password_reset").text_content("No code".into()), "text_content"),
        (of("verification").subject("Hi\r\nBcc: eve@example.com".into()), "subject"),
        (of("verification").redirect_url("javascript:alert(1)".into()), "redirect_url"),
        (of("password_reset").redirect_url("https://example.com/".into()), "redirect_url"),
    ] {
        assert!(refused(on.call(request), BAD_MAIL).starts_with(field), "{field}");
    }
    on.call(of("password_reset").subject("Your code".into())).unwrap();
    assert_eq!(on.call(ListMailTemplatesRequest::default()).unwrap().templates[1].subject, "Your code");
    on.call(of("password_reset")).unwrap();
    assert_eq!(on.call(ListMailTemplatesRequest::default()).unwrap(), built_in);
}
