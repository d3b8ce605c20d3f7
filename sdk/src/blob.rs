//! Blobs: values of any size, which are written in pieces, read from any offset and replaced atomically.
//!
//! A blob belongs to a row of another table and is stored under that row's key, so a range of rows can be deleted
//! together with its blobs. The row holds a [`Blob`] handle, and a reader sees either the old content or the new. An
//! upload belongs to no row until it ends.

use crate::runtime::broken_row;
use crate::{Bytes, Read, Reason, Result, Service, Table, TableKey, Time, Tx};
use ring::digest::SHA256;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

/// The size of every piece but the last, which may be smaller. Each command of an upload writes one piece, which bounds
/// how long it can hold up the log and the network.
pub const PIECE_BYTES: usize = 256 << 10;

/// A part does not continue the upload: it leaves a gap, differs from the stored content, or comes after the end. The
/// outcome is `not_run`, because the same call can succeed once the missing parts have arrived.
pub const WRONG_PLACE: Reason = Reason::conflict("wrong_place");

/// The blob storage for rows with keys of type `K`: `static CONTENT: Blobs<String> = Blobs::new("pieces", "uploads")`.
pub struct Blobs<K> {
    pieces: Table<(K, (u128, u32)), Piece>,
    uploads: Table<(K, String), Upload>,
}

/// One stored piece of a blob, with its checksum.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Piece {
    sum: u64,
    content: Bytes,
}

impl Piece {
    /// Encodes `content` as the payload of a row.
    pub(crate) fn pack(content: &[u8]) -> Result<Vec<u8>> {
        wire::endpoint::encode(&Piece { sum: xxh3_64(content), content: Bytes(content.to_vec()) })
    }

    /// Decodes the content from a row's payload. A damaged payload is a 500 error.
    pub(crate) fn unpack(table: &str, payload: &[u8]) -> Result<Bytes> {
        let Piece { sum, content } = wire::codec::decode(payload).map_err(|why| broken_row(table, why))?;
        if xxh3_64(&content.0) == sum { Ok(content) } else { Err(broken_row(table, "a piece is damaged")) }
    }
}

/// The state of an upload that is in progress or has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Upload {
    pub blob: Blob,
    begun: Time,
    /// The value that was passed to [`Tx::end_upload`], once the upload has ended.
    pub ended: Option<i64>,
}

/// A handle to a blob's content, which the owning row stores.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Blob {
    id: u128,
    /// The length of the content.
    pub bytes: u64,
    /// Identifies the content. It is a SHA-256 chain over the digests of the pieces; see [`digest`].
    pub digest: [u8; 32],
}

impl<K: TableKey + Clone + 'static> Blobs<K> {
    /// Takes the names of the two tables, which must never change.
    pub const fn new(pieces: &'static str, uploads: &'static str) -> Blobs<K> {
        Blobs { pieces: Table::new(pieces).large(), uploads: Table::new(uploads) }
    }

    fn place(key: &K, blob: &Blob, n: u32) -> (K, (u128, u32)) {
        (key.clone(), (blob.id, n))
    }
}

impl Service {
    /// Declares the two tables of `blobs`.
    pub fn blobs<K: TableKey + Clone + 'static>(self, blobs: &'static Blobs<K>) -> Service {
        let mut service = self.table(&blobs.pieces).table(&blobs.uploads);
        service.type_mut(blobs.pieces.name()).pieces = true;
        service
    }
}

