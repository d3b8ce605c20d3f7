//! A counter as an actor. Run a node (`commons dev`), and then:
//!
//! ```sh
//! cargo run -p client --example counter -- serve     # in as many terminals as you like
//! cargo run -p client --example counter -- visits    # adds one to the counter `visits`
//! ```

use client::actor::{Actor, Class, Context, Failure, Handle, Message, Methods};
use client::{Client, Error};
use serde::{Deserialize, Serialize};

#[derive(Default, Serialize, Deserialize)]
struct Counter {
    count: u32,
}

#[derive(Serialize, Deserialize)]
struct Add(u32);

// A caller needs to implement only `Class` and `Message`, even if the actor is written in JavaScript.
impl Class for Counter {
    const NAME: &str = "Counter";
}

impl Message<Counter> for Add {
    const METHOD: &str = "add";
    type Reply = u32;
}

impl Actor for Counter {
    fn methods() -> Methods<Self> {
        Methods::new().with::<Add>()
    }
}

impl Handle<Add> for Counter {
    async fn handle(&mut self, Add(amount): Add, cx: &mut Context<Self>) -> Result<u32, Failure> {
        self.count = self.count.checked_add(amount).ok_or(Failure::refusal("overflow", "the counter is full"))?;
        cx.emit("changed", self.count);
        Ok(self.count)
    }
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    let client = Client::builder().connect().await?;
    match std::env::args().nth(1).as_deref() {
        None | Some("serve") => client.serve::<Counter>().await?,
        Some(key) => println!("{}", client.actor::<Counter>(key).call(Add(1)).await?),
    }
    Ok(())
}
