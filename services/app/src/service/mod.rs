//! The definition of the `app` service: its rows, settings, endpoints, errors and examples.

mod build;
mod bundle;
pub mod caching;
mod deploy;
mod domain_directory;
mod domains;
mod earlier;
mod files;
mod ids;
mod lookup;
mod manifest;
mod queries;
pub mod rows;
mod rules;
mod serve;
mod versions;

use crate::api::*;
use guest::deployments::{BUILD_LOG, CONTENT, ID, LOG};
use guest::directory::REGIONS;
use guest::site::DOMAIN;
use guest::{limit, replies, visit};
use rows::{APP, FILES, VERSIONS};
use sdk::blob::WRONG_PLACE;
use sdk::screen::BAD_RELEASE;
use sdk::{Bytes, Service, Time};
use service_support_common::versions::OTHER_VERSION;
use service_support_source::repo;

/// Returns the `app` service.
pub fn service() -> Service {
    let service = examples(
        repo::declare(Service::new("app", "Host static sites and web apps"))
            .category("hosting")
            .audited(|req: DeleteRequest| Some(format!("app={}", req.name)))
            .display_name("Apps")
            .setting(&DOMAIN)
            .setting(&domains::PER_ACCOUNT)
            .setting(&service_support_network::dns::RESOLVERS)
            .table(&domain_directory::DOMAINS)
            .row(&domain_directory::REVISION)
            .row(&APP)
            .reconcile(APP.name(), versions::bind_again)
            .table(&VERSIONS)
            .blobs(&CONTENT)
            .table(&FILES)
            .table(&LOG)
            .table(&BUILD_LOG)
            .row(&ID)
            .owned(&ID, |entry| &mut entry.owner)
            .handler(deploy::run)
            .handler(deploy::update)
            .handler(queries::get)
            .handler(queries::status)
            .handler(queries::list)
            .command(versions::delete)
            .query(ids::resolve)
            .local(queries::regions)
            .handler(ids::reserve)
            .query(queries::logs)
            .command(versions::upload)
            .query(queries::versions)
            .handler(deploy::rollback)
            .handler(domains::add)
            .handler(domains::list)
            .handler(domains::remove)
            .command(domain_directory::attach)
            .command(domain_directory::detach)
            .query(domain_directory::attached)
            .query(domain_directory::read)
            .gather(queries::page())
            .query(queries::load)
            .query(queries::find)
            .query(lookup::load_file)
            .query(queries::read_content)
            .command(versions::store)
            .command(versions::write)
            .command(versions::finish)
            .command(versions::switch)
            .command(versions::sweep)
            .command(versions::append)
            .command(versions::set_id)
            .command(ids::claim)
            .command(ids::bind)
            .command(ids::hold)
            .query(ids::locate)
            .handler(serve::serve)
            .job(build::build)
            .refuses::<RunRequest>(&[
                MISSING_NAME,
                BAD_NAME,
                ALREADY_EXISTS,
                BAD_SOURCE,
                BAD_REGION,
                BAD_REPO,
                BAD_ENV,
                BAD_RELEASE,
            ])
            .refuses::<UpdateRequest>(&[
                MISSING_NAME,
                NOT_FOUND,
                BAD_SOURCE,
                BAD_REPO,
                BAD_ENV,
                BAD_RELEASE,
                BUSY,
                OTHER_VERSION,
            ])
            .refuses::<GetRequest>(&[MISSING_NAME, NOT_FOUND])
            .refuses::<StatusRequest>(&[MISSING_NAME, NOT_FOUND])
            .refuses::<DeleteRequest>(&[MISSING_NAME])
            .refuses::<ResolveRequest>(&[MISSING_NAME, NOT_FOUND])
            .refuses::<ReserveRequest>(&[MISSING_NAME, BAD_NAME, NAME_TAKEN])
            .refuses::<LogsRequest>(&[MISSING_NAME, BAD_LOGS_TYPE, NOT_FOUND])
            .refuses::<UploadRequest>(&[MISSING_NAME, BAD_NAME, BAD_SOURCE, WRONG_PLACE])
            .refuses::<AddDomainRequest>(&[
                MISSING_NAME,
                BAD_DOMAIN,
                NOT_FOUND,
                DOMAIN_NOT_VERIFIED,
                DOMAIN_TAKEN,
                TOO_MANY_DOMAINS,
            ])
            .refuses::<RemoveDomainRequest>(&[MISSING_NAME, BAD_DOMAIN])
            .refuses::<VersionsRequest>(&[MISSING_NAME, NOT_FOUND])
            .refuses::<RollbackRequest>(&[MISSING_NAME, NOT_FOUND, BUSY]),
    );
    let service = limit::declare::<serve::Apps>(service);
    visit::declare::<serve::Apps>(replies::declare::<serve::Apps>(service))
}

