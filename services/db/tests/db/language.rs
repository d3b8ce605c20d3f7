//! Tests of what queries match, how records sort, and how invalid queries are reported.

use super::*;

#[test]
fn queries_match_the_expected_records() {
    let sandbox = holding(
        0,
        json!([
            {"id": "a", "n": 42, "s": "it's", "b": true, "android": 1, "o": {"p": {"q": -5}}, "l": [1, "x"]},
            {"id": "b", "n": 42.4, "s": "say \"hi\"", "b": false, "not": 1, "big": 9_007_199_254_740_993_u64},
            {"id": "c", "n": "42", "s": "", "b": null, "trueish": "a\\b", "big": 9_007_199_254_740_992_u64},
        ]),
    );
    for (query, want) in [
        (" \t\n", "abc"),
        ("n==42", "a"),
        ("n == 4.2e1", "a"),
        ("n == '42'", "ac"),
        ("n != 42", "b"),
        ("n > 42", "b"),
        ("n >= 42\nand\tn < 42.4", "a"),
        ("n <= 42.4", "ab"),
        ("big == 9007199254740993", "b"),
        ("b == 'true'", "a"),
        ("b != true", "b"),
        ("not b == true", "b"),
        ("nothing != 1", ""),
        ("s == 'it''s' and id == 'a'", "a"),
        (r"s == 'it\'s'", "a"),
        ("s == `it's`", "a"),
        ("s == ''", "c"),
        (r#"s == "say ""hi""""#, "b"),
        (r#"s == 'say ""hi""'"#, "b"),
        (r#"s == 'say "hi"'"#, "b"),
        (r"trueish == 'a\\b'", "c"),
        ("android == 1 or not == 1", "ab"),
        ("o.p.q == -5", "a"),
        ("id == 'c' or n > 0 and b == true", "ac"),
        ("(id == 'c' or n > 0) and b == true", "a"),
        ("not id == 'a' and n > 0", "b"),
        ("n in [42.4, 7]", "b"),
        ("n in []", ""),
        ("s > 'j'", "b"),
        ("s contains 'hi' or l contains 1", "ab"),
        ("s startswith 'it'", "a"),
        ("exists(b)", "ab"),
        ("not exists( o.p )", "bc"),
    ] {
        assert_eq!(ids(&sandbox, json!({"query": query})), want, "{query}");
    }
}

#[test]
fn a_long_list_matches_what_its_values_match_one_by_one() {
    let values = ["0", "-0.0", "42", "42.0", "42.5", "'42'", "'x'", "true", "false", "'true'", "9007199254740993"];
    let held = json!([0, 42, 42.5, 7, "42", "x", "y", true, false, "true", 9_007_199_254_740_992_u64, null, [], {}]);
    let records = held.as_array().unwrap().iter().zip('a'..).map(|(n, id)| json!({"id": id.to_string(), "n": n}));
    let sandbox = holding(0, records.collect());
    let numbers: Vec<String> = (100..120).map(|n| n.to_string()).collect();
    let texts: Vec<String> = (100..120).map(|n| format!("'t{n}'")).collect();
    for others in [numbers, texts] {
        for (first, second) in values.iter().flat_map(|first| values.iter().map(move |second| (first, second))) {
            let list: Vec<&str> = others.iter().map(String::as_str).chain([*first, *second]).collect();
            let one_by_one = format!("n == {} or n == {first} or n == {second}", others[0]);
            for not in ["", "not "] {
                let query = format!("n {not}in [{}]", list.join(", "));
                let expected = ids(&sandbox, json!({"query": format!("{not}({one_by_one})")}));
                assert_eq!(ids(&sandbox, json!({"query": query})), expected, "{query}");
            }
        }
    }
}

#[test]
fn a_syntax_error_reports_its_position_even_if_the_table_does_not_exist() {
    for (query, why) in [
        ("a = 1", "3: expected an operator"),
        ("a == ", "6: expected a value"),
        ("a == trueish", "6: expected a value"),
        ("a == 1e999", "6: expected a value"),
        ("a == 1x", "6: expected a value"),
        ("a == 'é' b", "10: expected 'and'"),
        ("a == 1 and", "11: expected a field"),
        ("a[0] == 1", "2: expected an operator"),
        ("a < true", "3: operator '<' can't be used with booleans"),
        ("a == `b", "8: expected the closing `"),
        ("a in 1", "6: expected '['"),
        ("a in [1 2]", "9: expected ','"),
        ("a startswith 1", "14: expected a string"),
        ("exists(a", "9: expected ')'"),
        ("a == 1 and near(lat, 52.5) < 5", "12: there is no function near(). The functions are any, count, distance, "),
        ("distance(place, $here) < 5", "1: distance() cannot be used here"),
        ("lower(trim(a)) == 'b'", "7: there is no function trim()"),
        ("count(a) > 1", "1: count() cannot be used here"),
    ] {
        Sandbox::new(service()).refuses::<ReadRequest>(json!({"query": query}), BAD_QUERY, &format!("position {why}"));
    }
}

#[test]
fn order_is_by_type_then_value_then_id_and_records_without_a_value_come_last() {
    let sandbox = holding(
        0,
        json!([
            {"id": "j"}, {"id": "i", "v": {}}, {"id": "h", "v": []}, {"id": "g", "v": true}, {"id": "f", "v": false},
            {"id": "e", "v": 10}, {"id": "d", "v": 9}, {"id": "c", "v": 9.0}, {"id": "a", "v": null}, {"id": "b", "v": "z"},
        ]),
    );
    sandbox.ask::<UpdateRequest>(json!({"record": {"id": "j", "w": 1}})).unwrap();
    assert_eq!(ids(&sandbox, json!({})), "jihgfedcab");
    assert_eq!(ids(&sandbox, json!({"orderBy": "v", "limit": 3})), "bcdefghiaj");
    assert_eq!(ids(&sandbox, json!({"orderBy": "v", "order": "DESC", "offset": 2})), "gfedcbja");
}
