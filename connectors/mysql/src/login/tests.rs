//! Known answers for the login's cryptography. None of them was computed by the code under test.
//!
//! The keys come from `openssl genpkey -algorithm RSA` of OpenSSL 3.0; their private halves were thrown away. For each
//! ciphertext, a Python script masked the password with [`NONCE`] and padded it with [`SEED`] (RFC 8017, section
//! 7.1.1), and `openssl pkeyutl -encrypt -pkeyopt rsa_padding_mode:none` encrypted that block. This command then gave
//! the masked password back:
//!
//! ```text
//! openssl pkeyutl -decrypt -inkey private.pem \
//!     -pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:sha1 -pkeyopt rsa_mgf1_md:sha1
//! ```
//!
//! The scrambles come from Python's `hashlib`, by the formulas in their tests.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use sightline_types::error::SqlState;
use sightline_types::hex::encode_hex;

use super::{CACHING_SHA2, NATIVE, encrypt_password, scramble_password};

const NONCE: &[u8] = b"0123456789abcdefghij";
const SEED: [u8; 20] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20];

const KEY_2048: &str = "\
-----BEGIN PUBLIC KEY-----
MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEAjhjllA9NG2+g17WKOLrP
mfHbGs6HxxMnJ552kFKhV4z+m9wAyQSFQxFUzxbjH4Y/tgDrIhv8nnzpcDTHGVr8
I55d3B0OuBCNrr8sTt4Fz/2SRpE4twbyliYwSET8e5s0DZM1PvdUyT0ZoRu70iZ0
OJ4ha13FWpHtTDQw6kO98m4JUfcIitRksHp3vmbYNpeD8/IV4gWyWd7gYGt1lAn3
H9Oa7Psl4PXG73qEet5BiE81SlWPDxjXSVcyzQVl9r6+bLzlRK6AfcobsPbEJBGA
ZNVhhyeSrOflI1waP6uZm43rVpOv4S2MpOCp/3eYhix6R9aeAwwRyrVwoOXJ9wjp
4QIDAQAB
-----END PUBLIC KEY-----
";

const KEY_4096: &str = "\
-----BEGIN PUBLIC KEY-----
MIICIjANBgkqhkiG9w0BAQEFAAOCAg8AMIICCgKCAgEA1HVwgdrRosRVTDfudzp1
BE1OR/nnLgOgsPQiX6MZD8MPctiJZB3n5Km+/OyIgqELrPxhQ5fySVh5bo5uxiN+
7Z4hjnPBNn3+5g8fgHRp1AHk+JVzabR1Mk4f41zhuRkzIhN2NP5ohClWpjAXYUQY
DpTGR19oaLMk864wnggY6o+r0+T3k0MTkkdZY+JyXcQQd/iePfVooq9GRzGd0M9V
/SZ3SLdWcVgK2Ibugs38KFhVxnU6tK1ycAr714bApBGptVVfT6ByrtOGvJ3Twfvi
4a5i0bjPr+4s4mT4P1c8DkEnpeYMn27q63dtsu/B+/VqScmfs3LtfxpDsu1FjlTX
J1DOrcQSSD2lYvaj4j61PdTMLERxQtV1LRXcDA0hDQ352IrBIRMjrvoWbU38fSoQ
x1zMqwNMXJKstN2Lo401vFw/zqyuLeUD1xGvnUfw3IBUaRJ6rYe4YKDs0vyV9WBt
CgVPkpR+9tqSphdmEz6Jrszr2PLWykifTyoZ79Z+EHPqy365NCs/GCL6kE0Evh4K
n1YMZ7fPtKOv6mPpdshpN6aw99oVVHEl6SuyaakoyDq+tHVQHpLxPYEnDsFvRTcS
M5IU70lMe37n3jx9Nmv5iG0hc5X6QdUxRI6mbMDDEHa6uIoHYorktPvtHTuurULB
fbaTMSQC3+IcR6G4iL6aTf0CAwEAAQ==
-----END PUBLIC KEY-----
";

/// The ciphertext in Base64.
fn encrypt(password: &str, pem: &str) -> Result<String, SqlState> {
    let encrypted = encrypt_password(password.as_bytes(), NONCE, pem.as_bytes(), &SEED);
    encrypted.map(|bytes| STANDARD.encode(bytes)).map_err(|error| error.code())
}

