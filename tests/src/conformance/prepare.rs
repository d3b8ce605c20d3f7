//! Creates the data that an example assumes. The original examples were recorded on an account that already had data.

use super::servers;
use crate::http::Http;
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

/// Creates the data for an example. Returns the example's request, completed with values that only an earlier call can
/// supply, such as a verification code.
pub async fn before(http: &Http, id: &str, mut request: Value) -> Result<Value> {
    super::apps::before(http, id).await?;
    super::people::before(http, id, &mut request).await?;
    match id {
        "wallet.Delete" | "wallet.Balance" => wallet(http, &request["id"]).await?,
        "wallet.Transfer" => {
            wallet(http, &request["from_id"]).await?;
            let body = json!({"id": request["from_id"], "amount": request["amount"], "reference": "test"});
            http.call("/v1/wallet/Credit", &body).await?.done()?;
        }
        "wallet.Transactions" => {
            wallet(http, &request["id"]).await?;
            for (endpoint, amount) in [("Credit", 10), ("Debit", 5)] {
                let body = json!({"id": request["id"], "amount": amount, "reference": "test", "visible": true});
                http.call(&format!("/v1/wallet/{endpoint}"), &body).await?.done()?;
            }
        }
        "url.Resolve" | "url.Update" => {
            let short = request["shortURL"].as_str().context("the request has no shortURL")?;
            let id = short.rsplit('/').next().context("the short link has no id")?;
            let body = json!({"id": id, "destinationURL": "https://mysite.com/this-is-a-rather-long-web-address"});
            http.call("/v1/url/Create", &body).await?.done()?;
        }
        "function.Call" => {
            let source = "exports.helloworld = (req, res) => res.json({ message: `Hello ${req.body.name}!` })";
            http.deploy("helloworld", source, json!({})).await?;
        }
        "image.Upload" => request["url"] = format!("http://{}/cat.png", servers::web(servers::PICTURE).await?).into(),
        "tunnel.Send" | "thumbnail.Screenshot" => {
            request["url"] = format!("http://{}/", servers::web(servers::PAGE).await?).into()
        }
        "ping.Tcp" => request["address"] = servers::web(servers::PAGE).await?.to_string().into(),
        "minecraft.Ping" => request["address"] = servers::minecraft().await?.to_string().into(),
        "rss.Remove" | "rss.Feed" => {
            let url = format!("http://{}/feed.xml", servers::web(servers::FEED).await?);
            http.call("/v1/rss/Add", &json!({"name": request["name"], "url": url})).await?.done()?;
            let has_entries = || async {
                let feed = http.call("/v1/rss/Feed", &request).await?.done()?;
                Ok(feed["entries"].get(0).map(drop))
            };
            crate::wait::until("the first fetch of the feed", std::time::Duration::from_secs(20), has_entries).await?;
        }
        // The example leaves out the recipient, although the original service also required one.
        "email.Send" => request["to"] = json!("joe@example.com"),
        "evchargers.Search" => add_chargers(http).await?,
        "location.Read" => {
            let location = json!({"latitude": 51.511061, "longitude": -0.120022, "timestamp": "1622802761"});
            let body = json!({"entity": {"id": request["id"], "type": "bike", "location": location}});
            http.call("/v1/location/Save", &body).await?.done()?;
        }
        // The example names a template of Imgflip, whose pictures are not free to distribute.
        "memegen.Generate" => request["id"] = json!("local-sunburst"),
        "qr.Codes" => {
            http.call("/v1/qr/Generate", &json!({"text": "Helloworld"})).await?.done()?;
        }
        "otp.Validate" => {
            let created = http.call("/v1/otp/Generate", &json!({"id": request["id"]})).await?.done()?;
            request["code"] = created["code"].clone();
        }
        "db.Read" | "db.Update" | "db.Truncate" => {
            let record = json!({"id": "1", "name": "Jane", "age": 43, "isActive": true});
            http.call("/v1/db/Update", &json!({"table": request["table"], "record": record, "upsert": true}))
                .await?
                .done()?;
        }
        "search.Delete" | "search.Search" | "search.DeleteIndex" => {
            let data = json!({"name": "John Doe", "age": 37, "starsign": "Leo"});
            let body = json!({"index": request["index"], "id": "1234", "data": data, "replace": true});
            http.call("/v1/search/Index", &body).await?.done()?;
        }
        "event.Read" => publish(http, "event", &request["topic"]).await?,
        // The example has a placeholder instead of content. The examples of `Head` and `Read` use the object that this
        // call stores.
        "space.Update" => request["object"] = json!("/9j/4AAQ"),
        "stream.ListChannels" => {
            let body = json!({"name": "general", "description": "The channel for all things"});
            http.call("/v1/stream/CreateChannel", &body).await?.done()?;
        }
        "chat.Delete" | "chat.Invite" | "chat.Join" | "chat.Send" => {
            let members = if id == "chat.Send" { json!([request["user_id"]]) } else { json!([]) };
            let body = json!({"name": "general", "description": "The general group", "user_ids": members});
            let created = http.call("/v1/chat/Create", &body).await?.done()?;
            request["group_id"] = created["group"]["id"].clone();
        }
        _ => {}
    }
    Ok(request)
}

