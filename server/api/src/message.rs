//! Pages with one message, for people who have followed a link.

use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use sightline_server_http::error::refused;
use sightline_storage::error::Error;

use crate::chart::PICTURE_POLICY;

const PAGE: &str = include_str!("message.html");
/// A second click would replace the answer to the first, for which a link may have been used up. The policy has its hash.
pub(crate) const SUBMIT_ONCE: &str =
    "<script>document.forms[0].onsubmit=()=>{document.querySelector(`button`).disabled=true}</script>";
const FORM_POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'; \
                           script-src 'sha256-VEU6H15iscbdLP2UThXJ3nuMN/grdt2V50deL68pT8g='";

pub(crate) fn prefers_chinese(headers: &HeaderMap) -> bool {
    headers.get(header::ACCEPT_LANGUAGE).is_some_and(|languages| languages.as_bytes().starts_with(b"zh"))
}

/// `more` is HTML that follows the text.
pub(crate) fn write_page(title: &'static str, text: &'static str, more: &str, is_chinese: bool) -> String {
    let html = PAGE.replace("$language", if is_chinese { "zh-CN" } else { "en" });
    html.replace("$title", title).replace("$text", text).replace("$more", more)
}

/// The response with a page whose address is a secret, and which may have a form.
pub(crate) fn respond_with_page(status: StatusCode, html: String) -> Response {
    let headers = [
        (header::CONTENT_TYPE, "text/html; charset=utf-8"),
        (header::CONTENT_SECURITY_POLICY, FORM_POLICY),
        (header::CACHE_CONTROL, "no-store"),
        (header::REFERRER_POLICY, "same-origin"),
    ];
    (status, headers, html).into_response()
}

/// The title and text of the page for a link that is not whole.
pub(crate) fn describe_invalid_link(is_chinese: bool) -> (&'static str, &'static str) {
    match is_chinese {
        false => ("This link is not valid", "Check that you have copied the whole link."),
        true => ("链接无效", "请检查链接是否完整。"),
    }
}

pub(crate) fn escape_html(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('"', "&quot;")
}

/// The error of a chart, dashboard or report: a page if a browser has opened the address, and otherwise JSON.
pub(crate) fn refuse_viewer(error: &Error, headers: &HeaderMap, is_signed: bool) -> Response {
    let mut response = refused(error);
    let accepted = headers.get(header::ACCEPT).and_then(|types| types.to_str().ok());
    if !accepted.is_some_and(|types| types.starts_with("text/html")) {
        return response;
    }
    let (is_chinese, status) = (prefers_chinese(headers), response.status());
    let (title, text) = describe_status(status, is_signed, is_chinese);
    let message = escape_html(error.message());
    let cause = format!("<p lang=\"en\"><small>{message} ({})</small></p>", error.code().as_str());
    *response.body_mut() = write_page(title, text, &cause, is_chinese).into();
    let own = response.headers_mut();
    own.insert(header::CONTENT_TYPE, HeaderValue::from_static("text/html; charset=utf-8"));
    own.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(PICTURE_POLICY));
    own.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    if is_signed {
        // The browser would ask for a password, which does not count beside a signature.
        own.remove(header::WWW_AUTHENTICATE);
    }
    response
}

fn describe_status(status: StatusCode, is_signed: bool, is_chinese: bool) -> (&'static str, &'static str) {
    let (english, chinese) = match status {
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN | StatusCode::NOT_FOUND if is_signed => (
            ("This link does not work", "It has expired, was revoked, or is incomplete. Ask its sender for a new one."),
            ("链接无法使用", "链接已过期、已被撤销或不完整。请向发送者索取新链接。"),
        ),
        StatusCode::UNAUTHORIZED => (
            ("You need to log in", "Reload the page, and enter your user name and password."),
            ("需要登录", "请刷新页面，然后输入用户名和密码。"),
        ),
        StatusCode::FORBIDDEN => {
            (("You have no access", "Ask the owner for access."), ("没有访问权限", "请向所有者申请权限。"))
        }
        StatusCode::NOT_FOUND => {
            (("Not found", "It may have been renamed or removed."), ("未找到", "它可能已被重命名或删除。"))
        }
        _ => (
            ("This cannot be shown", "Check the address, or try again later."),
            ("无法显示", "请检查地址，或稍后重试。"),
        ),
    };
    if is_chinese { chinese } else { english }
}
