//! How a guest runs: its language, environment, scopes and limits.

pub use crate::built_in::SECRET_SCOPE;

use crate::engine::{Language, Limits};
use crate::gateway::Context;
use crate::http::BODY_BYTES_MAX;
use crate::rates::{self, LIMITS};
use crate::reasons::BAD_ENV;
use crate::resources::gateway;
use sdk::screen::Release;
use sdk::{Cx, Result};
use std::collections::BTreeMap;
use std::time::Duration;
use wire::api_types;
use wire::error::reasons::BAD_FIELD;
use wire::limits::Bound;

/// An environment variable whose value starts with this stands for the secret with the key that follows.
pub const SECRET_PREFIX: &str = "secret:";

/// The default time limit.
#[doc(hidden)]
pub const USUAL_TIME: Duration = Duration::from_secs(30);
/// The greatest time limit of a function, an app or a step.
pub const TIME_MAX: Duration = Duration::from_secs(15 * 60);
const CPU_MAX: Duration = Duration::from_secs(10);
const MEMORY_MIB_DEFAULT: u32 = 128;
const LOG_BYTES_MAX: usize = 64 << 10;
const ENV_BYTES_MAX: usize = 32 << 10;

/// The length limit of a runtime's name, an entrypoint or a scope.
pub const WORD: Bound = Bound::bytes(0, 128);
const ENV_NAME: Bound = Bound::chars(0, 128);
const ENV_VALUE: Bound = Bound::bytes(0, 8 << 10);
/// The limits on the number and size of the environment variables.
pub const ENV: Bound = Bound::entries(0, 64).names(&ENV_NAME).each(&ENV_VALUE);
/// The limits on the number and length of the scopes.
pub const SCOPES: Bound = Bound::items(0, 64).each(&WORD);
/// The range of the wall time of an actor's turn in seconds.
pub const TIMEOUT: Bound = Bound::range(0, USUAL_TIME.as_secs() as i64);
/// The range of the wall time of a function, an app or a step in seconds.
pub const LONG_TIMEOUT: Bound = Bound::range(0, TIME_MAX.as_secs() as i64);
/// The range of the memory in MiB.
pub const MEMORY: Bound = Bound::range(0, 256);
/// The length limit of a release.
#[doc(hidden)]
pub const RELEASE: Bound = Bound::bytes(0, sdk::screen::RELEASE_BYTES_MAX);
/// The length limit of a script's name.
#[doc(hidden)]
pub const FILE: Bound = Bound::bytes(0, 1024);

api_types! {
    /// How one version of a guest runs.
    pub struct Settings {
        /// `js`, `ts`, `wasm` or an alias of one of them.
        #[schemars(transform = WORD.on())]
        pub runtime: String,
        /// The name of the handler.
        #[schemars(transform = WORD.on())]
        pub entrypoint: String,
        /// The environment variables, with references to secrets unresolved.
        #[schemars(transform = ENV.on())]
        pub env: BTreeMap<String, String>,
        /// What the guest may call.
        #[schemars(transform = SCOPES.on())]
        pub scopes: Vec<String>,
        /// The wall time of a call in seconds, or 0 for the default.
        #[schemars(transform = LONG_TIMEOUT.on())]
        pub timeout: u32,
        /// The memory of a call in MiB, or 0 for the default.
        #[schemars(transform = MEMORY.on())]
        pub memory: u32,
        /// Whether end users who are signed in may call the guest through the API.
        pub end_users: bool,
        /// Whether an HTTP client gets the response as soon as it is ready, while work passed to `waitUntil` continues.
        pub respond_early: bool,
        /// Holds a position at which stored settings can have a number. It means nothing.
        #[serde(skip)]
        pub reserved: i32,
        /// The release that its writes carry, if it has one.
        #[schemars(transform = RELEASE.on())]
        pub release: String,
        /// The rate limits.
        #[schemars(transform = LIMITS.on())]
        pub limit: Vec<String>,
        /// The name of the script in logged stack traces.
        #[schemars(transform = FILE.on())]
        pub file: String,
    }
}

