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

pub fn screen(view: &View, req: ScreenRequest) -> Result<ScreenResponse> {
    let mut suppressed = vec![];
    for address in req.addresses {
        suppressed.extend(view.get_at(&ADDRESSES, &comparable(&address))?.map(|_| address));
    }
    Ok(ScreenResponse { suppressed })
}
