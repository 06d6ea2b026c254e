//! `hashtext(text)` and `hashtextextended(text, seed)`: the numbers by which programs name what they lock
//! (`pg_advisory_lock(hashtext('migrations'))`). They are Bob Jenkins' hash of the bytes, as in PostgreSQL, so that
//! clients of both agree (<https://burtleburtle.net/bob/c/lookup3.c>).

use std::sync::Arc;

use arrow::datatypes::{Int32Type, Int64Type};

use crate::udf::{Form, Function, Type};

pub(super) const HASHTEXT: Function = Function::new(
    "hashtext",
    "A number made of a text.",
    &[Form::new(&[Type::Text], Type::Int4, |call| {
        let texts = call.text(0);
        let hash = |row| Ok(Some((hashed(texts.value(row).as_bytes(), 0) as u32).cast_signed()));
        Ok(Arc::new(call.map::<Int32Type>(hash)?))
    })],
);
pub(super) const HASHTEXTEXTENDED: Function = Function::new(
    "hashtextextended",
    "A large number made of a text and another number.",
    &[Form::new(&[Type::Text, Type::Int8], Type::Int8, |call| {
        let (texts, seeds) = (call.text(0), call.primitive::<Int64Type>(1));
        let hash = |row| Ok(Some(hashed(texts.value(row).as_bytes(), seeds.value(row).cast_unsigned()).cast_signed()));
        Ok(Arc::new(call.map::<Int64Type>(hash)?))
    })],
);

/// What PostgreSQL adds to the length to begin with.
const START: u32 = 0x9e37_79b9_u32.wrapping_add(3_923_095);

/// 64 bits, of which the lower 32 are the plain hash.
pub(crate) fn hashed(bytes: &[u8], seed: u64) -> u64 {
    let start = START.wrapping_add(bytes.len() as u32);
    let mut state = [start; 3];
    if seed != 0 {
        state[0] = state[0].wrapping_add((seed >> 32) as u32);
        state[1] = state[1].wrapping_add(seed as u32);
        mix(&mut state);
    }
    let (blocks, rest) = bytes.as_chunks::<12>();
    for block in blocks {
        add(&mut state, block, 0);
        mix(&mut state);
    }
    // The last byte of the third word is left to the length.
    add(&mut state, rest, 1);
    finish(&mut state);
    (u64::from(state[1]) << 32) | u64::from(state[2])
}

/// Adds up to twelve bytes to the words, those of the third word moved up by so many bytes.
fn add(state: &mut [u32; 3], bytes: &[u8], moved: usize) {
    for (n, byte) in bytes.iter().enumerate() {
        let place = if n < 8 { n % 4 } else { n % 4 + moved };
        state[n / 4] = state[n / 4].wrapping_add(u32::from(*byte) << (8 * place));
    }
}

fn mix([a, b, c]: &mut [u32; 3]) {
    for turns in [[4, 6, 8], [16, 19, 4]] {
        step(a, c, b, turns[0]);
        step(b, a, c, turns[1]);
        step(c, b, a, turns[2]);
    }
}

fn step(x: &mut u32, y: &mut u32, z: &u32, turn: u32) {
    *x = x.wrapping_sub(*y) ^ y.rotate_left(turn);
    *y = y.wrapping_add(*z);
}

fn finish([a, b, c]: &mut [u32; 3]) {
    let stir = |x: &mut u32, y: &u32, turn| *x = (*x ^ *y).wrapping_sub(y.rotate_left(turn));
    stir(c, b, 14);
    stir(a, c, 11);
    stir(b, a, 25);
    stir(c, b, 16);
    stir(a, c, 4);
    stir(b, a, 14);
    stir(c, b, 24);
}
