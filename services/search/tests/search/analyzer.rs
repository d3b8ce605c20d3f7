use proptest::prelude::*;
use service_search::internals::analyzer::Analyzer;
use service_support_text::stems::Language;

/// Latin, Cyrillic, Arabic and Tamil words, punctuation, and any other character.
const TEXT: &str = r"([a-zà-ÿİı]{1,9}|[а-я]{1,9}|[\u0621-\u064a]{1,9}|[\u0b85-\u0bcd]{1,9}|[ '_.,1猫]|.){0,9}";

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn stemmers_accept_arbitrary_words(word in r"[\p{Alphabetic}\pM']{1,6}|[a-zäöüßşğıİIYUé]{1,4}|[\u0621-\u0652]{1,5}") {
        for language in Language::all() {
            for token in Analyzer::standard(language.name).analyze(&word) {
                prop_assert!(token.stem.is_none_or(|stem| !stem.is_empty() && !stem.contains('\0')));
            }
        }
    }

    #[test]
    fn any_text_gives_tokens_in_order_in_every_language(text in TEXT) {
        for language in Language::all() {
            let tokens = Analyzer::standard(language.name).analyze(&text);
            prop_assert!(tokens.iter().all(|token| !token.word.1.is_empty() && !token.word.1.contains('\0')));
            prop_assert!(tokens.is_sorted_by(|a, b| a.range.end <= b.range.start && a.position < b.position));
        }
    }
}
