//! The kinds of entry in a project file. To add one, list it here: the compiler then shows where it must be fetched
//! and applied.

/// The start of the names of the apps and functions that a push deploys only to try their code.
pub const TRIAL_PREFIX: &str = "commons-trial-";

/// What identifies an entry among those of its kind: one text for each `*` in the kind's path.
pub type Name = Vec<String>;

/// Returns the name of a database or a table as `db` stores it.
pub fn normal(name: &str) -> String {
    name.to_ascii_lowercase().replace('-', "_")
}

/// The kinds are in the order in which a push applies them. Migrations run before the first kind that has code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    Database,
    Search,
    /// All rules of `space`. Projects share this entry, and each one's note lists the prefixes that belong to it.
    Files,
    /// The same for `image`.
    Images,
    /// A consumer group, with its retries and its webhook. A topic itself has no settings.
    Group,
    Mail,
    SignIn,
    Provider,
    Spam,
    /// The grants, secrets and interface of an installed package, whose own entries are the inner steps of its step.
    Installation,
    Function,
    /// The interface of a project's own endpoints. Their code is a function.
    Api,
    /// A class of actors. Removing it keeps their state.
    Actor,
    /// Removing a workflow keeps its runs.
    Workflow,
    App,
    /// The key `domains` of an app.
    Domains,
    /// A recurring job of `cron`. One-off jobs are data, and are never read or changed.
    Schedule,
}

type Words = &'static [&'static str];

/// The keys that an entry may have. A new field of an endpoint becomes a key of the file by itself.
pub(crate) enum Keys {
    Any,
    Listed(Words),
    /// The request's fields of the kind's first endpoint, without some and with some more.
    OfRequest {
        except: Words,
        more: Words,
    },
    /// The fields of the object in that request.
    InsideRequest,
}

impl Kind {
    pub const ALL: [Kind; 17] = [
        Kind::Database,
        Kind::Search,
        Kind::Files,
        Kind::Images,
        Kind::Group,
        Kind::Mail,
        Kind::SignIn,
        Kind::Provider,
        Kind::Spam,
        Kind::Installation,
        Kind::Function,
        Kind::Api,
        Kind::Actor,
        Kind::Workflow,
        Kind::App,
        Kind::Domains,
        Kind::Schedule,
    ];

    /// Returns the kind's id, path and endpoints.
    fn row(self) -> (&'static str, Words, Words) {
        match self {
            Kind::Database => ("database", &["databases", "*"], &["db.SetSchema"]),
            Kind::Search => {
                ("search", &["search", "*"], &["search.CreateIndex", "search.ConfigureIndex", "search.SetRules"])
            }
            Kind::Files => ("files", &["files"], &["space.SetRules"]),
            Kind::Images => ("images", &["images"], &["image.SetRules"]),
            Kind::Group => (
                "group",
                &["topics", "*", "groups", "*"],
                &["event.ConfigureGroup", "event.SetWebhook", "event.DeleteWebhook", "event.DeleteGroup"],
            ),
            Kind::Mail => ("mail", &["mail", "*"], &["user.SetMailTemplate"]),
            Kind::SignIn => ("sign_in", &["sign_in"], &["user.SetSignInOptions"]),
            Kind::Provider => ("provider", &["providers", "*"], &["user.SetOidcProvider", "user.DeleteOidcProvider"]),
            Kind::Spam => ("spam", &["spam"], &["spam.SetLists"]),
            Kind::Installation => {
                ("service", &["services", "*"], &["package.Prepare", "package.Activate", "package.Remove"])
            }
            Kind::Function => (
                "function",
                &["functions", "*"],
                &["function.Deploy", "function.Update", "function.Upload", "function.Delete"],
            ),
            Kind::Api => ("api", &["api", "*"], &["package.Prepare", "package.Activate", "package.Remove"]),
            Kind::Actor => ("actor", &["actors", "*"], &["actor.Deploy", "actor.DeleteClass"]),
            Kind::Workflow => ("workflow", &["workflows", "*"], &["workflow.Deploy", "workflow.DeleteWorkflow"]),
            Kind::App => ("app", &["apps", "*"], &["app.Run", "app.Update", "app.Upload", "app.Delete"]),
            Kind::Domains => ("domains", &["apps", "*"], &["app.AddDomain", "app.RemoveDomain"]),
            Kind::Schedule => ("schedule", &["schedules", "*"], &["cron.Create", "cron.Schedule", "cron.Delete"]),
        }
    }

