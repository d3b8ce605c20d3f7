//! `commons user export [FILE]` writes all users in the columns that `commons user import` reads.

use super::batches::BATCH_ROWS_MAX;
use super::export::{self, Destination};
use client::Client;
use jiff::Timestamp;
use node_command::failure::Failure;
use node_command::output;
use node_command::output::{Format, text};
use serde_json::{Value, json};

pub async fn run(client: &Client, to: &Destination, format: Format) -> Result<(), Failure> {
    let (mut second_factors, mut providers) = (0, 0);
    let read = async |cursor: String| {
        let page = client.call_json("user", "List", &json!({ "limit": BATCH_ROWS_MAX, "cursor": cursor })).await?;
        let users = page["users"].as_array().map_or(&[][..], Vec::as_slice);
        let ids: Vec<&Value> = users.iter().map(|user| &user["id"]).collect();
        let reply = client.call_json("user", "ExportPasswords", &json!({ "ids": ids })).await?;
        let mut records = vec![];
        // A user who has been deleted since the listing is not in the reply.
        for password in reply["passwords"].as_array().into_iter().flatten() {
            second_factors += u64::from(password["has_second_factor"] == true);
            providers += u64::from(password["has_provider"] == true);
            records.extend(users.iter().find(|user| user["id"] == password["id"]).map(|user| row(user, password)));
        }
        Ok(json!({ "records": records, "cursor": page["cursor"] }))
    };
    to.report(export::write(to, None, read).await?, format)?;
    for (users, what) in [(second_factors, "second factors"), (providers, "links to providers")] {
        if users > 0 {
            output::remark(&format!("warning: {what} are not exported; users who have one: {users}"));
        }
    }
    Ok(())
}

fn row(user: &Value, password: &Value) -> Value {
    let created = text(user, "created").parse().ok().and_then(|seconds| Timestamp::from_second(seconds).ok());
    json!({
        "id": user["id"],
        "email": user["email"],
        "username": user["username"],
        "password_hash": password["password_hash"],
        "verified": user["verified"],
        "created": created.map(|time| time.to_string()),
        "suspended": user["suspended"],
        "guest": user["email"] == "",
        "profile": user["profile"],
    })
}
