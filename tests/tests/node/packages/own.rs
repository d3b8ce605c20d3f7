//! A project's own endpoints, which run in its account.

use super::{Project, add, assert_has, host, node};
use anyhow::Result;
use serde_json::{Value, json};
use tests::http::Http;

const PROJECT: &str = r#"
name = "desk"

[api]
name = "desk-api"
main = "api.js"
scopes = ["cache", "wallet:List", "desk-api"]
env.GREETING = "hello"
schemas.Call.properties = { service.type = "string", endpoint.type = "string", request.type = "object" }

[endpoints.Count]
visitors = true

[endpoints.Write]
end_users = true
request."$ref" = "Call"

[endpoints.Read]
reads = true
request."$ref" = "Call"
"#;
const API: &str = r#"
export async function Count(_, { user }) {
  const { value } = await commons.cache.increment({ key: "count", value: 1 });
  return { result: `${process.env.GREETING} ${user === null ? "nobody" : user.email} ${value}` };
}
export async function Write({ service, endpoint, request }) {
  return { result: await commons.call(service, endpoint, request).then(() => "done", (error) => error.reason) };
}
export const Read = Write;
"#;
const FUNCTION: &str = "commons-api-desk-api";
const KEY: &str = "0b0f6c1e-52a4-4c0b-9a53-7d1c2e3f4a5b";

fn write(project: &Project, file: &str) -> Result<()> {
    project.write("api.js", API)?;
    project.write("commons.toml", file)
}

/// Returns the field `result` of the reply, or the reason of the error.
async fn result(http: &Http, path: &str, key: &str, request: Value) -> Result<String> {
    let headers = Vec::from_iter((!key.is_empty()).then_some(("Idempotency-Key", key)));
    let body = http.send("POST", &format!("/v1/{path}"), &headers, request.to_string().as_bytes()).await?.json()?;
    Ok(body["result"].as_str().or(body["reason"].as_str()).unwrap_or_default().into())
}

async fn count(project: &Project, name: &str) -> Result<String> {
    result(&project.http, &format!("{name}/Count"), "", json!({})).await
}

#[tokio::test]
async fn a_projects_endpoints_keep_to_their_scopes_and_their_callers() -> Result<()> {
    let node = node().await?;
    let desk = host(&node, "desk").await?;
    write(&desk, PROJECT)?;
    desk.done("push")?;
    for (service, endpoint, request, of_write, of_read) in [
        ("cache", "Set", json!({"key": "a", "value": "b"}), "done", "insufficient_scope"),
        ("cache", "Get", json!({"key": "a"}), "done", "done"),
        ("wallet", "List", json!({}), "done", "done"),
        ("secret", "List", json!({}), "insufficient_scope", "insufficient_scope"),
        ("desk-api", "Count", json!({}), "done", "insufficient_scope"),
    ] {
        let call = json!({"service": service, "endpoint": endpoint, "request": request});
        assert_eq!(result(&desk.http, "desk-api/Write", "", call.clone()).await?, of_write, "{call}");
        assert_eq!(result(&desk.http, "desk-api/Read", "", call.clone()).await?, of_read, "{call}");
    }

    let scopes = json!({"scopes": ["user", "function", "desk-api"]});
    let with_token = |token: &Value| Http::new(desk.http.at, token.as_str().map(String::from));
    let visitor = with_token(&desk.http.call_account("CreatePublishableToken", scopes).await?["secret"]);
    let sign_up = json!({"email": "ann@example.com", "password": "correct horse battery"});
    let ann = with_token(&visitor.call("/v1/user/SignUp", &sign_up).await?.done()?["access_token"]);
    for (caller, path, key, expected) in [
        (&visitor, "desk-api/Count", KEY, "hello nobody 2"),
        (&visitor, "desk-api/Count", KEY, "hello nobody 2"),
        (&visitor, "desk-api/Count", "", "hello nobody 3"),
        (&visitor, "desk-api/Count", "one", "guessable_key"),
        (&ann, "desk-api/Count", KEY, "hello ann@example.com 4"),
        (&desk.http, "desk-api/Count", KEY, "hello nobody 5"),
        (&visitor, "desk-api/Write", "", "sign_in_required"),
        (&ann, "desk-api/Read", "", "closed_to_end_users"),
        (&desk.http, "desk-api.cache/ListKeys", "", "insufficient_scope"),
    ] {
        assert_eq!(result(caller, path, key, json!({})).await?, expected, "{path} {key}");
    }
    write(&desk, &PROJECT.replace("visitors = true", "visitors = true\nerrors.full = 409"))?;
    desk.done("push")?;
    assert_eq!(result(&visitor, "desk-api/Count", KEY, json!({})).await?, "hello nobody 2", "a retry after a push");

    // The function stays closed even if its settings open it.
    desk.call("function.Update", json!({"name": FUNCTION, "private": false, "end_users": true})).await?;
    assert_eq!(result(&desk.http, "function/Call", "", json!({"name": FUNCTION})).await?, "not_found");
    assert_eq!(result(&ann, "function/Call", "", json!({"name": FUNCTION})).await?, "not_allowed");
    assert_eq!(desk.call("function.Describe", json!({"name": FUNCTION})).await?["function"]["id"], FUNCTION);
    assert_eq!(visitor.call(&format!("/fn/{FUNCTION}"), &json!(["Count", {}, {"id": "ann"}])).await?.code, 404);

    desk.call("package.Erase", json!({"name": "desk-api"})).await?;
    assert_eq!(count(&desk, "desk-api").await?, "no_such_service");
    desk.done("push")?;
    assert_eq!(count(&desk, "desk-api").await?, "hello nobody 6", "the account's data stays");
    node.check_no_panic()
}

