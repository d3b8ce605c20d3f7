//! Loads a project into a simulated cluster once, and runs each seed of a test in a copy of it.

use super::chance::{CALM_SEED, Chance, Points};
use super::client::Client;
use super::executor::{Role, Stall, lock};
use super::findings::Violation;
use super::session::{self, Script};
use super::survey::survey_at_end;
use super::world::{Program, Snapshot, World};
use guest::engine;
use node_command::failure::Failure;
use node_push::Reporter;
use node_push::commands::simulated::{Setup, TestedProject};
use node_server::ingress::Catalogue;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// The wall-clock limit of one call while the project is being loaded. The call may have to compile WebAssembly.
const LOADING_TIME: Duration = Duration::from_secs(900);
/// For how much virtual time the work that is in flight at the end of a test goes on, so that its failures are seen.
const AFTERMATH: Duration = Duration::from_secs(1);
const WARNINGS_MAX: usize = 20;

#[derive(Clone, Copy)]
pub enum Seeds {
    /// The seeds from 1 to this one.
    UpTo(u64),
    /// This seed, whose whole timeline is wanted.
    Only(u64),
}

/// What a test file exports.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Exports {
    pub tests: Vec<String>,
    pub setup: Setup,
}

/// The result of one test.
#[derive(Default, Serialize)]
pub struct Verdict {
    /// How many seeds ran, and how many faults and assertions they had in all.
    pub seeds: u64,
    pub faults: u64,
    pub assertions: u64,
    /// Why the test failed, and the seed with which it did.
    pub failure: Option<String>,
    pub seed: Option<u64>,
    /// Whether the failure comes from the findings, so that its trace is not one of the test file.
    #[serde(skip)]
    pub is_finding: bool,
    /// The timeline of the seed that failed, or of the only seed.
    pub timeline: Vec<String>,
    /// The failed runs and dead letters that the test did not expect, and the values that storing changed.
    pub warnings: Vec<Warning>,
}

#[derive(Serialize)]
pub struct Warning {
    /// The first seed that showed it.
    pub seed: u64,
    pub text: String,
}

pub struct Runner {
    program: Arc<Program>,
    project: TestedProject,
    /// The real time that one seed may take.
    timeout: Duration,
    is_strict: bool,
    /// The loaded project for each setup.
    loaded: BTreeMap<Setup, Snapshot>,
}

impl Runner {
    pub fn new(
        project: TestedProject,
        engine: engine::SharedEngine,
        timeout: Duration,
        is_strict: bool,
    ) -> Result<Runner, Failure> {
        let services = node_command::linked::services_with_mail(node_command::linked::Mail::Outbox);
        let catalogue = Catalogue::new(&services);
        let services = services.into_iter().chain([node_server::accounts::service()]);
        let services = services.map(|service| (service.name(), Arc::new(service))).collect();
        let runtime = node_push::runtime()?;
        let program = Arc::new(Program { services, catalogue, engine, runtime });
        Ok(Runner { program, project, timeout, is_strict, loaded: BTreeMap::new() })
    }

    fn start(&self, snapshot: Snapshot, chance: Chance) -> Client {
        let world = World::start(&self.program, snapshot, chance).with_guests();
        Client { world, publishable: self.project.publishable().into() }
    }

    /// Runs the harness in a simulated cluster, which is then stopped. The inner error means that the test itself
    /// failed.
    fn run(
        &self,
        client: &Client,
        script: &Arc<Script>,
        input: Value,
        time: Duration,
    ) -> Result<Result<Value, String>, Failure> {
        let ran = client.world.executor.run(time, session::run(client.clone(), script.clone(), input, self.timeout));
        if ran.is_ok() {
            client.world.chance().calm_down();
            let (executor, warnings) = (client.world.executor.clone(), survey_at_end(client.clone()));
            let _ = client.world.executor.run(time, async move {
                executor.timeout(AFTERMATH, executor.idle()).await;
                executor.spawn(Role::Observer, "", warnings).await
            });
        }
        client.world.stop();
        check_engine(&client.world)?;
        let cause = lock(&client.world.findings).suspected_loop().unwrap_or_default();
        let too_long =
            || format!("the test did not finish within {:?} of real time; --timeout allows more{cause}", self.timeout);
        let hangs = || "the test hangs: it waits for something that can never happen".to_string();
        Ok(match ran {
            Err(Stall::Deadlock) => Err(hangs()),
            Ok(Ok(result)) if result["hangs"] == true => Err(hangs()),
            Ok(Ok(result)) => result["failure"].as_str().map(String::from).map_or(Ok(result), Err),
            Ok(Err(engine::Failure::Time(_))) | Err(Stall::Timeout) => Err(too_long()),
            Ok(Err(engine::Failure::Threw(why))) => Err(why),
            Ok(Err(failure)) => Err(failure.to_string()),
        })
    }