impl Tx<'_> {
    /// Stores content that arrived in one request, for the row under `key`.
    pub fn put_blob<K: TableKey + Clone + 'static>(&mut self, to: &Blobs<K>, key: &K, content: &[u8]) -> Result<Blob> {
        let mut blob = self.new_blob();
        content.chunks(PIECE_BYTES).try_for_each(|part| self.append(to, key, &mut blob, part))?;
        Ok(blob)
    }

    /// Adds a part to the upload `name` and returns the upload's state. `at` is the part's offset, and every part but
    /// the last has [`PIECE_BYTES`].
    ///
    /// The first part starts the upload, also if an earlier one with this name has ended. Repeating a part changes
    /// nothing, and an empty part only returns the state.
    pub fn upload<K: TableKey + Clone + 'static>(
        &mut self,
        to: &Blobs<K>,
        key: &K,
        name: &str,
        at: u64,
        part: &[u8],
    ) -> Result<Upload> {
        let place = (key.clone(), name.to_string());
        let known = self.get_at(&to.uploads, &place)?;
        let known = known.filter(|known| known.ended.is_none() || at > 0 || part.is_empty());
        let mut upload = known.unwrap_or_else(|| Upload { blob: self.new_blob(), begun: self.now(), ended: None });
        if upload.ended.is_some() && !part.is_empty() {
            return Err(WRONG_PLACE.refuse("the upload has ended"));
        }
        let there = upload.blob.bytes;
        let ends_early = at == there && !part.is_empty() && there % PIECE_BYTES as u64 != 0;
        if at > there || ends_early || part.len() > PIECE_BYTES {
            let rule = format!("at: the upload has {there} bytes; each part but the last has {PIECE_BYTES}");
            return Err(WRONG_PLACE.refuse(rule));
        }
        if part.is_empty() {
            return Ok(upload);
        }
        if at < there {
            // The name may have been reused for another file, and the two must not be mixed.
            if !at.is_multiple_of(PIECE_BYTES as u64) || read(self, to, key, &upload.blob, at)? != part {
                let rule = "the upload has different content at this offset: start a new upload under another name";
                return Err(WRONG_PLACE.refuse(rule));
            }
            return Ok(upload);
        }
        self.append(to, key, &mut upload.blob, part)?;
        self.put_at(&to.uploads, &place, &upload)?;
        Ok(upload)
    }

    /// Ends an upload. The caller must then store its blob in a row or delete it. If `ended` is given, [`Tx::upload`]
    /// reports it until [`Tx::drop_uploads`] removes the record.
    pub fn end_upload<K: TableKey + Clone + 'static>(
        &mut self,
        to: &Blobs<K>,
        key: &K,
        name: &str,
        upload: &Upload,
        ended: Option<i64>,
    ) -> Result<()> {
        let place = (key.clone(), name.to_string());
        match ended {
            Some(_) => self.put_at(&to.uploads, &place, &Upload { ended, ..upload.clone() }),
            None => self.delete_at(&to.uploads, &place),
        }
    }

    /// Deletes a blob that no row refers to any more.
    pub fn delete_blob<K: TableKey + Clone + 'static>(&mut self, of: &Blobs<K>, key: &K, blob: &Blob) {
        let (from, to) = (Blobs::place(key, blob, 0), Blobs::place(key, blob, u32::MAX));
        self.delete_range(&of.pieces, &from, &to);
    }

    /// Deletes the uploads for the row under `key`, or only the one called `name`.
    pub fn drop_uploads_of<K: TableKey + Clone + 'static>(
        &mut self,
        of: &Blobs<K>,
        key: &K,
        name: Option<&str>,
    ) -> Result<()> {
        for (place, upload) in self.scan(&of.uploads).only(key).take(usize::MAX)? {
            if name.is_none_or(|name| name == place.1) {
                self.drop_upload(of, &place, &upload)?;
            }
        }
        Ok(())
    }

    /// Deletes the blobs and uploads of all rows with `from ≤ key < to`.
    pub fn delete_blobs<K: TableKey + Clone + 'static>(&mut self, of: &Blobs<K>, from: &K, to: &K) {
        let bound = |key: &K| (key.clone(), (0, 0));
        self.delete_range(&of.pieces, &bound(from), &bound(to));
        let bound = |key: &K| (key.clone(), String::new());
        self.delete_range(&of.uploads, &bound(from), &bound(to));
    }

    /// Deletes the uploads that started before `before`, with their content if they never ended. Returns the start time
    /// of the oldest remaining upload.
    pub fn drop_uploads<K: TableKey + Clone + 'static>(&mut self, of: &Blobs<K>, before: Time) -> Result<Option<Time>> {
        let mut oldest: Option<Time> = None;
        for (place, upload) in self.scan(&of.uploads).take(usize::MAX)? {
            if upload.begun < before {
                self.drop_upload(of, &place, &upload)?;
            } else {
                oldest = Some(oldest.map_or(upload.begun, |oldest| oldest.min(upload.begun)));
            }
        }
        Ok(oldest)
    }

    fn drop_upload<K: TableKey + Clone + 'static>(
        &mut self,
        of: &Blobs<K>,
        place: &(K, String),
        upload: &Upload,
    ) -> Result<()> {
        // Once an upload has ended, a row owns its blob, so the blob must not be deleted here.
        if upload.ended.is_none() {
            self.delete_blob(of, &place.0, &upload.blob);
        }
        self.delete_at(&of.uploads, place)
    }

    fn new_blob(&mut self) -> Blob {
        let id = u128::from(self.random()) << 64 | u128::from(self.random());
        Blob { id, ..Blob::default() }
    }

    fn append<K: TableKey + Clone + 'static>(
        &mut self,
        to: &Blobs<K>,
        key: &K,
        blob: &mut Blob,
        part: &[u8],
    ) -> Result<()> {
        let n = u32::try_from(blob.bytes / PIECE_BYTES as u64).expect("the number of pieces fits in 32 bits");
        self.put_at(
            &to.pieces,
            &Blobs::place(key, blob, n),
            &Piece { sum: xxh3_64(part), content: Bytes(part.to_vec()) },
        )?;
        blob.bytes += part.len() as u64;
        blob.digest = digest(blob.digest, part);
        Ok(())
    }
}

