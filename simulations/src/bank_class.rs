//! The actor class of a bank account. Both the mock script engine and the simulated workers run it. An account records
//! in its state any violated guarantee that it observes.

use crate::run::RunState;
use guest::engine::Failure;
use guest::http::HttpResponse;
use sdk::Json;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use service_actor::{Message, Outcome, Outgoing, Problem, ServiceCall, Timer, Turn};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub const CLASS: &str = "Account";
/// The methods that spend money, which are open to end users.
pub const SPENDING: [&str; 3] = ["transfer", "transfer_later", "pay"];

/// The state of an account.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Account {
    pub balance: i64,
    /// The sequence number of the last message sent to each account. `received` holds the last number received from
    /// each sender.
    sent: BTreeMap<String, u64>,
    received: BTreeMap<String, u64>,
    /// The calls to `wallet` that have no reply yet.
    pub unanswered: i64,
    /// The version of the code that handled the last message.
    code: u64,
    pub out_of_order: Option<String>,
    pub old_code: Option<String>,
    /// The request ids of the calls that have taken effect.
    calls: BTreeSet<String>,
    pub repeated: Option<String>,
}

/// Answers a request in place of the script engine. The script's source, `code`, is just its version number.
pub async fn answer(run: &RunState, code: &[u8], request: Value) -> Result<HttpResponse, Failure> {
    let Ok(turn) = serde_json::from_value::<Turn>(request) else {
        let classes = json!([{"name": CLASS, "methods": [], "open": SPENDING, "state_version": 1}]);
        return Ok(HttpResponse::json(200, classes.to_string()));
    };
    // Sometimes delay this turn (the actor's handling of a batch of messages), so that another node that runs the same
    // actor has time to race with this node.
    let ms = if run.is_faulty() && run.between(0, 24) == 0 { run.between(0, 3000) } else { run.between(0, 20) };
    // tidy: sleep because running a script takes virtual time
    tokio::time::sleep(Duration::from_millis(ms)).await;
    if run.is_faulty() && run.between(0, 24) == 0 {
        return Err(Failure::Crashed("the engine's process ended".into()));
    }
    let code = String::from_utf8_lossy(code).parse().unwrap_or_default();
    let (state, outcomes) = run_turn(&turn, code, run.between(0, 1 << 40));
    Ok(HttpResponse::json(200, json!({"state": state, "state_version": 1, "outcomes": outcomes}).to_string()))
}

/// Returns the new state and the outcomes. `random` makes the results of each attempt differ.
pub fn run_turn(turn: &Turn, code: u64, random: u64) -> (Json, Vec<Outcome>) {
    let mut account: Account = serde_json::from_value(turn.state.0.clone()).unwrap_or_default();
    let mut outcomes = vec![];
    for message in &turn.messages {
        let mut changed = account.clone();
        let mut outcome = changed.handle(message, code).id(message.id.clone()).result(Json(json!(random)));
        if changed.balance < 0 {
            // The failed outcome still contains its effects. The `actor` service must ignore them.
            outcome.error = Some(Problem::default().code(400).reason("insufficient".into()).detail(random.to_string()));
        } else {
            account = changed;
        }
        outcomes.push(outcome);
    }
    (Json(json!(account)), outcomes)
}

impl Account {
    fn handle(&mut self, message: &Message, code: u64) -> Outcome {
        let args = &message.args.0;
        let (amount, deployed) = (args["amount"].as_i64().unwrap_or(0), args["deployed"].as_u64().unwrap_or(0));
        if code < deployed.max(self.code) {
            self.old_code = Some(format!("version {code} ran after version {}", deployed.max(self.code)));
        }
        self.code = code;
        if SPENDING.contains(&message.method.as_str()) && !self.calls.insert(args["id"].to_string()) {
            self.repeated = Some(format!("the call {} took effect twice", args["id"]));
        }
        let mut outcome = Outcome::default();
        match message.method.as_str() {
            "deposit" => {
                let (last, number) =
                    (self.received.entry(message.sender.clone()).or_default(), args["number"].as_u64());
                if number != Some(*last + 1) {
                    self.out_of_order = Some(format!("message {number:?} from {:?} came after {last}", message.sender));
                }
                *last += 1;
                self.balance += amount;
            }
            "confirm" => {
                if self.received.get("").copied() < args["number"].as_u64() {
                    self.out_of_order = Some(format!("a call overtook the deposit {}", args["number"]));
                }
            }
            "transfer" => {
                self.balance -= amount;
                outcome.sends.push(self.deposit(args));
            }
            "transfer_later" => {
                self.balance -= amount;
                outcome.timers.push(Timer::default().seconds(0.3).method("release".into()).args(message.args.clone()));
            }
            "release" => outcome.sends.push(self.deposit(args)),
            "pay" => {
                (self.balance, self.unanswered) = (self.balance - amount, self.unanswered + 1);
                let call = ServiceCall::default().service("wallet".into()).endpoint("Credit".into());
                outcome
                    .calls
                    .push(call.request(Json(json!({"amount": amount, "reference": message.id}))).reply("paid".into()));
            }
            "paid" => self.unanswered -= i64::from(args["error"].is_null()),
            other => unreachable!("the bank has no method {other}"),
        }
        outcome
    }

    fn deposit(&mut self, args: &Value) -> Outgoing {
        let to = args["to"].as_str().unwrap_or_default();
        let number = self.sent.entry(to.into()).or_default();
        *number += 1;
        let args = Json(json!({"amount": args["amount"], "number": number}));
        Outgoing::default().class(CLASS.into()).key(to.into()).method("deposit".into()).args(args)
    }
}
