//! The API types for importing and exporting users.

use std::collections::BTreeMap;
use wire::limits::Bound;

pub(super) const IMPORTED_MAX: usize = 100;
// These limits are far above the real limits on a user's fields, so that a value that is too long fails only the import
// of that user and not the whole call.
const TEXT: Bound = Bound::bytes(0, 64 << 10);
const PROFILE: Bound = Bound::entries(0, 1024).names(&Bound::chars(0, 1024)).each(&TEXT);
const IDS: Bound = Bound::items(0, IMPORTED_MAX).each(&super::SHORT);

wire::api_types! {
    /// A user of another system.
    pub struct ImportedUser {
        /// The user's id, with at most 256 bytes. If it is empty, the same UUID is generated for each import of this
        /// address.
        #[schemars(transform = TEXT.on())]
        pub id: String,
        /// The email address.
        #[schemars(transform = TEXT.on())]
        pub email: String,
        /// The username. If it is empty, one such as `user-3f9a61c07b2e` is generated.
        #[schemars(transform = TEXT.on())]
        pub username: String,
        /// A bcrypt or Argon2 hash. It is empty for a user without a password.
        #[schemars(transform = TEXT.on())]
        pub password_hash: String,
        /// Whether the other system has verified the address.
        pub verified: bool,
        /// The time of sign-up, in Unix seconds. The default is now.
        #[schemars(transform = Bound::any().on())]
        pub created: i64,
        /// Whether the user is barred from logging in.
        pub suspended: bool,
        /// Your own data about the user, within the limits of Create.
        #[schemars(transform = PROFILE.on())]
        pub profile: BTreeMap<String, String>,
        /// Whether the user has no email address. A guest needs an `id`, and cannot have a password or be verified.
        pub guest: bool,
    }

    /// Import users with their ids and password hashes. A repeated import changes nothing.
    ///
    /// A user who cannot be imported does not stop the others. If the whole call fails, repeat it.
    pub struct ImportRequest {
        /// The users.
        #[schemars(transform = Bound::items(0, IMPORTED_MAX).on())]
        pub users: Vec<ImportedUser>,
        /// Whether to skip the users who have been deleted since an earlier import. Their status is `deleted`.
        pub skip_deleted: bool,
    }

    /// What happened to one user.
    pub struct ImportResult {
        /// The user's id.
        pub id: String,
        /// It is `created`, `exists` if the user was there already and has not been changed, `deleted` or `failed`.
        pub status: String,
        /// The reason of a failure, such as `email_taken`.
        pub reason: String,
        /// The description of a failure.
        pub detail: String,
    }

    /// The results of an import.
    pub struct ImportResponse {
        /// One result for each user, in the order of the request.
        pub results: Vec<ImportResult>,
    }

    /// Read users' password hashes, to move the users to another system.
    ///
    /// It needs the scope `admin`, and each call is written to the audit log.
    pub struct ExportPasswordsRequest {
        /// The users' ids.
        #[schemars(transform = IDS.on())]
        pub ids: Vec<String>,
    }

    /// A user's password hash, and the other ways to sign in, which cannot be exported.
    pub struct ExportedPassword {
        /// The user's id.
        pub id: String,
        /// A bcrypt or Argon2 hash. It is empty for a user without a password.
        pub password_hash: String,
        /// Whether the user has an authenticator app.
        pub has_second_factor: bool,
        /// Whether the user has a linked provider.
        pub has_provider: bool,
    }

    /// The password hashes.
    pub struct ExportPasswordsResponse {
        /// One item for each user who exists, in the order of the request.
        pub passwords: Vec<ExportedPassword>,
    }
}
