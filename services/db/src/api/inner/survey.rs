//! The request with which a dry run tests records. The CLI sends it to a copy of the service in its own memory.

use super::*;
use crate::api::conversions::CONVERTED;

const RECORDS: Bound = CONVERTED.each(&RECORD);

api_types! {
    /// Tests records against the definition of a table, without storing them.
    pub struct TryRecordsRequest {
        /// The id of the table.
        #[schemars(transform = KEY.on())]
        pub table: String,
        /// The records, with their ids.
        #[schemars(transform = RECORDS.on())]
        pub records: Vec<JsonObject>,
        /// Whether the records also get the defaults and times of new records.
        pub are_new: bool,
        /// The fields that a conversion fills.
        #[schemars(transform = FIELDS.on())]
        pub fills: Vec<String>,
        /// The results of that conversion, which are applied first.
        #[schemars(transform = CONVERTED.on())]
        pub results: Vec<ConvertedRecord>,
    }

    /// What would become of each record.
    pub struct TriedRecords {
        /// The records as they would be stored.
        pub records: Vec<JsonObject>,
        /// The records as the conversion would receive them.
        pub inputs: Vec<JsonObject>,
        /// Why each record does not fit, or empty.
        pub problems: Vec<String>,
        /// For each record, its keys by the names of the unique indexes that apply to it.
        pub keys: Vec<JsonObject>,
        /// For each record, a field that its closed table does not declare, or empty. It blocks no update.
        pub undeclared: Vec<String>,
        /// For each record, the problem of each top-level field that does not fit or is not declared.
        pub bad_fields: Vec<JsonObject>,
    }
}
