//! Tests of the service's rules, with a fake engine. `tests/peers/test_app.py` tests a real node.

mod caching;
mod content_cache;
mod domains;
mod retries;
mod sites;

use guest::deployments::BUILD_LOG;
use guest::engine::Failure;
use guest::gateway::Context;
use guest::http::{Header, HttpRequest, HttpResponse};
use guest::testing::{FakeGateway, engine, responded};
use sdk::fetch::Fetched;
use sdk::{Bytes, Sandbox};
use service_app::*;
use std::sync::Arc;
use std::time::Duration;

const NAME: &str = "blog";

/// Returns a sandbox with a fake engine. The engine throws an error if the app's code is `throws`, fails the health
/// check if it is `sick`, and otherwise responds with the code itself.
fn sandbox() -> Sandbox {
    let sandbox = Sandbox::new(service());
    sandbox.provide(Arc::new(FakeGateway::default().shared()));
    sandbox.provide(Arc::new(engine(|code, _| {
        let mut report = responded(code);
        match code {
            "throws" => report.result = Err(Failure::Threw("Error: broken".into())),
            "sick" => report.result = Ok(HttpResponse::json(503, "")),
            _ => {}
        }
        (vec![], report)
    })));
    sandbox
}

fn tar(files: &[(&str, &str)]) -> Vec<u8> {
    let mut builder = tar::Builder::new(vec![]);
    for (path, content) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(content.len() as u64);
        builder.append_data(&mut header, path, content.as_bytes()).unwrap();
    }
    builder.into_inner().unwrap()
}

fn upload(sandbox: &Sandbox, files: &[(&str, &str)]) -> String {
    for (piece, at) in tar(files).chunks(1 << 18).zip((0..).step_by(1 << 18)) {
        sandbox
            .call(UploadRequest::default().name(NAME.into()).upload("u".into()).at(at).content(Bytes(piece.into())))
            .unwrap();
    }
    "u".into()
}

/// Creates or updates the app, and returns it once the deployment has ended.
fn deploy(sandbox: &Sandbox, files: &[(&str, &str)]) -> App {
    let upload = upload(sandbox, files);
    if sandbox.call(RunRequest::default().name(NAME.into()).upload(upload.clone())).is_err() {
        sandbox.call(UpdateRequest::default().name(NAME.into()).upload(upload)).unwrap();
    }
    settled(sandbox)
}

fn settled(sandbox: &Sandbox) -> App {
    (0..3).for_each(|_| sandbox.advance(Duration::from_secs(20)));
    sandbox.call(GetRequest::default().name(NAME.into())).unwrap().service
}

fn get(sandbox: &Sandbox, path: &str, headers: &[(&str, &str)]) -> HttpResponse {
    let headers = headers.iter().map(|(name, value)| Header::new(*name, *value)).collect();
    let request = HttpRequest::default().method("GET".into()).url(format!("http://blog.localhost{path}"));
    sandbox.call(ServeRequest::default().id(NAME.into()).name(NAME.into()).request(request.headers(headers))).unwrap()
}

fn page(sandbox: &Sandbox, path: &str, headers: &[(&str, &str)]) -> String {
    let response = get(sandbox, path, headers);
    format!("{} {}", response.status, String::from_utf8_lossy(&response.body.0).trim())
}

/// Counts the stored rows, except those of the build log.
fn stored(sandbox: &Sandbox) -> usize {
    use sdk::Read;
    let logged = sandbox.view(NAME, |view| view.scan(&BUILD_LOG).take(1000).unwrap().len());
    sandbox.row_count() - logged
}

#[test]
fn examples_match_the_actual_replies() {
    let sandbox = sandbox();
    sandbox.replay(include_str!("../../fixtures/examples.json"));
    domains::publish(&sandbox, &[("example.com", "account=local")]);
    sandbox.run_examples();
}

#[test]
fn a_site_serves_index_pages_and_byte_ranges_but_not_hidden_files() {
    let sandbox = sandbox();
    let large = "x".repeat(300_000);
    let files = [
        ("index.html", "home"),
        ("a b/index.html", "ab"),
        ("c.html", "c"),
        (".env", "key"),
        ("404.html", "no"),
        ("big", &large),
    ];
    assert_eq!(deploy(&sandbox, &files).status, "Running");
    for (path, expected) in
        [("/?x=1", "200 home"), ("/a%20b/", "200 ab"), ("/a%20b", "302 Found"), ("/c", "200 c"), ("/.env", "404 no")]
    {
        assert_eq!(page(&sandbox, path, &[]), expected, "{path}");
    }
    assert_eq!(page(&sandbox, &"/long".repeat(200), &[]), "404 no");
    for (range, expected) in
        [("1-2", "206 om"), ("-1", "206 e"), ("4-", "416 Range not satisfiable"), ("2-1", "200 home")]
    {
        assert_eq!(page(&sandbox, "/", &[("range", &format!("bytes={range}"))]), expected);
    }
    let etag = get(&sandbox, "/", &[]).headers.into_iter().find(|header| header.name == "etag").unwrap().value;
    assert_eq!(page(&sandbox, "/", &[("if-none-match", &format!("W/{etag}"))]), "304 ");
    assert_eq!(get(&sandbox, "/big", &[]).stored.unwrap().bytes, 300_000);
}

#[test]
fn static_files_take_precedence_over_the_module_whose_source_is_not_served() {
    let sandbox = sandbox();
    let manifest = "\u{feff}module = \"./server.js\"\r\nstatic = \".\"\r\nspa = true\r\n";
    deploy(&sandbox, &[("app.toml", manifest), ("server.js", "code"), ("index.html", "home")]);
    assert_eq!(page(&sandbox, "/", &[]), "200 home");
    assert_eq!(page(&sandbox, "/orders/7", &[("accept", "text/html")]), "200 home");
    for path in ["/api", "/app.toml", "/server.js"] {
        assert_eq!(get(&sandbox, path, &[]), HttpResponse::json(200, "code"), "{path}");
    }
}

