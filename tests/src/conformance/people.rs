//! Creates the data that the examples of `user`, `notes`, `lists`, `comments` and `contact` assume.

use crate::http::Http;
use anyhow::Result;
use serde_json::{Value, json};

async fn call(http: &Http, service: &str, endpoint: &str, body: Value) -> Result<Value> {
    http.call(&format!("/v1/{service}/{endpoint}"), &body).await?.done()
}

/// Creates the data for an example, and puts the resulting ids and codes into its request. It does nothing for other
/// services.
pub async fn before(http: &Http, id: &str, request: &mut Value) -> Result<()> {
    match id.split_once('.').unwrap_or_default() {
        ("user", endpoint) => user(http, endpoint, request).await?,
        (service @ ("notes" | "lists" | "comments" | "contact"), endpoint) => {
            let name = service.trim_end_matches('s');
            let id = call(http, service, "Create", record(service)).await?[name]["id"].clone();
            match endpoint {
                "Create" | "List" => {}
                "Update" => request[name]["id"] = id,
                _ => request["id"] = id,
            }
        }
        _ => {}
    }
    Ok(())
}

/// Returns a record of the service that has an item in each of its lists.
fn record(service: &str) -> Value {
    let entries = json!([{"label": "home"}]);
    match service {
        "contact" => json!({"name": "joe", "phones": entries, "emails": entries, "links": entries,
            "addresses": entries, "social_medias": entries}),
        "lists" => json!({"name": "joe", "items": ["a"]}),
        _ => json!({"text": "a"}),
    }
}

/// The examples build on each other: `Create` creates joe, and `Update` changes his email address.
async fn user(http: &Http, endpoint: &str, request: &mut Value) -> Result<()> {
    match endpoint {
        "Delete" => {
            let ann = json!({"id": request["id"], "username": "ann", "email": "ann@x.org", "password": "Password1"});
            call(http, "user", "Create", ann).await?;
        }
        "Login" => drop(call(http, "user", "Update", json!({"id": "user-1", "email": request["email"]})).await?),
        "ResetPassword" => {
            let mail = json!({"email": request["email"], "subject": "Reset", "text_content": "$code"});
            call(http, "user", "SendPasswordResetEmail", mail).await?;
            request["code"] = call(http, "user", "Outbox", json!({})).await?["mails"][0]["text"].clone();
        }
        _ => {}
    }
    Ok(())
}
