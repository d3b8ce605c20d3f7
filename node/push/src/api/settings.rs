//! The endpoints that configure `search`, `space`, `image`, `spam`, `user` and `cron`.

use super::endpoint::{
    Both, ById, ByIndex, ByKind, ByName, ByPrefix, Command, Limit, Listing, Nothing, Query, Warnings, command, listing,
    query,
};
use crate::document::Object;
use crate::model::kind::Kind;
use crate::model::spec::{FileRule, Provider, Schedule, SearchIndex, SignIn, Spec};
use serde::{Deserialize, Serialize};

pub const INDEXES: Listing<Nothing, ByName> = listing("search.ListIndexes", "indexes");
pub const DESCRIBE_INDEX: Query<ByIndex, SearchIndex> = query("search.DescribeIndex");
pub const READ_INDEX_RULES: Query<ByIndex, SearchIndex> = query("search.ReadRules");
pub const CREATE_INDEX: Command<Both<ByIndex, SearchIndex>> = command("search.CreateIndex");
pub const CONFIGURE_INDEX: Command<Both<ByIndex, SearchIndex>> = command("search.ConfigureIndex");
pub const SET_INDEX_RULES: Command<Both<ByIndex, SearchIndex>, Warnings> = command("search.SetRules");

pub const READ_SPAM: Query<Nothing, Object> = query("spam.Read");
pub const SET_SPAM: Command<Object> = command("spam.SetLists");

pub const MAILS: Listing<Nothing, Both<ByKind, Object>> = listing("user.ListMailTemplates", "templates");
pub const SET_MAIL: Command<Both<ByKind, Spec>> = command("user.SetMailTemplate");
pub const GET_SIGN_IN: Query<Nothing, SignInOptions> = query("user.GetSignInOptions");
pub const SET_SIGN_IN: Command<SignInOptions> = command("user.SetSignInOptions");
pub const PROVIDERS: Listing<Nothing, Both<ProviderState, Object>> = listing("user.ListOidcProviders", "providers");
pub const SET_PROVIDER: Command<Both<ByName, Provider>> = command("user.SetOidcProvider");
pub const DELETE_PROVIDER: Command<ByName> = command("user.DeleteOidcProvider");

pub const JOBS: Listing<Limit, Both<Job, Object>> = listing("cron.Jobs", "jobs");
pub const CREATE_JOB: Command<Both<ById, Schedule>> = command("cron.Create");
pub const SCHEDULE_JOB: Command<Both<ById, Schedule>> = command("cron.Schedule");
pub const PAUSE_JOB: Command<ById> = command("cron.Pause");
pub const RESUME_JOB: Command<ById> = command("cron.Resume");
pub const DELETE_JOB: Command<ById> = command("cron.Delete");

pub fn read_file_rules(kind: Kind) -> Query<Nothing, RuleList> {
    query(if kind == Kind::Images { "image.ReadRules" } else { "space.ReadRules" })
}

pub fn files(kind: Kind) -> Listing<Both<ByPrefix, Limit>, ByName> {
    if kind == Kind::Images { listing("image.List", "images") } else { listing("space.List", "objects") }
}

pub fn set_file_rules(kind: Kind) -> Command<RuleList> {
    command(if kind == Kind::Images { "image.SetRules" } else { "space.SetRules" })
}

#[derive(Serialize, Deserialize)]
pub struct RuleList {
    pub rules: Vec<Both<ByPrefix, FileRule>>,
}

#[derive(Serialize, Deserialize)]
pub struct SignInOptions {
    pub options: SignIn,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct ProviderState {
    pub name: String,
    pub has_secret: bool,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Job {
    pub id: String,
    pub interval: String,
    pub paused: bool,
}