fn examples(service: Service) -> Service {
    let (name, repo) = (|| "blog".to_string(), || "github.com/example/blog".to_string());
    let backend = || "http://localhost:8080/apps/blog/".to_string();
    let app = App::default().id(name()).name(name()).repo(repo()).branch("main".into()).port(8080).backend(backend());
    let app = app.region(REGIONS[0].into()).url("http://blog.localhost:8080/".into());
    let running = app.clone().status("Running".into()).version(1);
    let log = ["version 1: deploying", "serving the files in /: 1", "version 1: in use"];
    let logs = log.map(|line| format!("1970-01-01T00:00:00Z info  {line}\n")).concat();
    let reservation = Reservation::default().name("shop".into()).owner("local".into());
    let reservation =
        reservation.token("12056e595d56b0f6eef090f0cd25a20949248c27".into()).expires(Time(365 * 86_400_000_000_000));
    // In the black-box tests this domain is the cluster's own host, so they see the example refused before any DNS
    // query is made.
    let domain = || "example.com".to_string();
    let added = Domain::default().domain(domain()).app(name()).url("http://example.com:8080/".into());
    let added = added.certificate("unmanaged".into());
    service
        .example("Reserve a name", ReserveRequest { name: "shop".into() }, ReserveResponse { reservation })
        .example(
            "Deploy a site from GitHub",
            RunRequest::default().name(name()).repo(repo()).branch("main".into()),
            RunResponse { service: app.status("Deploying".into()) },
        )
        .example(
            "Upload the first piece of an archive",
            UploadRequest { name: name(), upload: "build-7".into(), at: 0, content: Bytes(b"\x1f\x8b\x08\0".into()) },
            UploadResponse { bytes: 4 },
        )
        .example(
            "See whether it is running",
            StatusRequest { name: name() },
            StatusResponse { service: running.clone() },
        )
        .example("Show an app", GetRequest { name: name() }, GetResponse { service: running.clone() })
        .example("List your apps", ListRequest::default(), ListResponse::default().services(vec![running]))
        .example("Read the build log", LogsRequest { name: name(), logs_type: "build".into() }, LogsResponse { logs })
        .example(
            "List the versions",
            VersionsRequest { name: name() },
            VersionsResponse { versions: vec![Version { version: 1, created: Time(0), bytes: 15, current: true }] },
        )
        .example(
            "Add a domain whose TXT record names your account",
            AddDomainRequest { name: name(), domain: domain() },
            AddDomainResponse { domain: domain(), url: added.url.clone() },
        )
        .example("List an app's domains", DomainsRequest { name: name() }, DomainsResponse { domains: vec![added] })
        .example("Remove a domain", RemoveDomainRequest { name: name(), domain: domain() }, RemoveDomainResponse {})
        .example("Use version 1", RollbackRequest::default().name(name()).version(1), RollbackResponse { version: 1 })
        .example("Deploy the newest commit", UpdateRequest::default().name(name()), UpdateResponse {})
        .example("Find an app's backend", ResolveRequest { id: name() }, ResolveResponse { url: backend() })
        .example("List the regions", RegionsRequest {}, RegionsResponse { regions: REGIONS.map(String::from).into() })
        .example("Delete an app", DeleteRequest { name: name() }, DeleteResponse {})
}
