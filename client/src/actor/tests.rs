//! Tests that run batches of an actor's messages against rows in memory.

use super::rows::Reader;
use super::*;
use crate::Error;
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;

#[derive(Serialize, Deserialize)]
struct Tally {
    count: f64,
    step: f64,
}

impl Default for Tally {
    fn default() -> Tally {
        Tally { count: 0.0, step: 1.0 }
    }
}

/// Increments the count, causes one effect of each kind, and then performs the action that `then` names.
#[derive(Serialize, Deserialize)]
struct Step {
    #[serde(default)]
    then: String,
}

#[derive(Deserialize)]
struct List(bool, usize);

impl Class for Tally {
    const NAME: &str = "Tally";
}

impl Message<Tally> for Step {
    const METHOD: &str = "step";
    type Reply = f64;
}

impl Message<Tally> for List {
    const METHOD: &str = "list";
    type Reply = Vec<(String, f64)>;
}

impl Actor for Tally {
    const STATE_VERSION: u32 = 2;

    fn methods() -> Methods<Self> {
        Methods::new().with::<Step>().with::<List>().open::<Watch>()
    }

    fn upgrade(state: Value, _: u32) -> Result<Value, Failure> {
        Ok(json!({"count": state["total"]}))
    }
}

impl Handle<Step> for Tally {
    async fn handle(&mut self, Step { then }: Step, cx: &mut Context<Self>) -> Result<f64, Failure> {
        self.count += self.step;
        cx.send::<Tally>("other", Step { then: String::new() });
        cx.after(Duration::from_millis(1500), Step { then: String::new() });
        cx.call("cache", "Get", json!({"key": "k"}));
        cx.emit("stepped", self.count);
        cx.rows().put(format!("c{then}"), self.count)?;
        match then.as_str() {
            "refuse" => return Err(Failure::refusal("no", "never").status(409)),
            "panic" => panic!("the test asked for this panic"),
            "nan" => self.count = f64::NAN,
            "wide" => cx.emit("wide", u128::MAX),
            "clear" => cx.clear(self),
            "late change" => {
                cx.clear(self);
                self.count += 1.0;
            }
            "late row" => {
                cx.clear(self);
                cx.rows().put("a", 1)?;
            }
            "late timer" => {
                cx.clear(self);
                cx.after(Duration::ZERO, Step { then: String::new() });
            }
            "delete" => cx.rows().delete("a"),
            "read" => drop(cx.rows().get::<f64>("unreachable").await),
            _ => {}
        }
        Ok(self.count)
    }
}

impl Handle<List> for Tally {
    async fn handle(
        &mut self,
        List(reverse, limit): List,
        cx: &mut Context<Self>,
    ) -> Result<Vec<(String, f64)>, Failure> {
        let range = RowRange::default().limit(limit);
        cx.rows().list(if reverse { range.reverse() } else { range }).await
    }
}

impl Handle<Watch> for Tally {
    async fn handle(&mut self, _: Watch, cx: &mut Context<Self>) -> Result<(), Failure> {
        self.count = 100.0;
        cx.emit("watched", ());
        Ok(())
    }
}

/// Answers `actor.Rows` for the rows `a`, `b` and `d`, one at a time.
fn stored_rows(request: &Value) -> Result<Value, Error> {
    if request["prefix"] == "unreachable" {
        return Err(Error::Lost { node: "n1".into(), outcome: wire::Outcome::NotRun });
    }
    let keys = if request["reverse"] == true { ["d", "b", "a"] } else { ["a", "b", "d"] };
    let next = keys.iter().position(|key| request["after"] == *key).map_or(0, |at| at + 1);
    Ok(json!({"rows": [{"key": keys[next], "value": 0.0}], "more": next < 2}))
}

async fn run(state: Value, state_version: u32, messages: &[(&str, Value)]) -> Value {
    let messages: Vec<_> =
        messages.iter().map(|(method, args)| json!({"id": "m", "method": method, "args": args})).collect();
    let turn = json!({"key": "k", "state": state, "state_version": state_version, "messages": messages});
    let reader: Reader = Arc::new(|request| Box::pin(std::future::ready(stored_rows(&request))));
    turn::run(&Tally::methods(), serde_json::from_value(turn).unwrap(), reader).await
}

fn step(then: &str) -> (&'static str, Value) {
    ("step", json!({"then": then}))
}

#[tokio::test]
async fn a_message_returns_its_state_result_and_effects() {
    let outcome = json!({
        "id": "m",
        "result": 1.0,
        "sends": [{"class": "Tally", "key": "other", "method": "step", "args": {"then": ""}}],
        "timers": [{"name": "", "seconds": 1.5, "method": "step", "args": {"then": ""}}],
        "calls": [{"service": "cache", "endpoint": "Get", "request": {"key": "k"}}],
        "events": [{"name": "stepped", "data": 1.0}],
        "rows": [{"key": "c", "value": 1.0}],
    });
    let expected = json!({"state": {"count": 1.0, "step": 1.0}, "state_version": 2, "outcomes": [outcome]});
    assert_eq!(run(Value::Null, 0, &[("step", Value::Null)]).await, expected);
}

