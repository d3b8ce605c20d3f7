//! What an endpoint table tells the runtime about its endpoints, so that the runtime needs no list of services.
//!
//! This module is hidden because the properties change with the runtime.
//! `services/properties.txt` shows those of every built-in endpoint.

use super::Endpoint;
use crate::{Reason, codec};

/// The longest name that [`Endpoint::subject`] returns.
const SUBJECT_BYTES_MAX: u8 = 64;

/// One word in the brackets of an endpoint table. Where it names a field, dots separate the levels of the request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Property {
    // What a call can do.
    /// The reply can contain something that gives access: a secret, an environment, a session or a signed link.
    RevealsCredentials,
    /// A call moves money, or uses the operator's account at a provider, which may charge for it.
    SpendsMoney,
    /// The same applies only to a call that has text in the field.
    SpendsMoneyWith(&'static str),
    /// A call reaches a server that the caller names. If only an optional field does so, use [`Property::FetchesUrl`].
    ContactsAnyServer,
    /// A call changes how later calls behave: code, schemas, indexes, rules, schedules, secrets or options.
    ChangesDefinitions,
    /// A call can delete data. Unlike the modifier `destructive`, this does not make the console ask first.
    Destroys,
    /// A call can replace a stored value, which is then lost.
    Overwrites,
    /// A call runs a function and waits for it.
    RunsFunction,
    /// A call runs an endpoint that a package declares.
    RunsPackage,
    /// A call makes the code of an actor run, now or later.
    RunsActor,
    /// A call makes the code of a workflow run, now or later.
    RunsWorkflow,

    // Who may call.
    /// The table is one of ours, so its endpoints can be granted only if they say so.
    BuiltIn,
    /// A host can grant the endpoint to a package. Do not declare this if the endpoint does any of the following:
    ///
    /// - It manages tokens, secrets or packages, or returns password hashes.
    /// - It changes which code runs, or lets a worker act as that code.
    /// - It sets the rules for reading the host's data or for signing in, or publishes to a topic of any name.
    /// - It contacts a server of the caller's choice, unless [`Property::FetchesUrl`] or [`Property::FetchesLinks`]
    ///   names the field.
    Grantable,
    /// Only the scope `admin` allows a call.
    NeedsAdmin,
    /// Every token may call.
    NeedsNoScope,
    /// A token may also call if it may make all of these writes, each given as `service:Endpoint`.
    AlsoAllowedWith(&'static [&'static str]),
    /// A scope or grant that names this other endpoint of the service also allows a call, which can do no more.
    AlsoAllowedBy(&'static str),
    /// A write that sets one of the fields can reveal stored data, so its caller must also be allowed the service's
    /// `Read`.
    NeedsReadWith(&'static [&'static str]),
    /// The endpoint of `account` does not need `admin`, as the others do.
    SelfService,
    /// MCP clients are told to ask their user before a call, although it only reads.
    NeedsApproval,
    /// `_.RestoreStep` may call the endpoint for any account.
    RestoreStep,
    /// The same, and the audit log records each such call.
    AuditedRestoreStep,

    // What a retry of users' code may assume of a write.
    /// The payment only takes money, so it cannot be a refund.
    OnlyCharges,
    /// Unless one of the fields is set, the command replaces its entity's value, so that repeating it changes nothing.
    UpsertsUnless(&'static [&'static str]),

    // How a request is read.
    /// Without a value in the field, the call acts on everything or on a default. A caller who means that leaves the
    /// field out, so null and empty text are refused.
    NeverEmpty(&'static str),
    /// Works like [`Property::NeverEmpty`] for each field of one of these names, with the reason for refusing it.
    Targets(&'static [(&'static str, Reason)]),
    /// The `id` of a request, and those of the items of its lists, may be integers, which are read as text.
    IntegerIds,
    /// The update accepts and ignores these read-only fields of its item, so that a caller can send back what it read.
    IgnoresReadOnly(&'static [&'static str]),

    // What the code of a package may ask for.
    /// Each installation has its own data in the service.
    InPackages,
    /// The node calls this before it sends a package's write, so any grant for the service allows the node's call.
    ChecksMigration,
    /// The field is a topic. The name of the installation is put before it.
    PublishesTo(&'static str),
    /// The service fetches the URL in the field, so a package must leave it empty.
    FetchesUrl(&'static str),
    /// The service fetches any links in the field, so a package must not send one.
    FetchesLinks(&'static str),
    /// The field can name what `commons push` keeps for rollbacks, which a package must not reach.
    HoldsReleases(&'static str),
    /// The value `public` in the field publishes an object, which an installation cannot do.
    Visibility(&'static str),

    // The services that run users' code.
    /// Accounts deploy code to the service. Its handlers get the caller's context, its timers wait while the account
    /// is suspended or full, and a package may call only its grantable endpoints, even for its own data.
    HostsCode,
    /// The code has public URLs. A call that runs or deploys it ends by itself at its deadline, and the rows that
    /// visitors cause do not count towards quotas.
    ServesVisitors,
    /// Those URLs can be host names and custom domains, at which end users can be signed in.
    ServesSites,
    /// The service installs packages. Its handlers get the caller's context, and the scope `*` does not include it.
    ManagesPackages,
    /// The service's jobs may wait for minutes, so a node limits them apart from all other jobs.
    LongJobs,
    /// The handler does the work of a job that calls it. It has that job's time and ends with it, and it is refused
    /// while the timers of its own service wait.
    PartOfJob,
    /// The service's timers start work, so they wait while an installation is removed.
    StartsWork,
    /// The result of a call is kept for as long as its kind of caller may retry it.
    KeepsResults,
    /// The handlers build their replies only from those of commands, so a retry gets the same reply.
    RepeatsReplies,
    /// The service keeps data in this other service, whose storage quota therefore limits it too.
    StoresIn(&'static str),
    /// A node that is told to run this other service also runs this one.
    RunsWith(&'static str),
    /// Workers call the endpoint. They have their own limit of calls in flight, because other calls wait for them.
    ForWorkers,

    // End users.
    /// The writes of end users count towards the limit on sign-ins.
    SignsIn,
    /// The reply is a session although the request has no secret, so the request id must be unguessable.
    SignsInWithoutSecret,
    /// Requests address tables, which have access rules. Calls report the table and the rows that they read.
    HasTables,
    /// Requests address an `index`, which has a rule for reading.
    HasIndexRules,
    /// Access rules apply to the names of the account's files.
    HasFileRules,

    // How a call is shown.
    /// The field names what the call addresses. It must be the first field of a type made by `api_types!`.
    Subject(&'static str),
    /// A call waits until there is work, so it is never reported as slow.
    LongPoll,
    /// The node makes the call while it serves a visit, which has its own record in the request log.
    PartOfVisit,
    /// The stored reply is deleted early, after this many seconds.
    ReplyKeptFor(u64),
    /// The stored reply is deleted at a time that the reply states.
    ReplyExpires,
}

impl Endpoint {
    /// Returns the properties of the endpoint's table, and then those of its line.
    #[doc(hidden)]
    pub fn properties(&self) -> impl Iterator<Item = Property> + use<> {
        self.table_properties.iter().chain(self.line_properties).copied()
    }

    /// Returns whether the endpoint's table or line declares the property.
    #[doc(hidden)]
    #[inline]
    pub fn has(&self, property: Property) -> bool {
        // A call asks this some twenty times, and comparing whole properties is several times slower.
        let kind = std::mem::discriminant(&property);
        let is_it = |other: &Property| std::mem::discriminant(other) == kind && *other == property;
        self.table_properties.iter().any(is_it) || self.line_properties.iter().any(is_it)
    }

    /// Reads the [`Property::Subject`] of a binary request without decoding the rest, which can have megabytes.
    #[doc(hidden)]
    pub fn subject<'a>(&self, request: &'a [u8]) -> Option<&'a str> {
        let levels = self.line_properties.iter().find_map(|property| match property {
            Property::Subject(field) => Some(field.split('.').count()),
            _ => None,
        })?;
        // Each level starts with its number of fields, and a text with its length. Such small numbers take one byte.
        let field = request.strip_prefix(&[codec::VERSION])?.get(levels..)?;
        let [bytes @ 1..=SUBJECT_BYTES_MAX, rest @ ..] = field else { return None };
        std::str::from_utf8(rest.get(..usize::from(*bytes))?).ok()
    }
}
