//! The rules that follow from the sign-in options and their defaults.

use super::sessions;
use crate::api::SignInOptions;

pub const PASSWORD_CHARS_MIN: usize = 8;
/// The lifetime of a magic link.
pub const LINK_SECS: u32 = 10 * 60;
const SESSION_SECS_MAX_DEFAULT: i64 = 30 * 86_400;

pub struct Policy {
    pub password_chars_min: usize,
    pub refuses_common_passwords: bool,
    pub has_growing_waits: bool,
    pub session_secs: i64,
    /// The greatest age of a session, unless it is a guest's.
    pub session_secs_max: i64,
    /// Whether that age is the default, which the owner has not chosen.
    pub has_default_max: bool,
}

impl Policy {
    pub fn of(options: &SignInOptions) -> Policy {
        let given = |seconds: i64| (seconds != 0).then_some(seconds);
        let session_secs = given(options.session_seconds).unwrap_or(sessions::LIFETIME_SECS);
        Policy {
            password_chars_min: PASSWORD_CHARS_MIN.max(options.min_password_length as usize),
            refuses_common_passwords: options.refuse_common_passwords.unwrap_or(true),
            has_growing_waits: options.growing_waits.unwrap_or(true),
            session_secs,
            session_secs_max: given(options.max_session_seconds).unwrap_or(SESSION_SECS_MAX_DEFAULT.max(session_secs)),
            has_default_max: options.max_session_seconds == 0,
        }
    }
}
