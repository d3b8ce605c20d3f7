//! What the ingress asks about a database before it dispatches a call.

use super::*;

api_types! {
    /// Reads the terms on which a database takes calls.
    pub struct ReadTermsRequest {
        /// The name of the database.
        #[schemars(transform = DATABASE.on())]
        pub database: String,
    }

    /// The terms of a database. They are empty if it does not exist.
    pub struct Terms {
        /// The topic of each table that has one.
        pub topics: std::collections::BTreeMap<String, String>,
        /// The field that is embedded, of each table that has one.
        pub embedded: std::collections::BTreeMap<String, String>,
    }
}
