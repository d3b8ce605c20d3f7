//! The definition of the `image` service: its rows, endpoints, errors and examples.

mod commands;
mod detect;
pub mod edit;
mod end_users;
mod handlers;
mod public;
mod record_files;
mod variants;

use crate::api::*;
use public::{IMAGES, SIGNED};
use sdk::end_user::Audience::Anybody;
use sdk::{Listing, Reason, Service, Time};
use service_support_rules::RULES;

pub const DOT: &str = "data:image/gif;base64,R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=";
const UPLOAD_ERRORS: &[Reason] = &[BAD_NAME, MISSING_SOURCE, BAD_DATA_URL, FETCH_FAILED, TOO_LARGE, UNRECOGNISED];
const EDIT_ERRORS: &[Reason] =
    &[BAD_NAME, BAD_FORMAT, BAD_EDIT, MISSING_SOURCE, BAD_DATA_URL, FETCH_FAILED, TOO_LARGE, UNRECOGNISED];

/// Returns the definition of the `image` service.
pub fn service() -> Service {
    let (name, url) =
        (|| "dot.gif".to_string(), |name| format!("http://localhost:8080/images/HoY-G9Jv8TZLAU8qjkFHa6234hMe/{name}"));
    let details = Details { content_type: "image/gif".into(), width: 1, height: 1, ..Default::default() };
    let kept = Image { name: name(), url: url("dot.gif?v=0"), size: 35, created: Time(0), details };
    let signed = "http://localhost:8080/private-images/GGpayLvhl1es7BfOLfmMIVNh6hPO/dot.gif\
                  ?expires=60&signature=fkfA9p_QQ3jVXpoYj9V7CZVYRAbsu6ExD57VyIUCHyg";
    let rules = || vec![Rule::default().prefix("private/$user/".into()).read("owner".into()).write("owner".into())];
    Service::new("image", "Upload, resize, crop and convert pictures")
        .category("media")
        .hints(HINTS)
        .row(&commands::KEPT)
        .row(&commands::BLOB)
        .row(&RULES)
        .blobs(&commands::CONTENT)
        .handler(handlers::upload)
        .handler(handlers::resize)
        .handler(handlers::convert)
        .command(commands::delete)
        .handler(handlers::detect)
        .handler(public::list)
        .handler(public::link)
        .command(end_users::set_rules)
        .query(end_users::read_rules)
        .handler(public::serve)
        .handler(public::serve_signed)
        .handler(public::serve_link)
        .command(commands::draw)
        .command(commands::put)
        .query(commands::piece)
        .gather(Listing::of(&commands::KEPT, commands::list_entry).prefix(|req| &req.prefix))
        .command(commands::sweep)
        .handler(record_files::strip)
        .handler(record_files::serve_variant)
        .user_handler(Anybody, end_users::upload)
        .user_handler(Anybody, end_users::resize)
        .user_handler(Anybody, end_users::convert)
        .user_handler(Anybody, end_users::delete)
        .user_handler(Anybody, end_users::list)
        .user_handler(Anybody, end_users::link)
        .route(&IMAGES, public::request)
        .route(&SIGNED, |visit| Ok(ServeLinkRequest { visit: public::request(visit)? }))
        .refuses::<UploadRequest>(UPLOAD_ERRORS)
        .refuses::<ResizeRequest>(EDIT_ERRORS)
        .refuses::<ConvertRequest>(EDIT_ERRORS)
        .refuses::<DeleteRequest>(&[MISSING_URL, FOREIGN_URL])
        .refuses::<DetectRequest>(&[MISSING_SOURCE, BAD_DATA_URL, FETCH_FAILED, TOO_LARGE, UNRECOGNISED])
        .refuses::<LinkRequest>(&[NOT_FOUND])
        .refuses::<SetRulesRequest>(&[BAD_RULE])
        .example(
            "Store a picture",
            UploadRequest { base64: DOT.into(), name: name(), ..Default::default() },
            UploadResponse { url: url("dot.gif?v=0") },
        )
        .example(
            "List the stored pictures",
            ListRequest::default(),
            ListResponse { images: vec![kept.clone()], cursor: String::new() },
        )
        .example(
            "List the pictures whose names start with a prefix",
            ListRequest::default().prefix("dot".into()),
            ListResponse { images: vec![kept], cursor: String::new() },
        )
        .example(
            "Get a link that is valid for a minute",
            LinkRequest { name: name(), ttl: 60 },
            LinkResponse { url: signed.into() },
        )
        .example(
            "Resize a picture to a width of 100 pixels",
            ResizeRequest {
                base64: DOT.into(),
                width: 100,
                name: "big.png".into(),
                output_url: true,
                ..Default::default()
            },
            ResizeResponse { url: url("big.png?v=0"), base64: String::new() },
        )
        .example(
            "Convert a picture to JPEG",
            ConvertRequest { base64: DOT.into(), name: "dot.jpg".into(), output_url: true, ..Default::default() },
            ConvertResponse { url: url("dot.jpg?v=0"), base64: String::new() },
        )
        .example(
            "Get a picture's format and colours",
            DetectRequest { base64: DOT.into(), ..Default::default() },
            DetectResponse {
                format: "gif".into(),
                width: 1,
                height: 1,
                color: "#ff0000".into(),
                blurhash: "L4TI:j|cfQ|c|cjtfQjtfQfQfQfQ".into(),
            },
        )
        .example(
            "Store a picture without its GPS position and other metadata",
            UploadRequest::default().base64(DOT.into()).name(name()).strip_metadata(true),
            UploadResponse { url: url("dot.gif?v=1") },
        )
        .example("Delete a picture", DeleteRequest { url: url("dot.gif") }, DeleteResponse {})
        .example("Give each end user a private folder", SetRulesRequest::default().rules(rules()), SetRulesResponse {})
        .example("Show the rules", ReadRulesRequest {}, ReadRulesResponse::default().rules(rules()))
}
