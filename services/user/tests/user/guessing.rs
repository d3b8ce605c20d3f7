//! The rules for new passwords, and the waits after wrong ones.

use super::*;

fn set_password(on: &Sandbox, password: &str) -> Result<Done> {
    on.call(SetPasswordRequest::default().user_id("1".into()).password(password.into()))
}

/// Returns a sandbox with sign-in options, in which Joe's password is cheap to check.
fn with_imported_joe() -> Sandbox {
    let on = Sandbox::new(service());
    on.call(imported("1", "joe", JOE)).unwrap();
    enable(&on, everything());
    on
}

#[test]
fn guessable_passwords_are_refused_and_any_other_characters_are_accepted() {
    let on = with_imported_joe();
    let common =
        ["password", "PASSWORD", "12345678", "iloveyou", "ｐａｓｓｗｏｒｄ", "P@ssw0rd2027!", "passwordpassword"];
    let padded = ["Summer2026!", "Welcome#27", "dragondragon"];
    let patterns = ["        ", "ééééééééé", "xyzxyzxyz", "mnopqrstuv", "9876543210"];
    for password in [&common[..], &padded, &patterns, &[JOE, "Joe@Example.com1", "joe2027!"]].concat() {
        assert!(set_password(&on, password).is_err_and(|error| error.is(&WEAK_PASSWORD)), "{password:?}");
    }
    for password in [STRONG, "830571946205", "雨の日に傘を忘れた", &keys::digest("64 characters")] {
        set_password(&on, password).unwrap();
    }
    let list = include_str!("../../data/common_passwords.txt");
    assert!(list.lines().is_sorted() && list == list.to_lowercase(), "the list is searched by bisection");
}

#[test]
fn every_way_to_set_a_password_applies_the_options_and_the_old_password_keeps_working() {
    let on = with_joe(service());
    enable(&on, everything().min_password_length(10).forbidden_password_words(vec!["Photos".into()]));
    let code = reset_code(&on);
    for (password, reason) in
        [("xk3vq9zt2", SHORT_PASSWORD), ("basketball", WEAK_PASSWORD), ("my PHOTOS key", WEAK_PASSWORD)]
    {
        let ada = imported("2", "ada", "ada@example.com");
        refused(on.call(SignUpRequest::default().email(ada.email.clone()).password(password.into())), reason);
        refused(on.call(CreateRequest { password: password.into(), password_hash: String::new(), ..ada }), reason);
        refused(change_password(&on, PASSWORD, password, password), reason);
        refused(set_password(&on, password), reason);
        refused(reset(&on, &code, password), reason);
    }
    on.advance(secs(3650 * 86_400));
    login(&on, "joe", PASSWORD).unwrap();
}

#[test]
fn an_option_allows_common_passwords() {
    let on = with_imported_joe();
    for (option, is_accepted) in [(Some(false), true), (None, false), (Some(true), false)] {
        enable(&on, SignInOptions::default().refuse_common_passwords(option));
        assert_eq!(set_password(&on, "password").is_ok(), is_accepted, "{option:?}");
    }
}

#[test]
fn only_the_servers_of_an_account_without_options_may_set_a_common_password() {
    let on = with_joe(service());
    let joe = signed_in_joe(&on);
    let common = || PASSWORD.to_string();
    let sign_up = |email: &str| SignUpRequest::default().email(email.into()).password(common());
    let update = || UpdatePasswordRequest {
        user_id: "1".into(),
        old_password: common(),
        new_password: common(),
        confirm_password: common(),
    };
    let reset = || ResetPasswordRequest {
        email: JOE.into(),
        code: reset_code(&on),
        new_password: common(),
        confirm_password: common(),
    };
    refused(on.call_as_user(&visitor(), sign_up("ann@example.com")), WEAK_PASSWORD);
    refused(on.call_as_user(&joe, update()), WEAK_PASSWORD);
    refused(on.call_as_user(&visitor(), reset()), WEAK_PASSWORD);

    let by_server = |name: &str| {
        let create = imported(name, name, &format!("{name}@example.com"));
        [
            on.call(CreateRequest { password: common(), password_hash: String::new(), ..create }).map(drop),
            on.call_as_user(&visitor().is_server(true), sign_up(&format!("{name}@example.org"))).map(drop),
            on.call(update()).map(drop),
            on.call(reset()).map(drop),
            set_password(&on, PASSWORD).map(drop),
        ]
    };
    by_server("bob").into_iter().for_each(Result::unwrap);
    enable(&on, SignInOptions::default());
    by_server("eve").into_iter().for_each(|result| drop(refused(result, WEAK_PASSWORD)));
}

#[test]
fn waits_double_up_to_an_hour_for_known_and_unknown_users_and_are_forgotten_after_a_day() {
    for (name, pause, next) in [("joe", 86_399, TOO_MANY_LOGINS), ("nobody", 86_400, WRONG_CREDENTIALS)] {
        let on = with_imported_joe();
        for wait in [0, 0, 0, 0, 30, 60, 120, 240, 480, 960, 1920, 3600] {
            refused(login(&on, name, "wrong"), WRONG_CREDENTIALS);
            if wait > 0 {
                on.advance(secs(wait - 1));
                let error = login(&on, name, "U*U").unwrap_err();
                assert!(error.is(&TOO_MANY_LOGINS) && error.retry_after_ms == 1000, "{error:?}");
                on.advance(secs(1));
            }
        }
        on.advance(secs(pause - 3600));
        refused(login(&on, name, "wrong"), WRONG_CREDENTIALS);
        refused(login(&on, name, "wrong"), next);
    }
}

#[test]
fn a_stranger_who_keeps_guessing_cannot_stop_a_reset_or_the_sign_in_after_it() {
    let on = with_imported_joe();
    let guess = || (0..6).for_each(|_| drop(login(&on, "joe", "wrong").unwrap_err()));
    guess();
    refused(change_password(&on, "U*U", STRONG, STRONG), TOO_MANY_LOGINS);
    let code = reset_code(&on);
    assert!(code.len() == 12 && code[10..].bytes().all(|sign| sign.is_ascii_digit()), "{code}");
    (0..6).for_each(|_| drop(refused(reset(&on, "wrong", STRONG), BAD_TOKEN)));
    reset(&on, &code, STRONG).unwrap();
    refused(reset(&on, &code, STRONG), BAD_TOKEN);
    on.advance(secs(299));
    guess();
    let session = login(&on, "joe", STRONG).unwrap();
    guess();
    refused(login(&on, "joe", STRONG), TOO_MANY_LOGINS);
    assert!(is_alive(&on, &session));

    // The waits also return if the new password is not used.
    set_password(&on, STRONG).unwrap();
    on.advance(secs(300));
    guess();
    refused(login(&on, "joe", STRONG), TOO_MANY_LOGINS);
}

#[test]
fn a_new_password_gives_a_stranger_at_most_a_hundred_guesses() {
    let on = with_imported_joe();
    let guess = || on.call(service_user::internals::CountGuessRequest::default().key(keys::of_id("1")));
    guess().unwrap();
    set_password(&on, STRONG).unwrap();
    assert_eq!((0..200).filter(|_| guess().is_ok()).count(), 100);
    refused(login(&on, "joe", STRONG), TOO_MANY_LOGINS);
    reset(&on, &reset_code(&on), STRONG).unwrap();
    login(&on, "joe", STRONG).unwrap();
}
