//! The internal requests with which a deleted user's entity has their records deleted.

use service_support_common::user_tables::ErasureAttempt;
use wire::limits::Bound;

/// The most databases in one page.
pub const FOLLOWERS_MAX: usize = 50;

const TEXT: Bound = Bound::bytes(0, 256);
const DATABASES: Bound = Bound::items(0, FOLLOWERS_MAX).each(&TEXT);

wire::api_types! {
    /// Ask the `settings` entity for a page of the databases that have a table of users.
    pub struct ListFollowersRequest {
        /// The deleted user. Its `database` is empty.
        pub attempt: ErasureAttempt,
        /// The last database of the previous page.
        #[schemars(transform = TEXT.on())]
        pub after: String,
    }

    /// Answer `ListFollowers`.
    pub struct FollowersListedRequest {
        /// The attempt that is answered.
        pub attempt: ErasureAttempt,
        /// The keys of the databases' entities.
        #[schemars(transform = DATABASES.on())]
        pub databases: Vec<String>,
    }

    /// Repeat an attempt that has not been answered.
    pub struct RetryErasureRequest {
        /// The attempt.
        pub attempt: ErasureAttempt,
    }

    /// Have a new record deleted if its user no longer exists.
    pub struct CheckRecordRequest {
        /// The key of the database's entity.
        #[schemars(transform = TEXT.on())]
        pub database: String,
        /// The user's id.
        #[schemars(transform = TEXT.on())]
        pub id: String,
    }
}
