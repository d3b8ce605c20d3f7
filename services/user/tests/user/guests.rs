//! Guests, and magic links from a page.

use super::*;

const ADA: &str = "ada@example.com";
const DAY: u64 = 86_400;

fn enabled() -> Sandbox {
    let on = with_joe(service());
    enable(&on, everything());
    on
}

fn sign_up(on: &Sandbox, email: &str, username: &str, session_id: &str) -> Result<SignInResponse> {
    let request = SignUpRequest::default().email(email.into()).password(STRONG.into()).username(username.into());
    on.call_as_user(&visitor(), request.guest_session(session_id.into()))
}

fn proved(on: &Sandbox, signed_in: &SignInResponse) -> String {
    authenticate(on, &signed_in.access_token).unwrap().proved_email
}

#[test]
fn a_guest_keeps_their_id_and_profile_but_not_their_session_when_they_sign_up() {
    let on = enabled();
    let (first, second) = (guest(&on), guest(&on));
    let seen = authenticate(&on, &first.access_token).unwrap();
    assert_eq!(
        (&seen.id, seen.email.as_str(), seen.verified, seen.proved_email.as_str()),
        (&first.user.id, "", false, "")
    );
    refused(login(&on, &first.user.username, ""), WRONG_CREDENTIALS);
    let profile = [("theme".to_string(), "dark".to_string())].into();
    on.call_as_user(&seen, UpdateRequest { id: seen.id.clone(), profile, ..Default::default() }).unwrap();

    refused(sign_up(&on, JOE, "", &first.session_id), EMAIL_TAKEN);
    refused(sign_up(&on, ADA, "joe", &first.session_id), USERNAME_TAKEN);
    assert_eq!(refresh(&on, &first.session_id).unwrap().user.email, "");
    let ada = sign_up(&on, ADA, "ada", &first.session_id).unwrap();
    assert_eq!((&ada.user.id, ada.user.verified, ada.user.profile["theme"].as_str()), (&seen.id, false, "dark"));
    assert_eq!((proved(&on, &ada), login(&on, "ada", STRONG).unwrap().user_id), (String::new(), seen.id));
    refused(refresh(&on, &first.session_id), SESSION_ENDED);
    refused(read(&on, "", &first.user.username, ""), NOT_FOUND);

    // Signing up with a regular user's session, or with a forged session id that begins with a guest's key, creates a
    // new user.
    let guessed = format!("{}{}", &second.session_id[..22], "a".repeat(106));
    for (email, session_id) in [("b@example.com", &ada.session_id), ("c@example.com", &guessed)] {
        let id = sign_up(&on, email, "", session_id).unwrap().user.id;
        assert!(id != ada.user.id && id != second.user.id);
    }
}

#[test]
fn a_guest_is_deleted_thirty_days_after_their_session_ends() {
    let on = enabled();
    let (idle, active, signed_up, renamed) = (guest(&on), guest(&on), guest(&on), guest(&on));
    sign_up(&on, ADA, "", &signed_up.session_id).unwrap();
    update(&on, &renamed.user.id, "", "b@example.com").unwrap();
    on.advance(secs(DAY));
    refresh(&on, &active.session_id).unwrap();
    let exists = || [&idle, &active, &signed_up, &renamed].map(|guest| read(&on, &guest.user.id, "", "").is_ok());
    on.advance(secs(36 * DAY - 1));
    assert_eq!(exists(), [true; 4]);
    on.advance(secs(1));
    assert_eq!(exists(), [false, true, true, true]);
    assert_eq!(on.sent()[0].request["message"]["id"], idle.user.id);
    on.advance(secs(DAY));
    assert_eq!(exists(), [false, false, true, true]);
}

#[test]
fn a_guest_can_delete_themselves_at_any_time() {
    let on = enabled();
    let guest = guest(&on);
    on.advance(secs(DAY));
    let user = authenticate(&on, &refresh(&on, &guest.session_id).unwrap().access_token).unwrap();
    on.call_as_user(&user, DeleteRequest { id: user.id.clone() }).unwrap();
    refused(refresh(&on, &guest.session_id), SESSION_ENDED);
}

#[test]
fn a_sign_in_link_works_once_within_ten_minutes_and_creates_its_user() {
    let on = enabled();
    let (token, late) = (mailed_link(&on, "Ada@Example.com", ""), mailed_link(&on, ADA, ""));
    refused(read(&on, "", "", ADA), NOT_FOUND);
    let for_joe =
        format!("{}.{}", mailed_link(&on, JOE, "").split_once('.').unwrap().0, token.split_once('.').unwrap().1);
    for wrong in [&for_joe, &token[..token.len() - 1], "a", ".", &magic_token(&on)] {
        refused(follow_link(&on, wrong, ""), BAD_TOKEN);
    }
    assert!(redeem(&on, &token, "").is_none());
    on.advance(secs(599));
    let ada = follow_link(&on, &token, "").unwrap();
    assert_eq!((ada.user.verified, proved(&on, &ada).as_str()), (true, ADA));
    refused(follow_link(&on, &token, ""), BAD_TOKEN);
    on.call(DeleteRequest { id: ada.user.id }).unwrap();
    refused(follow_link(&on, &token, ""), BAD_TOKEN);
    on.advance(secs(1));
    refused(follow_link(&on, &late, ""), BAD_TOKEN);
}