/// The scramble in hexadecimal.
fn scramble(plugin: &[u8], password: &str) -> String {
    encode_hex(&scramble_password(plugin, password.as_bytes(), NONCE).unwrap())
}

fn decode_pem(pem: &str) -> Vec<u8> {
    STANDARD.decode(String::from_iter(pem.lines().filter(|line| !line.starts_with('-')))).unwrap()
}

fn encode_pem(der: &[u8]) -> String {
    format!("-----BEGIN PUBLIC KEY-----\n{}\n-----END PUBLIC KEY-----\n", STANDARD.encode(der))
}

/// A DER element whose length takes two bytes.
fn build_element(tag: u8, content: &[u8]) -> Vec<u8> {
    let [high, low] = u16::try_from(content.len()).unwrap().to_be_bytes();
    [tag, 0x82, high, low].iter().chain(content).copied().collect()
}

/// A public key with these numbers, and an empty algorithm.
fn build_key(modulus: &[u8], exponent: &[u8]) -> String {
    let numbers = build_element(0x30, &[build_element(2, modulus), build_element(2, exponent)].concat());
    let bits = build_element(3, &[vec![0], numbers].concat());
    encode_pem(&build_element(0x30, &[build_element(0x30, &[]), bits].concat()))
}

#[test]
fn encrypts_with_a_key_of_2048_bits() {
    let expected = "\
        hPfYkL+PI8XHc9ETIToNmC4mSEzGsYcw8idOmSBswk0LhCTki/r53KX7rcAUW9egz5uWcwHM1CX3KyT81CebiQiuOJmctnYsDXfW\
        zKRftUC3Cl2eFqMNBlVMNM2lljQmNwdVzx2vKmpuvEhalVBluLZITBJSU+7OZzyTthH+H2R9AysaZJxdkCf6VB1VQTFiHgjXcwQU\
        A+3kwmylobJZReLMut8hlkOMJjDuwXO24rGZ5I0YWXEHUWZqAmKODYSlnP7fpYDc+HsFBv6HJJGw3Y0OSOADCZskSHI0ywqTRmE+\
        gnSQhrqzYWXQg5EK+sX8arHP8Xo1051LvQDBviaIkg==";
    assert_eq!(encrypt("secret", KEY_2048).unwrap(), expected);
}

#[test]
fn encrypts_with_a_key_of_4096_bits() {
    let expected = "\
        vjs4QaIIqejwC4K2sUdZnvjvqpiHvj5GPJEKrT9i1i9sWv3WbPbpfQxJIRPK4bBD1KgKI2IrZgW1L968O10RqA27VQ3Ws/Mn2gyg\
        1hViYoM8te3eq1Rt3GtLtJF2EY0NWyNlm/LcJ/UGjOpu3xWrpZbNKPckcTYYBnC1LwMNq8MJ+YALlftKyzOXF0PnyVRHzDuBNtvf\
        Xdp2vgNo2cXvDzqsMeS1VnGYkPRYgejMnUQOomFaGyp8R84VZzofrAhwRgVhvS+aogQ5kslHW5vzyZ7OITccGSavf2Lt+AkwZ9NT\
        0iB9rkDGj3KBTvptxA06QYeDcKjJsD2mbW179QI4pww+jydYhWI9Aymzu3yg0UT0LUcU5dMcK0vS6cciJHTGsSQrmWSCMPxhzEEQ\
        zIZmjjJ+BYNFVUJCPPNf1YyZ//YnMBlAHm3RdWQLcwHEO3xPPcsK1OrjPFpHjgJrWxfJHM9wlBz4xz+4IBk+B5qzZ5mF24bpP1ba\
        sqJUek20ftLO4gVvDv4shaEwc2cg2n2f53M4TSwI03Ivv8BHONLqd8wW4e+DbNTs6n/GUlCJXmG+O1kX5/FWP1pQ/Rf/QyU1PrDn\
        NRuZheW1obFk6bFKTebgnewUugOeGLEZE0c1PBnLFvvLRLavwrAVdM14MILW0/H/BKp58epiYZM58tRpn44=";
    assert_eq!(encrypt("secret", KEY_4096).unwrap(), expected);
}