#[tokio::test]
async fn a_projects_endpoints_are_pushed_pulled_renamed_and_rolled_back() -> Result<()> {
    let node = node().await?;
    let desk = host(&node, "desk").await?;
    write(&desk, PROJECT)?;
    assert_has(&desk.done("push --dry-run")?, &["create api.desk-api", "who may call Count: no end user -> anybody"]);
    assert_eq!(count(&desk, "desk-api").await?, "no_such_service");
    desk.done("push")?;
    let pulled = desk.with_folder("pulled");
    pulled.done("pull")?;
    assert_eq!(pulled.done("push --dry-run --prune")?, "");

    for (old, new, mistake) in [
        ("visitors = true", "", "Count.visitors becomes false"),
        ("visitors", "visitor", "commons.toml:12: endpoints.Count.visitor: unknown key; did you mean"),
        ("[endpoints.Read]", "[endpoints.Missing]\n[endpoints.Read]", "but lacks Missing"),
        ("name = \"desk-api\"", "name = 'api'", "commons.toml:5: api: name:"),
        ("name = \"desk\"", "name = 'other'", "the project \"desk\" has the endpoints desk-api"),
    ] {
        write(&desk, &PROJECT.replace(old, new))?;
        assert_has(&desk.refused("push")?, &[mistake]);
    }
    let other = desk.with_folder("other");
    write(&other, &PROJECT.replace("desk", "other").replace("hello", "welcome"))?;
    other.done("push --prune")?;
    add(&other, "desk-api", &[("commons.toml", "service.main = 'api.js'\n[endpoints.Count]"), ("api.js", API)], &[])?;
    assert_has(&other.refused("push")?, &["desk-api belongs to a project's endpoints"]);

    write(&desk, &PROJECT.replace("desk-api", "help-api"))?;
    assert_has(&desk.done("push")?, &["create api.help-api", "remove api.desk-api"]);
    assert_eq!(count(&desk, "desk-api").await?, "no_such_service");
    assert_eq!(count(&desk, "help-api").await?, "hello nobody 1");
    assert_eq!(count(&desk, "other-api").await?, "welcome nobody 2");
    desk.done("rollback")?;
    assert_has(&count(&desk, "desk-api").await?, &["nobody 3"]);
    node.check_no_panic()
}

#[tokio::test]
async fn an_undeclared_field_of_a_visitor_never_reaches_the_handler() -> Result<()> {
    let node = node().await?;
    let desk = host(&node, "desk").await?;
    let schema = "request.properties = { name.type = 'string', pets.items.properties.name.type = 'string' }";
    write(&desk, &PROJECT.replace("visitors = true", &format!("visitors = true\n{schema}")))?;
    desk.done("push")?;
    let page = desk.http.call_account("CreatePublishableToken", json!({"scopes": ["desk-api"]})).await?;
    let visitor = Http::new(desk.http.at, page["secret"].as_str().map(String::from));
    for caller in [&visitor, &desk.http] {
        for request in [json!({"name": "ann", "role": "admin"}), json!({"pets": [{"name": "rex", "role": "admin"}]})] {
            assert_eq!(result(caller, "desk-api/Count", "", request).await?, "unknown_field");
        }
    }
    let declared = json!({"name": "ann", "pets": [{"name": "rex"}]});
    assert_eq!(result(&visitor, "desk-api/Count", "", declared).await?, "hello nobody 1");
    node.check_no_panic()
}
