//! The API types for the account's sign-in options, and for what they enable: guests, magic links and linked providers.

use super::oidc::{AUTHORIZATION_CODE, STATE, VERIFIER};
use super::sessions::SESSION;
use super::{CODE, EMAIL, ID, PROOF, SHORT, TOKEN, URL, given};
use wire::limits::Bound;

const URLS: Bound = Bound::items(0, 16).each(&URL);
const SESSION_SECONDS: Bound = Bound::range(300, 365 * 86_400).or_zero("seven days");
const MAX_SESSION_SECONDS: Bound = Bound::range(300, 3650 * 86_400).or_zero("30 days");
const PASSWORD_LENGTH: Bound = Bound::range(8, 64).or_zero("8 characters");
const WORDS: Bound = Bound::items(0, 100).each(&Bound::chars(0, 64));
const IDENTITY: Bound = given(64, "missing id");

wire::api_types! {
    /// What end users may do, and how long their sessions last.
    pub struct SignInOptions {
        /// Whether visitors may call SignInAsGuest. Access rules treat a guest as a user who is signed in.
        pub guests: bool,
        /// The pages to which SendSignInLink may send users. If the list is empty, SendSignInLink is disabled.
        #[schemars(transform = URLS.on())]
        pub magic_link_urls: Vec<String>,
        /// Whether users may link, list and unlink providers, even if they use another email address at the provider.
        pub linking: bool,
        /// Whether users may call Delete for their own id.
        pub self_deletion: bool,
        /// A topic of the `event` service that gets `{"event":"delete","id":ID}` for each deleted user, or empty.
        #[schemars(transform = SHORT.on())]
        pub deletion_topic: String,
        /// The length of a new session, in seconds.
        #[schemars(transform = SESSION_SECONDS.on())]
        pub session_seconds: i64,
        /// Whether Refresh restarts the session's lifetime, so that a session expires only when it is not used.
        pub sliding_sessions: bool,
        /// Unused. It keeps the place of a field that stored rows have.
        #[doc(hidden)]
        #[serde(skip)]
        pub reserved: i32,
        /// Whether a new password is refused if it is common or resembles the user's name. The default is true. Until
        /// an account has set its options, that default applies only to end users.
        pub refuse_common_passwords: Option<bool>,
        /// The fewest characters of a new password.
        #[schemars(transform = PASSWORD_LENGTH.on())]
        pub min_password_length: i32,
        /// Words that a new password must not contain in upper or lower case, such as the name of your product.
        #[schemars(transform = WORDS.on())]
        pub forbidden_password_words: Vec<String>,
        /// Whether five wrong passwords in a row cause a wait of 30 seconds, which doubles with each further one up to an
        /// hour. Otherwise five are allowed in every minute. The default is true.
        pub growing_waits: Option<bool>,
        /// Whether a user must set up an authenticator app before their session works outside this service.
        pub require_second_factor: bool,
        /// The age in seconds at which even a sliding session ends, unless it is a guest's. The default is
        /// 30 days, or `session_seconds` if that is longer.
        #[schemars(transform = MAX_SESSION_SECONDS.on())]
        pub max_session_seconds: i64,
        /// A function, or an endpoint such as `shop-api.CheckSignUp`, that must return `{"allow":true}` for each new user.
        #[schemars(transform = SHORT.on())]
        pub before_sign_up: String,
        /// A topic of the `event` service that gets `{"event":EVENT,"id":ID}` for `create`, `create_guest` and `delete`.
        #[schemars(transform = SHORT.on())]
        pub topic: String,
    }

    /// Replace all sign-in options of the account.
    pub struct SetSignInOptionsRequest {
        /// The options. Those that are left out return to their defaults.
        pub options: SignInOptions,
    }

    /// Read the account's sign-in options.
    pub struct GetSignInOptionsRequest {}

    /// The account's sign-in options.
    pub struct GetSignInOptionsResponse {
        /// The options as they were set.
        pub options: SignInOptions,
    }

    /// Create and sign in a user without an address or a password. It needs the option `guests`.
    pub struct SignInAsGuestRequest {
        /// The user's device, which ListSessions shows.
        #[schemars(transform = SHORT.on())]
        pub device: String,
        /// Any text for the code that the option `before_sign_up` names, such as an invitation or a solved CAPTCHA.
        #[schemars(transform = PROOF.on())]
        pub proof: String,
    }

    /// Mail a link that signs its recipient in or up. It needs the option `magic_link_urls`.
    ///
    /// The link works once, within 10 minutes. The text comes from the `magic_link` template.
    pub struct SendSignInLinkRequest {
        /// The email address. It need not belong to a user yet.
        #[schemars(transform = EMAIL.on())]
        pub email: String,
        /// One of the `magic_link_urls`. The default is the first. The link is this URL and `#sign_in=TOKEN`.
        #[schemars(transform = URL.on())]
        pub redirect_url: String,
        /// The session of a guest who wants to keep their id. Pass it to SignInWithLink too.
        #[schemars(transform = SHORT.on())]
        pub session_id: String,
        /// Any text for the code that the option `before_sign_up` names, such as an invitation or a solved CAPTCHA.
        #[schemars(transform = PROOF.on())]
        pub proof: String,
    }

    /// Sign in with the token of a link from SendSignInLink. If the address has no user, this creates one.
    ///
    /// If the user has not proved their address yet, their password, providers and other sessions are removed, because
    /// somebody else may have signed up with the address. Removing a password needs `remove_password`.
    pub struct SignInWithLinkRequest {
        /// The text after `#sign_in=` in the link.
        #[schemars(transform = TOKEN.on())]
        pub token: String,
        /// A code from the user's authenticator app, or a recovery code. Add it after the error `second_factor`.
        #[schemars(transform = CODE.on())]
        pub totp_code: String,
        /// The user's device, which ListSessions shows.
        #[schemars(transform = SHORT.on())]
        pub device: String,
        /// The current session. A guest who passes it keeps their user id, and a user who opened it with a password
        /// keeps that password.
        #[schemars(transform = SHORT.on())]
        pub session_id: String,
        /// Whether to keep a password even if `remove_password` is set.
        pub keep_password: bool,
        /// The user's password, with which nothing is removed. It implies `keep_password`.
        #[schemars(transform = SHORT.on())]
        pub password: String,
        /// Whether the link may remove a password. Otherwise the call fails with `password_needed`, and the link stays
        /// valid.
        pub remove_password: bool,
        /// A text that replaces the `proof` of SendSignInLink.
        #[schemars(transform = PROOF.on())]
        pub proof: String,
    }

    /// Finish a sign-in from StartOidc, and link the provider to a signed-in user, if `linking` is on.
    ///
    /// The user must have verified their email address. They may use a different address at the provider.
    pub struct LinkProviderRequest {
        /// The query parameter `state` with which the browser returned.
        #[schemars(transform = STATE.on())]
        pub state: String,
        /// The query parameter `code` with which the browser returned.
        #[schemars(transform = AUTHORIZATION_CODE.on())]
        pub code: String,
        /// The secret from which `code_challenge` was made.
        #[schemars(transform = VERIFIER.on())]
        pub code_verifier: String,
        /// A session of the user that began within the last 10 minutes.
        #[schemars(transform = SESSION.on())]
        pub session_id: String,
    }

    /// List the providers through which a user can sign in.
    pub struct ListLinkedProvidersRequest {
        /// The user's id.
        #[schemars(transform = ID.on())]
        pub user_id: String,
    }

    /// A user's identity at a provider. If it was linked before release 0.1.2, only `id` is set.
    pub struct LinkedProvider {
        /// The value that identifies it to UnlinkProvider.
        pub id: String,
        /// The provider's name.
        pub provider: String,
        /// The address that the provider had verified when it was linked, or empty.
        pub email: String,
        /// The time at which it was linked, in Unix seconds.
        pub created: i64,
    }

    /// The user's identities at providers.
    pub struct ListLinkedProvidersResponse {
        /// The identities, oldest first.
        pub providers: Vec<LinkedProvider>,
    }

    /// Remove a provider from a user. Their sessions remain. It is not an error if it is not linked.
    pub struct UnlinkProviderRequest {
        /// The user's id.
        #[schemars(transform = ID.on())]
        pub user_id: String,
        /// The `id` that ListLinkedProviders shows.
        #[schemars(transform = IDENTITY.on())]
        pub id: String,
    }
}
