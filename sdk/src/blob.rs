//! Values of any size: written piece by piece, each by a command of its own, read from any place, and swapped whole.
//!
//! Content belongs to a row of another table and lies under that row's key, so that a range of rows goes with its content. The row
//! keeps a [`Blob`]: whoever reads it sees the old content or the new one, never something between. What is being uploaded belongs
//! to nobody yet.

use crate::runtime::broken_row;
use crate::{Bytes, Read, Reason, Result, Service, Table, TableKey, Time, Tx};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use xxhash_rust::xxh3::xxh3_64;

/// The size of each piece but the last, which is smaller or as large. One command writes one: neither log nor network ever hold
/// up anybody else for longer than that takes.
pub const PIECE_BYTES: usize = 256 << 10;

/// An upload has fewer bytes than the part that came begins behind, other content there, or it has ended. Said as "not run": what
/// is missing may come, and then the same call does what it says.
pub const WRONG_PLACE: Reason = Reason::conflict("wrong_place");

/// The content of rows whose keys are `K`: `static CONTENT: Blobs<String> = Blobs::new("pieces", "uploads")`.
pub struct Blobs<K> {
    pieces: Table<(K, (u128, u32)), Piece>,
    uploads: Table<(K, String), Upload>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Piece {
    sum: u64,
    content: Bytes,
}

impl Piece {
    /// The payload of a row that holds `content`.
    pub(crate) fn pack(content: &[u8]) -> Result<Vec<u8>> {
        wire::endpoint::encode(&Piece { sum: xxh3_64(content), content: Bytes(content.to_vec()) })
    }

    /// The content in a row's payload; 500 when it is damaged.
    pub(crate) fn unpack(table: &str, payload: &[u8]) -> Result<Bytes> {
        let Piece { sum, content } = wire::codec::decode(payload).map_err(|why| broken_row(table, why))?;
        if xxh3_64(&content.0) == sum { Ok(content) } else { Err(broken_row(table, "a piece is damaged")) }
    }
}

/// Content that is not whole yet; or was, and is somebody's now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Upload {
    pub blob: Blob,
    begun: Time,
    /// What its owner said when it ended.
    pub ended: Option<i64>,
}

/// Whole content, as the row that it belongs to keeps it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Blob {
    id: u128,
    /// Its length.
    pub bytes: u64,
    /// The same for the same content, and for no other: SHA-256 over the digest so far and that of each piece.
    pub digest: [u8; 32],
}

impl<K: TableKey + Clone + 'static> Blobs<K> {
    /// Names of two tables, which must not change.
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
    /// Content that came in one request, for the row under `key`.
    pub fn put_blob<K: TableKey + Clone + 'static>(&mut self, to: &Blobs<K>, key: &K, content: &[u8]) -> Result<Blob> {
        let mut blob = self.new_blob();
        content.chunks(PIECE_BYTES).try_for_each(|part| self.append(to, key, &mut blob, part))?;
        Ok(blob)
    }

    /// Takes the next part of an upload of this `name`, which the first one begins: [`PIECE_BYTES`], but for the last. `at`: how
    /// many bytes are in front of it. A part that is there already changes nothing. Returns what is there. Without a part it only
    /// tells; the first part of one that has ended begins another.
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
            // Of another file, under a name that was used before: the two must not mix.
            if !at.is_multiple_of(PIECE_BYTES as u64) || read(self, to, key, &upload.blob, at)? != part {
                let rule = "the upload has other content there: begin another one, under another name";
                return Err(WRONG_PLACE.refuse(rule));
            }
            return Ok(upload);
        }
        self.append(to, key, &mut upload.blob, part)?;
        self.put_at(&to.uploads, &place, &upload)?;
        Ok(upload)
    }

    /// Ends an upload: from now on the content is the caller's, to be kept in a row or deleted. `ended`: what to tell who asks, until
    /// uploads of its age are dropped.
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

    /// Deletes content that no row keeps any more.
    pub fn delete_blob<K: TableKey + Clone + 'static>(&mut self, of: &Blobs<K>, key: &K, blob: &Blob) {
        let (from, to) = (Blobs::place(key, blob, 0), Blobs::place(key, blob, u32::MAX));
        self.delete_range(&of.pieces, &from, &to);
    }

    /// Drops what is being uploaded for the row under `key`; `name`: only that one.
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

    /// Deletes the content of all rows with `from ≤ key < to`, and what is being uploaded for them.
    pub fn delete_blobs<K: TableKey + Clone + 'static>(&mut self, of: &Blobs<K>, from: &K, to: &K) {
        let bound = |key: &K| (key.clone(), (0, 0));
        self.delete_range(&of.pieces, &bound(from), &bound(to));
        let bound = |key: &K| (key.clone(), String::new());
        self.delete_range(&of.uploads, &bound(from), &bound(to));
    }

    /// Deletes uploads that were begun before then and never ended; when the oldest of the others was begun.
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
        // Else it is somebody's.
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
        let n = u32::try_from(blob.bytes / PIECE_BYTES as u64).expect("a thousand terabytes");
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

/// [`Blob::digest`] of content with one part more; of nothing it is 0.
pub fn digest(before: [u8; 32], part: &[u8]) -> [u8; 32] {
    Sha256::new().chain_update(before).chain_update(Sha256::digest(part)).finalize().into()
}

/// Content from the byte `at` on, to the end of the piece which that is in; empty behind the last. 500 when it is damaged.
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
    Ok(piece.content.0.get(from..).map(<[u8]>::to_vec).unwrap_or_default())
}

/// All of it: for what is known to be small.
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
