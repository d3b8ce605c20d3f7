//! nginx as one process that serves files with `sendfile`, and stores them with WebDAV's `PUT`.
//!
//! It shows the least that HTTP for these bytes can cost. It checks no permission, writes no access log, computes no
//! checksum, and does not fsync an upload. Its thumbnail is a stored file.

use super::Commons;
use super::content::{self, Resource};
use crate::Bench;
use crate::load::Content;
use crate::processes::{Process, free_address};
use anyhow::{Context, Result};
use std::path::Path;
use std::process::Command;

/// Debian installs it outside an ordinary user's `PATH`.
const PROGRAM: &str = "/usr/sbin/nginx";
const SETTINGS: &str = "access_log off; sendfile on; keepalive_requests 1000000000;
    root files; dav_methods PUT; client_max_body_size 0;
    client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;";

pub fn version() -> Option<String> {
    let output = Command::new(PROGRAM).arg("-v").output().ok()?;
    Some(String::from_utf8(output.stderr).ok()?.trim().into())
}

/// Starts nginx with the bytes that the Commons in `binary` serves for this content.
pub async fn start(bench: &Bench, binary: &Path, content: Content) -> Result<(Process, Resource)> {
    let bytes = match content {
        Content::Thumbnail => Resource::publish(bench, &Commons::start(bench, binary, 1).await?, content).await?.bytes,
        Content::Page => content::page().into(),
        Content::File => content::file().into(),
    };
    let (folder, at) = (bench.scratch.folder("nginx")?.canonicalize()?, free_address()?);
    std::fs::create_dir(folder.join("files"))?;
    std::fs::write(folder.join("files/content"), &bytes)?;
    let config = format!(
        "daemon off; master_process off; pid nginx.pid; events {{ worker_connections 2048; }}
        http {{ {SETTINGS} server {{ listen {at}; }} }}"
    );
    std::fs::write(folder.join("nginx.conf"), config)?;
    let prefix = folder.to_string_lossy();
    let mut process = Process::start(&folder, PROGRAM, ["-p", &prefix, "-c", "nginx.conf", "-e", "stderr"])?;
    process.listens(at).await.context("nginx")?;
    Ok((process, Resource { at, token: String::new(), path: "/content".into(), bytes }))
}
