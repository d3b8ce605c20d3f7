//! The development outbox, which keeps an account's last messages instead of sending them.

use crate::requests::{Keep, Kept, Of};
use crate::{Channel, Receipt, State};
use sdk::prelude::*;
use service_support_common::inner;
use std::time::Duration;
use wire::endpoint::{decode, encode};

const MESSAGES_MAX: u64 = 100;
const LISTED_BYTES_MAX: usize = 4 << 20;
const KEPT: Duration = Duration::from_secs(86_400);
const SEAL_LABEL: &str = "outbox";

/// The messages are encrypted, because they may contain one-time codes that are still valid.
static OUTBOX: Table<u64, Bytes> = Table::new("outbox").large().expiring();

/// Puts a message into the outbox.
pub async fn keep<C: Channel>(cx: &Cx, message: &C::Message) -> Result<Receipt> {
    cx.call(Of::<C, _>::new(Keep { content: Bytes(encode(message)?) })).await?;
    Ok(Receipt::default().state(State::Stored))
}

/// Returns the messages in the outbox, newest first.
pub async fn list<C: Channel>(cx: &Cx) -> Result<Vec<C::Message>> {
    inner::call(cx, Of::<C, _>::new(Kept {})).await?.iter().map(|content| decode(&content.0)).collect()
}

pub(crate) fn add<C: Channel>(service: Service) -> Service {
    service.table(&OUTBOX).command(|tx, keep: Of<C, Keep>| push(tx, &keep.request.content)).query(
        |view, _: Of<C, Kept>| {
            let rows = view.scan(&OUTBOX).backwards().within(LISTED_BYTES_MAX).take(MESSAGES_MAX as usize)?;
            rows.iter().map(|(_, sealed)| view.open(SEAL_LABEL, sealed).map(Bytes)).collect()
        },
    )
}

fn push(tx: &mut Tx, content: &Bytes) -> Result<()> {
    let number = tx.scan(&OUTBOX).backwards().first()?.map_or(0, |(number, _)| number + 1);
    let sealed = tx.seal(SEAL_LABEL, &content.0);
    tx.put_at_until(&OUTBOX, &number, &sealed, tx.now().plus(KEPT))?;
    number.checked_sub(MESSAGES_MAX).map_or(Ok(()), |oldest| tx.delete_at(&OUTBOX, &oldest))
}
