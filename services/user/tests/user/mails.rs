use super::*;
use sdk::Fetched;
use service_user::internals::ClickRequest;
use service_user::internals::with_provider;
use std::sync::LazyLock;

fn verification() -> SendVerificationEmailRequest {
    SendVerificationEmailRequest {
        email: "Joe@example.com".into(),
        subject: "Hi".into(),
        text_content: "$micro_verification_link".into(),
        redirect_url: "https://example.com/yes".into(),
        failure_redirect_url: "https://example.com/no".into(),
        from_name: String::new(),
    }
}

fn link(on: &Sandbox) -> String {
    on.call(verification()).unwrap();
    last_mail(on)
}

fn token_of(link: &str) -> String {
    link.split(['=', '&']).nth(1).unwrap().into()
}

fn verify(on: &Sandbox, link: &str) -> Result<Done> {
    on.call(VerifyEmailRequest { token: token_of(link) })
}

pub(super) fn reset_mail(expiration: i64) -> SendPasswordResetEmailRequest {
    let [email, subject, text_content, from_name] = [JOE, "Hi", "$code", ""].map(String::from);
    SendPasswordResetEmailRequest { email, subject, text_content, from_name, expiration }
}

fn code(on: &Sandbox, expiration: i64) -> String {
    on.call(reset_mail(expiration)).unwrap();
    last_mail(on)
}

pub(super) fn reset(on: &Sandbox, email: &str, code: &str) -> Result<Done> {
    let [email, code, new_password, confirm_password] = [email, code, "Password2", "Password2"].map(String::from);
    on.call(ResetPasswordRequest { email, code, new_password, confirm_password })
}

#[test]
fn a_verification_link_still_works_after_a_visit_and_redirects_only_to_its_stored_urls() {
    let on = with_joe(service());
    let link = link(&on).replace("example", "evil");
    assert_eq!(token_of(&link).len(), 256);
    on.advance(secs(9));
    on.call(ClickRequest { token: token_of(&link), is_head: true }).unwrap();
    refused(verify(&on.account("other"), &link), BAD_TOKEN);
    assert!(!read(&on, "1", "", "").unwrap().verified);
    assert_eq!(on.public_get(&link).unwrap().location, "https://example.com/yes");
    assert!(matches!(read(&on, "1", "", ""), Ok(Account { verified: true, verification_date: 9, .. })));
    on.advance(secs(60));
    assert_eq!(on.public_get(&link).unwrap().location, "https://example.com/yes");
    assert!(matches!(read(&on, "1", "", ""), Ok(Account { verification_date: 9, updated: 9, .. })));
    verify(&on, &link).unwrap();
    assert_eq!(on.public_get(&link).unwrap().location, "https://example.com/no");
    refused(on.public_get(&link.replace("token=", "token=x")), BAD_TOKEN);
    refused(verify(&on, &link), BAD_TOKEN);
}

#[test]
fn a_visited_link_stops_working_after_a_day() {
    let on = with_joe(service());
    let link = link(&on);
    on.public_get(&link).unwrap();
    on.advance(secs(86_400));
    assert_eq!(on.public_get(&link).unwrap().location, "https://example.com/no");
}

#[test]
fn mail_is_limited_to_five_an_hour_and_the_newest_five_links_work_for_a_day() {
    let on = with_joe(service());
    let links: Vec<String> = (0..5).map(|_| link(&on)).collect();
    refused(on.call(magic_link()), TOO_MANY_MAILS);
    on.advance(secs(3600));
    link(&on);
    on.advance(secs(86_400 - 3601));
    refused(verify(&on, &links[0]), BAD_TOKEN);
    verify(&on, &links[1]).unwrap();
    on.advance(secs(1));
    refused(verify(&on, &links[2]), BAD_TOKEN);
}

#[test]
fn tokens_mailed_to_an_old_address_are_invalid_after_it_changes() {
    let on = with_joe(service());
    verify(&on, &link(&on)).unwrap();
    let (link, code, token) = (link(&on), code(&on, 0), magic_token(&on));
    update(&on, "1", "", "new@example.com").unwrap();
    assert!(!read(&on, "1", "", "").unwrap().verified && redeem(&on, &token, "").is_none());
    refused(verify(&on, &link), BAD_TOKEN);
    refused(reset(&on, "new@example.com", &code), BAD_TOKEN);
}

#[test]
fn only_the_newest_reset_code_works_and_only_once() {
    let on = with_joe(service());
    let (session, old, new) = (login(&on, "joe", PASSWORD).unwrap(), code(&on, 0), code(&on, 0));
    refused(reset(&on, JOE, ""), MISSING_FIELD);
    refused(reset(&on, "ann@example.com", &new), BAD_TOKEN);
    (0..4).for_each(|_| drop(refused(reset(&on, JOE, &old), BAD_TOKEN)));
    on.advance(secs(1799));
    reset(&on, JOE, &new).unwrap();
    refused(reset(&on, JOE, &new), BAD_TOKEN);
    assert!(!is_alive(&on, &session) && login(&on, "joe", "Password2").is_ok());
}

