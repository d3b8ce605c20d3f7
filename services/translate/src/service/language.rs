//! Reads language tags such as `de-DE`, and finds the codes that each provider has for them.

use crate::api::BAD_LANGUAGE;
use sdk::Result;

/// The script in which a language is written if its tag names none.
const USUAL_SCRIPTS: &[&str] = &[
    "az-Latn", "bs-Latn", "en-Latn", "ha-Latn", "kk-Cyrl", "mn-Cyrl", "ms-Latn", "pa-Guru", "sr-Cyrl", "tg-Cyrl",
    "uz-Latn",
];
/// The regional variants that Google tells apart, besides those of Chinese.
const GOOGLE_VARIANTS: &[&str] = &["fa-AF", "fr-CA", "pt-BR", "pt-PT"];

/// A provider's code for a language, and a fallback code to try if the provider refuses the first. The fallback may
/// omit the region, but it never changes the script.
pub type Codes = [String; 2];

#[derive(PartialEq)]
pub struct Language {
    /// The whole tag with its conventional capitalisation, such as `zh-Hant-TW`.
    pub tag: String,
    /// The language without a region, and with its script if that is not the usual one.
    general: String,
    region: String,
}

impl Language {
    /// Reads a tag of BCP 47, or the name of a locale such as `de_DE.UTF-8`.
    pub fn parse(field: &str, written: &str) -> Result<Language> {
        let written = written.trim().to_ascii_lowercase();
        let mut subtags = written.split('.').next().unwrap_or_default().split(['-', '_']);
        let language = subtags.next().unwrap_or_default();
        // A single letter starts an extension, such as the choice of a calendar.
        let subtags: Vec<&str> = subtags.take_while(|subtag| subtag.len() > 1).collect();
        let is_valid = matches!(language.len(), 2 | 3)
            && language.bytes().all(|c| c.is_ascii_alphabetic())
            && subtags.iter().all(|subtag| subtag.bytes().all(|c| c.is_ascii_alphanumeric()));
        if !is_valid {
            return Err(BAD_LANGUAGE.because(format!("{field}: must be a language code such as en or zh-TW")));
        }
        let subtags: Vec<String> = subtags.into_iter().map(in_usual_case).collect();
        let of_length = |length| subtags.iter().find(|subtag| subtag.len() == length).map_or("", String::as_str);
        let (script, region) = (of_length(4), of_length(2));
        let general = match (language, script) {
            ("zh", "") if matches!(region, "TW" | "HK" | "MO") => "zh-Hant".into(),
            ("zh", "") => "zh-Hans".into(),
            ("zt", "") => "zh-Hant".into(),
            ("iw", "") => "he".into(),
            ("in", "") => "id".into(),
            ("no", "") => "nb".into(),
            ("fil", "") => "tl".into(),
            _ if script.is_empty() || USUAL_SCRIPTS.contains(&format!("{language}-{script}").as_str()) => {
                language.into()
            }
            _ => format!("{language}-{script}"),
        };
        let tag = subtags.iter().fold(language.to_string(), |tag, subtag| tag + "-" + subtag);
        Ok(Language { tag, general, region: region.into() })
    }

    /// Older versions of LibreTranslate accept only `zh` and `zt` for Chinese, which are the codes of their translation
    /// models.
    pub fn for_libre(&self) -> Codes {
        match (self.general.as_str(), self.region.as_str()) {
            ("zh-Hans", _) => ["zh-Hans", "zh"],
            ("zh-Hant", _) => ["zh-Hant", "zt"],
            ("pt", "BR") => ["pt-BR", "pt"],
            (general, _) => [general; 2],
        }
        .map(String::from)
    }

    /// Returns the codes for Apertium. Which variants it accepts, such as `en_US` and `ca_valencia`, depends on the
    /// language pairs that are installed.
    pub fn for_apertium(&self) -> Codes {
        [&self.tag, &self.general].map(|code| code.replace('-', "_"))
    }

    pub fn for_google(&self) -> Codes {
        let variant = format!("{}-{}", self.general, self.region);
        match self.general.as_str() {
            "zh-Hans" => ["zh-CN"; 2],
            "zh-Hant" => ["zh-TW"; 2],
            "nb" => ["no"; 2],
            general if GOOGLE_VARIANTS.contains(&variant.as_str()) => [variant.as_str(), general],
            general => [general; 2],
        }
        .map(String::from)
    }
}

fn in_usual_case(subtag: &str) -> String {
    match subtag.len() {
        2 => subtag.to_ascii_uppercase(),
        4 => subtag[..1].to_ascii_uppercase() + &subtag[1..],
        _ => subtag.into(),
    }
}
