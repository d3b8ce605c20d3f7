//! The requests and responses that format 4 adds: plain text queries, parameters, languages and rules.

use super::*;

api_types! {
    /// Find records by their words and values, best first.
    ///
    /// In a query, `name == 'john doe'` finds either word, `'"john doe"'` finds both in this order, `'jo*'` finds words
    /// of this pattern, `'jonn~'` finds similar words with the same first letter, and `'*'` finds any value. Case and
    /// accents are ignored. `!=` finds all other records, and `== null` those without a value. `<`, `<=`, `>` and `>=`
    /// compare numbers, dates, or the first 512 bytes of strings. `NOT`, `AND`, `OR` and parentheses join comparisons.
    pub struct SearchV2Request {
        /// The name of the index.
        #[schemars(transform = NAME.on())]
        pub index: String,
        /// The condition, such as `name == 'John' AND (age >= 18 OR address.city == 'Lon*')`.
        #[schemars(transform = ANY_QUERY.on())]
        pub query: String,
        /// The page size. The default is 10. A page also ends at 4 MiB.
        #[schemars(transform = HITS.on())]
        pub limit: i32,
        /// The cursor of the previous page. Writes change scores, so without `sort` they can move records between
        /// pages.
        #[schemars(transform = CURSOR.on())]
        pub cursor: String,
        /// The field to sort by; records without it come last. The default is the best match first. Ties are sorted by
        /// id.
        #[schemars(transform = ANY_FIELD.on())]
        pub sort: String,
        /// The direction of `sort`: `asc` (the default) or `desc`.
        #[schemars(transform = WORD.on())]
        pub order: String,
        /// The fields whose values are counted over all matches.
        #[schemars(transform = FIELDS.on())]
        pub facets: Vec<String>,
        /// The fields for which to return excerpts that mark the words found.
        #[schemars(transform = FIELDS.on())]
        pub highlight: Vec<String>,
        /// What a person typed into a search box. Every word, and every phrase in double quotes, must occur in the
        /// record. No other character has a special meaning. Give `text`, `query` or both; with both, a record must
        /// match both.
        #[schemars(transform = TEXT.on())]
        pub text: String,
        /// The fields in which `text` is searched. The default is all fields.
        #[schemars(transform = TEXT_FIELDS.on())]
        pub fields: Vec<String>,
        /// The values of the `$name` parameters in `query`. In a parameter's value, `*`, `~` and quotes have no special
        /// meaning.
        #[schemars(transform = PARAMS.on())]
        pub params: JsonObject,
    }

    /// Create an empty index.
    pub struct CreateIndexV2Request {
        /// The name of the index: letters, digits and hyphens, with no hyphen at either end.
        #[schemars(transform = NAME.on())]
        pub index: String,
        /// The fields that accept values of one type only. All other fields accept any type.
        #[schemars(transform = DECLARED.on())]
        pub fields: Vec<Field>,
        /// The language by which words are stemmed, so that `running` finds `runs`: `arabic`, `danish`, `dutch`,
        /// `english`, `finnish`, `french`, `german`, `hungarian`, `italian`, `norwegian`, `portuguese`, `romanian`,
        /// `russian`, `spanish`, `swedish`, `tamil` or `turkish`, or a code such as `en`. The default is `none`.
        #[schemars(transform = WORD.on())]
        pub language: String,
    }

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
        #[schemars(transform = ANY_QUERY.on())]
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
