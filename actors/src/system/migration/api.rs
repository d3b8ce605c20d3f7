//! The requests and replies of the endpoints for migrations.

use crate::system::NAME;
use sdk::migration::Finding;
use std::fmt;
use wire::api_types;

crate::system_endpoints! {
    "MigrateAccount": MigrateAccountRequest => MigrateAccountResponse;
    "UpgradeReport": UpgradeReportRequest => UpgradeReportResponse;
    "DismissUpgradeReport": DismissUpgradeReportRequest => DismissUpgradeReportResponse;
    "ReviewUpgrade": ReviewUpgradeRequest => UpgradeReportResponse;
}

api_types! {
    /// Migrates the rows that were imported from an export of an earlier format. Only `commons import` should use it,
    /// because rows must never be migrated twice. The timers that it sets do not fire before `ResumeTimers`.
    pub struct MigrateAccountRequest {
        /// The account or installation.
        #[schemars(transform = NAME.on())]
        pub account: String,
        /// The format of the export.
        pub from: u32,
        /// A random text that is the same in all calls of one import.
        #[schemars(transform = NAME.on())]
        pub run: String,
        /// The cursor of the previous reply.
        pub cursor: String,
    }

    /// How far the migration of an account has come.
    pub struct MigrateAccountResponse {
        /// Pass it to continue. It is empty once the account is migrated.
        pub cursor: String,
        /// The number of timers that this call has set.
        pub timers: u64,
    }

    /// Reads what migrations have closed, stopped or changed.
    pub struct UpgradeReportRequest {
        /// The account or installation. Leave it empty for all.
        pub account: String,
        /// The cursor of the previous page.
        pub cursor: String,
    }

    /// Predicts what the services will stop once they run on migrated data. It changes nothing.
    pub struct ReviewUpgradeRequest {
        /// The cursor of the previous page.
        pub cursor: String,
    }

    /// A page of findings.
    pub struct UpgradeReportResponse {
        /// The findings. There may be none even though more pages follow.
        pub findings: Vec<UpgradeFinding>,
        /// Pass it to get the next page. It is empty on the last page.
        pub cursor: String,
    }

    /// Something that a migration has closed, stopped or changed.
    pub struct UpgradeFinding {
        /// The account or installation that it belongs to.
        pub account: String,
        /// `closed`, `stopped` or `changed`.
        pub kind: String,
        /// What it is, and the remedy.
        pub text: String,
    }

    /// Deletes the report of migrations, with the text of the rules that they have closed.
    pub struct DismissUpgradeReportRequest {}

    /// The report is empty now.
    pub struct DismissUpgradeReportResponse {}
}

impl UpgradeFinding {
    pub(super) fn of(account: &str, Finding { kind, text }: Finding) -> UpgradeFinding {
        UpgradeFinding { account: account.into(), kind, text }
    }

    /// Whether something does not work until its owner acts.
    pub fn needs_action(&self) -> bool {
        self.kind != Finding::CHANGED
    }
}

impl fmt::Display for UpgradeFinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in account {}: {}", self.kind, self.account, self.text)
    }
}