/// Returns the language of a runtime, or `None` if it is not supported.
pub fn language(runtime: &str) -> Option<Language> {
    let is_node = |version: &str| version.bytes().all(|c| c.is_ascii_digit());
    match runtime {
        "js" | "javascript" => Some(Language::JavaScript),
        "ts" | "typescript" => Some(Language::TypeScript),
        "wasm" => Some(Language::Wasm),
        _ => runtime.strip_prefix("nodejs").is_some_and(is_node).then_some(Language::JavaScript),
    }
}

/// Returns the scopes for a new guest: those that were requested, none for `["none"]`, or by default the caller's. The
/// operator's scopes are never included. [`Settings::authorize`] must still check the result.
pub fn scopes_for(requested: &[String], caller: &Context) -> Vec<String> {
    match requested {
        [] if caller.scopes.iter().any(|scope| scope == "admin") => vec!["*".into()],
        [] => caller.scopes.iter().filter(|scope| *scope != "metrics").cloned().collect(),
        [only] if only == "none" => vec![],
        _ => requested.to_vec(),
    }
}

impl Settings {
    pub fn limits(&self) -> Limits {
        let or = |value: u32, default: u32| if value == 0 { default } else { value };
        let wall = if self.timeout == 0 { USUAL_TIME } else { Duration::from_secs(self.timeout.into()).min(TIME_MAX) };
        Limits {
            wall,
            cpu: CPU_MAX,
            memory_bytes: (or(self.memory, MEMORY_MIB_DEFAULT) as usize) << 20,
            body_bytes: BODY_BYTES_MAX,
            log_bytes: LOG_BYTES_MAX,
        }
    }

    /// Returns whether the time limit is above the default.
    #[doc(hidden)]
    pub fn is_slow(&self) -> bool {
        self.limits().wall > USUAL_TIME
    }

    /// Refuses rate limits that are not valid.
    #[doc(hidden)]
    pub fn check_rate_limits(&self) -> Result<()> {
        rates::check(&self.limit).map_err(|why| BAD_FIELD.refuse(format!("limit: {why}")))
    }

    /// Applies the field `release` of a deployment. An empty text leaves the release as it is.
    #[doc(hidden)]
    pub fn set_release(&mut self, release: &str) -> Result<()> {
        if !release.is_empty() {
            Release::parse(release)?;
            self.release = release.into();
        }
        Ok(())
    }

    /// Applies an update. An empty value removes a variable, and an empty list leaves the scopes as they are.
    pub fn update(&mut self, env: BTreeMap<String, String>, scopes: &[String], caller: &Context) {
        for (name, value) in env {
            let _ = if value.is_empty() { self.env.remove(&name) } else { self.env.insert(name, value) };
        }
        if !scopes.is_empty() {
            self.scopes = scopes_for(scopes, caller);
        }
    }

    /// Checks the names and the total size of the environment variables.
    pub fn check_env(&self) -> Result<()> {
        for (name, value) in &self.env {
            let is_name = name.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'_');
            if name.is_empty() || !is_name {
                return Err(BAD_ENV.because(format!("env_vars: the name {name:?} may hold only letters, digits and _")));
            }
            if value.contains('\0') {
                return Err(BAD_ENV.because(format!("env_vars: the value of {name} holds a NUL character")));
            }
        }
        if self.env.iter().map(|(name, value)| name.len() + value.len()).sum::<usize>() > ENV_BYTES_MAX {
            return Err(BAD_ENV.because(format!("env_vars: at most {ENV_BYTES_MAX} bytes in total")));
        }
        Ok(())
    }

    /// Refuses unless the caller can itself do all that a guest with these settings can, and has the scopes in `also`.
    /// Call this before any change to a guest, or a token could gain scopes by replacing its code.
    pub fn authorize(&self, cx: &Cx, caller: &Context, also: &[&str]) -> Result<()> {
        let reads_secrets = self.env.values().any(|value| value.starts_with(SECRET_PREFIX));
        let more = also.iter().copied().chain(reads_secrets.then_some(SECRET_SCOPE)).map(String::from);
        let wanted: Vec<String> = self.scopes.iter().cloned().chain(more).collect();
        if wanted.is_empty() { Ok(()) } else { gateway(cx)?.check_scopes(&caller.scopes, &wanted) }
    }
}