/// Extends a [`Blob::digest`] by one part. The digest of empty content is all zeros.
pub fn digest(before: [u8; 32], part: &[u8]) -> [u8; 32] {
    // On a processor without SHA instructions, ring is more than twice as fast as the crate sha2.
    let mut chain = ring::digest::Context::new(&SHA256);
    chain.update(&before);
    chain.update(ring::digest::digest(&SHA256, part).as_ref());
    chain.finish().as_ref().try_into().expect("a SHA-256 digest has 32 bytes")
}

/// Reads from offset `at` to the end of its piece. The result is empty past the end, and a damaged piece is a 500
/// error.
pub fn read<K: TableKey + Clone + 'static>(
    rows: &impl Read,
    of: &Blobs<K>,
    key: &K,
    blob: &Blob,
    at: u64,
) -> Result<Vec<u8>> {
    if at >= blob.bytes {
        return Ok(vec![]);
    }
    let (n, from) = ((at / PIECE_BYTES as u64) as u32, (at % PIECE_BYTES as u64) as usize);
    let broken = |why: &str| broken_row(of.pieces.name(), why);
    let piece = rows.get_at(&of.pieces, &Blobs::place(key, blob, n))?.ok_or_else(|| broken("a piece is missing"))?;
    if xxh3_64(&piece.content.0) != piece.sum {
        return Err(broken("a piece is damaged"));
    }
    let Bytes(mut content) = piece.content;
    content.drain(..from.min(content.len()));
    Ok(content)
}

/// Reads a whole blob. Use it only for content that is known to be small.
pub fn read_all<K: TableKey + Clone + 'static>(
    rows: &impl Read,
    of: &Blobs<K>,
    key: &K,
    blob: &Blob,
) -> Result<Vec<u8>> {
    let mut content = Vec::with_capacity(blob.bytes as usize);
    while (content.len() as u64) < blob.bytes {
        content.extend(read(rows, of, key, blob, content.len() as u64)?);
    }
    Ok(content)
}