    /// Runs the top level of a test file, and returns its exports. The inner error means that the file itself failed.
    pub fn exports(&self, script: &Arc<Script>) -> Result<Result<Exports, String>, Failure> {
        let client = self.start(Snapshot::default(), Chance::for_loading());
        // Allow extra time, because the first script that runs on a machine waits for the engine to be compiled.
        let time = if self.loaded.is_empty() { self.timeout + Duration::from_secs(60) } else { self.timeout };
        let result =
            self.run(&client, script, json!({ "test": null, "is_package": self.project.is_package() }), time)?;
        Ok(result.and_then(|result| serde_json::from_value(result).map_err(|why| why.to_string())))
    }

    /// Pushes the project to an empty cluster.
    pub fn load(&mut self, setup: &Setup, reporter: &dyn Reporter) -> Result<Snapshot, Failure> {
        if let Some(snapshot) = self.loaded.get(setup) {
            return Ok(snapshot.clone());
        }
        let client = self.start(Snapshot::default(), Chance::for_loading());
        let world = client.world.clone();
        let call = move |endpoint: String, request: Value| {
            let asking = client.clone();
            let settled = client.world.executor.run(LOADING_TIME, async move {
                let reply = asking.ask(&endpoint, request).await;
                asking.world.settle().await;
                reply
            });
            settled.unwrap_or_else(|_| Err(wire::error::reasons::DEADLINE.refuse("the call did not end")))
        };
        let pushed = self.project.push(&self.program.runtime, setup, Box::new(call), reporter);
        let snapshot = world.snapshot();
        world.stop();
        check_engine(&world)?;
        pushed?;
        Ok(self.loaded.entry(setup.clone()).or_insert(snapshot).clone())
    }

    /// Runs a test until a seed fails.
    pub fn test(
        &self,
        snapshot: &Snapshot,
        script: &Arc<Script>,
        name: &str,
        seeds: Seeds,
    ) -> Result<Verdict, Failure> {
        let endpoints = self.program.services.values().flat_map(|service| service.endpoints());
        let streams = endpoints.filter(|endpoint| endpoint.kind == wire::Kind::Stream && !endpoint.internal);
        let streams: Vec<_> = streams.map(|endpoint| format!("{}.{}", endpoint.service, endpoint.name)).collect();
        let run = |seed, calm: &Points| {
            let client = self.start(snapshot.clone(), Chance::new(seed, calm));
            client.world.chance().is_strict = self.is_strict;
            let streams = [streams.clone(), client.world.declared_streams()].concat();
            let input = json!({ "test": name, "seed": seed, "strict": self.is_strict, "streams": streams });
            self.run(&client, script, input, self.timeout).map(|result| (client.world, result))
        };
        let (mut verdict, mut calm, mut causes) = (Verdict::default(), Points::new(), BTreeSet::new());
        let (seeds, is_single) = match seeds {
            Seeds::UpTo(last) => (CALM_SEED..=last, false),
            Seeds::Only(seed) => (seed..=seed, true),
        };
        if *seeds.start() != CALM_SEED {
            let (world, _) = run(CALM_SEED, &calm)?;
            calm = world.chance().points.clone();
        }
        for seed in seeds {
            let (world, result) = run(seed, &calm)?;
            if seed == CALM_SEED {
                calm = world.chance().points.clone();
            }
            let (findings, is_finding) = (lock(&world.findings), result.is_ok());
            let violation = findings.check(self.is_strict).err().filter(|_| is_finding);
            let result = violation.as_ref().map_or(result, |violation| Err(violation.to_string()));
            for found in findings.unexpected() {
                let is_shown = matches!(&violation, Some(Violation::Unexpected(shown)) if shown.cause == found.cause);
                if causes.len() < WARNINGS_MAX && causes.insert(found.cause) && !is_shown {
                    verdict.warnings.push(Warning { seed, text: found.text });
                }
            }
            verdict.seeds += 1;
            verdict.faults += u64::from(world.chance().faults);
            if is_single || result.is_err() {
                verdict.timeline = lock(&world.timeline).lines(!is_single);
            }
            match result {
                Ok(result) => verdict.assertions += result["assertions"].as_u64().unwrap_or_default(),
                Err(why) => return Ok(Verdict { failure: Some(why), seed: Some(seed), is_finding, ..verdict }),
            }
        }
        verdict.failure = (verdict.assertions == 0).then(|| "the test asserts nothing, so it cannot fail".into());
        Ok(verdict)
    }
}

fn check_engine(world: &World) -> Result<(), Failure> {
    world.broken.get().map_or(Ok(()), |why| Err(Failure::Usage(format!("the engine that runs scripts failed: {why}"))))
}
