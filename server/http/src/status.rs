//! The HTTP status of an error.

use axum::http::StatusCode;
use sightline_quotas::{Exceeded, classify_error};
use sightline_storage::error::{Error, SqlState};

/// A statement can raise any SQLSTATE, so only those that are known to be the server's fault are 5xx.
pub fn map_status(code: SqlState) -> StatusCode {
    match code.as_str() {
        "42501" => StatusCode::FORBIDDEN,
        "3D000" | "3F000" | "42P01" | "42704" | "58P01" => StatusCode::NOT_FOUND,
        "23503" | "23505" | "42710" | "42723" | "42P04" | "42P06" | "42P07" => StatusCode::CONFLICT,
        "57014" => StatusCode::REQUEST_TIMEOUT,
        "53100" => StatusCode::INSUFFICIENT_STORAGE,
        "08P01" | "53400" => StatusCode::BAD_REQUEST,
        other => match other.get(..2).unwrap_or_default() {
            "28" => StatusCode::UNAUTHORIZED,
            "2B" | "40" | "55" => StatusCode::CONFLICT,
            "08" => StatusCode::BAD_GATEWAY,
            "53" | "57" => StatusCode::SERVICE_UNAVAILABLE,
            "58" | "XX" => StatusCode::INTERNAL_SERVER_ERROR,
            _ => StatusCode::BAD_REQUEST,
        },
    }
}

/// The status of an exceeded quota, which its SQLSTATE alone does not determine.
pub(crate) fn find_quota_status(error: &Error) -> Option<StatusCode> {
    classify_error(error).map(|exceeded| match exceeded {
        Exceeded::Rate { .. } => StatusCode::TOO_MANY_REQUESTS,
        Exceeded::Storage => StatusCode::INSUFFICIENT_STORAGE,
        Exceeded::RequestSize => StatusCode::PAYLOAD_TOO_LARGE,
    })
}

/// As [`map_status`], with the exceptions that the routes without an envelope were released with.
pub(crate) fn map_plain_status(code: SqlState) -> StatusCode {
    let status = map_status(code);
    let class = code.as_str().get(..2).unwrap_or_default();
    let is_classified = matches!(class, "0A" | "21" | "22" | "23" | "25" | "42" | "53" | "54" | "57")
        || matches!(code.as_str(), "08001" | "28000" | "28P01" | "3D000" | "3F000" | "40001");
    let is_duplicate = status == StatusCode::CONFLICT && matches!(class, "23" | "42");
    match code {
        SqlState::CONFIGURATION_LIMIT_EXCEEDED => StatusCode::SERVICE_UNAVAILABLE,
        _ if is_duplicate => StatusCode::BAD_REQUEST,
        _ if !is_classified => StatusCode::INTERNAL_SERVER_ERROR,
        _ => status,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn released_statuses_are_kept() {
        let cases = [
            ("0A000 21000 22P02 23502 25006 42601 54000", 400, 400),
            ("28000 28P01", 401, 401),
            ("42501", 403, 403),
            ("3D000 3F000 42P01 42704", 404, 404),
            ("57014", 408, 408),
            ("40001", 409, 409),
            ("58030 XX001", 500, 500),
            ("08001", 502, 502),
            ("53200 57P03", 503, 503),
            ("53100", 507, 507),
            ("23503 23505 42710 42723 42P04 42P06 42P07", 409, 400),
            ("53400", 400, 503),
            ("08P01 P0001", 400, 500),
            ("58P01", 404, 500),
            ("2BP01 40P01 55000", 409, 500),
            ("08007", 502, 500),
        ];
        for (codes, enveloped, plain) in cases {
            for code in codes.split(' ').map(SqlState::new) {
                assert_eq!((map_status(code).as_u16(), map_plain_status(code).as_u16()), (enveloped, plain), "{code}");
            }
        }
    }
}
