//! The list of commands. clap prints their doc comments as the help text.

use super::args::{Call, Describe, Dev, DutyArgs, Outcome, Parked, PlanArgs, Recover, Repair, Secret, Start, node};
use clap::{Parser, Subcommand};
use node_command::connect::{ConnectArgs, Inside};
use node_command::output::Format;

const SHELLS: [&str; 5] = ["bash", "zsh", "fish", "elvish", "powershell"];

const CALL_EXAMPLES: &str = "\
Examples:
  commons call wallet Credit --amount 5 --reference tip
  commons call wallet Credit '{\"amount\": 5, \"reference\": \"tip\"}'
  commons call image Upload --name photo.jpg --file @photo.jpg

--FIELD-file PATH reads a field's value from a file. A field of bytes also takes
--FIELD @PATH. In a text field, @ is always text.";

/// Ready-made backend services in one binary, on a cluster that forms itself.
#[derive(Parser)]
#[command(name = "commons", version, arg_required_else_help = true)]
pub struct Cli {
    #[command(flatten)]
    pub target: ConnectArgs,
    /// The output format
    #[arg(short, long, global = true, value_name = "FORMAT")]
    pub output: Option<Format>,
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Subcommand)]
pub enum Command {
    /// Run a node; a single node is a complete cluster
    #[command(after_help = super::node_config::HELP)]
    Start(Box<Start>),
    /// Run a development cluster on this machine
    Dev(Dev),
    /// Call an endpoint
    #[command(after_help = CALL_EXAMPLES)]
    Call(Call),
    /// List the services
    Services,
    /// Show a service's endpoints, or an endpoint's fields and examples
    Describe(Describe),
    /// Show what happened to the calls made with a request id
    Outcome(Outcome),
    #[command(flatten)]
    Project(super::project::Verb),
    /// Test a project in memory, under seeded faults
    Test(super::test::Test),
    /// Write the Python, JavaScript or Go client to a folder
    Client(super::clients::Write),
    /// Deploy and call functions, and read their logs
    Function(Inside<super::function::Verb>),
    /// Deploy classes of actors, and call, watch and inspect actors
    Actor(Inside<super::actor::Verb>),
    /// Deploy workflows, and start, signal and inspect their runs
    Workflow(Inside<super::workflow::Verb>),
    /// List failed runs, dead letters and parked messages
    Failed(super::failed::Failed),
    /// Deploy static sites and web apps
    #[command(subcommand)]
    App(super::app::Verb),
    /// Manage accounts and quotas; show usage and the audit log
    #[command(subcommand)]
    Account(super::operate::AccountVerb),
    /// Import and export a table's records as CSV or JSON
    Db(Inside<super::records::DbVerb>),
    /// Import and export users as CSV or JSON
    #[command(subcommand)]
    User(super::records::UserVerb),
    /// Create, list and revoke an account's tokens
    Token(super::operate::Tokens),
    /// Load data sets, such as an IP database, for the services
    #[command(subcommand)]
    Data(super::data::Verb),
    /// Change the cluster's settings, such as the keys of providers
    #[command(subcommand)]
    Config(super::settings::Verb),
    /// Show a summary of the cluster, as one node sees it
    Status,
    /// List the nodes and their states
    Nodes,
    /// List the Raft groups, or spread the data over more of them
    Groups(crate::operate::groups::GroupsArgs),
    /// Show which replicas would move if nodes were added or removed
    Plan(PlanArgs),
    /// List the replicas that are moving, and what they are waiting for
    Moves,
    /// Move all replicas off a node, so that it can be stopped
    Drain(DutyArgs),
    /// Let a drained node hold replicas again
    Undrain {
        /// The node, such as n3 or 3
        #[arg(id = "of", value_name = "NODE", value_parser = node)]
        node: u64,
    },
    /// Remove running or dead nodes from the cluster permanently
    Remove(crate::operate::RemoveArgs),
    /// Compare or replace replicas, or raise their number
    #[command(subcommand)]
    Replicas(crate::operate::ReplicasVerb),
    /// Confirm a large jump of the system clock
    #[command(subcommand)]
    Clock(crate::operate::ClockVerb),
    /// List the transfers and messages that were damaged by lost writes
    Losses(crate::operate::LossesArgs),
    /// List, retry or drop messages that their receiver refused
    Parked(Parked),
    #[command(flatten)]
    Watch(super::watch::Watch),
    /// Show a node's actors, their failures and its busiest entities
    Tree,
    /// Find problems and suggest fixes; exit with 1 on errors
    Doctor,
    /// Manage the cluster secret; import an account's secrets
    #[command(subcommand)]
    Secret(Secret),
    /// Write all of an account's data to a directory
    Export(node_restore::account_data::Export),
    /// Load an export into an empty account, on any cluster
    Import(node_restore::account_data::Import),
    /// Create, list, verify and prune backups of the whole cluster
    #[command(subcommand)]
    Backup(super::backups::Verb),
    /// Restore a cluster, or an account, a table or files, from a backup
    Restore(Box<super::backups::Restore>),
    /// Start a restored cluster's timers, jobs and outbound calls
    Resume {
        /// Start the timers and queued deliveries of this restored account instead
        #[arg(long, value_name = "ACCOUNT")]
        account: Option<String>,
    },
    /// Check what an upgrade will change, or show what it has changed
    Upgrade(super::upgrade::Upgrade),
    /// Truncate a single node's damaged log, and report what is lost
    Repair(Repair),
    /// Make a new cluster from one survivor after most nodes are lost
    Recover(Recover),
    /// Print or search the manual
    #[command(after_help = super::docs::EXAMPLES)]
    Docs {
        /// A page, or words to search for; without it, print the table of contents
        #[arg(value_name = "TOPIC")]
        words: Vec<String>,
    },
    /// Save connection settings by name, and switch between them
    #[command(subcommand)]
    Context(super::context::Verb),
    /// Print a shell completion script
    #[command(after_help = "Example:\n  source <(commons completion bash)")]
    Completion {
        /// The shell to print the script for
        #[arg(value_parser = SHELLS)]
        shell: String,
    },
    /// Print the version, the supported formats and the commit
    Version,
}

impl Command {
    /// Returns the default output format: JSON for the replies of calls, and text for everything else.
    pub fn format(&self) -> Format {
        if matches!(self, Command::Call(_) | Command::Outcome(_)) { Format::Json } else { Format::Table }
    }
}
