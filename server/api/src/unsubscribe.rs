//! `/unsubscribe/{tenant}/{token}`: GET asks, and POST withdraws consent or ends a delivery (RFC 8058). Mail scanners follow links, so
//! GET changes nothing.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::Response;
use sightline_campaigns::unsubscribe::{SAMPLE_TOKEN, Subscription};
use sightline_channels::subscribers::leave::DeliveryLink;
use sightline_server_http::caller::find_open;
use sightline_server_http::route::Route;
use sightline_server_http::router::Shared;
use sightline_server_http::schema::string;
use sightline_storage::error::{Result, SqlState};

use crate::message::{describe_invalid_link, prefers_chinese, respond_with_page, write_page};

const PATH: &str = "/unsubscribe/{tenant}/{token}";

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
    Sample,
    Invalid,
    Unavailable,
}

/// Asking again is harmless, so it is also the answer when the state cannot be read.
fn choose_first_page(has_left: Result<bool>) -> Page {
    if has_left.unwrap_or(false) { Page::Done } else { Page::Question }
}

async fn serve_link(
    State(shared): State<Arc<Shared>>,
    Path((tenant, token)): Path<(String, String)>,
    method: Method,
    headers: HeaderMap,
) -> Response {
    let mut is_chinese = prefers_chinese(&headers);
    let page: Result<Page> = Box::pin(async {
        if token == SAMPLE_TOKEN {
            return Ok(Page::Sample);
        }
        let (database, _) = find_open(&shared)?;
        if let Some(link) = DeliveryLink::open(database, &tenant, &token) {
            return if method == Method::POST {
                link.drop_delivery(database).await.map(|()| Page::Done)
            } else {
                Ok(choose_first_page(link.is_dropped(database).await))
            };
        }
        let subscription = Subscription::open(database, &tenant, &token)?;
        is_chinese |= subscription.is_chinese();
        if method == Method::POST {
            subscription.withdraw(database).await.map(|()| Page::Done)
        } else {
            Ok(choose_first_page(subscription.is_withdrawn(database).await))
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
        (Page::Sample, false) => {
            ("This was a test message", "In a real message, this link unsubscribes its recipient.")
        }
        (Page::Sample, true) => ("这是一封测试消息", "在正式消息中，收件人可通过此链接退订。"),
        (Page::Invalid, _) => describe_invalid_link(is_chinese),
        (Page::Unavailable, false) => ("Something went wrong", "You are not unsubscribed yet. Please try again later."),
        (Page::Unavailable, true) => ("出错了", "退订尚未完成，请稍后重试。"),
    };
    let (status, form) = match page {
        Page::Question => (StatusCode::OK, format!("<form method=\"post\"><button>{title}</button></form>")),
        Page::Done | Page::Sample => (StatusCode::OK, String::new()),
        Page::Invalid => (StatusCode::NOT_FOUND, String::new()),
        Page::Unavailable => (StatusCode::SERVICE_UNAVAILABLE, String::new()),
    };
    respond_with_page(status, write_page(title, text, &form, is_chinese))
}