#[test]
fn sign_in_links_use_the_accounts_template_and_urls_and_are_rate_limited() {
    let on = enabled();
    let send = |url: &str| {
        on.call_as_user(&visitor(), SendSignInLinkRequest::default().email(ADA.into()).redirect_url(url.into()))
    };
    refused(send("https://photos.example.com.evil.example/"), BAD_REDIRECT_URL);
    let template = SetMailTemplateRequest::default().kind("magic_link".into());
    refused(on.call(template.clone().text_content("$verification_token".into())), BAD_MAIL);
    on.call(template.text_content("Go to $micro_verification_link".into())).unwrap();
    (0..5).for_each(|_| assert!(send(PAGE).is_ok()));
    let mail = last_mail(&on);
    refused(send(PAGE), TOO_MANY_MAILS);
    enable(&on, SignInOptions::default());
    refused(follow_link(&on, mail.strip_prefix(&format!("Go to {PAGE}#sign_in=")).unwrap(), ""), NOT_ENABLED);
}

#[test]
fn a_link_locks_out_whoever_signed_up_with_the_address_before_its_owner() {
    for is_scanned in [false, true] {
        let on = enabled();
        let squatter = sign_in(&on, PASSWORD).unwrap();
        if is_scanned {
            verify_by_link(&on, JOE);
        }
        let owner = take_over_by_link(&on, &mailed_link(&on, JOE, ""), "").unwrap();
        assert_eq!((owner.user.id.as_str(), owner.user.verified, proved(&on, &owner).as_str()), ("1", true, JOE));
        refused(refresh(&on, &squatter.session_id), SESSION_ENDED);
        refused(sign_in(&on, PASSWORD), WRONG_CREDENTIALS);
    }
}

#[test]
fn a_user_who_has_both_the_password_and_the_mailbox_keeps_the_password() {
    let on = enabled();
    let first = sign_in(&on, PASSWORD).unwrap();
    follow_link(&on, &mailed_link(&on, JOE, ""), &first.session_id).unwrap();
    follow_link(&on, &mailed_link(&on, JOE, ""), "").unwrap();
    assert_eq!(proved(&on, &first), JOE);
    sign_in(&on, PASSWORD).unwrap();
}

#[test]
fn a_link_does_not_bypass_a_second_factor_or_a_suspension() {
    let on = enabled();
    let app = on.call(EnrollTotpRequest { user_id: "1".into(), issuer: String::new() }).unwrap();
    on.call(VerifyTotpRequest { user_id: "1".into(), code: logins::app_code(&app.secret, 1) }).unwrap();
    let token = mailed_link(&on, JOE, "");
    refused(take_over_by_link(&on, &token, ""), SECOND_FACTOR);
    refused(login(&on, "joe", PASSWORD), SECOND_FACTOR);
    let request =
        SignInWithLinkRequest::default().token(token).remove_password(true).totp_code(app.recovery_codes[1].clone());
    on.call(SuspendRequest { user_id: "1".into(), lift: false }).unwrap();
    refused(on.call_as_user(&visitor(), request.clone()), SUSPENDED);
    on.call(SuspendRequest { user_id: "1".into(), lift: true }).unwrap();
    on.call_as_user(&visitor(), request).unwrap();
}

#[test]
fn a_link_signs_up_only_the_guest_who_both_asked_for_it_and_opened_it() {
    let on = enabled();
    let guest = guest(&on);
    let id_after =
        |email, asked, opened| take_over_by_link(&on, &mailed_link(&on, email, asked), opened).unwrap().user.id;
    let own = guest.session_id.as_str();
    assert_ne!(id_after("intruder@example.com", "", own), guest.user.id);
    assert_ne!(id_after("victim@example.com", own, ""), guest.user.id);
    assert_eq!(id_after(JOE, own, own), "1");
    assert_eq!(id_after(ADA, own, own), guest.user.id);
    refused(refresh(&on, own), SESSION_ENDED);
}

#[test]
fn a_guest_never_replaces_an_existing_user() {
    let on = enabled();
    let id = sign_up(&on, ADA, "", &guest(&on).session_id).unwrap().user.id;
    let rows = on.dump();
    refused(on.call(service_user::internals::InsertGuestRequest::default().id(id)), ID_TAKEN);
    assert_eq!(on.dump(), rows);
}
