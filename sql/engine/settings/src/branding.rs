//! The values of `chart.palette` and `chart.logo`. Both go into pages and SVG, so only a narrow form is accepted.

use sightline_types::error::{Error, Result, SqlState};

const COLORS_MAX: usize = 16;
const LOGO_BYTES_MAX: usize = 64 << 10;
/// Each with the start of its file in Base64.
const LOGO_TYPES: [(&str, &str); 2] = [("data:image/png;base64,", "iVBORw0KGg"), ("data:image/jpeg;base64,", "/9j/")];

/// The value is left out, since a logo is long.
fn refuse(name: &str, hint: String) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid value for parameter \"{name}\"")).hint(hint)
}

/// Returns the list as `{#0072b2,#d55e00}`; the braces are optional in the input.
pub(super) fn check_palette(text: &str) -> Result<String> {
    let inner = text.trim().trim_start_matches('{').trim_end_matches('}').trim();
    if inner.is_empty() {
        return Ok(String::new());
    }
    let colors = Vec::from_iter(inner.split(',').map(|color| color.trim().to_ascii_lowercase()));
    let is_hex = |digits: &str| matches!(digits.len(), 3 | 6) && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
    if colors.len() > COLORS_MAX || !colors.iter().all(|color| color.strip_prefix('#').is_some_and(is_hex)) {
        return Err(refuse(
            "chart.palette",
            format!("It takes up to {COLORS_MAX} colours, as in '{{#0072b2,#d55e00}}'."),
        ));
    }
    Ok(format!("{{{}}}", colors.join(",")))
}

/// Returns the URI without the line breaks that `encode(…, 'base64')` inserts.
pub(super) fn check_logo(text: &str) -> Result<String> {
    let uri = text.replace(['\r', '\n'], "");
    let is_base64 = |data: &str| data.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte));
    let has_type = |(prefix, start): &(&str, &str)| {
        uri.strip_prefix(prefix).is_some_and(|data| data.starts_with(start) && is_base64(data))
    };
    if uri.is_empty() || uri.len() <= LOGO_BYTES_MAX && LOGO_TYPES.iter().any(has_type) {
        return Ok(uri);
    }
    let hint =
        format!("It takes a PNG or JPEG picture as 'data:image/png;base64,…', of at most {LOGO_BYTES_MAX} bytes.");
    Err(refuse("chart.logo", hint))
}
