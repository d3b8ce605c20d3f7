//! A bank whose accounts are actors, run by scripts that are redeployed or by workers that stall and die (P33 to P36,
//! P41, P42).
//!
//! The total balance is preserved, every retry gets the same reply, each sender's messages arrive once and in order,
//! and a message is never handled by code that is older than the last deploy before it. Workers get each reserved
//! turn once, and see each call under one message id.

use super::{lock, must_succeed, violation};
use crate::bank_class::{Account, CLASS, SPENDING, run_turn};
use crate::run::{Client, Run};
use futures::future::{try_join, try_join_all, try_join4};
use guest::gateway::Context;
use sdk::{EndUser, Error, Json, Service};
use serde_json::json;
use service_actor::*;
use services::wallet;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;

const KEYS: [&str; 3] = ["ann", "bob", "cy"];
/// The spender who calls as an end user.
const END_USER: &str = "user";
const DEPOSIT: i64 = 40;

struct Bank {
    run: Run,
    client: Client,
    service: Service,
    has_workers: bool,
    /// The newest version of the script whose deploy has returned.
    deployed: AtomicU64,
    is_over: AtomicBool,
    /// The revisions of the turns that workers have taken.
    taken: Mutex<BTreeSet<String>>,
    /// The message id under which workers have seen each call.
    message_ids: Mutex<BTreeMap<String, String>>,
}

pub async fn run(run: Run, has_workers: bool) -> Result<(), String> {
    let client = run.client(run.account());
    let bank = Bank {
        run,
        client,
        service: service(),
        has_workers,
        deployed: AtomicU64::new(0),
        is_over: AtomicBool::new(false),
        taken: Mutex::default(),
        message_ids: Mutex::default(),
    };
    bank.deploy().await?;
    let customers = async {
        let spenders = try_join(bank.spend("a"), bank.spend("b"));
        let deposits = try_join_all(KEYS.map(|key| bank.deposit(key)));
        let (deposits, ..) = try_join4(deposits, spenders, bank.spend(END_USER), bank.redeploy()).await?;
        bank.audit(deposits.iter().sum()).await.map(|()| bank.is_over.store(true, Relaxed))
    };
    let workers = try_join_all((0..if has_workers { 3 } else { 0 }).map(|_| bank.work()));
    try_join(customers, workers).await.map(drop)
}

impl Bank {
    async fn deploy(&self) -> Result<(), String> {
        if self.has_workers {
            let request = DeployRequest::default().runtime("worker".into()).class(CLASS.into()).timeout(1);
            let request = request.open(SPENDING.map(String::from).into());
            return must_succeed("a deploy", self.client.call(request).await).map(drop);
        }
        let version = self.deployed.load(Relaxed) + 1;
        loop {
            match self.client.call(DeployRequest::default().source(version.to_string())).await {
                Err(error) if error.is(&BUSY) => {}
                reply => return must_succeed("a deploy", reply).map(|_| self.deployed.store(version, Relaxed)),
            }
        }
    }

    async fn redeploy(&self) -> Result<(), String> {
        while self.run.goes_on() {
            self.run.pause(2000).await;
            self.deploy().await?;
        }
        Ok(())
    }

    /// Sends numbered deposits without waiting for them, and returns their sum. Some are followed by a call.
    async fn deposit(&self, key: &str) -> Result<i64, String> {
        let mut number = 0;
        while number == 0 || self.run.goes_on() {
            number += 1;
            let args = json!({"amount": DEPOSIT, "number": number, "deployed": self.deployed.load(Relaxed)});
            let request = SendRequest::default().class(CLASS.into()).key(key.into()).method("deposit".into());
            must_succeed("a deposit", self.client.call(request.args(Json(args))).await)?;
            if self.run.between(0, 2) == 0 {
                let call = CallRequest::default().class(CLASS.into()).key(key.into()).method("confirm".into());
                let (id, call) = (format!("{key}{number}"), call.args(Json(json!({"number": number}))));
                // The account itself checks the order.
                let _ = self.client.try_once(&id, Duration::from_millis(500), call).await;
            }
            self.run.pause(1500).await;
        }
        Ok(number * DEPOSIT)
    }

    /// Makes each call twice at once, and once more afterwards.
    async fn spend(&self, name: &str) -> Result<(), String> {
        let pick = |from: &[&str]| from[self.run.between(0, from.len() as u64 - 1) as usize].to_string();
        for n in (0..u64::MAX).take_while(|n| *n == 0 || self.run.goes_on()) {
            let id = format!("{name}{n}");
            let (amount, deployed) = (self.run.between(1, 150), self.deployed.load(Relaxed));
            let args = json!({"id": id, "to": pick(&KEYS), "amount": amount, "deployed": deployed});
            let request = CallRequest::default().class(CLASS.into()).key(pick(&KEYS)).args(Json(args));
            let request = request.method(pick(&["transfer", "transfer", "transfer_later", "pay"]));
            let request = request.context(Context { request_id: id.clone(), ..Context::default() });
            let (first, second) =
                try_join(self.call_until_answered(&id, &request), self.call_until_answered(&id, &request)).await?;
            let third = self.call_until_answered(&id, &request).await?;
            if (first != second || first != third) && !self.run.started_ahead() {
                return violation(format!("the call {id} was answered with {first:?}, {second:?} and {third:?}"));
            }
            self.run.pause(600).await;
        }
        Ok(())
    }

