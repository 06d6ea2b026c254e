//! Sizes with units, as node settings, quotas and options take them. Session settings follow PostgreSQL's stricter syntax instead.

/// Each unit is 1024 times the one before it, as in PostgreSQL.
pub const SIZE_UNITS: [&str; 6] = ["bytes", "kB", "MB", "GB", "TB", "PB"];

/// Parses a size such as `4096`, `512MiB` or `1.5 gb` into whole bytes. None if it is invalid, negative or too large.
pub fn parse_size(text: &str) -> Option<u64> {
    let text = text.trim().to_ascii_lowercase();
    let number = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let power = match text[number.len()..].replace("ib", "b").as_str() {
        "" | "b" => 0,
        unit => SIZE_UNITS.iter().position(|known| known.eq_ignore_ascii_case(unit))?,
    };
    let scale = 1_u64 << (10 * power);
    // A float would round a large integer.
    if let Ok(count) = number.trim().parse::<u64>() {
        return count.checked_mul(scale);
    }
    let bytes = number.trim().parse::<f64>().ok()? * scale as f64;
    (0.0..u64::MAX as f64).contains(&bytes).then_some(bytes as u64)
}

#[cfg(test)]
mod tests {
    use super::parse_size;

    #[test]
    fn all_spellings_of_a_size_are_equal() {
        for text in ["536870912", "536870912 B", "536870912 bytes", "524288kB", " 512MiB ", "512 mb", "0.5GB"] {
            assert_eq!(parse_size(text), Some(512 << 20), "{text}");
        }
        assert_eq!(parse_size("18446744073709551615"), Some(u64::MAX));
    }

    #[test]
    fn invalid_sizes_are_refused() {
        for text in ["", "MB", "-1", "1 M", "1 兆", "nan MB", "inf MB", "16384PB", "18446744073709551616"] {
            assert_eq!(parse_size(text), None, "{text}");
        }
    }
}
