//! Decides how long browsers may cache a file for which `app.toml` has no rule.
//!
//! A file whose name holds a hash of its content is cached for a year. Mistaking a word for a hash would hide updates
//! from visitors, so an ambiguous name is treated as having no hash.

/// The `Cache-Control` value that makes a browser revalidate its copy before each use.
pub const NONE: &str = "no-cache";
pub const IMMUTABLE: &str = "public, max-age=31536000, immutable";

/// The folders in which Next.js, SvelteKit and Astro put only hashed files.
const HASHED_FOLDERS: [&str; 3] = ["_next/static/", "_app/immutable/", "_astro/"];
const CODE: [&str; 4] = ["js", "mjs", "css", "wasm"];
const FONTS: [&str; 4] = ["otf", "ttf", "woff", "woff2"];
const MEDIA: [&str; 12] = ["avif", "gif", "ico", "jpeg", "jpg", "otf", "png", "svg", "ttf", "webp", "woff", "woff2"];
/// The length of the file name hashes of Vite, Rollup and esbuild, and the minimum length of a hexadecimal hash.
const HASH_BYTES: usize = 8;

/// Returns the `Cache-Control` of the file with this path, which has no leading slash.
pub fn default_for(path: &str) -> &'static str {
    if HASHED_FOLDERS.iter().any(|folder| path.starts_with(folder)) || has_hash(path) { IMMUTABLE } else { NONE }
}

/// Returns whether this is code or a font that a bundler has probably named. Some hashes look like words, so any eight
/// characters count if `app.toml` declares the file immutable. Pictures and documents never count, because their own
/// names often look like hashes.
pub fn is_hashed_code_or_font(path: &str, is_declared_immutable: bool) -> bool {
    let (stem, extension) = path.rsplit_once('.').unwrap_or_default();
    let may_be_hash = |last: &str| is_declared_immutable || is_bundled(path) && last.contains(char::is_uppercase);
    (CODE.contains(&extension) || FONTS.contains(&extension))
        && (default_for(path) == IMMUTABLE || suffix(stem).is_some_and(may_be_hash))
}

fn is_bundled(path: &str) -> bool {
    path.split('/').rev().skip(1).any(|folder| folder == "assets")
}

fn has_hash(path: &str) -> bool {
    let Some((stem, extension)) = path.rsplit('/').next().and_then(|name| name.rsplit_once('.')) else { return false };
    let is_code = CODE.contains(&extension);
    if !is_code && !MEDIA.contains(&extension) {
        return false;
    }
    // webpack and Parcel write names such as `main.3f2a1b9c.chunk.js`. In the name of a media file, a hash must contain
    // at least two letters, so that a date such as `20240131a` is not mistaken for one.
    let is_hexadecimal = |part: &str| {
        let letters = part.bytes().filter(|c| (b'a'..=b'f').contains(c)).count();
        let digits = part.bytes().filter(u8::is_ascii_digit).count();
        part.len() >= HASH_BYTES && letters + digits == part.len() && digits > 0 && letters > usize::from(!is_code)
    };
    stem.split('.').skip(1).any(is_hexadecimal)
        || is_bundled(path) && suffix(stem).is_some_and(|last| is_hexadecimal(last) || looks_random(last, is_code))
}

/// Returns the last eight characters of a name such as `index-BxK3_a9Z`.
fn suffix(stem: &str) -> Option<&str> {
    let (name, last) = stem.split_at_checked(stem.len().checked_sub(HASH_BYTES)?)?;
    (name.ends_with('-') && last.bytes().all(|c| c.is_ascii_alphanumeric() || b"-_".contains(&c))).then_some(last)
}

/// Returns whether `text` looks like a hash such as `BxK3_a9Z`, and not like a word such as `Dropdown`, `SemiBold` or
/// `IMG_2041`.
fn looks_random(text: &str, is_code: bool) -> bool {
    let bytes = text.as_bytes();
    let starts_word = |at: usize| bytes.get(at + 1..at + 3).is_some_and(|next| next.iter().all(u8::is_ascii_lowercase));
    let capitals = (0..bytes.len()).filter(|at| bytes[*at].is_ascii_uppercase());
    let has_stray_capital = capitals.clone().any(|at| !starts_word(at));
    let has_inner_digit = bytes.windows(2).any(|pair| pair[0].is_ascii_digit() && pair[1].is_ascii_alphabetic());
    let is_mixed = capitals.count() > 0 && bytes.iter().any(u8::is_ascii_lowercase);
    if is_code { has_stray_capital || has_inner_digit } else { is_mixed && has_stray_capital }
}
