//! The definition of the `wallet` service: its rows, endpoints, errors and examples.

mod audit;
pub mod calendar;
mod commands;
mod end_users;
mod history;
mod holds;
pub mod rows;
pub mod transfer;

use crate::api::*;
use audit::{audit_lost_writes, flush, halves, note_report, repair, was_reported};
use commands::{balance, create, credit, debit, delete, list, read};
use history::{statement, transactions};
use holds::{authorize, capture, holds, void};
use rows::{DELETED, HIDDEN, HOLDS, KEYS, MISDATED, REPAIRS, REPORTED, SENT, SHOWN, WALLET};
use sdk::Service;
use sdk::end_user::Audience::SignedIn;
use transfer::{accept, finish, refund, transfer};
use wire::Rfc3339;

/// The random ids that the `Sandbox` generates in the examples.
const HOTEL: &str = "ebc3ae44-95d3-4281-ab3a-46b6996bff84";
const BOAT: &str = "7b0da3df-4445-4c0c-8897-aa26a44a04fb";

/// Returns the `wallet` service.
pub fn service() -> Service {
    let holiday = || "holiday".to_string();
    let account = |balance| Account {
        id: holiday(),
        name: "Holiday".into(),
        description: "For the beach".into(),
        balance,
        currency: "EUR".into(),
        overdraft_limit: 0,
    };
    let default = || Account { id: DEFAULT_ID.into(), name: "Default account".into(), ..Default::default() };
    let hotel = || Hold {
        id: HOTEL.into(),
        amount: 5,
        reference: "hotel".into(),
        created: Rfc3339(0),
        expires: Rfc3339(HOLD_SECS * 1_000_000_000),
    };
    Service::new("wallet", "Named balances with credit, debit, transfer and history")
        .category("finance")
        .hints(HINTS)
        .row(&WALLET)
        .table(&SHOWN)
        .table(&HIDDEN)
        .table(&HOLDS)
        .table(&KEYS)
        .table(&SENT)
        .row(&DELETED)
        .table(&REPAIRS)
        .table(&REPORTED)
        .row(&MISDATED)
        .command(create)
        .query(read)
        .query(balance)
        .command(credit)
        .command(debit)
        .command(transfer)
        .query(transactions)
        .gather(list())
        .command(delete)
        .command(authorize)
        .command(capture)
        .command(void)
        .query(holds)
        .query(statement)
        .command(accept)
        .command(finish)
        .command(refund)
        .handler(audit_lost_writes)
        .query(halves)
        .command(flush)
        .command(repair)
        .command(note_report)
        .query(was_reported)
        .user_handler(SignedIn, end_users::read)
        .user_handler(SignedIn, end_users::balance)
        .user_handler(SignedIn, end_users::transactions)
        .user_handler(SignedIn, end_users::statement)
        .refuses::<CreateRequest>(&[ALREADY_EXISTS])
        .refuses::<ReadRequest>(&[INVALID_ACCOUNT])
        .refuses::<CreditRequest>(&[MISSING_REFERENCE, INVALID_AMOUNT, RESERVED_METADATA, KEY_REUSED, INVALID_ACCOUNT])
        .refuses::<DebitRequest>(&[
            MISSING_REFERENCE,
            INVALID_AMOUNT,
            RESERVED_METADATA,
            KEY_REUSED,
            INVALID_ACCOUNT,
            INSUFFICIENT_CREDIT,
        ])
        .refuses::<TransferRequest>(&[
            MISSING_IDS,
            INVALID_AMOUNT,
            KEY_REUSED,
            IN_FLIGHT,
            INVALID_ACCOUNT,
            INSUFFICIENT_CREDIT,
            TOO_MANY_TRANSFERS,
        ])
        .refuses::<DeleteRequest>(&[MISSING_ID, HAS_HOLDS, HAS_TRANSFERS])
        .refuses::<AuthorizeRequest>(&[
            MISSING_REFERENCE,
            INVALID_AMOUNT,
            RESERVED_METADATA,
            KEY_REUSED,
            INVALID_ACCOUNT,
            INSUFFICIENT_CREDIT,
            TOO_MANY_HOLDS,
        ])
        .refuses::<CaptureRequest>(&[INVALID_AMOUNT, KEY_REUSED, INVALID_ACCOUNT, INVALID_HOLD])
        .refuses::<VoidRequest>(&[INVALID_ACCOUNT, INVALID_HOLD])
        .refuses::<HoldsRequest>(&[INVALID_ACCOUNT])
        .refuses::<StatementRequest>(&[INVALID_ACCOUNT, TOO_MANY_PERIODS, TOTAL_OUT_OF_RANGE])
        .example(
            "Create a wallet",
            CreateRequest {
                id: holiday(),
                name: "Holiday".into(),
                description: "For the beach".into(),
                currency: "EUR".into(),
                ..Default::default()
            },
            CreateResponse { account: account(0) },
        )
        .example(
            "Credit a wallet",
            CreditRequest { id: holiday(), amount: 10, reference: "saved".into(), ..Default::default() },
            CreditResponse { balance: 10 },
        )
        .example(
            "Debit a wallet",
            DebitRequest { id: holiday(), amount: 4, reference: "sun cream".into(), ..Default::default() },
            DebitResponse { balance: 6 },
        )
        .example(
            "Hold an amount",
            AuthorizeRequest { id: holiday(), amount: 5, reference: "hotel".into(), ..Default::default() },
            AuthorizeResponse { hold: hotel(), available: 1 },
        )
        .example(
            "List the holds",
            HoldsRequest { id: holiday() },
            HoldsResponse { holds: vec![hotel()], in_flight: vec![] },
        )
        .example(
            "Read a wallet",
            ReadRequest { id: holiday() },
            ReadResponse { account: account(6), held: 5, available: 1 },
        )
        .example(
            "Capture part of a hold",
            CaptureRequest { id: holiday(), hold_id: HOTEL.into(), amount: 3, ..Default::default() },
            CaptureResponse { balance: 3 },
        )
        .example(
            "Hold another amount",
            AuthorizeRequest { id: holiday(), amount: 2, reference: "boat".into(), ..Default::default() },
            AuthorizeResponse {
                hold: Hold { id: BOAT.into(), amount: 2, reference: "boat".into(), ..hotel() },
                available: 1,
            },
        )
        .example("Void a hold", VoidRequest { id: holiday(), hold_id: BOAT.into() }, VoidResponse { available: 3 })
        .example(
            "Get the balance",
            BalanceRequest { id: holiday() },
            BalanceResponse { balance: 3, held: 0, available: 3 },
        )
        .example(
            "List the visible transactions",
            TransactionsRequest { id: holiday(), ..Default::default() },
            TransactionsResponse::default(),
        )
        .example(
            "Get a statement",
            StatementRequest { id: holiday(), ..Default::default() },
            StatementResponse {
                total: Totals {
                    from: Rfc3339(0),
                    to: Rfc3339(1),
                    opening: 0,
                    credits: 10,
                    debits: 7,
                    closing: 3,
                    transactions: 3,
                },
                periods: vec![],
            },
        )
        .example(
            "Transfer to another wallet",
            TransferRequest {
                from_id: holiday(),
                to_id: DEFAULT_ID.into(),
                amount: 2,
                reference: "left over".into(),
                ..Default::default()
            },
            TransferResponse {},
        )
        .example(
            "List all wallets",
            ListRequest::default(),
            ListResponse { accounts: vec![Account { balance: 2, ..default() }, account(1)], cursor: String::new() },
        )
        .example("Delete a wallet", DeleteRequest { id: holiday() }, DeleteResponse {})
}
