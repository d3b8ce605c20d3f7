//! The requests and responses that give end users access to a table.

use super::*;

/// The maximum number of values that a lookup may return when a read rule is evaluated.
pub const LOOKUP_VALUES_MAX: usize = 2000;

/// A lookup of the read rule has more than 2,000 values for this user, or reads more than 10,000 records.
pub const LOOKUP_TOO_LARGE: Reason = Reason::bad_request("lookup_too_large");

const TRIED: Bound = Bound::items(1, WRITES_MAX).each(&RECORD);

api_types! {
    /// Set what end users may do with the records of a database's table.
    ///
    /// A rule is a query, written as in `Read`, in which `$user` is the id of the end user, as in `owner == $user`.
    /// `true` allows everybody, `$user != ''` every user who is signed in, and an empty rule nobody. For a caller who
    /// is not signed in, a comparison with `$user` does not match, and neither does its negation. The call replaces all
    /// four rules. They do not apply to ordinary tokens.
    ///
    /// To test several fields of one item of an array, write `any(members, id == $user and role == 'owner')`.
    pub struct SetRulesRequest {
        /// The name of the table, such as `shop/orders`.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The records that an end user may read, count, aggregate, search and watch.
        #[schemars(transform = QUERY.on())]
        pub read: String,
        /// The records that an end user may create.
        #[schemars(transform = QUERY.on())]
        pub create: String,
        /// The records that an end user may change. It must match the record both before and after the change.
        #[schemars(transform = QUERY.on())]
        pub update: String,
        /// The records that an end user may delete.
        #[schemars(transform = QUERY.on())]
        pub delete: String,
    }

    /// The rules apply from now on.
    pub struct SetRulesResponse {
        /// The ways in which the rules may allow more than intended. The wording may change.
        pub warnings: Vec<String>,
    }

    /// Show what end users may do with the records of a database's table.
    pub struct ReadRulesRequest {
        /// The name of the table, such as `shop/orders`.
        #[schemars(transform = NAMED.on())]
        pub table: String,
    }

    /// Test whether a rule admits records for a given user. Nothing is written.
    ///
    /// The rule need not be stored, so it can be tried before it is set. It can use `$user.email` and the database's
    /// lookups, which are read from the current records.
    pub struct TryRuleRequest {
        /// The name of the table, such as `shop/orders`.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The rule. An empty rule admits nothing.
        #[schemars(transform = QUERY.on())]
        pub rule: String,
        /// The user's id, or empty for a caller who is not signed in.
        #[schemars(transform = USER.on())]
        pub user: String,
        /// The user's email address if they have proved that they own it, or else empty.
        #[schemars(transform = USER.on())]
        pub email: String,
        /// The records to test, as `Read` returns them. They need not exist.
        #[schemars(transform = TRIED.on())]
        pub records: Vec<JsonObject>,
        /// Whether the records first get their defaults and the fields that `db` sets, as when the user creates them.
        pub is_new: bool,
    }

    /// The result of the rule.
    pub struct TryRuleResponse {
        /// Whether the rule admits each record, in the order of the request.
        pub allowed: Vec<bool>,
        /// What in the request may not do what was intended.
        pub warnings: Vec<String>,
    }

    /// The rules of a table. An empty rule allows nobody.
    pub struct Rules {
        /// The records that an end user may read, count, aggregate, search and watch.
        #[schemars(transform = QUERY.on())]
        pub read: String,
        /// The records that an end user may create.
        #[schemars(transform = QUERY.on())]
        pub create: String,
        /// The records that an end user may change.
        #[schemars(transform = QUERY.on())]
        pub update: String,
        /// The records that an end user may delete.
        #[schemars(transform = QUERY.on())]
        pub delete: String,
    }
}
