//! The endpoints of the services that run code, and those of `file`, which holds the copies of apps.

use super::endpoint::{Both, ByClass, ByName, Command, Listing, Nothing, Query, command, listing, query};
use crate::document::Object;
use crate::model::kind::Kind;
use crate::model::live::Deployment;
use crate::model::notes;
use crate::model::spec::{Code, Env};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeSet;
use std::fmt;

/// The endpoints that `function` and `app` have in common.
pub struct Hosting {
    pub list: Listing<Nothing, Deployment>,
    pub status: Query<ByName, DescribedCode>,
    pub versions: Query<ByName, Versions>,
    pub logs: Query<ReadLogs, Logs>,
    pub upload: Command<Piece>,
    pub create: Command<Both<ByName, Deploy>>,
    pub update: Command<Both<ByName, Deploy>>,
    pub rollback: Command<Both<ByName, ByVersion>>,
    pub delete: Command<ByName>,
}

pub const FUNCTION: Hosting = Hosting {
    list: listing("function.List", "functions"),
    status: query("function.Describe"),
    versions: query("function.Versions"),
    logs: query("function.Logs"),
    upload: command("function.Upload"),
    create: command("function.Deploy"),
    update: command("function.Update"),
    rollback: command("function.Rollback"),
    delete: command("function.Delete"),
};

pub const APP: Hosting = Hosting {
    list: listing("app.List", "services"),
    status: query("app.Status"),
    versions: query("app.Versions"),
    logs: query("app.Logs"),
    upload: command("app.Upload"),
    create: command("app.Run"),
    update: command("app.Update"),
    rollback: command("app.Rollback"),
    delete: command("app.Delete"),
};

/// Returns the endpoints for an app or a function.
pub fn hosting(kind: Kind) -> Hosting {
    if kind == Kind::App { APP } else { FUNCTION }
}

pub const FUNCTION_BACKLOG: Query<ByName, Backlog> = query("function.Backlog");
pub const CALL_MIGRATION: Command<CallMigration, MigrationReply> = command("function.Call");

pub const GET_APP: Query<ByName, DescribedCode> = query("app.Get");
pub const ADD_DOMAIN: Command<AppDomain> = command("app.AddDomain");
pub const REMOVE_DOMAIN: Command<AppDomain> = command("app.RemoveDomain");

pub const CLASSES: Listing<Nothing, Deployment> = listing("actor.Classes", "classes");
pub const DESCRIBE_CLASS: Query<ByClass, DescribedCode> = query("actor.Describe");
pub const DEPLOY_CLASS: Command<Both<ByClass, Deploy>> = command("actor.Deploy");
pub const DELETE_CLASS: Command<ByClass> = command("actor.DeleteClass");

pub const WORKFLOWS: Listing<Nothing, ByName> = listing("workflow.Workflows", "workflows");
pub const DESCRIBE_WORKFLOW: Query<ByName, DescribedCode> = query("workflow.Describe");
pub const PINS: Query<ByName, Pins> = query("workflow.Describe");
pub const WORKFLOW_BACKLOG: Query<ByName, Backlog> = query("workflow.Backlog");
pub const RUNS: Listing<ListRuns, WorkflowRun> = listing("workflow.List", "runs");
pub const DEPLOY_WORKFLOW: Command<Both<ByName, Deploy>> = command("workflow.Deploy");
pub const DELETE_WORKFLOW: Command<ByName> = command("workflow.DeleteWorkflow");

pub const READ_COPY: Query<CopyPath, FileReply> = query("file.Read");
pub const UPLOAD_COPY: Command<Both<CopyPath, FileUpload>> = command("file.Upload");
pub const DELETE_COPY: Command<CopyPath> = command("file.Delete");

#[derive(Deserialize)]
pub struct DescribedCode {
    #[serde(rename = "function", alias = "service", alias = "class", alias = "workflow")]
    pub code: Both<Deployment, Object>,
    /// `actor` and `workflow` return these two beside the description.
    pub source: Option<String>,
    pub env_vars: Option<Env>,
}

impl DescribedCode {
    pub fn deployment(self) -> Deployment {
        self.code.0
    }
}

#[derive(Clone, Serialize)]
pub struct Deploy {
    #[serde(flatten)]
    code: Code,
    env_vars: Env,
    /// The id of the upload that has the code.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub upload: Option<String>,
    /// Asks for the URL of a new function that would be private by default.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub public: bool,
}

impl From<Code> for Deploy {
    fn from(mut code: Code) -> Deploy {
        Deploy { env_vars: code.env.unset().cloned(), code, upload: None, public: false }
    }
}

#[derive(Serialize)]
pub struct Piece {
    pub name: String,
    pub upload: String,
    pub at: usize,
    pub content: wire::Bytes,
}

#[derive(Serialize, Deserialize)]
pub struct ByVersion {
    pub version: u64,
}

#[derive(Deserialize)]
pub struct Versions {
    pub versions: Vec<ByVersion>,
}

#[derive(Serialize)]
pub struct ReadLogs {
    pub name: String,
    pub logs_type: &'static str,
}

#[derive(Deserialize)]
pub struct Logs {
    pub logs: String,
}

#[derive(Deserialize)]
pub struct Backlog {
    pub oldest: Option<String>,
}

#[derive(Serialize)]
pub struct CallMigration {
    pub name: String,
    pub request: ScriptStep,
}

#[derive(Deserialize)]
pub struct MigrationReply {
    pub response: ScriptStep,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ScriptStep {
    /// What one step of the script passes to the next.
    pub resume: Value,
    /// The databases in which earlier migrations of this push have not ended yet.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub converting: BTreeSet<String>,
}

#[derive(Serialize)]
pub struct AppDomain {
    pub name: String,
    pub domain: String,
}

#[derive(Serialize)]
pub struct ListRuns {
    pub name: String,
    pub status: RunStatus,
    pub limit: u32,
}

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
pub enum RunStatus {
    Running,
    Failed,
}

#[derive(Deserialize)]
pub struct WorkflowRun {
    pub id: String,
    pub created: String,
}

#[derive(Deserialize)]
pub struct Pins {
    pub pinned: Vec<PinnedVersion>,
}

#[derive(Deserialize)]
pub struct PinnedVersion {
    pub version: u64,
    pub scopes: Vec<String>,
    pub runs: Vec<String>,
    pub more: bool,
}

/// The private file that stores one piece of the copy of an app's archive.
#[derive(Serialize)]
pub struct CopyPath {
    project: &'static str,
    path: String,
}

impl CopyPath {
    /// With an empty `piece`, the path covers all pieces.
    pub fn new(app: &str, piece: impl fmt::Display) -> CopyPath {
        CopyPath { project: notes::PREFIX, path: format!("/apps/{app}/{piece}") }
    }
}

#[derive(Serialize)]
pub struct FileUpload {
    pub content: wire::Bytes,
    pub last: bool,
}

#[derive(Deserialize)]
pub struct FileReply {
    pub file: FileContent,
}

#[derive(Deserialize)]
pub struct FileContent {
    pub content: String,
    pub encoding: String,
}
