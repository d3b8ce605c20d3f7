//! Engine tests of flushes, crashes and damage.

use super::*;

pub fn a_flush_survives_a_crash(fixture: &mut impl Fixture) {
    write(fixture, [put("a", "1")]);
    write(fixture, [put("b", "1")]);
    fixture.engine().flush().expect("flushed");
    fixture.crash();
    assert_eq!(all(fixture), "a=1 b=1");
}

pub fn a_crash_loses_only_unflushed_batches(fixture: &mut impl Fixture) {
    write(fixture, [put("a", "1"), put("b", "1")]);
    fixture.engine().flush().expect("flushed");
    write(fixture, [put("a", "2"), delete("b"), put("c", "2")]);
    assert_eq!(all(fixture), "a=2 c=2");
    fixture.crash();
    assert_eq!(all(fixture), "a=1 b=1");
    write(fixture, [put("c", "3")]);
    fixture.engine().flush().expect("flushed");
    fixture.crash();
    assert_eq!(all(fixture), "a=1 b=1 c=3");
}

pub fn a_clean_stop_keeps_everything(fixture: &mut impl Fixture) {
    write(fixture, [put("a", "1")]);
    fixture.engine().flush().expect("flushed");
    write(fixture, [put("b", "2")]);
    fixture.reopen();
    assert_eq!(all(fixture), "a=1 b=2");
}

pub fn a_crash_loses_an_unflushed_range_delete_entirely(fixture: &mut impl Fixture) {
    write(fixture, [put("a", "1"), put("b", "1"), put("c", "1")]);
    fixture.engine().flush().expect("flushed");
    write(fixture, [delete_range("a", "c"), put("b", "2")]);
    fixture.crash();
    assert_eq!(all(fixture), "a=1 b=1 c=1");
}

fn damaged(key: &str) -> Error {
    Error::Damaged { key: key.into() }
}

pub fn a_flipped_bit_is_reported_with_its_key(fixture: &mut impl Fixture) {
    let (value, stored_bits) = ("twelve cents", ("twelve cents".len() as u64 + 4) * 8);
    for bit in 0..stored_bits {
        write(fixture, [put("wallet\n1", value), put("z", "1")]);
        fixture.flip(b"wallet\n1", bit);
        assert_eq!(get(fixture, "wallet\n1"), Err(damaged(r"wallet\n1")), "bit {bit}");
    }
    fixture.engine().view(&mut |view| {
        for order in [Order::Ascending, Order::Descending] {
            assert_eq!(view.scan(b"a"..b"~", order, 9), Err(damaged(r"wallet\n1")));
        }
    });
}

pub fn a_misdirected_read_is_found(fixture: &mut impl Fixture) {
    write(fixture, [put("a", "1"), put("b", "1")]);
    fixture.misdirect(b"a", b"b");
    assert_eq!(get(fixture, "a"), Err(damaged("a")));
}

pub fn a_damaged_row_harms_no_other(fixture: &mut impl Fixture) {
    write(fixture, [put("a", "1"), put("b", "2"), put("c", "3")]);
    fixture.flip(b"b", 3);
    assert_eq!(get(fixture, "a"), Ok(Some("1".into())));
    assert_eq!(get(fixture, "c"), Ok(Some("3".into())));
    write(fixture, [put("b", "new")]);
    assert_eq!(all(fixture), "a=1 b=new c=3");
}
