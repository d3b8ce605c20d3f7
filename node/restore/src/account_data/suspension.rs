//! Keeps an account out of service while an import or a restore writes it.

use super::lock::Lock;
use node_command::failure::Failure;
use node_server::accounts::TRUSTED;
use node_server::accounts::api::UpdateRequest;

pub async fn suspend(lock: &Lock) -> Result<(), Failure> {
    lock.call(request_to_suspend(&lock.account)).await?;
    Ok(())
}

pub fn request_to_suspend(account: &str) -> UpdateRequest {
    UpdateRequest { account: account.into(), suspended: Some(true), ..Default::default() }
}

/// Lifts the command's own suspension, and returns when every node serves the account.
pub async fn put_into_service(lock: &Lock, has_suspended: bool) -> Result<(), Failure> {
    if has_suspended {
        lock.call(UpdateRequest { account: lock.account.clone(), suspended: Some(false), ..Default::default() })
            .await?;
        // tidy: sleep because nodes cache the account for `TRUSTED`, and read its links and domains as often
        tokio::time::sleep(TRUSTED + TRUSTED / 4).await;
    }
    Ok(())
}
