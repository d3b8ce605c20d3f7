//! The rules that follow from the sign-in options and their edition. No other module tests the edition.

use super::sessions;
use crate::api::SignInOptions;
use wire::Edition;

pub const PASSWORD_CHARS_MIN: usize = 8;
pub const LINK_SECS_2026: u32 = 15 * 60;
const LINK_SECS_2027: u32 = 10 * 60;
const SESSION_SECS_MAX_2027: i64 = 30 * 86_400;

pub struct Policy {
    pub password_chars_min: usize,
    pub refuses_common_passwords: bool,
    pub has_growing_waits: bool,
    pub session_secs: i64,
    /// The greatest age of a session, unless it is a guest's.
    pub session_secs_max: Option<i64>,
    /// `Refresh` returns a new id for the session.
    pub rotates_session_ids: bool,
    /// The lifetime of a magic link.
    pub link_secs: u32,
    /// A magic link removes a password only if the request says so.
    pub links_keep_passwords: bool,
    /// An end user must have proved their address to add a second factor.
    pub enrolment_needs_proof: bool,
    /// One visitor gets only a share of the allowance of sign-in mail.
    pub limits_visitors_mail: bool,
}

impl Policy {
    pub fn of(options: &SignInOptions) -> Policy {
        let since_2027 = options.edition >= Edition::E2027.year();
        let given = |seconds: i64| (seconds != 0).then_some(seconds);
        let session_secs = given(options.session_seconds).unwrap_or(sessions::LIFETIME_SECS);
        let default_max = since_2027.then_some(SESSION_SECS_MAX_2027.max(session_secs));
        Policy {
            password_chars_min: PASSWORD_CHARS_MIN.max(options.min_password_length as usize),
            refuses_common_passwords: options.refuse_common_passwords.unwrap_or(since_2027),
            has_growing_waits: options.growing_waits.unwrap_or(since_2027),
            session_secs,
            session_secs_max: given(options.max_session_seconds).or(default_max),
            rotates_session_ids: since_2027 && options.sliding_sessions,
            link_secs: if since_2027 { LINK_SECS_2027 } else { LINK_SECS_2026 },
            limits_visitors_mail: since_2027,
            links_keep_passwords: since_2027,
            enrolment_needs_proof: since_2027 || options.require_second_factor,
        }
    }
}
