//! The requests with which `commons push` applies a function to every record of a table.

use super::*;

/// A migration is changing the table. Build the write again once the new release is live.
pub const MIGRATING: Reason = Reason::unavailable("migrating");
/// A migration has converted the table since the page or the code that makes this write was pushed.
pub const OUTDATED_RELEASE: Reason = Reason::conflict("outdated_release");

const NAME: Bound = Bound::bytes(0, 512);
pub(super) const CONVERTED: Bound = Bound::items(0, 1000);

/// A step of a conversion.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ConversionStep {
    /// Stores converted records together with the conversion's position.
    #[default]
    Store,
    /// Begins the conversion, or continues it if it has begun.
    Begin,
    /// Notes that the new code is live. Deployed code that was running before then has two more seconds to write.
    Switch,
    /// Holds back other writes, and ends the conversion if no record is left.
    Finish,
    /// Opens the table again, and leaves its records as they are.
    Cancel,
    /// Makes a conversion that fills fields follow writes again, even a finished one, because the old code is coming back.
    Reopen,
    /// Makes `release` the oldest one of its project that may write to the table.
    Admit,
    /// Like `reopen`, but other writes get `migrating` until the conversion ends or is reopened.
    Hold,
}

api_types! {
    /// Take one step of a migration that converts each record of a table. `commons push` calls this.
    ///
    /// Converted records are not validated against the JSON Schema, keep their `updated_at` and publish no events.
    pub struct ConvertRequest {
        /// The name of the table, such as `shop/orders`.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The name of the conversion. Without it, `cancel` applies to all conversions of the table.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// What to do.
        pub step: ConversionStep,
        /// For `begin`, the only fields that the conversion sets. Without any, other writes get `migrating` until it ends.
        #[schemars(transform = FIELDS.on())]
        pub fills: Vec<String>,
        /// For `store`, the results for the records that `ReadConversion` returned, in the same order.
        #[schemars(transform = CONVERTED.on())]
        pub records: Vec<ConvertedRecord>,
        /// For `admit`, a project and a number, such as `shop/3`. The number 0 admits all of its releases.
        #[schemars(transform = NAME.on())]
        pub release: String,
    }

    /// The changes to one record.
    pub struct ConvertedRecord {
        /// The position that `ReadConversion` returned.
        #[schemars(transform = VERSION.on())]
        pub position: i64,
        /// The version that was read.
        #[schemars(transform = VERSION.on())]
        pub version: i64,
        /// The top-level fields to set.
        #[schemars(transform = RECORD.on())]
        pub set: JsonObject,
        /// The top-level fields to remove.
        #[schemars(transform = FIELDS.on())]
        pub unset: Vec<String>,
        /// The records to create or update in other tables.
        #[schemars(transform = CONVERTED.on())]
        pub puts: Vec<SplitRecord>,
        /// The filled fields that keep their value, if they have one.
        #[schemars(transform = FIELDS.on())]
        pub keep: Vec<String>,
    }

    /// A record that a conversion writes to another table of the database.
    pub struct SplitRecord {
        /// The name of the table, with or without the database's name as a prefix.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The fields, which must include `id`.
        #[schemars(transform = RECORD.on())]
        pub record: JsonObject,
    }

    /// The step has been taken.
    pub struct ConvertResponse {
        /// How many of the records were dealt with. Send the others again or, if this is 0, read them again.
        pub taken: i32,
        /// The state of the conversion.
        pub status: ConversionStatus,
    }

    /// The progress of a conversion.
    pub struct ConversionStatus {
        /// `running`, `cancelled` or `finished`, or empty if it has not begun.
        pub state: String,
        /// Whether it has passed over all records that existed when it began.
        pub scanned: bool,
        /// How many of those records it has passed.
        pub passed: i32,
        /// How many there were.
        pub total: i32,
        /// Whether it has changed any record.
        pub changed: bool,
    }

    /// Read the progress of a migration, and the records that it has yet to convert.
    pub struct ReadConversionRequest {
        /// The name of the table, such as `shop/orders`.
        #[schemars(transform = NAMED.on())]
        pub table: String,
        /// The name of the conversion. Without it, only `held`, `switched_ms_ago` and `releases` are set.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// Return only the records after this position.
        #[schemars(transform = VERSION.on())]
        pub after: i64,
    }

    /// A page of the records that a conversion has yet to convert.
    pub struct ReadConversionResponse {
        /// The state of the conversion.
        pub status: ConversionStatus,
        /// The records, without the fields that the conversion fills.
        pub records: Vec<JsonObject>,
        /// After `reopen`, each record as it was before the writes that queued it. It is empty for a new record.
        pub earlier: Vec<JsonObject>,
        /// The position of each record.
        pub positions: Vec<i64>,
        /// The version of each record.
        pub versions: Vec<i64>,
        /// Whether another page follows.
        pub more: bool,
        /// Whether any conversion keeps other writes out of the table.
        pub held: bool,
        /// The time since the last `switch` of the table, or 0 if there was none.
        pub switched_ms_ago: i64,
        /// The oldest release that may write to the table, for each project that has set one.
        pub releases: Vec<String>,
    }
}
