//! The internal requests between `user` and `db` for tables whose ids are users.
//!
//! They are declared here so that neither service has to be compiled before the other. `docs/internals/messaging.md`
//! describes the protocol.

use wire::Endpoint;
use wire::limits::Bound;

/// The key of the entity of `user` that holds an account's settings.
pub const SETTINGS: &str = "settings";

const TEXT: Bound = Bound::bytes(0, 256);
const IDS: Bound = Bound::items(0, 1000).each(&TEXT);

mod of_user {
    use super::*;

    wire::endpoints! { user:
        internal frees Command FollowDeletions(FollowDeletionsRequest) -> Noted, key(|_| SETTINGS.into(), "the settings");
        internal frees Command RecordCreated(RecordCreatedRequest) -> Noted, key(|_| SETTINGS.into(), "the settings");
        internal frees Command Erased(ErasedRequest) -> Noted, key(|r: &ErasedRequest| r.attempt.key.clone(), "the user");
        internal reads Handler FindMissing(FindMissingRequest) -> MissingUsers;
    }
}

mod of_db {
    use super::*;

    wire::endpoints! { db:
        internal frees Command EraseUser(EraseUserRequest)
            -> Noted, key(|r: &EraseUserRequest| r.attempt.database.clone(), "the database");
    }
}

/// Returns the endpoints of both services that this module declares.
pub fn endpoints() -> Vec<Endpoint> {
    [of_user::endpoints(), of_db::endpoints()].concat()
}

wire::api_types! {
    /// One attempt to have a database delete the records of a deleted user.
    pub struct ErasureAttempt {
        /// The key of the user's entity.
        #[schemars(transform = TEXT.on())]
        pub key: String,
        /// The user's id.
        #[schemars(transform = TEXT.on())]
        pub id: String,
        /// The key of the database's entity.
        #[schemars(transform = TEXT.on())]
        pub database: String,
        /// A random text that distinguishes the attempt from all others.
        #[schemars(transform = TEXT.on())]
        pub nonce: String,
    }

    /// Says whether a database has a table of users.
    pub struct FollowDeletionsRequest {
        /// The key of the database's entity.
        #[schemars(transform = TEXT.on())]
        pub database: String,
        /// Whether it must be told of deleted users from now on.
        pub follows: bool,
    }

    /// Says that an end user has created their record, perhaps with a token that has outlived them.
    pub struct RecordCreatedRequest {
        /// The key of the database's entity.
        #[schemars(transform = TEXT.on())]
        pub database: String,
        /// The user's id.
        #[schemars(transform = TEXT.on())]
        pub id: String,
    }

    /// Deletes a record of a deleted user, with its cascade.
    pub struct EraseUserRequest {
        /// The user and the database.
        pub attempt: ErasureAttempt,
    }

    /// Answers `EraseUser`. A database that has to wait sends no answer.
    pub struct ErasedRequest {
        /// The attempt that is answered.
        pub attempt: ErasureAttempt,
        /// Whether no record is left. Otherwise the database is ready for the next attempt.
        pub is_done: bool,
    }

    /// Finds the ids that no user has.
    pub struct FindMissingRequest {
        /// The ids to look for.
        #[schemars(transform = IDS.on())]
        pub ids: Vec<String>,
        /// The time of the records that have these ids.
        pub point: wire::Rfc3339,
    }

    /// The result of `FindMissing`.
    pub struct MissingUsers {
        /// The ids that no user has, in the order of the request.
        pub ids: Vec<String>,
        /// The ids whose users have signed up after `point`.
        pub reused: Vec<String>,
    }

    /// The message has taken effect.
    pub struct Noted {}
}
