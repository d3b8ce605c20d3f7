//! The definition of the `function` service: its rows, endpoints, errors and examples.

mod deploy;
mod end_users;
pub mod endpoints;
mod ids;
mod invoke;
mod queries;
mod repo;
pub mod rows;
pub mod subscription;
mod triggers;
mod versions;

use crate::api::*;
use guest::deployments::{BUILD_LOG, CONTENT, ID, LOG};
use guest::directory::REGIONS;
use guest::site::{BAD_ARCHIVE, BAD_REPO, DOWNLOAD_FAILED};
use guest::{limit, replies, visit};
use rows::{FUNCTION, VERSIONS};
use sdk::blob::WRONG_PLACE;
use sdk::end_user::Audience;
use sdk::screen::BAD_RELEASE;
use sdk::{Bytes, JsonObject, Reason, Service, Time};
use service_support_common::versions::OTHER_VERSION;

/// The errors of `Update`. `Deploy` has all but the first.
const CHANGE_ERRORS: &[Reason] = &[
    OTHER_VERSION,
    MISSING_NAME,
    BAD_NAME,
    NOT_FOUND,
    ALREADY_EXISTS,
    BAD_SOURCE,
    BAD_REGION,
    BAD_RUNTIME,
    BAD_ENV,
    BAD_RELEASE,
    BAD_SCHEDULE,
    BAD_TRIGGER,
    BAD_REPO,
    DOWNLOAD_FAILED,
    BAD_ARCHIVE,
    BAD_CODE,
    TOO_DEEP,
    BUSY,
];
const CALL_ERRORS: &[Reason] = &[
    MISSING_NAME,
    NOT_FOUND,
    NOT_DEPLOYED,
    TOO_DEEP,
    BAD_ENV,
    BAD_CODE,
    FAILED,
    limit::LIMIT_REACHED,
    LIMIT_EXCEEDED,
    TIME_LIMIT,
    TOO_BUSY,
    COMPILING,
];

/// Returns the `function` service.
pub fn service() -> Service {
    let service = examples(
        service_support_source::repo::declare(Service::new(
            "function",
            "Run JavaScript, TypeScript and WebAssembly functions",
        ))
        .category("hosting")
        .audited(|req: DeleteRequest| Some(format!("function={}", req.name)))
        .display_name("Functions")
        .row(&FUNCTION)
        .reconcile(FUNCTION.name(), versions::register_again)
        .surveyed(FUNCTION.name(), subscription::backlog)
        .table(&VERSIONS)
        .blobs(&CONTENT)
        .table(&LOG)
        .table(&BUILD_LOG)
        .row(&ID)
        .owned(&ID, |entry| &mut entry.owner)
        .handler(deploy::deploy)
        .handler(deploy::update)
        .handler(invoke::call)
        .query(queries::describe)
        .gather(queries::list())
        .command(versions::delete)
        .query(ids::proxy)
        .local(queries::regions)
        .local(queries::runtimes)
        .handler(ids::reserve)
        .query(queries::logs)
        .stream(queries::tail)
        .command(versions::upload)
        .query(queries::versions)
        .handler(deploy::rollback)
        .handler(subscription::read_backlog)
        .query(queries::load)
        .query(queries::read_code)
        .query(queries::read_log)
        .command(versions::store)
        .command(versions::finish)
        .command(versions::switch)
        .command(versions::sweep)
        .command(versions::append)
        .command(triggers::tick)
        .command(subscription::renew_on_timer)
        .handler(triggers::receive)
        .command(triggers::warn)
        .command(versions::set_id)
        .query(subscription::read_position)
        .command(ids::claim)
        .command(ids::bind)
        .command(ids::hold)
        .query(ids::resolve)
        .handler(invoke::serve)
        .job(deploy::build)
        .job(triggers::fire)
        .user_handler(Audience::SignedIn, end_users::call)
        .refuses::<DeployRequest>(&CHANGE_ERRORS[1..])
        .refuses::<UpdateRequest>(CHANGE_ERRORS)
        .refuses::<CallRequest>(CALL_ERRORS)
        .refuses::<DescribeRequest>(&[MISSING_NAME, NOT_FOUND])
        .refuses::<DeleteRequest>(&[MISSING_NAME])
        .refuses::<ProxyRequest>(&[MISSING_NAME, NOT_FOUND])
        .refuses::<ReserveRequest>(&[MISSING_NAME, BAD_NAME, NAME_TAKEN])
        .refuses::<LogsRequest>(&[MISSING_NAME, BAD_LOGS_TYPE, NOT_FOUND])
        .refuses::<TailRequest>(&[MISSING_NAME, NOT_FOUND])
        .refuses::<UploadRequest>(&[MISSING_NAME, BAD_NAME, BAD_SOURCE, WRONG_PLACE])
        .refuses::<BacklogRequest>(&[MISSING_NAME, NOT_FOUND])
        .refuses::<VersionsRequest>(&[MISSING_NAME, NOT_FOUND])
        .refuses::<RollbackRequest>(&[MISSING_NAME, NOT_FOUND, BUSY, NOT_DEPLOYED]),
    );
    let service = limit::declare::<invoke::Functions>(service);
    visit::declare::<invoke::Functions>(replies::declare::<invoke::Functions>(service))
}

