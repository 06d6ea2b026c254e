//! `/unsubscribe/{tenant}/{token}`: GET asks, and POST withdraws consent or ends a delivery (RFC 8058). Mail scanners follow links, so
//! GET changes nothing.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use sightline_campaigns::unsubscribe::Subscription;
use sightline_channels::subscribers::leave::DeliveryLink;
use sightline_server_http::caller::find_open;
use sightline_server_http::route::Route;
use sightline_server_http::router::Shared;
use sightline_server_http::schema::string;
use sightline_storage::error::{Result, SqlState};

use crate::message::{prefers_chinese, write_page};

const PATH: &str = "/unsubscribe/{tenant}/{token}";
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'";

pub(crate) fn list_routes() -> [Route; 2] {
    let routes = [
        Route::plain(Method::GET, PATH, "getUnsubscribePage", "Ask whether to unsubscribe", serve_link),
        Route::plain(Method::POST, PATH, "unsubscribe", "Withdraw consent", serve_link),
    ];
    routes.map(|route| {
        let page = || Some(("text/html", string()));
        let route = route.response(200, "A page for the recipient.", page());
        route.response(404, "The link is not valid.", page()).tag("Campaigns").public()
    })
}

#[derive(Clone, Copy)]
enum Page {
    Question,
    Done,
    Invalid,
    Unavailable,
}

async fn serve_link(
    State(shared): State<Arc<Shared>>,
    Path((tenant, token)): Path<(String, String)>,
    method: Method,
    headers: HeaderMap,
) -> Response {
    let mut is_chinese = prefers_chinese(&headers);
    let page: Result<Page> = Box::pin(async {
        let (database, _) = find_open(&shared)?;
        if let Some(link) = DeliveryLink::open(database, &tenant, &token) {
            let is_confirmed = method == Method::POST;
            return if is_confirmed {
                link.drop_delivery(database).await.map(|()| Page::Done)
            } else {
                Ok(Page::Question)
            };
        }
        let subscription = Subscription::open(database, &tenant, &token)?;
        is_chinese |= subscription.is_chinese();
        if method == Method::POST {
            subscription.withdraw(database).await.map(|()| Page::Done)
        } else {
            Ok(Page::Question)
        }
    })
    .await;
    let page =
        page.unwrap_or_else(|e| if e.code() == SqlState::UNDEFINED_OBJECT { Page::Invalid } else { Page::Unavailable });
    render_page(page, is_chinese)
}

fn render_page(page: Page, is_chinese: bool) -> Response {
    let (title, text) = match (page, is_chinese) {
        (Page::Question, false) => ("Unsubscribe", "Do you want to stop receiving these messages?"),
        (Page::Question, true) => ("退订", "您确定不再接收此类消息吗？"),
        (Page::Done, false) => ("You are unsubscribed", "You will not receive these messages any more."),
        (Page::Done, true) => ("已退订", "您将不再收到此类消息。"),
        (Page::Invalid, false) => ("This link is not valid", "Check that you have copied the whole link."),
        (Page::Invalid, true) => ("链接无效", "请检查链接是否完整。"),
        (Page::Unavailable, false) => ("Something went wrong", "You are not unsubscribed yet. Please try again later."),
        (Page::Unavailable, true) => ("出错了", "退订尚未完成，请稍后重试。"),
    };
    let (status, form) = match page {
        Page::Question => (StatusCode::OK, format!("<form method=\"post\"><button>{title}</button></form>")),
        Page::Done => (StatusCode::OK, String::new()),
        Page::Invalid => (StatusCode::NOT_FOUND, String::new()),
        Page::Unavailable => (StatusCode::SERVICE_UNAVAILABLE, String::new()),
    };
    let html = write_page(title, text, &form, is_chinese);
    let headers = [
        (header::CONTENT_TYPE, "text/html; charset=utf-8"),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::CACHE_CONTROL, "no-store"),
        (header::REFERRER_POLICY, "same-origin"),
    ];
    (status, headers, html).into_response()
}
