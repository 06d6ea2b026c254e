//! `/password/{tenant}/{token}`: GET asks for a new password, and POST sets it.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{ConnectInfo, Path, State};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::Response;
use sightline_auth::network::check_address;
use sightline_auth::password_link::PasswordLink;
use sightline_server_http::caller::find_open;
use sightline_server_http::destination::read_body;
use sightline_server_http::route::Route;
use sightline_server_http::router::Shared;
use sightline_server_http::schema::string;
use sightline_storage::error::{Result, SqlState};
use sightline_types::secret::Secret;
use url::form_urlencoded;

use crate::message::{SUBMIT_ONCE, escape_html, prefers_chinese, respond_with_page, write_page};

const PATH: &str = "/password/{tenant}/{token}";

pub(crate) fn list_routes() -> [Route; 2] {
    let page = || Some(("text/html", string()));
    let routes = [
        Route::plain(Method::GET, PATH, "getPasswordPage", "Ask for a new password", serve_link),
        Route::plain(Method::POST, PATH, "setPassword", "Set a password by a link", serve_link)
            .describe("The body is a form with the fields `password` and `repeated`.")
            .response(400, "The password is too short, or the two differ.", page()),
    ];
    routes.map(|route| {
        let route = route.response(200, "A page for the person.", page());
        let route = route.response(403, "A network policy refuses the client.", page());
        route.response(404, "The link is not valid.", page()).tag("Authentication").public()
    })
}

#[derive(Clone, Copy)]
enum Page {
    Question,
    Unfit,
    Different,
    Done,
    Invalid,
    Forbidden,
    Unavailable,
}

async fn serve_link(
    State(shared): State<Arc<Shared>>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    Path((tenant, token)): Path<(String, String)>,
    method: Method,
    headers: HeaderMap,
    body: Body,
) -> Response {
    let form = match read_body(body).await {
        Ok(form) => form,
        Err(refusal) => return refusal,
    };
    let mut user = String::new();
    let page: Result<Page> = Box::pin(async {
        let (database, _) = find_open(&shared)?;
        let link = PasswordLink::open(database, &tenant, &token)?;
        check_address(database, &tenant, Some(link.user()), peer.ip())?;
        user = link.user().to_string();
        if method != Method::POST {
            return Ok(Page::Question);
        }
        let [password, repeated] = ["password", "repeated"]
            .map(|name| form_urlencoded::parse(&form).find(|(key, _)| key == name).unwrap_or_default().1);
        if password != repeated {
            return Ok(Page::Different);
        }
        link.set_password(database, Secret::new(password.as_ref())).await.map(|()| Page::Done)
    })
    .await;
    let page = page.unwrap_or_else(|error| match error.code() {
        SqlState::INVALID_PARAMETER_VALUE | SqlState::FEATURE_NOT_SUPPORTED => Page::Unfit,
        SqlState::UNDEFINED_OBJECT => Page::Invalid,
        SqlState::INVALID_AUTHORIZATION => Page::Forbidden,
        _ => Page::Unavailable,
    });
    render_page(page, &tenant, &user, prefers_chinese(&headers))
}

fn render_page(page: Page, tenant: &str, user: &str, is_chinese: bool) -> Response {
    let (title, text) = describe_page(page, is_chinese);
    let (status, more) = match page {
        Page::Question => (StatusCode::OK, write_form(user, is_chinese)),
        Page::Unfit | Page::Different => (StatusCode::BAD_REQUEST, write_form(user, is_chinese)),
        Page::Done => {
            let tenant = form_urlencoded::byte_serialize(tenant.as_bytes()).collect::<String>();
            let words = if is_chinese { "登录" } else { "Log in" };
            // Relative, since `public_url` may have a path.
            (StatusCode::OK, format!("<p><a href=\"../../console/?tenant={tenant}\">{words}</a></p>"))
        }
        Page::Invalid => (StatusCode::NOT_FOUND, String::new()),
        Page::Forbidden => (StatusCode::FORBIDDEN, String::new()),
        Page::Unavailable => (StatusCode::SERVICE_UNAVAILABLE, String::new()),
    };
    respond_with_page(status, write_page(title, text, &more, is_chinese))
}

fn write_form(user: &str, is_chinese: bool) -> String {
    let [name, password, repeated, save] = match is_chinese {
        false => ["User", "New password", "Repeat the password", "Set the password"],
        true => ["用户", "新密码", "再次输入密码", "设置密码"],
    };
    let (user, secret) = (escape_html(user), r#"type="password" autocomplete="new-password" minlength="8" required"#);
    format!(
        "<form method=\"post\"><label>{name}<input autocomplete=\"username\" value=\"{user}\" readonly></label>\
         <label>{password}<input name=\"password\" {secret} autofocus></label>\
         <label>{repeated}<input name=\"repeated\" {secret}></label><button>{save}</button></form>{SUBMIT_ONCE}"
    )
}

fn describe_page(page: Page, is_chinese: bool) -> (&'static str, &'static str) {
    let (english, chinese) = match page {
        Page::Question => {
            (("Choose your password", "Use at least 8 characters."), ("设置您的密码", "密码至少需要 8 个字符。"))
        }
        Page::Unfit => (
            ("Choose another password", "Use at least 8 characters, and no password hash."),
            ("请换一个密码", "密码至少需要 8 个字符，且不能是密码哈希值。"),
        ),
        Page::Different => (
            ("The passwords differ", "Enter the same password twice."),
            ("两次输入的密码不一致", "请输入两次相同的密码。"),
        ),
        Page::Done => (("Your password is set", "You can log in with it now."), ("密码已设置", "现在可以用它登录了。")),
        Page::Invalid => (
            (
                "This link does not work",
                "It has been used, has expired, or is incomplete. Ask its sender for a new one.",
            ),
            ("链接无法使用", "链接已被使用、已过期或不完整。请向发送者索取新链接。"),
        ),
        Page::Forbidden => (
            ("Not from this network", "Open the link in a network from which you may log in."),
            ("无法从当前网络访问", "请在允许登录的网络中打开此链接。"),
        ),
        Page::Unavailable => {
            (("Something went wrong", "Please open the link again later."), ("出错了", "请稍后重新打开此链接。"))
        }
    };
    if is_chinese { chinese } else { english }
}
