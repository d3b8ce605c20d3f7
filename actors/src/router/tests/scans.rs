//! Tests that long reads leave the async threads to other calls.

use super::cluster::Cluster;
use crate::blocking::reads::BUDGET_ROWS;
use futures::future::{join, join_all};
use sdk::prelude::*;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use tokio::sync::Notify;

mod api {
    use schemars::JsonSchema;
    use sdk::prelude::*;

    endpoints! { kit:
        Query Read(ReadRequest) -> ReadResponse, key entity;
    }

    /// A request to read one row `rows` times.
    #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
    #[serde(default)]
    pub struct ReadRequest {
        pub entity: String,
        pub rows: u32,
    }

    /// How many reads failed, and whether the test had allowed the scan to finish.
    #[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
    #[serde(default)]
    pub struct ReadResponse {
        pub failed: u32,
        pub released: bool,
    }
}

static ROW: Row<i64> = Row::new("row");
static SCANNING: Notify = Notify::const_new();
static RELEASED: AtomicBool = AtomicBool::new(false);

#[tokio::test]
async fn a_short_query_is_answered_while_scans_run_and_a_scan_sees_no_error() {
    let service = |_| {
        Service::new("kit", "For tests").row(&ROW).query(|view, req: api::ReadRequest| {
            let failed = (0..req.rows).filter(|_| view.get(&ROW).is_err()).count() as u32;
            if failed == 0 && req.rows > 1 {
                SCANNING.notify_one();
                // If a scan ran on the test's only async thread, it would keep the short query from running.
                let give_up = std::time::Instant::now() + std::time::Duration::from_secs(20);
                while !RELEASED.load(SeqCst) && std::time::Instant::now() < give_up {
                    std::thread::yield_now();
                }
            }
            Ok(api::ReadResponse { failed, released: RELEASED.load(SeqCst) })
        })
    };
    let cluster = Cluster::of(|_, _| true, service).await;
    let read = |rows| cluster.at(1, api::ReadRequest { entity: "one".into(), rows });
    let short = async {
        SCANNING.notified().await;
        assert_eq!(read(1).await.unwrap().failed, 0);
        RELEASED.store(true, SeqCst);
    };
    let (scans, ()) = join(join_all((0..4).map(|_| read(BUDGET_ROWS as u32 + 1))), short).await;
    for scan in scans {
        assert_eq!(scan.unwrap(), api::ReadResponse { failed: 0, released: true });
    }
}
