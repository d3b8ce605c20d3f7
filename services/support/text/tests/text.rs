use service_support_text::{fold, words};

#[test]
fn different_spellings_of_a_word_fold_to_the_same_text() {
    for (text, folded) in [
        ("Crème BRÛLÉE", "creme brulee"),
        ("Ma\u{308}rz März", "marz marz"),
        ("Straße STRAẞE", "strasse strasse"),
        ("Søren Łódź Æsir Đặng", "soren lodz aesir dang"),
        ("İstanbul ısı", "istanbul isi"),
        ("ΟΔΟΣ οδός", "οδοσ οδοσ"),
        ("Ｔｏｋｙｏ２０ ﬁn", "tokyo20 fin"),
        ("ｷｰﾎﾞｰﾄﾞ", "キーボード"),
        ("O’Neill O´Neill co\u{ad}op", "o'neill o'neill coop"),
        ("Ёлка", "елка"),
        ("مُحَمَّد", "محمد"),
    ] {
        assert_eq!(fold(text), folded);
        assert_eq!(fold(folded), folded);
    }
}

#[test]
fn folding_keeps_marks_that_distinguish_letters() {
    for text in ["がぱ", "バス", "हिन्दी", "ไม้", "한국어", "мой", "київ"] {
        assert_eq!(fold(text), text);
    }
}

#[test]
fn every_short_text_splits_as_it_does_one_character_at_a_time() {
    let parts = ["", "Ab", "7", " ", ".", "'", "\r\n", "é", "\u{301}", "\u{600}", "東", "🇩"];
    for number in 0..parts.len().pow(4) {
        let text = (0..4).map(|place| parts[number / parts.len().pow(place) % parts.len()]).collect::<String>();
        for text in [format!("x1{text}2y"), text] {
            assert_eq!(words::split(&text), words::split_by_character(&text), "{text:?}");
        }
    }
}
