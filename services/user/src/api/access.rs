//! The API types for signing in from a web page or an app, which gives the user an access token.

use super::sessions::SESSION;
use super::{Account, CODE, EMAIL, PROFILE, PROOF, SHORT};
use std::collections::BTreeMap;

wire::api_types! {
    /// Create a user with a new id, and sign them in.
    pub struct SignUpRequest {
        /// The email address. It must be unused, and starts unverified.
        #[schemars(transform = EMAIL.on())]
        pub email: String,
        /// The password, with at least 8 characters.
        #[schemars(transform = SHORT.on())]
        pub password: String,
        /// An unused username. If it is empty, a random one such as `user-3f9a61c07b2e` is generated.
        #[schemars(transform = SHORT.on())]
        pub username: String,
        /// Data about the user, which the user can read and change. Names and values may have 8 KiB in total.
        #[schemars(transform = PROFILE.on())]
        pub profile: BTreeMap<String, String>,
        /// The `session_id` of a guest who is signing up. The guest keeps their id and profile, and the guest session
        /// ends.
        #[schemars(transform = SHORT.on())]
        pub guest_session: String,
        /// Any text for the code that the option `before_sign_up` names, such as an invitation or a solved CAPTCHA.
        #[schemars(transform = PROOF.on())]
        pub proof: String,
    }

    /// Check a password, and return an access token that acts as the user.
    ///
    /// After five failures within a minute, all attempts are refused for the rest of it. See also `growing_waits`.
    pub struct SignInRequest {
        /// The email address.
        #[schemars(transform = EMAIL.on())]
        pub email: String,
        /// The password.
        #[schemars(transform = SHORT.on())]
        pub password: String,
        /// The code from the user's authenticator app, or a recovery code. It is needed only if the user has an app.
        #[schemars(transform = CODE.on())]
        pub code: String,
        /// The user's device, which ListSessions shows.
        #[schemars(transform = SHORT.on())]
        pub device: String,
    }

    /// Get a new access token for a session. With the option `sliding_sessions`, this extends the session.
    ///
    /// A sliding session also gets a new `session_id`. Once that is used here, the old one is invalid.
    pub struct RefreshRequest {
        /// The session's id.
        #[schemars(transform = SESSION.on())]
        pub session_id: String,
    }

    /// The user is signed in.
    pub struct SignInResponse {
        /// The user.
        pub user: Account,
        /// A bearer token that acts as the user, within the scopes of the token that made this call.
        pub access_token: String,
        /// When the access token expires, in Unix seconds. This is at most 15 minutes from now.
        pub expires: i64,
        /// The secret that Refresh and Logout take. The session lasts seven days by default.
        pub session_id: String,
        /// Whether the magic link that opened this session removed the user's password.
        pub password_removed: bool,
        /// Whether the session works only in this service until the user has set up a required second factor.
        pub needs_second_factor: bool,
    }
}
