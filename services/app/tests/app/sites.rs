//! Tests of compression, of the rules in `app.toml`, and of project folders.

use super::*;
use std::io::Read;

const SHARED: (&str, &str) = ("x-forwarded-prefix", "/apps/blog");
const HTML: (&str, &str) = ("accept", "text/html");
const PACKAGE: (&str, &str) = ("package.json", "\u{feff}{\"scripts\": {\"build\": \"vite build\"}}");

fn header(response: &HttpResponse, name: &str) -> String {
    let values = response.headers.iter().filter(|header| header.name == name);
    values.map(|header| header.value.as_str()).collect::<Vec<_>>().join(" | ")
}

#[test]
fn text_is_sent_compressed_unless_a_range_is_asked_for() {
    let (sandbox, text) = (sandbox(), "let a = 1;\n".repeat(50_000));
    deploy(&sandbox, &[("index.html", "home"), ("main.js", &text), ("z.txt", "last")]);
    let gzip = ("accept-encoding", "br, GZIP;q=0.5");
    let (packed, mut unpacked) = (get(&sandbox, "/main.js", &[gzip]), String::new());
    flate2::read::GzDecoder::new(&*packed.body.0).read_to_string(&mut unpacked).unwrap();
    assert!(unpacked == text && packed.body.0.len() < 5000);
    assert_eq!([header(&packed, "content-encoding"), header(&packed, "vary")], ["gzip", "Accept-Encoding"]);
    let cached = ("if-none-match", &*header(&packed, "etag"));
    assert_eq!(get(&sandbox, "/main.js", &[gzip, cached]).status, 304);
    let plain = get(&sandbox, "/main.js", &[("accept-encoding", "gzip;q=0, *"), cached]);
    assert_eq!([header(&plain, "content-encoding"), header(&plain, "vary")], ["", "Accept-Encoding"]);
    assert_eq!(plain.stored.unwrap().bytes, text.len() as u64);
    assert_eq!(page(&sandbox, "/main.js", &[gzip, ("range", "bytes=0-2")]), "206 let");
    assert_eq!(page(&sandbox, "/z.txt", &[gzip]), "200 last");
}

#[test]
fn headers_come_from_the_most_specific_path_pattern_and_unsafe_ones_are_dropped_on_the_shared_origin() {
    let manifest = r#"
        spa = true
        [cache]
        "/img/*" = "7d"
        "/img/live.png" = "no-store"
        [headers."/*"]
        X-Frame-Options = "DENY"
        Access-Control-Allow-Origin = "*"
        Content-Security-Policy = "default-src *"
        [headers."/embed.html"]
        x-frame-options = ""
        [headers."/*.png"]
        Content-Type = "text/javascript"
    "#;
    let (sandbox, hashed) = (sandbox(), "assets/index-BxK3_a9Z.js");
    let files = ["index.html", "embed.html", "img/a.png", "img/live.png", hashed].map(|path| (path, "x"));
    assert_eq!(deploy(&sandbox, &[&files[..], &[("app.toml", manifest)]].concat()).error, "");
    for (path, cached, frames) in [
        ("/", "no-cache", "DENY"),
        ("/embed.html", "no-cache", ""),
        ("/embed", "no-cache", ""),
        ("/%69mg/a.png", "public, max-age=604800", "DENY"),
        ("/img/live.png", "no-store", "DENY"),
        ("/img/missing.png", "no-cache", "DENY"),
        ("/assets/index-BxK3_a9Z.js", "public, max-age=31536000, immutable", "DENY"),
        ("/assets/index-D8b4DHJx.js", "no-cache", "DENY"),
    ] {
        let response = get(&sandbox, path, &[HTML]);
        assert_eq!(
            [header(&response, "cache-control"), header(&response, "x-frame-options")],
            [cached, frames],
            "{path}"
        );
    }
    let names = ["access-control-allow-origin", "content-security-policy", "cache-control"];
    let (own, shared) = (get(&sandbox, "/img/a.png", &[]), get(&sandbox, "/img/a.png", &[SHARED]));
    assert_eq!(names.map(|name| header(&own, name)), ["*", "default-src *", "public, max-age=604800"]);
    assert_eq!(names.map(|name| header(&shared, name)), ["", "", "public, max-age=604800"]);
    assert_eq!([&own, &shared].map(|response| header(response, "content-type").contains("script")), [true, false]);
}

#[test]
fn redirects_keep_the_query_and_are_not_open_redirects_and_module_routes_bypass_the_spa_fallback() {
    let manifest = r#"
        static = "."
        module = "server.js"
        spa = true
        routes = ["/api/*"]
        [redirects]
        "/old" = "/né#top"
        "/en/*" = "/*"
        "/en/help/*" = { to = "https://help.example/*?from=site", status = 302 }
    "#;
    let sandbox = sandbox();
    deploy(&sandbox, &[("app.toml", manifest), ("server.js", "code"), ("index.html", "home"), ("old", "")]);
    for (path, headers, status, location) in [
        ("/old?a=1", &[][..], 301, "/n%C3%A9?a=1#top"),
        ("/old", &[SHARED], 301, "/apps/blog/n%C3%A9#top"),
        ("/en", &[], 301, "/"),
        ("/en/a%20b%3F%0A", &[], 301, "/a%20b%3F%0A"),
        ("/en//other.example", &[], 301, "/other.example"),
        ("/en/%5Cother.example", &[], 301, "/%5Cother.example"),
        ("/en/help/x?a=1", &[], 302, "https://help.example/x?from=site"),
    ] {
        let response = get(&sandbox, path, headers);
        assert_eq!((response.status, &*header(&response, "location")), (status, location), "{path}");
    }
    for (path, expected) in [("/api/oauth/callback?code=1", "200 code"), ("/api", "200 code"), ("/apis", "200 home")] {
        assert_eq!(page(&sandbox, path, &[HTML]), expected, "{path}");
    }
}