/// The padding takes 42 of the key's 256 bytes, and the password's terminator one.
#[test]
fn a_key_of_2048_bits_fits_a_password_of_213_bytes() {
    let expected = "\
        SDXhOh1qVDDNblNg4LFFjO6/h8gjLmZPE+E9ojtcJG8ceV2Dh67H6QJmDOQ22eRBXaXs/KwRpXZu2qJYH/UOGCfo15S24/bZdxAH\
        WCYO0jU3F+RZYiZqmdlc+qnOGFSATX5sQo8u5T41NcYJfA5JwtRmSua0gkbThxbEDygwWWJvXTvGM+iymOvzghC1vUMDXc3VavHK\
        uoXTmoco65giYVfZlnlNzD/YSVoBPAKDUaDIxWgcqKcsIwmFgUi3LAlKJjKZa86+E26sU9w9ugyUBnyptn7I6UVAdyx4wrNHvMXj\
        mrcG8eaPn1vNvtnKcCOUJwyZ80Z5gpmb8BjqW3CpPQ==";
    assert_eq!(encrypt(&"x".repeat(213), KEY_2048).unwrap(), expected);
    assert_eq!(encrypt(&"x".repeat(214), KEY_2048), Err(SqlState::INVALID_PASSWORD));
}

#[test]
fn a_key_of_4096_bits_fits_a_password_of_469_bytes() {
    let expected = "\
        YlkUryOE76ED9VyQEMT0VHjB5lIC2JtOZBkVChQ/ayYbXxjyVGfjjnnlKNU+sHFlKl+uv/cN33pxoHT/lRbFh5/dNmYPkDTvYgQF\
        fj9Jt6P+Z97K/s/tADKR3t5ZWDWslivWui6x80f2sD5dvcgHVxCatpvM16lTne8ZygIPUbT8RLm2yNh2dho0ckpir6DX9C/jMAtw\
        jkkkq9XJcYIKvQjv6tP0mB9tClSNCxasGA680WkqdFi0pKn+0BpyEZIV485G0e998zrOkw64qMQawxOztg77XL3121yp1nRm/Byz\
        QojJftoKQTT3QaXjPO3NI4E+R63MfkQnS2INsBndX+jJvNSmxV/UQfDmiiVH4L1EwElpUhsUYPZMSJHB8IOz63RD4EwegjjQkXN8\
        d7QGEk9BN6r/Q3bv3WWyFdbgB9ZFrPUP0OFcp4WbMVNpzZ1a/6VnjYLCXU7bQ3dlSyJRtVNCtH3Tv3DBImBFoIEyw4GWPlS2w/bC\
        hQySc38Ae1wmxKY6BAsikMb5MuLY0H0E8EFNq3WY1huJ0AD+gq3XMudKPtMVCXqZKaakNNmr9JbTm2Nu2fYHo783SBDjrMkABkDV\
        iGo0G/Rik6kCdth7V7Id9iHi+WWa6lH/rtYRnr3cANBcyoE7kWu8NN6Qx89zRdE2CdIDp0idFBIBwGUAQzA=";
    assert_eq!(encrypt(&"x".repeat(469), KEY_4096).unwrap(), expected);
    assert_eq!(encrypt(&"x".repeat(470), KEY_4096), Err(SqlState::INVALID_PASSWORD));
}

/// The password was found by counting up until the first byte of the ciphertext was zero.
#[test]
fn a_ciphertext_keeps_its_leading_zero() {
    let expected = "\
        AOtICRTzxlZ88s4kUDb4ANS8vXXTHZACfy4v/0/ZuRDZph8C+92sLSNJ685B2e8a4Y+xyX1aW9GWygfwqWuQfyKzenG+LuKJ0oJU\
        UUnZIM+xwCSBSDtP0N+GNq3/keTJXZ0cYp8I5uQ8VmOG/VfGNWl7K042kDodWi5i7swOp/dMSYQDDVQyShkrOuuwJLoirds2R6gE\
        CKhhwLOo/GeCiNMu07x9K+Uv4IvXV38r+jkLsqaNWiiayTqk+7OEwtjkETqQkV/FJij9CL6BG/vOuyXcegxZqegTj1Y8C+4VCgJT\
        2hRCHgaXSs19cX9XJYA5Iqn5fRP+4Z+SCCgIdK3xmQ==";
    assert_eq!(encrypt("secret46", KEY_2048).unwrap(), expected);
}