#[test]
fn a_short_code_is_invalid_after_it_expires_or_after_five_wrong_tries() {
    let on = with_joe(service());
    enable(&on, SignInOptions::default().growing_waits(Some(false)).refuse_common_passwords(Some(false)));
    for (expiration, wrong, waits) in [(0, 1, 1800), (60, 0, 60), (0, 5, 0)] {
        let code = code(&on, expiration);
        (0..wrong).for_each(|_| drop(refused(reset(&on, JOE, "wrong"), BAD_TOKEN)));
        on.advance(secs(waits));
        refused(reset(&on, JOE, &code), BAD_TOKEN);
    }
}

#[test]
fn a_magic_link_logs_in_once_within_ten_minutes_and_no_other_token_does() {
    let on = with_joe(service());
    let (first, second) = (magic_token(&on), magic_token(&on));
    on.advance(secs(599));
    let session = redeem(&on, &first, "").unwrap();
    assert!(is_alive(&on, &session));
    assert!([first, session.id, token_of(&link(&on))].iter().all(|token| redeem(&on, token, "").is_none()));
    on.advance(secs(1));
    assert!(redeem(&on, &second, "").is_none());
    refused(on.call(VerifyTokenRequest::default()), MISSING_FIELD);
}

#[test]
fn no_row_holds_a_secret() {
    let on = with_joe(service());
    let session = login(&on, "joe", PASSWORD).unwrap();
    let secrets = [PASSWORD.into(), session.id, token_of(&link(&on)), code(&on, 0), magic_token(&on)];
    let is_stored = |text: &str| on.dump().concat().contains(&sdk::hex(&text.as_bytes()[text.len() - 8..]));
    assert!(is_stored(JOE) && !secrets.iter().any(|secret| is_stored(secret)));
}

#[test]
fn a_mail_that_cannot_be_sent_is_refused() {
    let on = with_joe(service());
    for (request, reason) in [
        (SendMagicLinkRequest { subject: String::new(), ..magic_link() }, MISSING_FIELD),
        (SendMagicLinkRequest { text_content: String::new(), ..magic_link() }, MISSING_FIELD),
        (SendMagicLinkRequest { email: "joe".into(), ..magic_link() }, BAD_EMAIL),
        (SendMagicLinkRequest { subject: "Hi\r\nBcc: x".into(), ..magic_link() }, BAD_MAIL),
        (SendMagicLinkRequest { text_content: magic_link().text_content.repeat(6), ..magic_link() }, BAD_MAIL),
        (SendMagicLinkRequest { address: "a b".into(), ..magic_link() }, BAD_MAIL),
        (SendMagicLinkRequest { email: "ann@example.com".into(), ..magic_link() }, UNKNOWN_EMAIL),
    ] {
        refused(on.call(request), reason);
    }
    refused(on.call(SendVerificationEmailRequest { redirect_url: "javascript:1".into(), ..verification() }), BAD_MAIL);
    assert_eq!(on.call(OutboxRequest::default()).unwrap().mails, []);
    let without = Sandbox::new(with_provider(&MailProvider::None));
    assert!(refused(without.call(magic_link()), MAIL_NOT_CONFIGURED).contains("--mail"));
}

#[test]
fn a_token_works_only_if_the_provider_accepted_its_mail() {
    static PROVIDER: LazyLock<MailProvider> = LazyLock::new(|| MailProvider::SendGrid {
        url: "https://mail.example/send".into(),
        key: "KEY".into(),
        from: "us@example.com".into(),
    });
    for (status, taken) in [(202, true), (401, false)] {
        let on = with_joe(with_provider(&PROVIDER));
        on.answer_fetches(move |_| Ok(Fetched { status, ..Fetched::default() }));
        let text = |answer: Result<Done>| {
            assert_eq!(answer.is_err_and(|error| error.is(&MAIL_NOT_SENT)), !taken);
            let fetch = on.fetches().pop().unwrap();
            assert!(fetch.headers.contains(&("authorization".into(), "Bearer KEY".into())));
            let body: serde_json::Value = serde_json::from_slice(&fetch.body).unwrap();
            assert!(body["personalizations"][0]["to"][0]["email"] == JOE && body["from"]["email"] == "us@example.com");
            body["content"][0]["value"].as_str().unwrap().to_string()
        };
        assert_eq!(verify(&on, &text(on.call(verification()))).is_ok(), taken);
        assert_eq!(redeem(&on, text(on.call(magic_link())).rsplit('/').next().unwrap(), "").is_some(), taken);
        assert_eq!(reset(&on, JOE, &text(on.call(reset_mail(0)))).is_ok(), taken);
        assert_eq!(on.call(OutboxRequest::default()).unwrap().mails, []);
    }
}
