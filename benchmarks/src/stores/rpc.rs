//! A worker that calls Commons over RPC through the `client` crate, as any Rust program would.

use crate::load::Writer;
use anyhow::{Context, Result, ensure};
use client::Client;
use serde_json::json;
use services::cache::{GetRequest, SetRequest};
use services::{db, event, image, wallet};
use std::sync::LazyLock;

/// A BMP file of 256 by 256 pixels with 24 bits each.
static PICTURE: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let (side, header_bytes) = (256_u32, 54);
    let pixel_bytes = 3 * side * side;
    let header =
        [header_bytes + pixel_bytes, 0, header_bytes, 40, side, side, (24 << 16) | 1, 0, pixel_bytes, 0, 0, 0, 0];
    let pixels = (0..side).flat_map(|y| (0..side).flat_map(move |x| [x as u8, y as u8, (x ^ y) as u8]));
    (*b"BM").into_iter().chain(header.into_iter().flat_map(u32::to_le_bytes)).chain(pixels).collect()
});
/// The start of every PNG file of 200 by 200 pixels.
const RESIZED: &str = "data:image/png;base64, iVBORw0KGgoAAAANSUhEUgAAAMgAAADI";

pub struct Rpc {
    pub client: Client,
    pub events: Option<client::Items<event::ConsumeResponse>>,
}

impl Writer for Rpc {
    async fn set(&mut self, key: &str, value: &str) -> Result<()> {
        let reply = self.client.call(SetRequest { key: key.into(), value: value.into(), ..Default::default() }).await?;
        ensure!(reply.status == "ok", "cache.Set answered {reply:?}");
        Ok(())
    }

    async fn get(&mut self, key: &str) -> Result<String> {
        Ok(self.client.call(GetRequest { key: key.into() }).await?.value)
    }

    async fn open(&mut self, id: &str, amount: i64) -> Result<()> {
        self.client.call(wallet::CreateRequest { id: id.into(), name: id.into(), ..Default::default() }).await?;
        self.client
            .call(wallet::CreditRequest { id: id.into(), amount, reference: "funds".into(), ..Default::default() })
            .await?;
        Ok(())
    }

    async fn balance(&mut self, id: &str) -> Result<i64> {
        Ok(self.client.call(wallet::BalanceRequest { id: id.into() }).await?.balance)
    }

    async fn transfer(&mut self, from: &str, to: &str) -> Result<()> {
        let (from_id, to_id) = (from.into(), to.into());
        self.client
            .call(wallet::TransferRequest {
                from_id,
                to_id,
                amount: 1,
                reference: "bench".into(),
                ..Default::default()
            })
            .await?;
        Ok(())
    }

    async fn stock(&mut self, shop: usize, item: &str, count: i64) -> Result<()> {
        let stock =
            json!({"schema": {"required": ["left"], "properties": {"left": {"type": "integer", "minimum": 0}}}});
        let tables = json!({"stock": stock, "orders": {"references": {"item": "stock restrict"}}});
        self.client.call_json("db", "SetSchema", &json!({"database": format!("shop{shop}"), "tables": tables})).await?;
        let create = json!({"table": format!("shop{shop}/stock"), "id": item, "record": {"left": count}});
        Ok(self.client.call_json("db", "Create", &create).await.map(drop)?)
    }

    async fn left(&mut self, shop: usize, item: &str) -> Result<i64> {
        let read = json!({"table": format!("shop{shop}/stock"), "id": item});
        let page = self.client.call_json("db", "Read", &read).await?;
        page["records"][0]["left"].as_i64().context("the item is missing")
    }

    async fn order(&mut self, shop: usize, item: &str) -> Result<()> {
        let mut take = db::Write::default().op(db::Op::Update).table("stock".into()).id(item.into());
        let mut place = db::Write::default().table("orders".into());
        take.increment.0.insert("left".into(), json!(-1));
        place.record.0.insert("item".into(), item.into());
        let request = db::TransactRequest::default().database(format!("shop{shop}")).writes(vec![take, place]);
        let reply = self.client.call(request).await?;
        ensure!(reply.ids.len() == 2, "db.Transact answered {reply:?}");
        Ok(())
    }

    async fn resize(&mut self) -> Result<()> {
        let mut request = image::ResizeRequest { width: 200, ..Default::default() };
        request.file.0.clone_from(&PICTURE);
        let reply = self.client.call(request).await?;
        ensure!(reply.base64.starts_with(RESIZED), "image.Resize answered {:.80}", reply.base64);
        Ok(())
    }

    async fn subscribe(&mut self, topic: &str) -> Result<()> {
        let consume =
            event::ConsumeRequest { topic: topic.into(), group: "g".into(), manual_ack: true, ..Default::default() };
        self.events = Some(self.client.stream(consume).await?);
        Ok(())
    }

    async fn relay(&mut self, topic: &str, message: &str) -> Result<()> {
        let mut publish = event::PublishRequest { topic: topic.into(), ..Default::default() };
        publish.message.0.insert("m".into(), message.into());
        self.client.call(publish).await?;
        let event = self.events.as_mut().context("no subscription")?.next().await.context("the stream has ended")??;
        ensure!(event.message.0["m"] == message, "received an unexpected message");
        self.client.call(event::AckRequest { topic: topic.into(), group: "g".into(), ids: vec![event.id] }).await?;
        Ok(())
    }
}