#[test]
fn an_update_goes_live_only_if_healthy_and_a_failed_one_stores_nothing() {
    let sandbox = sandbox();
    deploy(&sandbox, &[("app.js", "one")]);
    let before = stored(&sandbox);
    for (files, cause) in [
        (("app.js", "throws"), "broken"),
        (("app.js", "sick"), "status 503"),
        (("main.go", ""), "No module found"),
        (("app.toml", "modul = 1"), "unknown field"),
        (("app.toml", "static = \"..\""), "static must be"),
    ] {
        let app = deploy(&sandbox, &[files]);
        assert!(app.status == "DeploymentError" && app.error.contains(cause), "{app:?}");
        assert_eq!((page(&sandbox, "/", &[]).as_str(), stored(&sandbox)), ("200 one", before));
    }
    assert_eq!(deploy(&sandbox, &[("app.js", "two")]).version, 7);
    assert_eq!(page(&sandbox, "/", &[]), "200 two");
    assert_eq!(sandbox.call(RollbackRequest::default().name(NAME.into())).unwrap().version, 1);
    assert_eq!(page(&sandbox, "/", &[]), "200 one");
}

#[test]
fn content_shared_by_versions_survives_pruning_and_is_deleted_with_the_app() {
    let sandbox = sandbox();
    deploy(&sandbox, &[("index.html", "home")]);
    for n in 0..=VERSIONS_KEPT {
        sandbox
            .call(UpdateRequest::default().name(NAME.into()).env_vars([("N".into(), n.to_string())].into()))
            .unwrap();
        assert_eq!(settled(&sandbox).env_vars["N"], n.to_string());
    }
    assert_eq!(page(&sandbox, "/", &[]), "200 home");
    sandbox.call(DeleteRequest::default().name(NAME.into())).unwrap();
    sandbox.advance(Duration::from_secs(7200));
    assert_eq!(sandbox.row_count(), 0);
}

#[test]
fn a_deployment_survives_the_loss_of_its_node_at_any_step() {
    for calls in 0..9 {
        let sandbox = sandbox();
        let upload = upload(&sandbox, &[("index.html", "home")]);
        sandbox.lose_node_after(calls);
        sandbox.call(RunRequest::default().name(NAME.into()).upload(upload)).unwrap();
        assert_eq!(settled(&sandbox).status, "Running", "{calls}");
        assert_eq!(page(&sandbox, "/", &[]), "200 home");
    }
}

#[test]
fn a_caller_cannot_gain_scopes_through_an_app_and_app_ids_differ_between_accounts() {
    let sandbox = sandbox();
    let holding = |scope: &str| Context { scopes: vec![scope.into()], ..Context::default() };
    let run = RunRequest::default().name(NAME.into()).source("one".into());
    sandbox.call(run.clone().scopes(vec!["db".into()]).context(holding("db"))).unwrap();
    assert_eq!(settled(&sandbox).source, "one");
    let update = UpdateRequest::default().name(NAME.into()).source("two".into()).context(holding("app"));
    assert_eq!(sandbox.call(update).unwrap_err().code, 403);
    let other = sandbox.account("other").call(run.context(holding("admin"))).unwrap().service;
    assert!(other.id.starts_with("blog-") && other.scopes.is_empty(), "{other:?}");
}

#[test]
fn a_private_repo_needs_a_linked_token_and_scope_and_master_falls_back_to_main() {
    let github = Sandbox::new(service_github::service());
    github.call(service_github::Link::default().id("token".into()).token("very-secret".into())).unwrap();
    let sandbox = sandbox().beside(&github);
    sandbox.answer_fetches(|fetch| {
        let has_token = fetch.headers.iter().any(|(_, value)| value == "Bearer very-secret");
        let status = if has_token && fetch.url.ends_with("/repos/a/b/tarball/main") { 200 } else { 404 };
        Ok(Fetched { status, body: tar(&[("b-1/web/index.html", "home"), ("b-1/x", "")]), ..Fetched::default() })
    });
    let run = RunRequest::default().name(NAME.into()).path("/web/".into());
    for repo in ["example.com/a/b", "github.com/a", "github.com/../b", "user:key@github.com/a/b"] {
        assert!(sandbox.call(run.clone().repo(repo.into())).unwrap_err().is(&BAD_REPO), "{repo}");
    }
    sandbox.call(run.repo("https://GitHub.com/a/b.git".into())).unwrap();
    assert!(settled(&sandbox).error.contains("is private"));
    let context = Context { scopes: vec!["github:read".into()], ..Context::default() };
    sandbox.call(UpdateRequest::default().name(NAME.into()).context(context)).unwrap();
    assert_eq!(settled(&sandbox).branch, "main");
    assert_eq!(page(&sandbox, "/", &[]), "200 home");
}

#[test]
fn an_app_gets_its_public_id_back_after_a_loss() {
    let sandbox = sandbox();
    let id = deploy(&sandbox, &[("index.html", "hi")]).id;
    let resolve = || sandbox.call(ResolveRequest::default().id(id.clone()));
    // Another account has no app of this name, so only the shared entity of the id is lost.
    sandbox.account("other").lose_entity(&id).unwrap();
    assert!(resolve().unwrap_err().is(&NOT_FOUND));
    sandbox.reconcile().unwrap();
    resolve().unwrap();
}
