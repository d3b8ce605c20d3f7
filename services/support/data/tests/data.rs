//! Tests uploads, lookups across blocks, and the reading of CSV files.

use futures::future::BoxFuture;
use sdk::runtime::{Caller, Subscription};
use sdk::{Bytes, Cx, Endpoint, Result, Sandbox};
use service_support_data::store::*;
use service_support_data::*;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

static NUMBERS: DataSet = DataSet { name: "numbers", description: "", import };

/// A test importer that creates 1 KB records with even-numbered keys. The file contains the number of records.
fn import(files: &mut dyn Files) -> Result<Pack, String> {
    let mut pack = Pack::default();
    files.each(&|_| true, &mut |_, file| {
        (0..json::<u32>(file)?).for_each(|n| pack.insert(format!("{:04}", 2 * n + 2), &(n, "x".repeat(1000))));
        Ok(())
    })?;
    Ok(pack)
}

fn now<T>(future: impl Future<Output = Result<T>>) -> T {
    match std::pin::pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result.unwrap(),
        Poll::Pending => panic!("a sandbox never waits"),
    }
}

fn range(store: &Sandbox, from: &str, to: &str, limit: usize) -> Option<Vec<u32>> {
    let found = now(NUMBERS.range::<(u32, String)>(&store.account("reader").cx(), from, to, limit))?;
    Some(found.value.into_iter().map(|(n, _)| n).collect())
}

#[test]
fn lookups_by_key_and_by_range_return_the_imported_records() {
    let store = sandbox();
    assert_eq!(range(&store, "", "z", 1), None);
    NUMBERS.add_to(&store, &[("n.json", b"100")]).unwrap();
    for key in 0..204 {
        let found = now(NUMBERS.get::<(u32, String)>(&store.cx(), &format!("{key:04}"))).unwrap();
        assert_eq!(found.value.map(|(n, _)| n), (key % 2 == 0 && (2..=200).contains(&key)).then(|| key / 2 - 1));
    }
    assert_eq!(range(&store, "", "z", 1000), Some((0..100).collect()));
    assert_eq!(range(&store, "0021", "0180", 70), Some((10..80).collect()));
}

#[test]
fn an_unfinished_upload_is_never_read_and_leaves_no_rows() {
    let store = sandbox();
    NUMBERS.add_to(&store, &[("n.json", b"3")]).unwrap();
    let (rows, name) = (store.row_count(), || "numbers".to_string());
    let version = store.call(BeginDataRequest::default().name(name())).unwrap().version;
    let put = PutDataRequest::default()
        .name(name())
        .version(version)
        .blocks(vec![Block::default().first_key("0".into()).content(Bytes(vec![1]))]);
    store.call(put.clone()).unwrap();
    store.call(put.clone()).unwrap();
    let commit = CommitDataRequest::default().name(name()).version(version).blocks(2);
    assert!(store.call(commit).unwrap_err().is(&UPLOAD_INCOMPLETE));
    assert_eq!(range(&store, "", "z", 10), Some(vec![0, 1, 2]));
    NUMBERS.add_to(&store, &[("n.json", b"3")]).unwrap();
    assert_eq!(store.row_count(), rows);
    assert!(store.call(put).unwrap_err().is(&UPLOAD_INCOMPLETE));
    store.call(RemoveDataRequest::default().name(name())).unwrap();
    assert_eq!(store.row_count(), 0);
}

#[test]
fn the_in_memory_copy_is_updated_when_the_data_set_is_replaced_or_removed() {
    let store = sandbox();
    let count = || now(Loaded::get(&store.cx(), &NUMBERS, |records| Ok(records.len()))).map(|found| *found.value);
    NUMBERS.add_to(&store, &[("n.json", b"700")]).unwrap();
    assert_eq!((count(), count()), (Some(700), Some(700)));
    NUMBERS.add_to(&store, &[("n.json", b"\xef\xbb\xbf2")]).unwrap();
    assert_eq!((count(), store.row_count()), (Some(2), 2));
    store.call(RemoveDataRequest::default().name("numbers".into())).unwrap();
    assert_eq!(count(), None);
}

/// A caller whose deadline passes after two calls.
struct Hurried(Sandbox, AtomicU32);

impl Caller for Hurried {
    fn call(&self, endpoint: Endpoint, body: bytes::Bytes) -> BoxFuture<'static, Result<bytes::Bytes>> {
        if self.1.fetch_add(1, Ordering::Relaxed) < 2 {
            return Caller::call(&self.0, endpoint, body);
        }
        Box::pin(async { Err(wire::error::reasons::DEADLINE.refuse("too late")) })
    }
    fn links(&self) -> sdk::public::Links {
        self.0.links()
    }
    fn under(&self, _: &str) -> Arc<dyn Caller> {
        unreachable!()
    }
    fn follow(
        &self,
        _: Endpoint,
        _: bytes::Bytes,
        _: bytes::Bytes,
        _: Duration,
    ) -> BoxFuture<'static, Result<bytes::Bytes>> {
        unreachable!()
    }
    fn publish(&self, _: &'static str, _: String, _: bytes::Bytes) -> BoxFuture<'static, Result<()>> {
        unreachable!()
    }
    fn listen(&self, _: &'static str, _: String) -> BoxFuture<'static, Result<Box<dyn Subscription>>> {
        unreachable!()
    }
}

#[test]
fn loading_a_data_set_resumes_after_a_call_times_out() {
    let store = sandbox();
    NUMBERS.add_to(&store, &[("n.json", b"1200")]).unwrap();
    let count = || {
        let cx = Cx::new(Arc::new(Hurried(store.clone(), 0.into())), store.cx().node_context().clone());
        now(async { Ok(Loaded::get(&cx, &NUMBERS, |records| Ok(records.len())).await.ok()) })
    };
    let counts = [(); 4].map(|()| count().flatten().map(|found| *found.value));
    assert_eq!(counts, [None, None, Some(1200), Some(1200)]);
}

#[test]
fn csv_files_are_read_with_common_separators_and_encodings() {
    let utf16: Vec<u8> = "\u{feff}Post Code\tTown\r\nA1\tMôn\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let saved: [&[u8]; 4] = [
        "postcode,town\nA1,Môn".as_bytes(),
        "\u{feff}\"POST_CODE\",Town\r\n,\r\n A1 ,\"Môn\"\r\n\r\n".as_bytes(),
        b"sep=;\r\npostcode;town\r\nA1;M\xf4n\r\n",
        &utf16,
    ];
    for mut file in saved {
        let mut rows = Rows::new(&mut file).unwrap();
        assert!(rows.advance().unwrap());
        assert_eq!(rows.names(), ["postcode", "town"]);
        assert!(rows.advance().unwrap());
        assert_eq!([rows.cell(Some(0)), rows.cell(Some(1)), rows.cell(None)], ["A1", "Môn", ""]);
        assert!(!rows.advance().unwrap());
    }
}

#[test]
fn a_quote_that_is_never_closed_refuses_the_file() {
    let mut file = &b"sep=;\r\npostcode;town\r\nA1;\"Bath\r\nA2;York\r\n"[..];
    let mut rows = Rows::new(&mut file).unwrap();
    assert_eq!([rows.advance(), rows.advance()], [Ok(true), Err("line 3: a quote is never closed".into())]);
}
