//! The internal requests for sessions' lengths, guests, magic links, linking, deletion and imports.
//! The rules of [`super::internal`] apply.

use super::import::IMPORTED_MAX;
use super::internal_oidc::Identity;
use super::{PROFILE, PROOF};
use std::collections::BTreeMap;
use wire::limits::Bound;

const TEXT: Bound = Bound::bytes(0, 512);
const ID: Bound = Bound::bytes(0, 256);
const LONG: Bound = Bound::bytes(0, 2048);

wire::api_types! {
    /// Change the expiry time of a session, unless the session has already ended.
    pub struct SetSessionEndRequest {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
        /// The session's handle.
        #[schemars(transform = TEXT.on())]
        pub session: String,
        /// The session's length.
        #[schemars(transform = Bound::range(0, 365 * 86_400).on())]
        pub seconds: i64,
        /// Whether the length counts from now instead of from the session's start.
        pub from_now: bool,
        /// The greatest age of the session unless it is a guest's, or 0.
        #[schemars(transform = Bound::any().on())]
        pub max_seconds: i64,
        /// Whether `max_seconds` only stops extensions, and takes away no time that the session already has.
        pub keeps_granted_time: bool,
    }

    /// Ask the settings to give the account's length to a session that a command has opened.
    pub struct SessionOpenedRequest {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
        /// The session's handle.
        #[schemars(transform = TEXT.on())]
        pub session: String,
    }

    /// Create a guest.
    pub struct InsertGuestRequest {
        /// The user's id.
        #[schemars(transform = TEXT.on())]
        pub id: String,
    }

    /// Open the session of a guest who has just been created.
    pub struct AdmitGuestRequest {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
        /// The guest's device, which ListSessions shows.
        #[schemars(transform = TEXT.on())]
        pub device: String,
    }

    /// Give an address to a guest. It is not accepted unless the session is a guest's.
    pub struct UpgradeGuestRequest {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
        /// The handle of the session that the caller presented.
        #[schemars(transform = TEXT.on())]
        pub session: String,
        /// The address in its stored form.
        #[schemars(transform = TEXT.on())]
        pub email: String,
        /// The username in its stored form, or empty to keep the guest's.
        #[schemars(transform = TEXT.on())]
        pub username: String,
        /// The entries to add to the profile.
        #[schemars(transform = PROFILE.on())]
        pub profile: BTreeMap<String, String>,
        /// The hash of the password. It is empty if a provider or a magic link has verified the address.
        #[schemars(transform = TEXT.on())]
        pub hash: String,
    }

    /// Delete a guest whose session ended long ago.
    pub struct ExpireGuestRequest {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
    }

    /// Delete the user who has this session.
    pub struct DeleteSelfRequest {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
        /// The handle of the caller's session.
        #[schemars(transform = TEXT.on())]
        pub session: String,
    }

    /// Ask the `settings` entity to publish a user's deletion on the account's topics.
    pub struct UserDeletedRequest {
        /// The user's id.
        #[schemars(transform = TEXT.on())]
        pub id: String,
    }

    /// Count a mail towards the address's rate limit, and create the token for a sign-in link.
    pub struct IssueLinkRequest {
        /// The key of the address's entity.
        #[schemars(transform = TEXT.on())]
        pub name: String,
        /// The address in its stored form.
        #[schemars(transform = TEXT.on())]
        pub email: String,
        /// The handle of the session that the caller presented.
        #[schemars(transform = TEXT.on())]
        pub session: String,
        /// The link's lifetime.
        #[schemars(transform = Bound::range(0, 900).on())]
        pub lifetime_secs: u32,
        /// Any text for the code that the option `before_sign_up` names, such as an invitation or a solved CAPTCHA.
        #[schemars(transform = PROOF.on())]
        pub proof: String,
    }

    /// Read a sign-in link, and generate an id in case its user is new.
    pub struct CheckLinkRequest {
        /// The key of the address's entity.
        #[schemars(transform = TEXT.on())]
        pub name: String,
        /// The digest of the token.
        #[schemars(transform = TEXT.on())]
        pub link: String,
    }

    /// A valid sign-in link.
    pub struct CheckedLink {
        /// The address in its stored form.
        pub email: String,
        /// The handle of the session that asked for the link.
        pub session: String,
        /// The key of the entity of the user who has the address, or empty.
        pub key: String,
        /// A new user id.
        pub new_id: String,
        /// The `proof` with which the link was requested.
        pub proof: String,
    }

    /// Delete a sign-in link that has opened a session.
    pub struct SpendLinkRequest {
        /// The key of the address's entity.
        #[schemars(transform = TEXT.on())]
        pub name: String,
        /// The digest of the token.
        #[schemars(transform = TEXT.on())]
        pub link: String,
    }

    /// Open a session for a user who has followed a sign-in link that was mailed to them.
    pub struct AdmitByLinkRequest {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
        /// The key of the address's entity.
        #[schemars(transform = TEXT.on())]
        pub name: String,
        /// The digest of the link's token. A link can open only one session.
        #[schemars(transform = TEXT.on())]
        pub link: String,
        /// The handle of the session that the caller presented.
        #[schemars(transform = TEXT.on())]
        pub session: String,
        /// The code of the second factor.
        #[schemars(transform = TEXT.on())]
        pub code: String,
        /// The user's device, which ListSessions shows.
        #[schemars(transform = TEXT.on())]
        pub device: String,
        /// Whether the password must not be removed.
        pub keep_password: bool,
        /// If a password was given, the `stamp` from the `Challenge` if it matched, and empty if it was wrong.
        #[schemars(transform = TEXT.on())]
        pub stamp: Option<String>,
    }

    /// Give an identity to the user who has a recent session.
    pub struct LinkToSessionRequest {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
        /// The handle of the session that the caller presented.
        #[schemars(transform = TEXT.on())]
        pub session: String,
        /// The identity that the provider returned.
        pub identity: Identity,
    }

    /// Handle the form that a browser posts after the user has signed in with Apple.
    pub struct CallbackRequest {
        /// The `state` field of the form.
        #[schemars(transform = TEXT.on())]
        pub state: String,
        /// The `code` field of the form.
        #[schemars(transform = LONG.on())]
        pub code: String,
        /// The `error` field of the form.
        #[schemars(transform = TEXT.on())]
        pub error: String,
        /// The `user` field of the form, which is JSON with the person's name.
        #[schemars(transform = LONG.on())]
        pub user: String,
    }

    /// Derive a UUID from each email address. Nobody outside the cluster can predict the UUIDs.
    pub struct DeriveIdsRequest {
        /// The digests of the addresses.
        #[schemars(transform = Bound::items(0, IMPORTED_MAX).each(&TEXT).on())]
        pub addresses: Vec<String>,
    }

    /// The derived UUIDs.
    pub struct DerivedIds {
        /// One UUID for each email address.
        pub ids: Vec<String>,
    }

    /// Create an imported user. If the user exists already, the reply's `accepted` is false.
    pub struct InsertImportedRequest {
        /// The user's id.
        #[schemars(transform = ID.on())]
        pub id: String,
        /// The address in its stored form.
        #[schemars(transform = TEXT.on())]
        pub email: String,
        /// The username in its stored form.
        #[schemars(transform = TEXT.on())]
        pub username: String,
        /// The hash of the password, or empty.
        #[schemars(transform = TEXT.on())]
        pub password_hash: String,
        /// Whether the other system has verified the address.
        pub verified: bool,
        /// The time of sign-up in Unix seconds, or 0 for now.
        #[schemars(transform = Bound::any().on())]
        pub created: i64,
        /// Whether the user is barred from logging in.
        pub suspended: bool,
        /// The application's own data about the user.
        #[schemars(transform = PROFILE.on())]
        pub profile: BTreeMap<String, String>,
        /// Whether to fail with `not_found` if the user was imported and then deleted.
        pub skip_deleted: bool,
    }

    /// Read a user's password hash for an export.
    pub struct ReadPasswordRequest {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
    }

    /// Replace a user's password hash.
    pub struct StorePasswordRequest {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
        /// The hash of the new password.
        #[schemars(transform = TEXT.on())]
        pub hash: String,
    }
}
