//! The internal requests that enforce the sign-in options. The rules of [`super::internal`] apply.

use wire::limits::Bound;

const TEXT: Bound = Bound::bytes(0, 512);

wire::api_types! {
    /// Read the sign-in options, and whether they have ever been set.
    pub struct StoredOptionsRequest {}

    /// The account's sign-in options.
    pub struct StoredOptions {
        /// They are missing if they have never been set.
        pub options: Option<super::SignInOptions>,
    }

    /// Count a checked password. It fails while the user must wait, whether or not the password was right.
    pub struct CountGuessRequest {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
        /// Whether the password matched.
        pub is_right: bool,
    }

    /// Read what decides whether a user needs an authenticator app, and whether they may add one.
    pub struct ReadFactorsRequest {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
    }

    /// What a user has proved and set up.
    pub struct Factors {
        /// Whether the user exists and has no authenticator app.
        pub lacks_app: bool,
        /// Whether the user has proved their address.
        pub is_proved: bool,
    }

    /// Restrict a session to setting up a second factor, or lift that restriction.
    pub struct RestrictRequest {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
        /// The session's handle.
        #[schemars(transform = TEXT.on())]
        pub session: String,
        /// Whether the session is restricted from now on.
        pub is_restricted: bool,
    }

    /// Work like VerifyTotp, and lift the restriction of the caller's session.
    pub struct ConfirmTotpRequest {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
        /// The handle of the caller's session.
        #[schemars(transform = TEXT.on())]
        pub session: String,
        /// The code from the authenticator app.
        #[schemars(transform = TEXT.on())]
        pub code: String,
    }

    /// Ask whether an id is the current one of its session. An id without a session is accepted too.
    pub struct IsCurrentIdRequest {
        /// The id.
        #[schemars(transform = TEXT.on())]
        pub session_id: String,
    }

    /// Make an id the current one of its session.
    ///
    /// If it has been replaced, it is not accepted and the session ends.
    pub struct AdoptIdRequest {
        /// The id.
        #[schemars(transform = TEXT.on())]
        pub session_id: String,
    }

    /// Ask the `settings` entity to publish a sign-up on the account's `topic`.
    pub struct UserCreatedRequest {
        /// The user's id.
        #[schemars(transform = TEXT.on())]
        pub id: String,
        /// Whether the user is a guest.
        pub is_guest: bool,
    }
}
