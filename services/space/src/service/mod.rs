//! The definition of the `space` service: its rows, endpoints, errors and examples.

mod commands;
mod end_users;
mod handlers;
mod links;
mod list;
mod queries;
mod record_files;
mod rows;

use crate::api::*;
use rows::{CONTENT, DECLARED, OBJECT, PENDING, RETIRED};
use sdk::end_user::Audience::Anybody;
use sdk::{Bytes, Listing, Service};
use service_support_rules::RULES;

/// Returns the definition of the `space` service.
pub fn service() -> Service {
    let service = Service::new("space", "Object storage for files of any kind, private or public")
        .category("storage")
        .audited(|req: DeleteManyRequest| Some(format!("objects={} first={}", req.names.len(), req.names.first()?)))
        .hints(HINTS)
        .row(&OBJECT)
        .table(&PENDING)
        .table(&RETIRED)
        .table(&DECLARED)
        .row(&RULES)
        .blobs(&CONTENT)
        .handler(handlers::create)
        .handler(handlers::update)
        .command(commands::delete)
        .handler(list::list)
        .query(queries::head)
        .handler(handlers::read)
        .query(queries::download)
        .command(commands::upload)
        .handler(handlers::copy)
        .handler(handlers::rename)
        .handler(handlers::delete_many)
        .command(end_users::set_rules)
        .query(end_users::read_rules)
        .command(commands::begin)
        .command(commands::part)
        .command(commands::receive)
        .handler(links::serve)
        .command(queries::pin)
        .command(commands::discard)
        .query(queries::piece)
        .gather(Listing::of(&OBJECT, queries::list_entry).prefix(|req| &req.prefix))
        .user_handler(Anybody, end_users::create)
        .user_handler(Anybody, end_users::update)
        .user_handler(Anybody, end_users::delete)
        .user_handler(Anybody, end_users::list)
        .user_handler(Anybody, end_users::head)
        .user_handler(Anybody, end_users::read)
        .user_handler(Anybody, end_users::download)
        .user_handler(Anybody, end_users::upload)
        .user_handler(Anybody, end_users::copy)
        .user_handler(Anybody, end_users::rename)
        .user_handler(Anybody, end_users::delete_many)
        .route(&links::SPACE, links::public)
        .route(&links::DOWNLOAD, links::download)
        .route(&links::UPLOAD, links::upload)
        .refuses::<CreateRequest>(&[MISSING_NAME, BAD_NAME, BAD_VISIBILITY, TOO_LARGE, ALREADY_EXISTS, UPLOAD_ENDED])
        .refuses::<UpdateRequest>(&[MISSING_NAME, BAD_NAME, BAD_VISIBILITY, TOO_LARGE, CHANGED, UPLOAD_ENDED])
        .refuses::<DeleteRequest>(&[MISSING_NAME, BAD_NAME, CHANGED])
        .refuses::<HeadRequest>(&[MISSING_NAME, BAD_NAME, NOT_FOUND])
        .refuses::<ReadRequest>(&[MISSING_NAME, BAD_NAME, NOT_FOUND, TOO_LARGE_TO_READ])
        .refuses::<DownloadRequest>(&[MISSING_NAME, BAD_NAME, NOT_FOUND])
        .refuses::<UploadRequest>(&[MISSING_NAME, BAD_NAME, BAD_VISIBILITY, ALREADY_EXISTS])
        .refuses::<CopyRequest>(&[MISSING_NAME, BAD_NAME, NOT_FOUND, BAD_VISIBILITY, ALREADY_EXISTS, UPLOAD_ENDED])
        .refuses::<MoveRequest>(&[MISSING_NAME, BAD_NAME, NOT_FOUND, BAD_VISIBILITY, ALREADY_EXISTS, UPLOAD_ENDED])
        .refuses::<DeleteManyRequest>(&[MISSING_NAME, BAD_NAME])
        .refuses::<SetRulesRequest>(&[BAD_RULE]);
    examples(record_files::register(service))
}

fn examples(service: Service) -> Service {
    let (name, hello) = (|| "docs/hello.txt".to_string(), || Bytes(b"Hello".to_vec()));
    let etag = || "865fe663f397a5d7997a4d0ccba68dc1".to_string();
    let private = |etag: &str| CreateResponse { url: String::new(), etag: etag.into() };
    let head = HeadObject {
        name: name(),
        visibility: "private".into(),
        size: 5,
        content_type: "text/plain".into(),
        etag: etag(),
        ..Default::default()
    };
    let HeadObject { visibility, size, content_type, .. } = head.clone();
    let whole =
        SpaceObject { name: name(), visibility, size, content_type, etag: etag(), data: hello(), ..Default::default() };
    let rules = || vec![Rule::default().prefix("private/$user/".into()).read("owner".into()).write("owner".into())];
    service
        .example(
            "Store a public object",
            CreateRequest { name: name(), object: hello(), visibility: "public".into(), ..Default::default() },
            CreateResponse {
                url: "http://localhost:8080/space/Jvyqh8BY9ZXJJOCBAt3UfARgKwzR/docs/hello.txt".into(),
                etag: "e765f52d65cf67cec7b4f10ab4df8915".into(),
            },
        )
        .example(
            "Replace an object with a private one",
            UpdateRequest { name: name(), object: hello(), ..Default::default() },
            UpdateResponse { url: String::new(), etag: etag() },
        )
        .example("Describe an object", HeadRequest { name: name() }, HeadResponse { object: head })
        .example("Read an object", ReadRequest { name: name() }, ReadResponse { object: whole })
        .example(
            "List the top folders",
            ListRequest { delimiter: "/".into(), ..Default::default() },
            ListResponse { folders: vec!["docs/".into()], ..Default::default() },
        )
        .example(
            "Share an object for five minutes",
            DownloadRequest { name: name(), expires_in: 0 },
            DownloadResponse { url: DOWNLOAD_LINK.into() },
        )
        .example(
            "Get a link for uploading a film",
            UploadRequest { name: "film.mp4".into(), ..Default::default() },
            UploadResponse { url: UPLOAD_LINK.into() },
        )
        .example(
            "Copy an object",
            CopyRequest { name: name(), to: "a.txt".into(), ..Default::default() },
            private("a0173314368ab52f8db863ad27624d77"),
        )
        .example(
            "Rename the copy",
            MoveRequest { name: "a.txt".into(), to: "b.txt".into(), ..Default::default() },
            private("3c2adadb7396ff5c41f19f882797da37"),
        )
        .example("Delete an object", DeleteRequest { name: name(), ..Default::default() }, DeleteResponse {})
        .example(
            "Delete several objects",
            DeleteManyRequest { names: vec!["b.txt".into(), "film.mp4".into()] },
            DeleteResponse {},
        )
        .example("Give each end user a private folder", SetRulesRequest::default().rules(rules()), SetRulesResponse {})
        .example("Show the rules", ReadRulesRequest {}, ReadRulesResponse::default().rules(rules()))
}

const DOWNLOAD_LINK: &str = "http://localhost:8080/download/dV79W6uS_eB-J1v6RBzqjFR-g406/865fe663f397a5d7997a4d0ccba68dc1/\
    docs/hello.txt?expires=300&signature=IvxYHD8lZit5-X6tPSIEYQRf2reshNx473AHieivBOs";
const UPLOAD_LINK: &str = "http://localhost:8080/upload/xsIesaVsA1BKK1leXEhL7P0ArbDF/c977f358a5d44ebd0d9ad2d4c93164c3/\
    film.mp4?expires=300&signature=H6h_eR46qrV6mJPmExROmW1u2C5eyAzWIMegz59dkLs";