    async fn call_until_answered(
        &self,
        id: &str,
        request: &CallRequest,
    ) -> Result<Result<CallResponse, Error>, String> {
        loop {
            let answer = if id.starts_with(END_USER) {
                let user = EndUser::default().id(END_USER.into());
                self.client.call_as_user(&self.service, &user, id, request.clone()).await
            } else {
                // Some callers give up while their message is being stored or handled.
                let ms = if self.run.between(0, 5) == 0 { self.run.between(5, 80) } else { 4000 };
                self.client.try_once(id, Duration::from_millis(ms), request.clone()).await
            };
            match answer {
                Err(error) if error.is(&wire::error::reasons::ID_REUSED) => return must_succeed(id, Err(error)),
                Err(error) if !error.is_refusal() => self.run.pause(300).await,
                Err(error) if error.reason != "insufficient" && !error.is(&CRASHED) => {
                    return must_succeed(id, Err(error));
                }
                answer => return Ok(answer),
            }
        }
    }

    /// Acts as an external worker, which takes batches of an actor's messages (turns), runs them and commits the
    /// results. During the faults it drops some turns, and commits some after their reservation has expired.
    async fn work(&self) -> Result<(), String> {
        while !self.is_over.load(Relaxed) {
            let take = TakeRequest::default().class(CLASS.into()).wait(1);
            for turn in must_succeed("Take", self.client.call(take).await)?.turns {
                self.check_taken(&turn)?;
                match if self.run.goes_on() { self.run.between(0, 30) } else { 2 } {
                    0 => continue,
                    1 => self.run.pause(6000).await,
                    _ => {}
                }
                let (state, outcomes) = run_turn(&turn, 0, self.run.between(0, 1 << 40));
                let commit = CommitRequest::default().class(turn.class).key(turn.key).revision(turn.revision);
                must_succeed("a commit", self.client.call(commit.state(state).outcomes(outcomes)).await)?;
            }
        }
        Ok(())
    }

    /// Checks what a worker with outside effects relies on, even in a turn that is never committed (P42).
    fn check_taken(&self, turn: &Turn) -> Result<(), String> {
        if !lock(&self.taken).insert(turn.revision.clone()) {
            return violation(format!("two workers got the turn {} of {}", turn.revision, turn.key));
        }
        for message in turn.messages.iter().filter(|message| SPENDING.contains(&message.method.as_str())) {
            let call = message.args.0["id"].to_string();
            let earlier = lock(&self.message_ids).insert(call.clone(), message.id.clone());
            if earlier.is_some_and(|id| id != message.id) && !self.run.started_ahead() {
                return violation(format!("workers got the call {call} under two message ids"));
            }
        }
        Ok(())
    }

    /// Waits until no money is in transit, and checks the accounts. If a message was lost, the workload exceeds its
    /// time limit here.
    async fn audit(&self, deposited: i64) -> Result<(), String> {
        let mut has_replayed = false;
        loop {
            if self.run.leapt() {
                return Ok(());
            }
            let (mut sum, mut is_idle, mut accounts) = (0, true, vec![]);
            for key in KEYS {
                let found = match self.client.call(InspectRequest::default().class(CLASS.into()).key(key.into())).await
                {
                    Err(error) if error.is(&NOT_FOUND) => InspectResponse::default(),
                    found => must_succeed("an inspection", found)?,
                };
                let Actor { waiting, timers, calls, dead_letters, .. } = found.actor;
                is_idle &= waiting + timers + calls + dead_letters == 0;
                if dead_letters > 0 {
                    has_replayed = true;
                    self.settle_dead_letters(key).await?;
                }
                let account: Account = serde_json::from_value(found.state.0).unwrap_or_default();
                sum += account.balance;
                accounts.push(account);
            }
            sum += must_succeed("a balance", self.client.call(wallet::BalanceRequest::default()).await)?.balance;
            for account in &accounts {
                // A replayed dead letter arrives out of order, so the order is checked only if none was replayed.
                let out_of_order = account.out_of_order.as_ref().filter(|_| !has_replayed && is_idle);
                if let Some(why) = account.old_code.as_ref().or(account.repeated.as_ref()).or(out_of_order) {
                    return violation(why.clone());
                }
            }
            if is_idle && sum == deposited && accounts.iter().all(|account| account.unanswered == 0) {
                return Ok(());
            }
            // The sum may be too small because a message is still in transit. It may be too large because money moved
            // between the reads and was counted twice, so that is a violation only if the accounts stay unchanged.
            if is_idle && sum > deposited && self.stays_idle(&accounts).await? {
                return violation(format!("{deposited} was deposited, but the bank holds {sum}"));
            }
            self.run.pause(2000).await;
        }
    }

    async fn stays_idle(&self, accounts: &[Account]) -> Result<bool, String> {
        for (key, account) in KEYS.iter().zip(accounts) {
            let request = InspectRequest::default().class(CLASS.into()).key(key.to_string());
            if must_succeed("an inspection", self.client.call(request).await)?.state.0 != json!(account) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Replays the messages that carry money, and deletes those whose callers were told that they had failed.
    async fn settle_dead_letters(&self, key: &str) -> Result<(), String> {
        let list = DeadLettersRequest::default().class(CLASS.into()).key(key.into());
        for DeadLetter { id, message, error, .. } in must_succeed("a list", self.client.call(list).await)?.dead_letters
        {
            if error.reason != CRASHED.word {
                return violation(format!("{} became a dead letter: {error:?}", message.method));
            }
            let (class, key) = (CLASS.to_string(), key.to_string());
            let counts = match message.method.as_str() {
                "deposit" | "release" | "paid" => {
                    self.client.call(ReplayDeadLettersRequest::default().class(class).key(key).id(id)).await
                }
                _ => self.client.call(DeleteDeadLettersRequest::default().class(class).key(key).id(id)).await,
            };
            must_succeed("a dead letter", counts)?;
        }
        Ok(())
    }
}
