//! The rows of data sets and the endpoints that write and read them. They are part of the account registry, where they
//! need the scope `admin`.
//!
//! Each data set is one entity. An upload writes blocks under a new version, and one command then switches to it, so
//! readers see the old data or the new and never a mixture.

use sdk::prelude::*;
use wire::limits::Bound;

endpoints! { account:
    shared Command BeginData(BeginDataRequest) -> BeginDataResponse, key name;
    shared Command PutData(PutDataRequest) -> PutDataResponse, key name;
    shared Command CommitData(CommitDataRequest) -> DataInfo, key name;
    shared frees Command RemoveData(RemoveDataRequest) -> DataInfo, key name;
    shared Query ReadData(ReadDataRequest) -> ReadDataResponse, key name;
}

/// The upload was replaced by a later one, or lacks blocks.
pub const UPLOAD_INCOMPLETE: Reason = Reason::conflict("upload_incomplete");
/// No data set of this name is loaded.
pub const NOT_LOADED: Reason = Reason::not_found("not_loaded");

/// The most blocks in one reply.
pub const BLOCKS_MAX: u32 = 16;
const NAME: Bound = Bound::bytes(1, 64);
const TEXT: Bound = Bound::bytes(0, 1024);

/// The compressed blocks, keyed by the data set's version and the key of the block's first record.
static BLOCKS: Table<(u64, String), Bytes> = Table::new("data_blocks").large();
static CURRENT: Row<DataInfo> = Row::new("data_current");
static UPLOAD: Row<Upload> = Row::new("data_upload");

#[derive(Serialize, Deserialize)]
struct Upload {
    version: u64,
    blocks: u64,
    bytes: u64,
}

