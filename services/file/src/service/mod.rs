//! The definition of the `file` service: its rows, endpoints, errors and examples.

mod commands;
pub mod path;
mod public;
mod rows;

use crate::api::*;
use rows::{CONTENT, DECLARED, FILES};
use sdk::blob::WRONG_PLACE;
use sdk::{Bytes, Service};

/// Returns the definition of the `file` service.
pub fn service() -> Service {
    examples(
        Service::new("file", "Text files by project and path, private or public")
            .category("storage")
            .audited(|req: DeleteRequest| {
                req.path.ends_with('/').then(|| format!("project={} path={}", req.project, req.path))
            })
            .display_name("Files")
            .hints(HINTS)
            .table(&FILES)
            .table(&public::PUBLIC)
            .table(&DECLARED)
            .blobs(&CONTENT)
            .query(commands::read)
            .query(commands::list)
            .command(commands::save)
            .command(commands::delete)
            .command(commands::upload)
            .stream(commands::download)
            .query(commands::piece)
            .command(commands::clean_up)
            .command(commands::check_upload)
            .query(public::serve)
            .route(&public::ROUTE, public::request)
            .refuses::<ReadRequest>(&[MISSING_PATH, BAD_PATH, BAD_PROJECT, NOT_FOUND, TOO_LARGE])
            .refuses::<ListRequest>(&[BAD_PATH, BAD_PROJECT])
            .refuses::<SaveRequest>(&[MISSING_PATH, BAD_PATH, BAD_PROJECT, CHANGED, TOO_LARGE, BAD_CONTENT])
            .refuses::<DeleteRequest>(&[MISSING_BOTH, MISSING_PATH, BAD_PATH, BAD_PROJECT, CHANGED])
            .refuses::<UploadRequest>(&[MISSING_PATH, BAD_PATH, BAD_PROJECT, WRONG_PLACE, CHANGED, TOO_LARGE])
            .refuses::<DownloadRequest>(&[MISSING_PATH, BAD_PATH, BAD_PROJECT, NOT_FOUND, CHANGED]),
    )
}

fn examples(service: Service) -> Service {
    let (project, path) = (|| "examples".to_string(), || "/documents/text-files/file.txt".to_string());
    let (bin, content) = (|| "/a.bin".to_string(), || "file content example".to_string());
    let file = || Record { project: project(), path: path(), content: content(), ..Default::default() };
    let stored = || Record { size: 20, version: 1, ..file() };
    let digest = "97b21f3f2361837e0a4c738bdcc3589bc9083e5a441db98b40113cea1ac90deb".to_string();
    service
        .example("Save a file", SaveRequest { file: file(), ..Default::default() }, SaveResponse::default())
        .example(
            "Read a file",
            ReadRequest { project: project(), path: path() },
            ReadResponse { file: stored(), ..Default::default() },
        )
        .example(
            "List a folder",
            ListRequest { project: project(), path: "/documents".into(), ..Default::default() },
            ListResponse { files: vec![Record { content: String::new(), ..stored() }], cursor: String::new() },
        )
        .example(
            "Upload a three-byte file in one part",
            UploadRequest {
                project: project(),
                path: bin(),
                content: Bytes(vec![1, 2, 3]),
                last: true,
                ..Default::default()
            },
            UploadResponse { received: 3, digest, version: 1 },
        )
        .stream_example(
            "Download a file from its second byte",
            DownloadRequest { project: project(), path: bin(), from: 1, ..Default::default() },
            vec![DownloadResponse { size: 3, version: 1, content: Bytes(vec![2, 3]) }],
        )
        .example(
            "Delete a file",
            DeleteRequest { project: project(), path: path(), ..Default::default() },
            DeleteResponse {},
        )
}
