//! Sessions, magic links and second factors.

use super::logins::app_code;
use super::*;
use sdk::end_user::{NOT_ALLOWED, SECOND_FACTOR_REQUIRED};

const DAY: u64 = 86_400;

fn joe_under(options: SignInOptions) -> Sandbox {
    let on = with_joe(service());
    enable(&on, options);
    on
}

fn enroll(on: &Sandbox, user: &EndUser) -> Result<EnrollResponse> {
    on.call_as_user(user, EnrollTotpRequest { user_id: user.id.clone(), ..Default::default() })
}

fn prove(on: &Sandbox, user: &EndUser) {
    let mail = SendVerificationEmailRequest::default().email(JOE.into()).subject("Hi".into());
    on.call(mail.text_content("$verification_token".into())).unwrap();
    on.call_as_user(user, VerifyEmailRequest { token: last_mail(on) }).unwrap();
}

fn read_session(on: &Sandbox, id: &str) -> Result<ReadSessionResponse> {
    on.call(ReadSessionRequest { session_id: id.into() })
}

#[test]
fn unusable_options_are_refused() {
    let on = Sandbox::new(service());
    let set = |options| on.call(SetSignInOptionsRequest::default().options(options));
    for options in [
        everything().topic("deleted".into()),
        everything().require_second_factor(true),
        everything().forbidden_password_words(vec![" a ".into()]),
        everything().before_sign_up("db.DropTable".into()),
        everything().before_sign_up("shop-api.db.DropTable".into()),
    ] {
        refused(set(options), BAD_OPTION);
    }
}

#[test]
fn a_sliding_session_ends_at_its_greatest_age_unless_it_is_a_guests() {
    for (options, days) in [(everything(), 30), (everything().max_session_seconds(2 * DAY as i64), 2)] {
        let on = joe_under(options);
        let (mut id, guest) = (login(&on, "joe", PASSWORD).unwrap().id, guest(&on).session_id);
        for day in 1..=days {
            on.advance(secs(if day == days { DAY - 1 } else { DAY }));
            id = refresh(&on, &id).unwrap().session_id;
            assert_eq!(refresh(&on, &guest).unwrap().session_id, guest);
        }
        on.advance(secs(1));
        refused(refresh(&on, &id), SESSION_ENDED);
        refresh(&on, &guest).unwrap();
    }
}

#[test]
fn only_a_limit_that_the_owner_has_set_ends_a_session_that_is_already_older() {
    for (limit, survives) in [(0, true), (30 * DAY as i64, false)] {
        let on = joe_under(everything().max_session_seconds(100 * DAY as i64));
        let mut id = login(&on, "joe", PASSWORD).unwrap().id;
        for _ in 0..8 {
            on.advance(secs(5 * DAY));
            id = refresh(&on, &id).unwrap().session_id;
        }
        enable(&on, everything().max_session_seconds(limit));
        on.advance(secs(6 * DAY));
        assert_eq!(refresh(&on, &id).is_ok(), survives);
        on.advance(secs(DAY));
        refused(refresh(&on, &id), SESSION_ENDED);
    }
}

#[test]
fn a_session_id_is_valid_until_its_successor_is_used_and_then_ends_the_session() {
    for replaced in 0..2 {
        let on = joe_under(everything());
        let first = sign_in(&on, PASSWORD).unwrap();
        let [kept, lost] = [(); 2].map(|()| refresh(&on, &first.session_id).unwrap().session_id);
        read_session(&on, &kept).unwrap();
        let mut newest = refresh(&on, &kept).unwrap().session_id;
        authenticate(&on, &first.access_token).unwrap();
        for _ in 0..2 {
            on.advance(secs(6 * DAY));
            newest = refresh(&on, &newest).unwrap().session_id;
        }
        let replaced = [&first.session_id, &lost][replaced];
        refused(read_session(&on, replaced), NOT_FOUND);
        refused(refresh(&on, replaced), SESSION_ENDED);
        refused(refresh(&on, &newest), SESSION_ENDED);
    }
}

#[test]
fn a_successor_stands_for_its_session_in_links_and_logouts() {
    let on = joe_under(everything());
    let id = refresh(&on, &sign_in(&on, PASSWORD).unwrap().session_id).unwrap().session_id;
    assert!(!follow_link(&on, &mailed_link(&on, JOE, ""), &id).unwrap().password_removed);
    on.call(LogoutRequest { session_id: id.clone() }).unwrap();
    refused(refresh(&on, &id), SESSION_ENDED);
}

#[test]
fn both_kinds_of_magic_link_last_ten_minutes() {
    let on = joe_under(everything());
    for (age, works) in [(599, true), (600, false)] {
        let (from_server, from_page) = (magic_token(&on), mailed_link(&on, "ada@example.com", ""));
        assert!(last_mail(&on).contains("within 10 minutes"));
        on.advance(secs(age));
        assert_eq!([redeem(&on, &from_server, "").is_some(), follow_link(&on, &from_page, "").is_ok()], [works; 2]);
    }
}