api_types! {
    /// Starts an upload, and drops any that is unfinished. `commons data add` makes these calls.
    pub struct BeginDataRequest {
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// The upload's version.
    pub struct BeginDataResponse {
        pub version: u64,
    }

    /// Adds blocks to an upload.
    pub struct PutDataRequest {
        #[schemars(transform = NAME.on())]
        pub name: String,
        pub version: u64,
        pub blocks: Vec<Block>,
    }

    /// The blocks are stored.
    pub struct PutDataResponse {}

    /// Compressed records.
    pub struct Block {
        #[schemars(transform = TEXT.on())]
        pub first_key: String,
        pub content: Bytes,
    }

    /// Makes an upload the current version, and deletes the previous one.
    pub struct CommitDataRequest {
        #[schemars(transform = NAME.on())]
        pub name: String,
        pub version: u64,
        /// The number of blocks that the upload must have.
        pub blocks: u64,
        /// What the data set holds.
        #[schemars(transform = TEXT.on())]
        pub summary: String,
        /// The name of the file from which it was made.
        #[schemars(transform = TEXT.on())]
        pub file: String,
    }

    /// A loaded data set.
    pub struct DataInfo {
        pub name: String,
        pub version: u64,
        /// What the data set holds.
        pub summary: String,
        /// The name of the file from which it was made.
        pub file: String,
        /// The size of its blocks.
        pub bytes: u64,
        pub added: Time,
    }

    /// Deletes a data set.
    pub struct RemoveDataRequest {
        #[schemars(transform = NAME.on())]
        pub name: String,
    }

    /// Reads blocks, starting with the block whose key range includes `from`.
    pub struct ReadDataRequest {
        #[schemars(transform = NAME.on())]
        pub name: String,
        #[schemars(transform = TEXT.on())]
        pub from: String,
        /// The most blocks to return. With 0, only the description is read.
        pub blocks: u32,
    }

    /// Blocks of the current version.
    pub struct ReadDataResponse {
        /// The data set, or null if it is not loaded.
        pub info: Option<DataInfo>,
        pub blocks: Vec<Bytes>,
        /// The first key of the next block, if there is one.
        pub next: Option<String>,
    }
}

/// Adds the rows and endpoints to the account registry, which is the `account` service.
pub fn declare(registry: Service) -> Service {
    let registry = registry.table(&BLOCKS).row(&CURRENT).row(&UPLOAD);
    registry.command(begin).command(put).command(commit).command(remove).query(read)
}

fn delete_version(tx: &mut Tx, version: u64) {
    tx.delete_range(&BLOCKS, &(version, String::new()), &(version + 1, String::new()));
}

fn begin(tx: &mut Tx, _: BeginDataRequest) -> Result<BeginDataResponse> {
    if let Some(unfinished) = tx.get(&UPLOAD)? {
        delete_version(tx, unfinished.version);
    }
    // The version is random so that it is not reused after the data set is removed, when a node may still have the old
    // data cached under that version.
    let version = tx.random() >> 11;
    tx.put(&UPLOAD, &Upload { version, blocks: 0, bytes: 0 })?;
    Ok(BeginDataResponse { version })
}

fn upload(tx: &Tx, version: u64) -> Result<Upload> {
    let replaced = || UPLOAD_INCOMPLETE.because("a later upload has replaced this one");
    tx.get(&UPLOAD)?.filter(|upload| upload.version == version).ok_or_else(replaced)
}

fn put(tx: &mut Tx, request: PutDataRequest) -> Result<PutDataResponse> {
    let mut upload = upload(tx, request.version)?;
    for Block { first_key, content } in request.blocks {
        let key = (upload.version, first_key);
        if tx.get_at(&BLOCKS, &key)?.is_none() {
            (upload.blocks, upload.bytes) = (upload.blocks + 1, upload.bytes + content.0.len() as u64);
            tx.put_at(&BLOCKS, &key, &content)?;
        }
    }
    tx.put(&UPLOAD, &upload)?;
    Ok(PutDataResponse {})
}

fn commit(tx: &mut Tx, request: CommitDataRequest) -> Result<DataInfo> {
    let CommitDataRequest { name, version, blocks, summary, file } = request;
    let upload = upload(tx, version)?;
    if upload.blocks != blocks || blocks == 0 {
        return Err(UPLOAD_INCOMPLETE.because(format!("the upload has {} of {blocks} blocks", upload.blocks)));
    }
    if let Some(previous) = tx.get(&CURRENT)? {
        delete_version(tx, previous.version);
    }
    let info = DataInfo { name, version, summary, file, bytes: upload.bytes, added: tx.now() };
    tx.put(&CURRENT, &info)?;
    tx.delete(&UPLOAD)?;
    Ok(info)
}

fn remove(tx: &mut Tx, request: RemoveDataRequest) -> Result<DataInfo> {
    let unfinished = tx.get(&UPLOAD)?.map(|_| DataInfo::default().name(request.name.clone()));
    let info = tx.get(&CURRENT)?.or(unfinished);
    let info = info.ok_or_else(|| NOT_LOADED.because(format!("the data set {} is not loaded", request.name)))?;
    tx.delete_all()?;
    Ok(info)
}

fn read(view: &View, request: ReadDataRequest) -> Result<ReadDataResponse> {
    let info = view.get(&CURRENT)?;
    let wanted = request.blocks.min(BLOCKS_MAX) as usize;
    let Some(version) = info.as_ref().map(|info| info.version).filter(|_| wanted > 0) else {
        return Ok(ReadDataResponse { info, ..ReadDataResponse::default() });
    };
    let (lowest, end) = ((version, String::new()), (version + 1, String::new()));
    // Find the last block whose key is at most `from`. The scan's end is exclusive, so it is set to the smallest key
    // greater than `from`.
    let after = (version, format!("{}\0", request.from));
    let holder = view.scan(&BLOCKS).from(&lowest).before(&after).backwards().first()?;
    let start = holder.map_or(lowest, |(key, _)| key);
    let mut rows = view.scan(&BLOCKS).from(&start).before(&end).take(wanted + 1)?;
    let next = rows.get(wanted).map(|((_, first_key), _)| first_key.clone());
    rows.truncate(wanted);
    Ok(ReadDataResponse { info, blocks: rows.into_iter().map(|(_, content)| content).collect(), next })
}
