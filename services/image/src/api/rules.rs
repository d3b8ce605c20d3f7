//! The requests and responses that give end users access to pictures.

pub use service_support_rules::{BAD_RULE, Rule};

use service_support_rules::{ENTITY, RULE_LIST};
use wire::api_types;

pub(super) fn rules_entity<R>(_: &R) -> String {
    ENTITY.into()
}

api_types! {
    /// Set which pictures end users may read and write. This replaces all rules.
    ///
    /// End users have no access to a name that no rule covers. No two rules may cover the same name.
    pub struct SetRulesRequest {
        /// The rules. With an empty list, end users have no access to any picture.
        #[schemars(transform = RULE_LIST.on())]
        pub rules: Vec<Rule>,
    }

    /// The rules apply to every later call.
    pub struct SetRulesResponse {}

    /// Show which pictures end users may read and write.
    pub struct ReadRulesRequest {}

    /// The current rules.
    pub struct ReadRulesResponse {
        /// The rules, in the order in which they were set.
        pub rules: Vec<Rule>,
    }
}
