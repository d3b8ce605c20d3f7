//! `vector.from` in a project: who may declare it, and who may search by a text.

use super::*;
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use std::time::Duration;
use tests::wait;
use tokio::net::TcpListener;

const FILE: &str = "[databases.desk.tables.passages]\nvector = { from = 'text' }\nlimits.search = '5/m per user'\n";

/// Gives a text one direction if it mentions a cat, and another if it does not.
async fn embed(request: hyper::Request<Incoming>) -> Result<hyper::Response<Full<Bytes>>> {
    let request: Value = serde_json::from_slice(&request.into_body().collect().await?.to_bytes())?;
    let texts = request["input"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let vectors = texts.map(|text| if text.contains("cat") { [1, 0] } else { [0, 1] });
    let data: Value = vectors.map(|vector| json!({"embedding": vector})).collect();
    Ok(hyper::Response::new(Full::new(json!({"data": data}).to_string().into())))
}

async fn start_model(operator: &Http) -> Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", listener.local_addr()?);
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let server = hyper::server::conn::http1::Builder::new();
            let service = hyper::service::service_fn(embed);
            tokio::spawn(server.serve_connection(hyper_util::rt::TokioIo::new(stream), service));
        }
    });
    operator.call("/v1/_/SetSetting", &json!({"key": "ai.api", "value": url})).await?.done()?;
    wait::until("the model", Duration::from_secs(30), || async {
        let reply = operator.call("/v1/ai/Embed", &json!({"texts": ["ready"]})).await?;
        Ok((reply.code == 200).then_some(()))
    })
    .await
}

#[tokio::test]
async fn declaring_embeddings_and_searching_by_text_need_scopes_that_may_spend_money() -> Result<()> {
    let node = node().await?;
    let operator = node.caller();
    start_model(&operator).await?;
    let project = Project::new(&node, "desk").await?;
    project.write("commons.toml", FILE)?;

    let http = operator.new_token("desk", &["db", "secret", "file", "account"]).await?;
    let schema = json!({"database": "desk", "tables": {"passages": {"vector": {"from": "text"}}}});
    assert_eq!(http.call("/v1/db/SetSchema", &schema).await?.code, 403);
    assert_has(&Project { http, ..project.clone() }.refused("push")?, &["ai:"]);

    project.done("push")?;
    let pulled = project.with_folder("pulled");
    pulled.done("pull")?;
    assert_has(&std::fs::read_to_string(pulled.folder.join("commons.toml"))?, &["vector", "5/m per user"]);
    for (id, text) in [("a", "the dog barks"), ("b", "the cat sleeps")] {
        project.call("db.Create", json!({"table": "desk/passages", "record": {"id": id, "text": text}})).await?;
    }
    let near = |near: Value| json!({"table": "desk/passages", "near": near});
    wait::until("both vectors", Duration::from_secs(30), || async {
        let found = project.call("db.Search", near(json!([1, 0]))).await?;
        Ok((found["records"].as_array().map(Vec::len) == Some(2)).then_some(()))
    })
    .await?;
    assert_eq!(project.call("db.Search", near(json!("a cat"))).await?["records"][0]["id"], "b");

    let viewer = operator.new_token("desk", &["db:view"]).await?;
    assert_eq!(viewer.call("/v1/db/Search", &near(json!("a cat"))).await?.code, 403);
    assert_eq!(viewer.call("/v1/db/Search", &near(json!([0, 1]))).await?.done()?["records"][0]["id"], "a");

    let pictures = "[databases.desk.tables.pictures]\nvector = { field = 'v', dimensions = 2 }\n";
    project.write("commons.toml", format!("{FILE}{pictures}"))?;
    project.done("push")?;
    project.call("db.Create", json!({"table": "desk/pictures", "record": {"id": "a", "v": [0.5, 1.5]}})).await?;
    let file = project.with_folder("pictures.jsonl");
    file.done("db export desk/pictures")?;
    assert_has(&std::fs::read_to_string(&file.folder)?, &[r#""v":[0.5,1.5]"#]);
    node.check_no_panic()
}