/// Triggers the events that a live stream should receive.
pub async fn trigger_events(http: &Http, id: &str, request: &Value) -> Result<()> {
    match id {
        "event.Consume" => publish(http, "event", &request["topic"]).await,
        "notes.Events" => http.call("/v1/notes/Delete", request).await?.done().map(drop),
        "comments.Events" => http.call("/v1/comments/Delete", request).await?.done().map(drop),
        "mq.Subscribe" => publish(http, "mq", &request["topic"]).await,
        "chat.Join" => {
            let (group, user) = (&request["group_id"], "user-1");
            http.call("/v1/chat/Invite", &json!({"group_id": group, "user_id": user})).await?.done()?;
            let body = json!({"group_id": group, "user_id": user, "client": "web", "subject": "Random", "text": "Hey whats up?"});
            http.call("/v1/chat/Send", &body).await?.done()?;
            Ok(())
        }
        _ => Ok(()),
    }
}

/// Publishes the message that all examples use.
async fn publish(http: &Http, service: &str, topic: &Value) -> Result<()> {
    let body = json!({"topic": topic, "message": {"id": "1", "type": "signup", "user": "john"}});
    http.call(&format!("/v1/{service}/Publish"), &body).await?.done()?;
    Ok(())
}

/// Creates a wallet with this id, unless it exists.
async fn wallet(http: &Http, id: &Value) -> Result<()> {
    let id = id.as_str().context("the wallet's id is not a string")?;
    let created = http.call("/v1/wallet/Create", &json!({"id": id, "name": "of an example"})).await?;
    ensure!(matches!(created.code, 200 | 409), "wallet {id}: {} {}", created.code, created.text());
    Ok(())
}

/// Loads a data set with one site, as `commons data add` does.
async fn add_chargers(http: &Http) -> Result<()> {
    let files: [(&str, &[u8]); 2] = [
        ("evchargers.json", include_bytes!("../../../services/evchargers/fixtures/evchargers.json")),
        ("referencedata.json", include_bytes!("../../../services/evchargers/fixtures/referencedata.json")),
    ];
    let pack = (services::evchargers::DATA.import)(&mut service_support_data::MemoryFiles(&files));
    let blocks = pack.and_then(|pack| pack.into_blocks()).map_err(anyhow::Error::msg)?;
    let begun = http.call("/v1/account/BeginData", &json!({"name": "evchargers"})).await?.done()?;
    let upload = |blocks: Value| json!({"name": "evchargers", "version": begun["version"], "blocks": blocks});
    http.call("/v1/account/PutData", &upload(json!(blocks))).await?.done()?;
    http.call("/v1/account/CommitData", &upload(json!(blocks.len()))).await?.done().map(drop)
}
