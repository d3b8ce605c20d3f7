//! The endpoints, errors, requests and responses of the `translate` service.

use wire::limits::Bound;
use wire::{Reason, Rfc3339, api_types, endpoints};

endpoints! { translate [BuiltIn, SpendsMoney]:
    [Grantable] reads sensitive Handler Text(TextRequest) -> TextResponse;
}

/// A required field is empty. The detail names it.
pub const MISSING_FIELD: Reason = Reason::bad_request("missing_field");
/// A language code is malformed, or the provider cannot translate between the two languages.
pub const BAD_LANGUAGE: Reason = Reason::bad_request("bad_language");
/// The format or the model is unknown.
pub const BAD_OPTION: Reason = Reason::bad_request("bad_option");
/// The content has more characters than the operator allows.
pub const TOO_LONG: Reason = Reason::bad_request("too_long");

pub(super) const CHARS_MAX: usize = 5000;

const CONTENT: Bound =
    Bound::chars(1, CHARS_MAX).missing(MISSING_FIELD, "missing content").refused(TOO_LONG, "Exceeds char limit 5000");
const SHORT: Bound = Bound::bytes(0, 32);

api_types! {
    /// Translate a text.
    pub struct TextRequest {
        /// The text. It may have 500 characters, unless the operator allows more.
        #[schemars(transform = CONTENT.on())]
        pub content: String,
        /// The code of the text's language, such as `en`. If it is empty or `auto`, the provider detects it.
        #[schemars(transform = SHORT.on())]
        pub source: String,
        /// The code of the language to translate into, such as `fr`, `de-DE` or `zh-TW`.
        #[schemars(transform = Bound::bytes(1, 32).missing(MISSING_FIELD, "missing target").on())]
        pub target: String,
        /// `text` (the default), or `html` to keep tags as they are.
        #[schemars(transform = SHORT.on())]
        pub format: String,
        /// `nmt` (the default) or `base`. Only Google offers a choice.
        #[schemars(transform = SHORT.on())]
        pub model: String,
    }

    /// The translation and where it comes from.
    pub struct TextResponse {
        /// The translation.
        pub translation: Translation,
        /// The provider's name, or `commons` if both languages are the same.
        pub source: String,
        /// When the provider made the translation.
        pub updated: Rfc3339,
        /// Whether this is an expired translation that is served because the provider has failed.
        pub stale: bool,
    }

    /// A translated text.
    pub struct Translation {
        /// The text in the target language.
        pub text: String,
        /// The given or detected language of the original, or `und` if the provider did not name it.
        pub source: String,
        /// The kind of model that was used: `nmt` for a neural one, and otherwise `base`.
        pub model: String,
    }
}
