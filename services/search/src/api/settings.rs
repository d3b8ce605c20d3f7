//! The requests and responses for the language and the rule of an index.

use super::*;

api_types! {
    /// Set the language of an index. Its records are re-indexed in the background.
    pub struct ConfigureIndexRequest {
        /// The name of the index.
        #[schemars(transform = NAME.on())]
        pub index: String,
        /// The language by which words are stemmed, so that `running` finds `runs`: `arabic`, `danish`, `dutch`,
        /// `english`, `finnish`, `french`, `german`, `hungarian`, `italian`, `norwegian`, `portuguese`, `romanian`,
        /// `russian`, `spanish`, `swedish`, `tamil` or `turkish`, or a code such as `en`. The default is `none`.
        #[schemars(transform = WORD.on())]
        pub language: String,
    }

    /// The language is set.
    pub struct ConfigureIndexResponse {
        /// Whether all records are indexed in this language already. `DescribeIndex` shows when they are.
        pub ready: bool,
    }

    /// Show the language of an index, and whether it is being re-indexed.
    pub struct DescribeIndexRequest {
        /// The name of the index.
        #[schemars(transform = NAME.on())]
        pub index: String,
    }

    /// The description of an index.
    pub struct DescribeIndexResponse {
        /// The number of records.
        pub count: i32,
        /// The language by which words are stemmed. It is empty if they are not.
        pub language: String,
        /// Whether re-indexing has finished. Until then, some records are still indexed with the previous settings.
        pub ready: bool,
    }

    /// Set which records of an index end users can find. The index is created if it does not exist.
    pub struct SetRulesRequest {
        /// The name of the index.
        #[schemars(transform = NAME.on())]
        pub index: String,
        /// A query such as `owner == $user OR public == true`, where `$user` is the caller's id. Here `==` compares
        /// whole values exactly, and not words. The rule `true` lets everybody find every record, and an empty rule
        /// denies end users all access. `any(members, id == $user AND role == 'owner')` tests several fields of one
        /// item of an array.
        #[schemars(transform = QUERY.on())]
        pub read: String,
    }

    /// The rule applies to every later search.
    pub struct SetRulesResponse {
        /// Warnings that the rule may give access to more records than intended. The wording may change.
        pub warnings: Vec<String>,
    }

    /// Show which records of an index end users can find.
    pub struct ReadRulesRequest {
        /// The name of the index.
        #[schemars(transform = NAME.on())]
        pub index: String,
    }

    /// The rule of an index.
    pub struct ReadRulesResponse {
        /// The rule as it was set. It is empty if the index is closed to end users.
        pub read: String,
    }
}
