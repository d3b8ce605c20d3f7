//! The rules that the edition of a database selects. No other code of `db` tests the edition.

use wire::Edition;

/// The default is the policy of edition 2026, which standalone tables have too.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Policy {
    /// An explicitly empty id is refused, and a query beside an id applies too.
    pub exact_ids: bool,
    /// A parameter that is null or unused is refused.
    pub refuses_null_params: bool,
    /// Mistaken names and values are refused in queries and writes, and a table with properties has no other fields.
    pub closes_tables: bool,
    /// The declared type of a field decides how its values are validated, compared and indexed.
    pub typed_values: bool,
    /// A default also applies to the stored records.
    pub defaults_backfill: bool,
    /// A JSON request with an unknown field, or with an empty id or condition, is refused.
    pub refuses_unknown_fields: bool,
    /// Code and pages cannot use standalone tables. The edition of the caller selects this rule.
    pub needs_declared_tables: bool,
    /// Null and missing values sort last in both directions.
    pub nulls_last: bool,
    /// `order: desc` is refused beside an `orderBy` that states a direction.
    pub refuses_two_directions: bool,
    /// Only imports may supply the times that `db` stamps.
    pub protects_stamps: bool,
    /// The minimum, maximum and average of nothing are null.
    pub null_totals: bool,
    /// A schema is refused if one of its constraints or lookups would not protect what it seems to.
    pub refuses_hazards: bool,
    /// Giving a table a topic needs the right to publish to it.
    pub topics_need_scope: bool,
}

impl Policy {
    pub fn of(edition: Edition) -> Policy {
        let since_2027 = edition >= Edition::E2027;
        Policy {
            exact_ids: since_2027,
            refuses_null_params: since_2027,
            closes_tables: since_2027,
            typed_values: since_2027,
            defaults_backfill: since_2027,
            refuses_unknown_fields: since_2027,
            needs_declared_tables: since_2027,
            nulls_last: since_2027,
            refuses_two_directions: since_2027,
            protects_stamps: since_2027,
            null_totals: since_2027,
            refuses_hazards: since_2027,
            topics_need_scope: since_2027,
        }
    }
}
