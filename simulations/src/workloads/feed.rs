//! A client reads a feed while others write to it and connections break. It resumes after its last event, and must
//! receive every event once and in order.

use super::{must_succeed, violation};
use crate::run::{Client, Run};
use futures::future::{join, try_join_all};
use services::event::{ConsumeRequest, ConsumeResponse, PublishRequest};
use std::sync::{Mutex, PoisonError};
use wire::JsonObject;

const TOPIC: &str = "t";
const WRITERS: u64 = 2;

/// The ids of the acknowledged events of each writer.
type Published = Mutex<Vec<Vec<String>>>;

pub async fn run(run: Run) -> Result<(), String> {
    let client = run.client(run.account());
    let first = publish(&client, WRITERS, 0).await?;
    let published: Published = Mutex::new(vec![Vec::new(); WRITERS as usize]);
    let writing = async {
        try_join_all((0..WRITERS).map(|writer| write(&run, writer, &published))).await?;
        publish(&client, WRITERS, 1).await
    };
    let (last, read) = join(writing, read(&client, first)).await;
    let (last, read) = (last?, read?);
    let published = published.into_inner().unwrap_or_else(PoisonError::into_inner);
    if read.last().map(|(.., id)| id) != Some(&last) {
        return violation("the event that was published last was not read last".into());
    }
    for (writer, ids) in published.iter().enumerate() {
        let of = read.iter().filter(|(by, ..)| *by == writer as u64);
        let (numbers, read): (Vec<u64>, Vec<&String>) = of.map(|(_, n, id)| (*n, id)).unzip();
        if !numbers.iter().copied().eq(0..numbers.len() as u64) || !read.into_iter().eq(ids) {
            return violation(format!(
                "writer {writer} published {} events, but the reader got {numbers:?}",
                ids.len()
            ));
        }
    }
    Ok(())
}

async fn write(run: &Run, writer: u64, published: &Published) -> Result<(), String> {
    let client = run.client(run.account());
    let mut n = 0;
    while run.goes_on() {
        let id = publish(&client, writer, n).await?;
        published.lock().unwrap_or_else(PoisonError::into_inner)[writer as usize].push(id);
        n += 1;
        run.pause(200).await;
    }
    Ok(())
}

async fn publish(client: &Client, writer: u64, n: u64) -> Result<String, String> {
    let fields = [("writer", writer), ("n", n)].map(|(name, value)| (name.to_string(), value.into()));
    let message = JsonObject(fields.into_iter().collect());
    let event = PublishRequest { topic: TOPIC.into(), message, ..Default::default() };
    Ok(must_succeed("an event", client.call(event).await)?.id)
}

/// Reads the events after `after`, up to the final one. Returns the writer, number and id of each.
async fn read(client: &Client, mut after: String) -> Result<Vec<(u64, u64, String)>, String> {
    let mut read = Vec::new();
    loop {
        let from = ConsumeRequest { topic: TOPIC.into(), after: after.clone(), ..Default::default() };
        let mut events = must_succeed("a stream", client.follow(from).await)?;
        while let Some(event) = events.next().await {
            let ConsumeResponse { id, message, gap, .. } = must_succeed("the next event", event)?;
            if gap {
                return violation(format!("events are missing after {after}"));
            }
            let number = |name: &str| message.0.get(name).and_then(|value| value.as_u64()).unwrap_or(u64::MAX);
            let (writer, n) = (number("writer"), number("n"));
            after = id.clone();
            read.push((writer, n, id));
            if writer == WRITERS {
                return Ok(read);
            }
        }
    }
}