// Printing the backtrace of the panic can take longer than a turn may, so the clock stands still.
#[tokio::test(start_paused = true)]
async fn a_failed_message_or_a_watch_request_changes_no_state_and_has_no_effects() {
    for (message, error) in [
        (step("refuse"), json!([409, "no"])),
        (step("panic"), json!([500, "actor_failed"])),
        (step("nan"), json!([500, "actor_failed"])),
        (step("wide"), json!([500, "actor_failed"])),
        (("step", json!(7)), json!([400, "bad_args"])),
        (("jump", Value::Null), json!([404, "method_not_found"])),
        (("watch", json!({})), json!([null, null])),
    ] {
        let commit = run(Value::Null, 0, &[message, ("list", json!([false, 9])), step("")]).await;
        let failed = &commit["outcomes"][0];
        assert_eq!(json!([failed["error"]["code"], failed["error"]["reason"]]), error);
        assert!(failed.as_object().unwrap().keys().all(|field| field == "id" || field == "error"), "{failed}");
        assert_eq!(commit["outcomes"][1]["result"], json!([["a", 0.0], ["b", 0.0], ["d", 0.0]]));
        assert_eq!(commit["outcomes"][2]["events"], json!([{"name": "stepped", "data": 1.0}]));
    }
}

#[tokio::test]
async fn a_watch_handler_that_returns_false_denies_access() {
    #[derive(Default, Serialize, Deserialize)]
    struct Room;
    #[derive(Deserialize)]
    struct MayWatch {}
    impl Class for Room {
        const NAME: &str = "Room";
    }
    impl Message<Room> for MayWatch {
        const METHOD: &str = "watch";
        type Reply = bool;
    }
    impl Actor for Room {
        fn methods() -> Methods<Self> {
            Methods::new().open::<MayWatch>()
        }
    }
    impl Handle<MayWatch> for Room {
        async fn handle(&mut self, _: MayWatch, _: &mut Context<Self>) -> Result<bool, Failure> {
            Ok(false)
        }
    }
    let turn = json!({"key": "k", "messages": [{"id": "m", "method": "watch", "args": {}}]});
    let reader: Reader = Arc::new(|request| Box::pin(std::future::ready(stored_rows(&request))));
    let commit = turn::run(&Room::methods(), serde_json::from_value(turn).unwrap(), reader).await;
    assert_eq!(commit["outcomes"], json!([{"id": "m", "result": false}]));
}

#[tokio::test]
async fn old_state_is_upgraded_once_and_filled_from_the_default() {
    let commit = run(json!({"total": 5}), 1, &[step(""), step("")]).await;
    assert_eq!((&commit["state"], &commit["state_version"]), (&json!({"count": 7.0, "step": 1.0}), &json!(2)));
}

#[tokio::test]
async fn a_listing_sees_the_writes_of_earlier_messages() {
    let commit = run(Value::Null, 0, &[step("delete"), ("list", json!([false, 2])), ("list", json!([true, 9]))]).await;
    assert_eq!(commit["outcomes"][1]["result"], json!([["b", 0.0], ["cdelete", 1.0]]));
    assert_eq!(commit["outcomes"][2]["result"], json!([["d", 0.0], ["cdelete", 1.0], ["b", 0.0]]));
}

#[tokio::test]
async fn a_message_is_retried_after_a_failed_read_even_if_the_method_ignores_the_error() {
    let commit = run(Value::Null, 0, &[step(""), step("read"), step("")]).await;
    assert_eq!((commit["outcomes"].as_array().unwrap().len(), &commit["state"]["count"]), (1, &json!(1.0)));
    assert!(run(Value::Null, 0, &[step("read")]).await["crash"].is_string());
}

#[tokio::test]
async fn a_single_message_that_exceeds_a_limit_fails_instead_of_being_retried() {
    let too_long = Error::Answered(wire::error::reasons::BAD_FIELD.refuse("outcomes[0].result: too long"));
    let one = turn::only_message(&run(Value::Null, 0, &[step("")]).await);
    let error = json!({"code": 500, "reason": "limit_exceeded", "detail": "result: too long"});
    assert_eq!(turn::after_refusal(one.clone(), &too_long), json!({"outcomes": [{"id": "m", "error": error}]}));

    let several = turn::only_message(&run(Value::Null, 0, &[step(""), step("")]).await);
    assert!(turn::after_refusal(several, &too_long)["crash"].is_string());
    let unauthorized = Error::Answered(wire::error::reasons::UNAUTHORIZED.refuse("the token has expired"));
    assert!(turn::after_refusal(one, &unauthorized)["crash"].is_string());
}

#[tokio::test]
async fn clearing_ends_the_turn() {
    let message = json!({"method": "step", "args": {"then": "clear"}});
    let turn = serde_json::from_value(json!({"messages": [message, message]})).unwrap();
    let reader: Reader = Arc::new(|request| Box::pin(std::future::ready(stored_rows(&request))));
    let commit = turn::run(&Tally::methods(), turn, reader).await;
    assert_eq!((&commit["outcomes"][0]["clears_actor"], &commit["outcomes"][1]), (&json!(true), &Value::Null));
}

#[tokio::test]
async fn a_change_a_row_or_a_timer_after_clearing_fails_the_message() {
    for then in ["late change", "late row", "late timer"] {
        let message = json!({"method": "step", "args": {"then": then}});
        let turn = serde_json::from_value(json!({"messages": [message]})).unwrap();
        let reader: Reader = Arc::new(|request| Box::pin(std::future::ready(stored_rows(&request))));
        let outcome = turn::run(&Tally::methods(), turn, reader).await["outcomes"][0].take();
        assert_eq!((&outcome["error"]["code"], &outcome["clears_actor"]), (&json!(500), &Value::Null), "{then}");
    }
}