#[test]
fn a_link_removes_a_password_only_when_it_is_asked_to() {
    let on = joe_under(everything());
    let token = mailed_link(&on, JOE, "");
    refused(follow_link(&on, &token, ""), PASSWORD_NEEDED);
    login(&on, "joe", PASSWORD).unwrap();
    assert!(on.call(SignInWithLinkRequest::default().token(token).remove_password(true)).unwrap().password_removed);
    refused(login(&on, "joe", PASSWORD), WRONG_CREDENTIALS);
}

#[test]
fn a_mail_scanners_visit_does_not_let_a_user_add_a_second_factor() {
    let on = joe_under(everything());
    verify_by_link(&on, JOE);
    let joe = signed_in_joe(&on);
    refused(enroll(&on, &joe), EMAIL_NOT_VERIFIED);
    prove(&on, &joe);
    enroll(&on, &joe).unwrap();
}

#[test]
fn no_way_of_signing_in_avoids_a_required_second_factor() {
    let (on, provider) = oidc::with_provider();
    let sign_up = |email: &str| on.call(SignUpRequest::default().email(email.into()).password(STRONG.into()));
    let older = sign_up(JOE).unwrap();
    enable(&on, everything().guests(false).require_second_factor(true));
    for signed_in in [
        refresh(&on, &older.session_id),
        sign_in(&on, STRONG),
        sign_up("ada@example.com"),
        follow_link(&on, &mailed_link(&on, "lin@example.com", ""), ""),
        on.call(oidc::visit(&on, &provider, serde_json::json!({}))),
    ] {
        let signed_in = signed_in.unwrap();
        assert!(
            signed_in.needs_second_factor && authenticate(&on, &signed_in.access_token).unwrap().needs_second_factor
        );
        refused(read_session(&on, &signed_in.session_id), SECOND_FACTOR_REQUIRED);
    }
    refused(login(&on, &older.user.username, STRONG), SECOND_FACTOR_REQUIRED);
    refused(on.call(magic_link()), SECOND_FACTOR_REQUIRED);
    enable(&on, everything());
    assert!(!refresh(&on, &older.session_id).unwrap().needs_second_factor);
}

#[test]
fn only_the_session_that_sets_up_a_required_factor_survives_and_a_reset_keeps_the_factor() {
    let on = joe_under(everything().guests(false).require_second_factor(true));
    let [own, other] = [(); 2].map(|()| sign_in(&on, PASSWORD).unwrap());
    let joe = authenticate(&on, &own.access_token).unwrap();
    prove(&on, &joe);
    let app = enroll(&on, &joe).unwrap();
    for (code, is_right) in [("wrong".into(), false), (app_code(&app.secret, 1), true)] {
        assert_eq!(on.call_as_user(&joe, VerifyTotpRequest { user_id: "1".into(), code }).unwrap().success, is_right);
        assert_eq!(read_session(&on, &own.session_id).is_ok(), is_right);
    }
    refused(refresh(&on, &other.session_id), SESSION_ENDED);
    refused(on.call_as_user(&joe, DisableTotpRequest { user_id: "1".into() }), NOT_ALLOWED);
    reset(&on, &reset_code(&on), STRONG).unwrap();
    refused(sign_in(&on, STRONG), SECOND_FACTOR);
    assert!(!on.call(joe_signs_in(STRONG).code(app.recovery_codes[0].clone())).unwrap().needs_second_factor);
}

#[test]
fn setting_up_a_required_factor_also_ends_sessions_that_are_older_than_the_option() {
    let on = joe_under(everything());
    let [own, other] = [(); 2].map(|()| sign_in(&on, PASSWORD).unwrap());
    let joe = authenticate(&on, &own.access_token).unwrap();
    prove(&on, &joe);
    enable(&on, everything().guests(false).require_second_factor(true));
    let code = app_code(&enroll(&on, &joe).unwrap().secret, 1);
    read_session(&on, &other.session_id).unwrap();
    assert!(on.call_as_user(&joe, VerifyTotpRequest { user_id: "1".into(), code }).unwrap().success);
    refresh(&on, &own.session_id).unwrap();
    refused(refresh(&on, &other.session_id), SESSION_ENDED);
}

#[test]
fn a_replaced_id_ends_its_session_and_neither_stops_a_link_nor_stands_for_the_password() {
    let on = joe_under(everything());
    let first = sign_in(&on, PASSWORD).unwrap().session_id;
    let newest = (0..2).fold(first.clone(), |id, _| refresh(&on, &id).unwrap().session_id);
    refused(follow_link(&on, &mailed_link(&on, JOE, ""), &first), PASSWORD_NEEDED);
    refused(refresh(&on, &newest), SESSION_ENDED);
}
