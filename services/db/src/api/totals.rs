//! The request and response of `Aggregate`.

use super::*;

/// The maximum number of groups that `Aggregate` returns.
pub const GROUPS_MAX: usize = 1000;

/// There are more than 1,000 groups, or their keys are more than 1 MiB together.
pub const TOO_MANY_GROUPS: Reason = Reason::bad_request("too_many_groups");

api_types! {
    /// Compute the sum, average, minimum and maximum of a field, in total and for each group of records.
    pub struct AggregateRequest {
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
        pub avg: Option<f64>,
        /// The smallest number.
        pub min: Option<f64>,
        /// The largest number.
        pub max: Option<f64>,
        /// The first of the values that are text, up to 256 bytes of it. It is null if there are none.
        pub min_text: Option<String>,
        /// The last of the values that are text, likewise.
        pub max_text: Option<String>,
    }

    /// The totals, computed with doubles. If no number was found, `avg`, `min` and `max` are null.
    pub struct AggregateResponse {
        /// How many numbers were found.
        pub count: i32,
        /// The sum of the numbers.
        pub sum: f64,
        /// The average of the numbers.
        pub avg: Option<f64>,
        /// The smallest number.
        pub min: Option<f64>,
        /// The largest number.
        pub max: Option<f64>,
        /// The groups, sorted by their keys with null last. The list is empty without `group_by`.
        pub groups: Vec<Group>,
        /// The first of the values that are text, up to 256 bytes of it. It is null if there are none.
        pub min_text: Option<String>,
        /// The last of the values that are text, likewise.
        pub max_text: Option<String>,
        /// What in the request may not do what was intended.
        pub warnings: Vec<String>,
    }
}
