//! The requests and responses that format 5 added for indexes of several fields and for totals by group.

use super::*;

/// The maximum number of groups that `Aggregate` returns.
pub const GROUPS_MAX: usize = 1000;
/// The maximum number of values that a lookup may return when a read rule is evaluated.
pub const LOOKUP_VALUES_MAX: usize = 2000;

/// There are more than 1,000 groups, or their keys are more than 1 MiB together.
pub const TOO_MANY_GROUPS: Reason = Reason::bad_request("too_many_groups");
/// A lookup of the read rule has more than 2,000 values for this user, or reads more than 10,000 records.
pub const LOOKUP_TOO_LARGE: Reason = Reason::bad_request("lookup_too_large");

pub(super) const KEYS: Bound = Bound::items(0, 4).each(&FIELD);

api_types! {
    /// Index fields, so that filtering and sorting by them need not read the whole table.
    ///
    /// Repeating the call for an index that exists changes nothing.
    pub struct CreateIndexV2Request {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The field to index, such as `email`, `address.city`, `instant(created)`, `lower(email)` or `items(tags)`.
        #[schemars(transform = ANY_FIELD.on())]
        pub field: String,
        /// Whether to refuse two records with the same values. A record is exempt if an indexed field is null or
        /// missing, or if its path passes through an array. A table with a unique index is never split into several
        /// parts.
        pub unique: bool,
        /// Up to four fields, in place of `field`. Put those that queries compare with `==` first, and those that they
        /// sort by last. A field can end in ` desc`. The index's name is the fields joined by commas.
        #[schemars(transform = KEYS.on())]
        pub fields: Vec<String>,
    }

    /// Compute the sum, average, minimum and maximum of a field, in total and for each group of records.
    pub struct AggregateV3Request {
        /// The name of the table. The default is `default`.
        #[schemars(transform = TABLE.on())]
        pub table: String,
        /// The condition, written as in `Read`. An empty query matches every record.
        #[schemars(transform = QUERY.on())]
        pub query: String,
        /// The field to summarise. Values that are not numbers are left out. With `group_by` it can be empty, and
        /// `count` is then the number of records.
        #[schemars(transform = ANY_FIELD.on())]
        pub field: String,
        /// The values of the `$name` parameters in `query`. Pass user input here, because it is never parsed as a
        /// query.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
        /// Up to four fields. Records with the same values in them form a group, and a missing value counts as null.
        /// There can be 1,000 groups.
        #[schemars(transform = KEYS.on())]
        pub group_by: Vec<String>,
    }

    /// The totals of the records that have the same values in the fields of `group_by`.
    pub struct Group {
        /// The value of each of those fields.
        pub key: JsonObject,
        /// The number of records.
        pub records: i32,
        /// How many numbers were found.
        pub count: i32,
        /// The sum of the numbers.
        pub sum: f64,
        /// The average of the numbers.
        pub avg: f64,
        /// The smallest number.
        pub min: f64,
        /// The largest number.
        pub max: f64,
        /// The first of the values that are text, up to 256 bytes of it. It is null if there are none.
        pub min_text: Option<String>,
        /// The last of the values that are text, likewise.
        pub max_text: Option<String>,
    }
}
