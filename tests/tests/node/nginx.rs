//! Tests that streams deliver their items through a real nginx with its default settings.

use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;
use tests::http::Http;
use tests::port::Port;
use tests::{Node, Setup, Verb, binary, wait};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

/// Debian installs nginx outside an ordinary user's PATH.
const DEBIAN_NGINX: &str = "/usr/sbin/nginx";

/// Starts nginx as a single process in front of `node`. It is killed when the returned child is dropped.
async fn start_nginx(node: &Node, at: SocketAddr) -> Result<Child> {
    let prefix = node.path("nginx");
    std::fs::create_dir_all(&prefix)?;
    let temporary =
        ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|name| format!("{name}_temp_path {name};"));
    let config = format!(
        "daemon off; master_process off; pid nginx.pid; events {{}}
         http {{ access_log off; {} server {{ listen {at}; location / {{ proxy_pass http://{}; }} }} }}",
        temporary.join(" "),
        node.http(),
    );
    std::fs::write(prefix.join("nginx.conf"), config)?;
    let nginx = if Path::new(DEBIAN_NGINX).exists() { DEBIAN_NGINX } else { "nginx" };
    // With `setpriv`, nginx also ends if the test process is killed.
    let argv = if binary::on_path("setpriv") { vec!["setpriv", "--pdeathsig", "KILL", nginx] } else { vec![nginx] };
    let mut command = Command::new(argv[0]);
    command.args(&argv[1..]).arg("-p").arg(&prefix).args(["-c", "nginx.conf", "-e", "stderr"]).kill_on_drop(true);
    let child = command.spawn().context("cannot start nginx; install nginx-light")?;
    let is_listening = || async move { Ok(TcpStream::connect(at).await.ok()) };
    wait::until("connection to nginx", Duration::from_secs(20), is_listening).await?;
    Ok(child)
}

#[tokio::test]
async fn a_stream_delivers_each_item_through_nginx() -> Result<()> {
    let (node, port) = (Setup::new(Verb::Start)?.start().await?, Port::take()?);
    let at = SocketAddr::from(([127, 0, 0, 1], port.number));
    let mut nginx = start_nginx(&node, at).await?;
    let proxied = Http::new(at, node.token());
    for (subscribe, request, publish) in [
        ("event/Consume", json!({"topic": "orders", "group": "billing"}), "event/Publish"),
        ("event/Consume", json!({"topic": "visits"}), "event/Publish"),
        ("mq/Subscribe", json!({"topic": "news"}), "mq/Publish"),
    ] {
        let mut stream = proxied.follow(&format!("/v1/{subscribe}"), &request).await?;
        // Each item must arrive before the next one is published, so no buffer can fill up and flush it.
        for n in 0..3 {
            let message = json!({"topic": request["topic"], "message": {"n": n}});
            proxied.call(&format!("/v1/{publish}"), &message).await?.done()?;
            let item = stream.next().await?.context("the stream ended")?;
            ensure!(item["message"]["n"] == n, "{subscribe}: {item}");
        }
    }
    nginx.kill().await?;
    node.check_no_panic()
}