#[test]
fn an_invalid_rule_in_app_toml_fails_the_deployment_with_a_specific_error() {
    let sandbox = sandbox();
    let many: String = (0..=300).map(|n| format!("redirects.'/{n}' = '/'\n")).collect();
    for (manifest, cause) in [
        ("headers.'/*'.Set-Cookie = 'a=1'", "set-cookie cannot be declared"),
        ("headers.'/*'.X-Accel-Redirect = '/x'", "cannot be declared"),
        ("headers.'/*'.Strict-Transport-Security = 'max-age=1; includeSubDomains'", "includeSubDomains"),
        ("headers.'/*'.A = \"1\\r\\nB: 2\"", "one line"),
        ("headers.'/*'.Cache-Control = 'private'\ncache.'/*' = '1h'", "twice"),
        ("cache.'assets/*' = '1h'", "must be a path"),
        ("cache.'/a' = 'soon'", "must be a time"),
        ("redirects.'/a/*' = '/a/b/*'", "leads to itself"),
        ("redirects.'/a/*' = 'https://example.com*'", "without * in its host"),
        ("redirects.'/a' = 'javascript:1'", "must lead to"),
        ("redirects.'/a' = { to = '/b', status = 200 }", "status 301"),
        ("redirects.'/a' = { too = '/b' }", "a redirect is"),
        ("routes = ['/api/*']", "need a module"),
        (&many, "there may be at most 300"),
    ] {
        let error = deploy(&sandbox, &[("index.html", "home"), ("app.toml", manifest)]).error;
        assert!(error.contains(cause), "{manifest}: {error}");
    }
}

#[test]
fn a_project_serves_its_build_and_never_its_sources() {
    let sandbox = sandbox();
    let sources = [PACKAGE, ("index.html", "unbuilt"), ("src/main.js", "source"), ("public/index.html", "template")];
    for extra in [("README", ""), ("app.toml", "spa = true")] {
        assert!(deploy(&sandbox, &[&sources[..], &[extra]].concat()).error.contains("npm run build"));
    }
    deploy(&sandbox, &[&sources[..], &[("dist/index.html", "built")]].concat());
    assert_eq!(page(&sandbox, "/", &[]), "200 built");
    for path in ["/src/main.js", "/package.json", "/../src/main.js"] {
        assert_eq!(page(&sandbox, path, &[]), "404 Not found");
    }
    let template = ("public/index.html", "<link href=\"%PUBLIC_URL%/favicon.ico\">");
    assert!(deploy(&sandbox, &[PACKAGE, template]).error.contains("npm run build"));
    deploy(&sandbox, &[PACKAGE, template, ("build/index.html", "other")]);
    assert_eq!(page(&sandbox, "/", &[]), "200 other");
    deploy(&sandbox, &[("package.json", "{\"scripts\": {\"start\": \"serve\"}}"), ("index.html", "plain")]);
    assert_eq!(page(&sandbox, "/", &[]), "200 plain");
}

#[test]
fn hashed_files_stay_available_for_as_long_as_their_version_is_kept() {
    let sandbox = sandbox();
    let status = |path: &str| get(&sandbox, &format!("/{path}"), &[]).status;
    let (hashed, others) = (["assets/a-BxK3_a9Z.js", "assets/a-Qwhzkfpd.css"], ["old.js", "assets/team-portrait.png"]);
    let first: Vec<_> = hashed.into_iter().chain(others).chain(["index.html"]).map(|path| (path, path)).collect();
    deploy(&sandbox, &first);
    deploy(&sandbox, &[("index.html", "second"), ("404.html", "missing"), ("assets/a-D8b4DHJx.js", "new")]);
    for path in hashed {
        assert_eq!(page(&sandbox, &format!("/{path}"), &[]), format!("200 {path}"));
    }
    assert!(header(&get(&sandbox, "/assets/a-BxK3_a9Z.js", &[]), "cache-control").contains("immutable"));
    assert_eq!(others.map(status), [404, 404]);

    sandbox.call(RollbackRequest::default().name(NAME.into())).unwrap();
    assert_eq!(page(&sandbox, "/assets/a-D8b4DHJx.js", &[]), "200 new");
    deploy(&sandbox, &[("index.html", "third"), ("app.toml", "cache.\"/assets/a-BxK3_a9Z.js\" = \"no-store\"")]);
    assert_eq!(hashed.map(status), [404, 200]);
    for expected in [200, 200, 404] {
        deploy(&sandbox, &[("index.html", "later")]);
        assert_eq!(status(hashed[1]), expected);
    }
}

#[test]
fn a_deleted_picture_or_document_is_withdrawn_at_once() {
    let deleted = ["assets/report-20260101.pdf", "assets/team-portrait.png", "_astro/ann.BxK3_a9Z.jpg"];
    let script = "assets/admin-settings.js";
    for (manifest, status_of_script) in [("", 404), ("cache.\"/assets/*\" = \"immutable\"", 200)] {
        let sandbox = sandbox();
        let status = |path: &str| get(&sandbox, &format!("/{path}"), &[]).status;
        let first: Vec<_> = deleted.into_iter().chain([script, "index.html"]).map(|path| (path, path)).collect();
        deploy(&sandbox, &first);
        assert_eq!(deleted.map(status), [200; 3]);
        deploy(&sandbox, &[("index.html", "second"), ("app.toml", manifest)]);
        assert_eq!((deleted.map(status), status(script)), ([404; 3], status_of_script));
    }
}
