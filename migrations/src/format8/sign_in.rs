//! Sign-in options. Those that were set explicitly stay, and the others take the safe defaults.
//!
//! A row holds only what was set, so removing its edition is enough. Passwords, sessions and links are not touched.

use sdk::migration::{Step, Visit};
use sdk::{Read, Result, Row, Tx};
use service_user::SignInOptions;

pub(super) const STEPS: &[Step] =
    &[Step { name: "sign-in options", service: "user", table: "sign_in_options", run: remove_edition }];

/// The field `reserved` has the position of the edition, which was 0 for 2026.
static OPTIONS: Row<SignInOptions> = Row::new("sign_in_options");

fn remove_edition(tx: &mut Tx, visit: &mut Visit) -> Result<()> {
    let Some(options) = tx.get(&OPTIONS)? else { return Ok(()) };
    if options.reserved == 0 {
        report_new_rules(&options, visit);
    }
    // The row stays even if it is left with nothing but defaults, because it says that the account has options.
    tx.put(&OPTIONS, &options.reserved(0))
}

fn report_new_rules(options: &SignInOptions, visit: &mut Visit) {
    if options.refuse_common_passwords.is_none() {
        visit.changed(
            "A new password is refused if it is common. Existing passwords keep working. The sign-in option \
             refuse_common_passwords turns this off.",
        );
    }
    if options.growing_waits.is_none() {
        visit.changed(
            "Wrong passwords cause waits that grow to an hour, and a reset code has 12 characters. The sign-in option \
             growing_waits turns this off.",
        );
    }
    if options.sliding_sessions {
        visit.changed("user.Refresh gives a sliding session a new session_id, which its client must store.");
    }
    if options.sliding_sessions && options.max_session_seconds == 0 {
        visit.changed(
            "A sliding session is extended only up to an age of 30 days, or of session_seconds if that is longer. An \
             older one lasts until its present end. The sign-in option max_session_seconds sets another limit.",
        );
    }
    if !options.magic_link_urls.is_empty() {
        visit.changed("A new magic link lasts 10 minutes, and removes a password only if remove_password is set.");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sdk::{Format, Sandbox};
    use service_user::{GetSignInOptionsRequest, SetPasswordRequest, WEAK_PASSWORD};

    /// Runs the step on these options, and returns the sandbox and the number of findings.
    fn migrated(options: &SignInOptions) -> (Sandbox, usize) {
        let (sandbox, mut visit) = (Sandbox::new(service_user::service()), Visit::of(Format::V7));
        sandbox.change("settings", |tx| tx.put(&OPTIONS, options)).unwrap();
        sandbox.change("settings", |tx| remove_edition(tx, &mut visit)).unwrap();
        (sandbox, visit.findings.len())
    }

    #[test]
    fn explicit_values_stay_and_only_new_defaults_are_reported() {
        let sliding = || SignInOptions::default().sliding_sessions(true);
        let lenient = || sliding().refuse_common_passwords(Some(false)).growing_waits(Some(false));
        for (options, reported) in [
            (sliding(), 4),
            (sliding().reserved(2027), 0),
            (lenient().max_session_seconds(600), 1),
            (lenient().reserved(2027).topic("users".into()), 0),
        ] {
            let (sandbox, findings) = migrated(&options);
            assert_eq!(findings, reported, "{options:?}");
            assert_eq!(sandbox.call(GetSignInOptionsRequest {}).unwrap().options, options.reserved(0));
        }
    }

    #[test]
    fn an_account_whose_only_option_was_its_edition_still_refuses_common_passwords_from_servers() {
        let (sandbox, _) = migrated(&SignInOptions::default().reserved(2027));
        let request = SetPasswordRequest::default().user_id("1".into()).password("password".into());
        assert!(sandbox.call(request).unwrap_err().is(&WEAK_PASSWORD));
    }

    #[test]
    fn the_reserved_field_has_the_position_of_the_edition() {
        let empty = String::new;
        let first_fields = (false, Vec::<String>::new(), false, false, empty(), 0_i64, true, 2027_i32, Some(false));
        let stored = wire::codec::encode(&(9_usize, first_fields)).unwrap();
        let expected =
            SignInOptions::default().sliding_sessions(true).reserved(2027).refuse_common_passwords(Some(false));
        assert_eq!(wire::codec::decode::<SignInOptions>(&stored).unwrap(), expected);
    }
}