#[test]
fn line_endings_and_a_final_nul_do_not_change_a_key() {
    let expected = encrypt("secret", KEY_2048).unwrap();
    for pem in [KEY_2048.replace('\n', "\r\n"), format!("{KEY_2048}\0"), encode_pem(&decode_pem(KEY_2048))] {
        assert_eq!(encrypt("secret", &pem).unwrap(), expected, "{pem:?}");
    }
}

#[test]
fn a_truncated_key_is_refused() {
    for pem in [KEY_2048, KEY_4096] {
        for length in 0..pem.find("\n-----END").unwrap() {
            assert_eq!(encrypt("secret", &pem[..length]), Err(SqlState::PROTOCOL_VIOLATION), "{length} bytes of PEM");
        }
        let der = decode_pem(pem);
        for length in 0..der.len() {
            let cut = encode_pem(&der[..length]);
            assert_eq!(encrypt("secret", &cut), Err(SqlState::PROTOCOL_VIOLATION), "{length} bytes of DER");
        }
    }
}

#[test]
fn a_key_that_is_not_base64_is_refused() {
    for pem in ["not a key".to_string(), KEY_2048.replacen("MII", "M*I", 1), KEY_2048.replacen("MII", "MI", 1)] {
        assert_eq!(encrypt("secret", &pem), Err(SqlState::PROTOCOL_VIOLATION), "{pem:?}");
    }
}

/// The offsets are those of the elements' lengths, by `openssl asn1parse`.
#[test]
fn an_element_that_is_longer_than_its_parent_is_refused() {
    for (element, offset) in [("key info", 3), ("bit string", 22), ("key", 27), ("modulus", 30), ("exponent", 290)] {
        let mut der = decode_pem(KEY_2048);
        der[offset] += 1;
        assert_eq!(encrypt("secret", &encode_pem(&der)), Err(SqlState::PROTOCOL_VIOLATION), "{element}");
    }
}

#[test]
fn an_indefinite_or_huge_length_is_refused() {
    for first in [0x80, 0x84, 0x88, 0xff] {
        let der = [vec![0x30, first], vec![0xff; 200]].concat();
        assert_eq!(encrypt("secret", &encode_pem(&der)), Err(SqlState::PROTOCOL_VIOLATION), "{first:#x}");
    }
}

#[test]
fn the_numbers_of_a_key_are_bounded() {
    assert!(encrypt("secret", &build_key(&[0x7f; 1025], &[0, 0, 0, 3])).is_ok());
    assert_eq!(encrypt("secret", &build_key(&[0x7f; 1026], &[3])), Err(SqlState::PROTOCOL_VIOLATION));
    assert_eq!(encrypt("secret", &build_key(&[0x7f; 256], &[1; 5])), Err(SqlState::PROTOCOL_VIOLATION));
}

/// `modpow` would panic on it.
#[test]
fn a_modulus_of_zero_is_refused() {
    assert!(encrypt("secret", &build_key(&[], &[3])).is_err());
    assert!(encrypt("secret", &build_key(&[0; 256], &[3])).is_err());
}

/// `sha1(password) ^ sha1(nonce + sha1(sha1(password)))`
#[test]
fn scrambles_for_mysql_native_password() {
    assert_eq!(scramble(NATIVE, "secret"), "f5cac3f3b3df2133feb57db682c71e6ed433a988");
    assert_eq!(scramble(NATIVE, "pässwörd 密码"), "c309de734c5d4dbef8f664231badc97f985dae14");
}

/// `sha256(password) ^ sha256(sha256(sha256(password)) + nonce)`
#[test]
fn scrambles_for_caching_sha2_password() {
    assert_eq!(scramble(CACHING_SHA2, "secret"), "7e4adda2f2d5ef09b4147518becb0cee2939376203650a8c2bb2815959364bd0");
    assert_eq!(
        scramble(CACHING_SHA2, "pässwörd 密码"),
        "4ef36266965ea6936812d3985500617fea23f8cd72758523f8c10bf06b382e3e"
    );
}

#[test]
fn an_empty_password_has_an_empty_scramble() {
    assert_eq!(scramble(NATIVE, ""), "");
    assert_eq!(scramble(CACHING_SHA2, ""), "");
}

#[test]
fn another_plugin_is_refused() {
    let error = scramble_password(b"mysql_clear_password", b"secret", NONCE).unwrap_err();
    assert_eq!(error.code(), SqlState::INVALID_AUTHORIZATION);
    assert_eq!(error.message(), "authentication plugin \"mysql_clear_password\" is not supported");
}