fn examples(service: Service) -> Service {
    let (name, url) = (|| "hello".to_string(), || "http://localhost:8080/fn/hello".to_string());
    let source = "exports.hello = (req) => { console.log('called'); return { message: `Hello ${req.body.name}` } }";
    let object = |field: &str, value: &str| JsonObject(serde_json::Map::from_iter([(field.into(), value.into())]));
    let listed = Func::default().id(name()).name(name()).entrypoint(name()).runtime("js".into()).url(url());
    let listed = listed.region("europe-west1".into()).status("Deployed".into()).version(1).timeout(30).memory(128);
    let function = listed.clone().source(source.into());
    let version = |version, current| Version { version, created: Time(0), bytes: source.len() as i64, current };
    let words = |words: &[&str]| words.iter().map(|word| word.to_string()).collect();
    let reservation = Reservation::default().name("shop".into()).owner("local".into());
    let reservation =
        reservation.token("065dc0182c2cf5cf47c5ce6043d7e2b6a19cbc30".into()).expires(Time(365 * 86_400_000_000_000));
    service
        .example(
            "Deploy a script that may call no other service",
            DeployRequest::default().name(name()).runtime("js".into()).source(source.into()).scopes(words(&["none"])),
            DeployResponse { function: function.clone() },
        )
        .example(
            "Call it",
            CallRequest::default().name(name()).request(object("name", "Ann")),
            CallResponse::default().response(object("message", "Hello Ann")),
        )
        .example("Show a function", DescribeRequest { name: name() }, DescribeResponse { function })
        .example("List your functions", ListRequest::default(), ListResponse::default().functions(vec![listed]))
        .example(
            "Read the log",
            LogsRequest::default().name(name()),
            LogsResponse { logs: "1970-01-01T00:00:00Z info  called\n".into() },
        )
        .stream_example(
            "Follow the log",
            TailRequest::default().name(name()),
            vec![LogLine::default().number(1).level("info".into()).text("called".into())],
        )
        .example(
            "Set an environment variable and add a schedule",
            UpdateRequest::default()
                .name(name())
                .env_vars([("LANGUAGE".into(), "en".into())].into())
                .schedule(Some("0 9 * * *".into())),
            UpdateResponse {},
        )
        .example(
            "List the versions",
            VersionsRequest { name: name() },
            VersionsResponse { versions: vec![version(2, true), version(1, false)] },
        )
        .example("Check that no events wait for it", BacklogRequest { name: name() }, BacklogResponse::default())
        .example("Go back one version", RollbackRequest::default().name(name()), RollbackResponse { version: 1 })
        .example(
            "Upload the first piece of a module",
            UploadRequest { name: name(), upload: "build-7".into(), at: 0, content: Bytes(b"\0asm\x01\0\0\0".into()) },
            UploadResponse { bytes: 8 },
        )
        .example("Find a function's URL", ProxyRequest { id: name() }, ProxyResponse { url: url() })
        .example("Reserve a name", ReserveRequest { name: "shop".into() }, ReserveResponse { reservation })
        .example("List the regions", RegionsRequest {}, RegionsResponse { regions: words(&REGIONS) })
        .example(
            "List the runtimes",
            RuntimesRequest {},
            RuntimesResponse { runtimes: words(&["js", "ts", "wasm", "nodejs16"]) },
        )
        .example("Delete a function", DeleteRequest { name: name() }, DeleteResponse {})
}
