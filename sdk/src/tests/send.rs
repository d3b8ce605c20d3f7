//! Tests messages between entities with a service that transfers coins.

use crate::Sandbox;
use crate::prelude::*;
use serde_json::json;

endpoints! { coins:
    Command Put(PutRequest) -> Held, key name;
    settles Command Pass(PassRequest) -> Held, key from;
    Command Drop(DropRequest) -> Held, key name;
    internal Command Take(TakeRequest) -> Held, key name;
    internal Command Back(BackRequest) -> Held, key name;
}

macro_rules! requests {
    ($($name:ident { $($field:ident),+ })+) => {$(
        #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
        #[serde(default)]
        struct $name { $($field: String),+, coins: u64 }
    )+};
}
requests! { PutRequest { name } PassRequest { from, to } DropRequest { name, to } TakeRequest { name } BackRequest { name } }

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
struct Held {
    coins: u64,
}

const FULL: Reason = Reason::bad_request("full");
static COINS: Row<Held> = Row::new("coins");

fn change(tx: &mut Tx, by: i64) -> Result<Held> {
    let coins = tx.get_or_default(&COINS)?.coins;
    let held =
        Held { coins: coins.checked_add_signed(by).filter(|coins| *coins <= 10).ok_or_else(|| FULL.because("full"))? };
    tx.put(&COINS, &held)?;
    Ok(held)
}

fn pass(tx: &mut Tx, PassRequest { from, to, coins }: PassRequest) -> Result<Held> {
    let held = change(tx, -(coins as i64))?;
    tx.send(TakeRequest { name: to, coins })?.if_refused(BackRequest { name: from, coins })?;
    Ok(held)
}

fn drop_off(tx: &mut Tx, DropRequest { to, coins, .. }: DropRequest) -> Result<Held> {
    let held = change(tx, -(coins as i64))?;
    tx.send(TakeRequest { name: to, coins })?.or_parked();
    Ok(held)
}

fn service() -> Service {
    Service::new("coins", "Coins that are passed on.")
        .row(&COINS)
        .command(|tx, req: PutRequest| change(tx, req.coins as i64))
        .command(pass)
        .command(drop_off)
        .command(|tx, req: TakeRequest| change(tx, req.coins as i64))
        .command(|tx, req: BackRequest| change(tx, req.coins as i64))
}

fn holds(sandbox: &Sandbox, name: &str) -> u64 {
    sandbox.view(name, |view| view.get_or_default(&COINS).unwrap().coins)
}

fn pass_on(sandbox: &Sandbox, coins: u64) -> Result<Held> {
    sandbox.call(PassRequest { from: "a".into(), to: "b".into(), coins })
}

#[test]
fn a_sent_message_is_delivered_and_a_refused_one_is_undone() {
    let sandbox = Sandbox::new(service());
    sandbox.call(PutRequest { name: "a".into(), coins: 10 }).unwrap();
    assert_eq!(pass_on(&sandbox, 4).unwrap(), Held { coins: 6 });
    assert_eq!((holds(&sandbox, "a"), holds(&sandbox, "b")), (6, 4));
    // The sender itself refuses the command, so nothing is sent.
    assert!(pass_on(&sandbox, 7).unwrap_err().is(&FULL));
    assert_eq!((holds(&sandbox, "a"), holds(&sandbox, "b")), (6, 4));
    sandbox.call(PutRequest { name: "b".into(), coins: 6 }).unwrap();
    // The receiver refuses the message, so the undo runs and the caller gets the reason.
    let refused = pass_on(&sandbox, 1).unwrap_err();
    assert!(refused.is(&FULL) && refused.id == "coins.pass", "{refused}");
    assert_eq!((holds(&sandbox, "a"), holds(&sandbox, "b")), (6, 10));
    assert!(sandbox.parked().is_empty() && sandbox.sent().is_empty());
}

#[test]
fn without_an_undo_a_refused_message_is_parked() {
    let sandbox = Sandbox::new(service());
    sandbox.call(PutRequest { name: "a".into(), coins: 10 }).unwrap();
    sandbox.call(PutRequest { name: "b".into(), coins: 10 }).unwrap();
    let drop = DropRequest { name: "a".into(), to: "b".into(), coins: 3 };
    assert_eq!(sandbox.call(drop).unwrap(), Held { coins: 7 });
    let parked = sandbox.parked();
    assert_eq!((parked[0].endpoint.as_str(), parked[0].entity.as_str()), ("coins.take", "b"));
    assert_eq!(parked[0].request, json!({"name": "b", "coins": 3}));
}

#[test]
fn held_messages_can_be_reordered_except_between_the_same_two_entities() {
    let sandbox = Sandbox::new(service());
    sandbox.call(PutRequest { name: "a".into(), coins: 10 }).unwrap();
    sandbox.hold_messages();
    let pending = pass_on(&sandbox, 2).unwrap_err();
    assert!(pending.is(&wire::error::reasons::SETTLING) && pending.outcome == wire::Outcome::Ran, "{pending:?}");
    sandbox.call(DropRequest { name: "a".into(), to: "b".into(), coins: 3 }).unwrap();
    sandbox.call(DropRequest { name: "a".into(), to: "c".into(), coins: 1 }).unwrap();
    assert_eq!((holds(&sandbox, "a"), holds(&sandbox, "b"), sandbox.waiting().len()), (4, 0, 3));
    sandbox.deliver(2).unwrap();
    assert_eq!((holds(&sandbox, "b"), holds(&sandbox, "c")), (0, 1));
    sandbox.deliver(1).unwrap();
    assert_eq!(holds(&sandbox, "b"), 2, "messages to b should arrive in the order they were sent");
    // When a held message is refused, its undo is held too.
    sandbox.call(PutRequest { name: "b".into(), coins: 8 }).unwrap();
    assert!(pass_on(&sandbox, 1).is_err());
    sandbox.deliver(1).unwrap();
    sandbox.deliver(0).unwrap();
    let waiting = sandbox.waiting();
    assert_eq!((waiting.len(), waiting[0].endpoint.as_str(), holds(&sandbox, "a")), (1, "coins.back", 3));
    sandbox.release_messages().unwrap();
    assert_eq!((holds(&sandbox, "a"), sandbox.parked().len()), (4, 1), "a refused message without an undo is parked");
    assert_eq!(pass_on(&sandbox, 0).unwrap(), Held { coins: 4 }, "messages should no longer be held");
}