    /// Returns the name of the kind in what a push stores. It must never change.
    pub(crate) fn id(self) -> &'static str {
        self.row().0
    }

    /// Returns where the entries are in the file. Each `*` stands for a part of an entry's name.
    pub(crate) fn path(self) -> Words {
        self.row().1
    }

    /// Returns the write endpoints that entries are applied with. They all belong to one service.
    pub(crate) fn endpoints(self) -> Words {
        self.row().2
    }

    pub(crate) fn service(self) -> &'static str {
        self.endpoints()[0].split('.').next().unwrap_or_default()
    }

    pub(crate) fn keys(self) -> Keys {
        let of_code = |except| Keys::OfRequest { except, more: &["file", "env"] };
        let without = |except| Keys::OfRequest { except, more: &[] };
        match self {
            Kind::Database => Keys::Listed(&["lookups", "tables"]),
            Kind::Search => Keys::Listed(&["language", "read", "fields"]),
            Kind::Files | Kind::Images | Kind::Api => Keys::Any,
            Kind::Group => {
                Keys::OfRequest { except: &["topic", "group"], more: &["webhook_url", "concurrency", "secret"] }
            }
            Kind::Mail => without(&["kind"]),
            Kind::SignIn => Keys::InsideRequest,
            Kind::Provider => without(&["name"]),
            Kind::Spam => without(&[]),
            Kind::Installation => Keys::Listed(&["source", "commit", "grants", "env", "workers"]),
            Kind::Function => of_code(&[
                "name",
                "source",
                "upload",
                "runtime",
                "repo",
                "branch",
                "subfolder",
                "region",
                "env_vars",
                "public",
                "file",
            ]),
            Kind::Actor => Keys::OfRequest {
                except: &["class", "source", "runtime", "open", "env_vars"],
                more: &["file", "env", "workers"],
            },
            Kind::Workflow => of_code(&["name", "source", "runtime", "env_vars"]),
            Kind::App => {
                Keys::Listed(&["folder", "build", "scopes", "env", "publishable", "limit", "repo", "branch", "path"])
            }
            Kind::Domains => Keys::Listed(&["domains"]),
            Kind::Schedule => without(&["id", "at"]),
        }
    }

    /// Returns the keys that the service does not return.
    pub(crate) fn unreadable(self) -> Words {
        match self {
            Kind::Search => &["fields"],
            Kind::Group => &["concurrency", "secret"],
            Kind::Provider => &["client_secret"],
            Kind::App => &["publishable"],
            Kind::Schedule => &["method", "headers", "body"],
            _ => &[],
        }
    }

    /// Returns whether the value of a key may name a secret, and is never shown.
    pub(crate) fn is_private(self, key: &str) -> bool {
        let keys: Words = match self {
            Kind::Group => &["webhook_url", "secret"],
            Kind::Provider => &["client_secret"],
            Kind::Schedule => &["callback", "headers", "body"],
            _ if self.has_code() => &["env"],
            _ => &[],
        };
        keys.contains(&key)
    }

    /// Returns one part of an entry's name in the form in which the service stores it.
    pub(crate) fn normal(self, name: &str) -> String {
        match self {
            Kind::Database => normal(name),
            Kind::Function | Kind::App | Kind::Domains => name.to_ascii_lowercase(),
            _ => name.into(),
        }
    }

    /// Returns whether an entry deploys the code in its `file`.
    pub(crate) fn has_script(self) -> bool {
        matches!(self, Kind::Function | Kind::Actor | Kind::Workflow)
    }

    pub(crate) fn has_code(self) -> bool {
        self.has_script() || self == Kind::App
    }

    pub(crate) fn is_file_rules(self) -> bool {
        matches!(self, Kind::Files | Kind::Images)
    }

    pub(crate) fn is_after_migrations(self) -> bool {
        self >= Kind::Function
    }

    /// Returns whether the service can delete an entry. Any other entry is removed by applying an empty one.
    pub(crate) fn is_deletable(self) -> bool {
        self.has_code()
            || matches!(self, Kind::Group | Kind::Provider | Kind::Installation | Kind::Api | Kind::Schedule)
    }

    /// Returns whether an entry that leaves the file is removed without `--prune`. It has neither data nor logs, or its
    /// removal keeps them.
    pub(crate) fn is_removed_at_once(self) -> bool {
        let stays =
            [Kind::Database, Kind::Search, Kind::Group, Kind::Function, Kind::Workflow, Kind::App, Kind::Schedule];
        !stays.contains(&self)
    }

    /// Returns the path of an entry in the file.
    pub(crate) fn path_of(self, name: &[String]) -> Vec<String> {
        let mut name = name.iter().cloned();
        let part = |part: &&str| if *part == "*" { name.next().unwrap_or_default() } else { part.to_string() };
        self.path().iter().map(part).collect()
    }
}
