//! Time-based one-time passwords (RFC 6238) with the parameters that all authenticator apps support: SHA-1, 6 digits, 30 s.

use ring::hmac;

use crate::crypto::is_same_secret;

const STEP_US: i64 = 30_000_000;
const BASE32: &[u8; 32] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

/// The number of the step at a time.
pub(crate) fn compute_step(time_us: i64) -> i64 {
    time_us.div_euclid(STEP_US)
}

fn compute_code(secret: &[u8], step: i64) -> String {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, secret), &step.to_be_bytes());
    let tag = tag.as_ref();
    let offset = usize::from(tag[tag.len() - 1] & 0x0f);
    let number = u32::from_be_bytes(*tag[offset..].first_chunk().expect("SHA-1 has 20 bytes")) & 0x7fff_ffff;
    format!("{:06}", number % 1_000_000)
}

/// The step that has this code: the current one, or one either way.
pub(crate) fn find_step(secret: &[u8], code: &str, now_us: i64) -> Option<i64> {
    let now = compute_step(now_us);
    (now - 1..=now + 1).filter(|step| is_same_secret(&compute_code(secret, *step), code)).max()
}

/// Base32 (RFC 4648) of whole groups of five bytes, which need no padding.
pub(crate) fn encode_base32(bytes: &[u8]) -> String {
    let encode_group = |group: &[u8]| {
        let bits = group.iter().fold(0, |bits, byte| bits << 8 | u64::from(*byte));
        (0..8).rev().map(move |n| char::from(BASE32[(bits >> (5 * n) & 31) as usize]))
    };
    bytes.chunks(5).flat_map(encode_group).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: &[u8] = b"12345678901234567890";

    /// The last six digits of RFC 6238, appendix B.
    #[test]
    fn codes_match_the_rfc() {
        for (seconds, code) in [(59, "287082"), (1_111_111_109, "081804"), (20_000_000_000, "353130")] {
            assert_eq!(compute_code(SECRET, compute_step(seconds * 1_000_000)), code);
        }
    }

    #[test]
    fn a_code_is_accepted_one_step_either_way() {
        let found = (8..=12).map(|step| find_step(SECRET, &compute_code(SECRET, step), 10 * STEP_US));
        assert_eq!(Vec::from_iter(found), [None, Some(9), Some(10), Some(11), None]);
    }
}
