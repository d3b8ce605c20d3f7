//! The query and the commands through which an audit reads and repairs a single wallet.

use super::decide::{ends, is_report};
use crate::api::audit::*;
use crate::api::{FinishRequest, RefundRequest};
use crate::service::commands::{Change, record};
use crate::service::history::{BATCH, entries, entry};
use crate::service::rows::*;
use crate::service::transfer::{finish, refund, send};
use sdk::prelude::*;

pub fn halves(view: &View, req: HalvesRequest) -> Result<HalvesResponse> {
    let batch = entries(view, req.from..u64::MAX, true)?;
    let next = batch.last().filter(|_| batch.len() == BATCH).map_or(0, |(number, ..)| number + 1);
    let halves = batch.iter().filter_map(|(number, entry, _)| half(view, *number, entry).transpose());
    let adjustments = batch.iter().filter(|(_, entry, _)| !entry.metadata.contains_key("transfer_id"));
    Ok(HalvesResponse {
        halves: halves.collect::<Result<_>>()?,
        next,
        first_entry: entry(view, 0)?.map(|first| first.created),
        deleted: view.get(&DELETED)?,
        now: view.now(),
        last_adjustment: adjustments.map(|(_, entry, _)| entry.created).max(),
        was_misdated: view.get(&MISDATED)?.is_some(),
    })
}

pub fn flush(tx: &mut Tx, req: FlushRequest) -> Result<FlushResponse> {
    if let Some((id, then)) = req.then.split_first() {
        tx.send(FlushRequest { id: id.clone(), then: then.to_vec() })?.or_parked();
    }
    Ok(FlushResponse {})
}

pub fn repair(tx: &mut Tx, req: RepairRequest) -> Result<RepairResponse> {
    let (number, mut remedy) = (req.half.entry, req.remedy);
    let found = find(tx)?.zip(entries(tx, number..number.saturating_add(1), true)?.pop());
    let Some((mut wallet, (_, entry, visible))) = found else { return Ok(RepairResponse {}) };
    if half(tx, number, &entry)?.as_ref() != Some(&req.half) {
        return Ok(RepairResponse {});
    }
    let other = ends(&req.half).1.to_string();
    let Half { transfer_id, from_id, to_id, repairs, .. } = req.half;
    let (amount, Entry { reference, metadata, .. }) = (entry.amount.abs(), entry);
    match remedy {
        Remedy::Finish | Remedy::Report | Remedy::ReportUncertain => {
            finish(tx, FinishRequest { from_id, transfer_id: transfer_id.clone() })?;
        }
        Remedy::Refund => {
            refund(tx, RefundRequest { from_id, transfer_id: transfer_id.clone() })?;
        }
        Remedy::Resend if wallet.has_room_for(amount) => {
            wallet.in_flight += amount;
            wallet.transfers += 1;
            tx.put(&WALLET, &wallet)?;
            let sent = Sent { to_id, amount, reference, visible, created: tx.now(), key: String::new() };
            send(tx, transfer_id.clone(), sent)?;
        }
        Remedy::Reverse if amount <= wallet.available(held(tx, &wallet)?) => {
            record(tx, &mut wallet, Change { amount: -amount, reference, visible, metadata })?;
        }
        Remedy::Resend | Remedy::Reverse => remedy = Remedy::Report,
    }
    tx.put_at(&REPAIRS, &transfer_id, &Repaired { count: repairs + 1, last: remedy })?;
    if is_report(remedy) {
        tx.send(NoteReportRequest { id: other, transfer_id })?.or_parked();
    }
    Ok(RepairResponse {})
}

pub fn note_report(tx: &mut Tx, req: NoteReportRequest) -> Result<RepairResponse> {
    tx.put_at(&REPORTED, &req.transfer_id, &()).map(|()| RepairResponse {})
}

pub fn was_reported(view: &View, req: WasReportedRequest) -> Result<WasReportedResponse> {
    Ok(WasReportedResponse { reported: view.get_at(&REPORTED, &req.transfer_id)?.is_some() })
}

/// Converts a transaction to one half (the debit or the credit) of a transfer, if it belongs to a transfer.
fn half(rows: &impl Read, number: u64, entry: &Entry) -> Result<Option<Half>> {
    let Some(transfer_id) = entry.metadata.get("transfer_id") else { return Ok(None) };
    let end = |name: &str| entry.metadata.get(name).map_or(rows.key(), String::as_str).to_string();
    let repaired = rows.get_at(&REPAIRS, transfer_id)?;
    Ok(Some(Half {
        transfer_id: transfer_id.clone(),
        from_id: end("from_id"),
        to_id: end("to_id"),
        amount: entry.amount,
        entry: number,
        created: entry.created,
        in_flight: entry.amount < 0 && rows.get_at(&SENT, transfer_id)?.is_some(),
        repairs: repaired.as_ref().map_or(0, |repaired| repaired.count),
        remedy: repaired.map(|repaired| repaired.last),
    }))
}
