//! The requests that create and update a function.

use super::*;
use service_event::trigger::{ATTEMPTS, BACKOFF, CONCURRENCY, GROUP_KEY};

api_types! {
    /// Creates a function.
    ///
    /// A script in `source` is checked at once, and a syntax error fails the call. Other code is compiled in the
    /// background, so wait for its status to change from `Deploying`.
    pub struct DeployRequest {
        /// The name: 3 to 63 letters, digits and hyphens. It is stored in lower case.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The script, or WebAssembly as text or in base64.
        #[schemars(transform = SOURCE.on())]
        pub source: String,
        /// A git repository to take the code from, instead of `source`.
        #[schemars(transform = TEXT.on())]
        pub repo: String,
        /// The branch of the repository.
        #[schemars(transform = TEXT.on())]
        pub branch: String,
        /// The folder in the repository.
        #[schemars(transform = TEXT.on())]
        pub subfolder: String,
        /// The export that handles calls. The default is the function's name, then the default export or the only one.
        #[schemars(transform = WORD.on())]
        pub entrypoint: String,
        /// `js`, `ts` or `wasm`. Names such as `nodejs16` mean `js`.
        #[schemars(transform = WORD.on())]
        pub runtime: String,
        /// One of `Regions`. It is recorded, and does not affect where the function runs.
        #[schemars(transform = WORD.on())]
        pub region: String,
        /// The environment variables. The value `secret:KEY` stands for that secret, which is read at each call.
        #[schemars(transform = ENV.on())]
        pub env_vars: BTreeMap<String, String>,
        /// The id of a finished `Upload` to take the code from, instead of `source`.
        #[schemars(transform = WORD.on())]
        pub upload: String,
        /// What the function may call, or `none`. The default is what your token may call, without `admin`.
        #[schemars(transform = SCOPES.on())]
        pub scopes: Vec<String>,
        /// A cron expression or an interval such as `@every 5m`, on which the function runs.
        #[schemars(transform = TEXT.on())]
        pub schedule: String,
        /// A topic of the `event` service. The function is called for each new event.
        #[schemars(transform = TOPIC.on())]
        pub topic: String,
        /// Whether the function has no public URL.
        pub private: bool,
        /// The time limit of a call in seconds. The default is 30.
        #[schemars(transform = LONG_TIMEOUT.on())]
        pub timeout: i32,
        /// The memory limit of a call in MiB. The default is 128.
        #[schemars(transform = MEMORY.on())]
        pub memory: i32,
        /// Whether end users who are signed in may use `Call`. The function gets the user in the header `commons-user`,
        /// and acts with its own scopes.
        pub end_users: bool,
        /// Set by the server.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
        /// Whether the public URL responds as soon as the response is ready, while the work passed to `waitUntil`
        /// continues. `Call` and the triggers always wait for that work.
        pub respond_early: bool,
        /// The group that holds its position in the topic. The default is its name. Give a renamed function its old
        /// name here, and it continues where the old one stops.
        #[schemars(transform = GROUP_KEY.on())]
        pub group: String,
        /// How many attempts an event gets before it becomes a dead letter. By default it is retried for a day,
        /// unless the function refuses it.
        #[schemars(transform = ATTEMPTS.on())]
        pub max_attempts: i32,
        /// The milliseconds between an event's first failure and its second attempt. Each further failure multiplies
        /// them by 4. The default is 1,000.
        #[schemars(transform = BACKOFF.on())]
        pub backoff_ms: i32,
        /// The longest back-off in milliseconds. The default is one hour.
        #[schemars(transform = BACKOFF.on())]
        pub max_backoff_ms: i32,
        /// The release that its writes carry, such as `shop/3`. `commons push` sets it.
        #[schemars(transform = RELEASE.on())]
        pub release: String,
        /// A function with a topic or a schedule is private unless this is set. `private` overrides it.
        pub public: bool,
        /// How often it may be called, such as `5/h per address`, `20/h per user` or `200/d`.
        #[schemars(transform = LIMITS.on())]
        pub limit: Vec<String>,
        /// The name of the script in logged stack traces, such as `functions/server.ts`.
        #[schemars(transform = FILE.on())]
        pub file: String,
        /// How many events of its topic it handles at a time. Those with the same key keep their order. The default is 1.
        #[schemars(transform = CONCURRENCY.on())]
        pub concurrency: i32,
    }

    /// The new function.
    pub struct DeployResponse {
        /// The function.
        pub function: Func,
    }

    /// Deploys a new version of a function. What is left out stays as it is.
    ///
    /// Your token needs all scopes of the new version. Calls use the old version until the new one has compiled.
    pub struct UpdateRequest {
        /// The function's name.
        #[schemars(transform = NAME.on())]
        pub name: String,
        /// The new code, as in `Deploy`. Without it, a function from a repository is downloaded again.
        #[schemars(transform = SOURCE.on())]
        pub source: String,
        /// The id of a finished `Upload` to take the code from, instead of `source`.
        #[schemars(transform = WORD.on())]
        pub upload: String,
        /// The new runtime.
        #[schemars(transform = WORD.on())]
        pub runtime: String,
        /// The new entrypoint.
        #[schemars(transform = WORD.on())]
        pub entrypoint: String,
        /// The environment variables to change. An empty value removes the variable.
        #[schemars(transform = ENV.on())]
        pub env_vars: BTreeMap<String, String>,
        /// The new scopes, or `none`.
        #[schemars(transform = SCOPES.on())]
        pub scopes: Vec<String>,
        /// The new schedule. An empty text removes it.
        #[schemars(transform = TEXT.on())]
        pub schedule: Option<String>,
        /// The new topic. An empty text removes it.
        #[schemars(transform = TOPIC.on())]
        pub topic: Option<String>,
        /// Whether the function has no public URL. Without it, a function becomes private when it first gets
        /// a topic or a schedule.
        pub private: Option<bool>,
        /// The new time limit in seconds.
        #[schemars(transform = LONG_TIMEOUT.on())]
        pub timeout: i32,
        /// The new memory limit in MiB.
        #[schemars(transform = MEMORY.on())]
        pub memory: i32,
        /// Whether end users who are signed in may use `Call`.
        pub end_users: Option<bool>,
        /// Set by the server.
        #[serde(skip_serializing_if = "Context::is_empty")]
        #[schemars(skip)]
        pub context: Context,
        /// Whether the public URL responds without waiting for `waitUntil`.
        pub respond_early: Option<bool>,
        /// The new group of its trigger. An empty text means the default.
        #[schemars(transform = GROUP_KEY.on())]
        pub group: Option<String>,
        /// How many attempts an event gets. 0 means the default.
        #[schemars(transform = ATTEMPTS.on())]
        pub max_attempts: Option<i32>,
        /// The first back-off of an event in milliseconds. 0 means the default.
        #[schemars(transform = BACKOFF.on())]
        pub backoff_ms: Option<i32>,
        /// The longest back-off in milliseconds. 0 means the default.
        #[schemars(transform = BACKOFF.on())]
        pub max_backoff_ms: Option<i32>,
        /// The release that its writes carry, such as `shop/3`. `commons push` sets it. Without it, the release stays.
        #[schemars(transform = RELEASE.on())]
        pub release: String,
        /// The new rate limits. An empty list removes them.
        #[schemars(transform = LIMITS.on())]
        pub limit: Option<Vec<String>>,
        /// The name of the script in logged stack traces, such as `functions/server.ts`.
        #[schemars(transform = FILE.on())]
        pub file: String,
        /// How many events of its topic it handles at a time. 0 means the default.
        #[schemars(transform = CONCURRENCY.on())]
        pub concurrency: Option<i32>,
        /// If this is not 0, the update happens only if this version is in use.
        #[schemars(transform = VERSION.on())]
        pub if_version: i32,
    }

    /// The new version is stored.
    pub struct UpdateResponse {}
}
