//! The addresses to which an account may not send, because the mail server has reported that they do not exist.

use super::address::comparable;
use crate::api::*;
use sdk::prelude::*;

/// When each address was suppressed.
pub static ADDRESSES: Table<String, Time> = Table::new("suppressed");

pub fn suppress(tx: &mut Tx, req: SuppressRequest) -> Result<UnsuppressResponse> {
    tx.put_at(&ADDRESSES, &comparable(&req.address), &tx.now())?;
    Ok(UnsuppressResponse {})
}

pub fn unsuppress(tx: &mut Tx, req: UnsuppressRequest) -> Result<UnsuppressResponse> {
    tx.delete_at(&ADDRESSES, &comparable(&req.address))?;
    Ok(UnsuppressResponse {})
}

pub fn screen(view: &View, req: ScreenRequest) -> Result<UnsuppressResponse> {
    for address in req.addresses {
        if view.get_at(&ADDRESSES, &comparable(&address))?.is_some() {
            let detail = format!("recipient suppressed: mail to {address} bounced; call email.Unsuppress to allow it");
            return Err(SUPPRESSED.because(detail));
        }
    }
    Ok(UnsuppressResponse {})
}
