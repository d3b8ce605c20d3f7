//! The definition of the `package` service: its rows, endpoints, errors and examples.

mod call;
mod compatibility;
mod contract;
mod erase;
mod install;
mod interface;
mod nulls;
mod queries;
mod rows;
mod trimming;
mod undeclared;
mod versions;
mod workers;

use crate::api::*;
use sdk::Service;

/// Returns the `package` service.
pub fn service() -> Service {
    let service = Service::new("package", "Install services that others have written")
        .category("hosting")
        .display_name("Packages")
        .audited(|req: PrepareRequest| {
            (!req.dry_run).then(|| format!("name={} grants={}", req.name, req.grants.join(",")))
        })
        .audited(|req: ActivateRequest| Some(format!("name={}", req.name)))
        .audited(|req: RemoveRequest| Some(format!("name={}", req.name)))
        .audited(|req: EraseRequest| Some(format!("name={}", req.name)))
        .table(&rows::INSTALLATIONS)
        .table(&rows::INTERFACES)
        .row(&rows::REVISION)
        .handler(install::prepare)
        .handler(install::activate)
        .query(queries::read)
        .query(queries::list)
        .handler(queries::describe)
        .command(install::remove)
        .command(erase::erase)
        .stream(workers::endpoints::serve)
        .handler(workers::endpoints::reply)
        .handler(workers::endpoints::list)
        .handler(workers::survey::count_unserved)
        .command(install::store)
        .command(install::switch)
        .query(queries::snapshot)
        .command(erase::begin_sweep)
        .job(erase::sweep)
        .command(erase::forget)
        .handler(call::call)
        .handler(call::call_read_only)
        .stream(|cx, req: CallStreamRequest, sink| call::stream(cx, req.call, sink))
        .stream(|cx, req: CallStreamReadOnlyRequest, sink| call::stream(cx, req.call, sink))
        .surveyed("installations", workers::survey::examine)
        .refuses::<ServeRequest>(&[BAD_NAME, NOT_FOUND])
        .refuses::<ReplyRequest>(&[BAD_TICKET, BAD_REPLY, NOT_FOUND, WORKER_LOST])
        .refuses::<WorkersRequest>(&[BAD_NAME, NOT_FOUND])
        .refuses::<PrepareRequest>(&[BAD_NAME, BAD_GRANT, BAD_INTERFACE, TOO_MANY, NAME_TAKEN, BREAKING_CHANGE])
        .refuses::<ActivateRequest>(&[BAD_INTERFACE, NOT_FOUND, TOO_MANY, BREAKING_CHANGE])
        .refuses::<ReadRequest>(&[NOT_FOUND])
        .refuses::<RemoveRequest>(&[NOT_FOUND])
        .refuses::<EraseRequest>(&[NOT_FOUND]);
    examples(service)
}

fn examples(service: Service) -> Service {
    let (name, id) = (|| "meeting-rooms".to_string(), || "ce67cf652df565e7".to_string());
    let grants = || vec!["fetch:example.com".to_string()];
    let ticket = || "meeting-rooms.1.53f955076a9af49b.0".to_string();
    let book = Declaration::default().end_users(true).errors([("taken".into(), 409)].into());
    let interface =
        || Interface::default().summary("Books rooms".into()).endpoints([("Book".into(), book.clone())].into());
    let installation =
        |status: &str| Installation::default().name(name()).id(id()).status(status.into()).grants(grants());
    service
        .example(
            "Show what you may call, before anything is installed",
            DescribeRequest::default(),
            DescribeResponse::default(),
        )
        .example(
            "Begin an installation",
            PrepareRequest::default().name(name()).grants(grants()).interface(interface()),
            PrepareResponse::default().installation(installation(INSTALLING)),
        )
        .example(
            "Open it to calls",
            ActivateRequest::default().name(name()).interface(interface()),
            ActivateResponse {},
        )
        .example(
            "Show it",
            ReadRequest { name: name() },
            ReadResponse { installation: installation(ACTIVE), interface: interface() },
        )
        .example("List your installations", ListRequest {}, ListResponse { installations: vec![installation(ACTIVE)] })
        .stream_example(
            "Register a worker",
            ServeRequest::default().name(name()).endpoints(vec!["Book".into()]).concurrency(8),
            vec![ServeResponse::default().ticket(ticket())],
        )
        .example(
            "Drain a worker whose stream has already ended",
            ReplyRequest::default().ticket(ticket()).drain(true),
            ReplyResponse { accepted: false },
        )
        .example("List the connected workers", WorkersRequest { name: name() }, WorkersResponse::default())
        .example("Stop one, and keep its data", RemoveRequest { name: name() }, RemoveResponse {})
        .example("Delete its data", EraseRequest { name: name() }, EraseResponse { id: id() })
}
