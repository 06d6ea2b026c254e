//! The header `Idempotency-Key`: a request takes effect once, and its repetitions get the same response.

use axum::body::{Body, to_bytes};
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use sightline_endpoints::idempotency::{KeyClaim, KeyUse, RESPONSE_BYTES_MAX, StoredResponse};
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};

use crate::call::Call;
use crate::envelope::Failure;
use crate::respond::render;
use crate::work::Work;

pub(crate) const KEY_HEADER: &str = "Idempotency-Key";
const REPLAYED_HEADER: HeaderName = HeaderName::from_static("idempotency-replayed");

/// How often a request runs whose commit loses a race.
pub(crate) const ATTEMPTS_MAX: usize = 20;

/// Waits for earlier requests with the same key. None if the request has no key, or its method is safe.
pub(crate) async fn claim_key(
    call: &Call,
    session: &mut Session,
    work: &Work,
    is_task: bool,
) -> Result<Option<KeyClaim>, Failure> {
    let keys = Vec::from_iter(call.headers.get_all(KEY_HEADER));
    let key = match keys[..] {
        _ if call.method.is_safe() => return Ok(None),
        [] => return Ok(None),
        [key] => key.as_bytes(),
        _ => return Err(Failure::invalid(KEY_HEADER, "is given more than once")),
    };
    let target = call.uri.path_and_query().map_or("", |target| target.as_str());
    let head = format!("{} {target} {} {is_task}", call.method, work.presentation.format.media_type());
    match KeyClaim::acquire(session, key, &head, call.body_bytes.clone()).await {
        Err(e) if e.code() == SqlState::INVALID_PARAMETER_VALUE => Err(Failure::from(e).with_field(KEY_HEADER)),
        claim => Ok(Some(claim?)),
    }
}

/// The stored response, if the key has been used.
///
/// # Errors
/// 422 if another request has used it.
pub(crate) async fn find_replay(claim: &mut KeyClaim, session: &mut Session) -> Result<Option<Response>, Failure> {
    match claim.look_up(session).await? {
        KeyUse::Unused => Ok(None),
        KeyUse::Same(stored) => {
            let mut response = restore_response(stored);
            response.headers_mut().insert(REPLAYED_HEADER, HeaderValue::from_static("true"));
            Ok(Some(response))
        }
        KeyUse::Different => Err(Failure::invalid(KEY_HEADER, "was already used for another request")
            .with_status(StatusCode::UNPROCESSABLE_ENTITY)
            .with_hint("Use a new key for each new request.")),
    }
}

/// Runs the statements unless the key has been used, and commits them together with their response.
pub(crate) async fn run_once(mut session: Session, work: Work, mut claim: KeyClaim) -> Result<Response, Failure> {
    for _ in 0..ATTEMPTS_MAX {
        if let Some(response) = find_replay(&mut claim, &mut session).await? {
            return Ok(response);
        }
        session.begin_implicit(work.steps.len() > 1);
        let reply = render(&mut session, &work, RESPONSE_BYTES_MAX).await.map_err(explain_size)?;
        let stored = capture_response(reply.into_response()).await?;
        let ops = claim.store_response(&stored).await?;
        if session.commit_with(ops).await.inspect_err(|e| session.count_error(e))? {
            return Ok(restore_response(stored));
        }
    }
    Err(report_lost_races().into())
}

fn explain_size(failure: Failure) -> Failure {
    match failure.error.code() == SqlState::PROGRAM_LIMIT_EXCEEDED && failure.error.get_hint().is_none() {
        true => failure.with_hint(format!(
            "With {KEY_HEADER}, a response can have {} KiB. Return fewer rows, or add Prefer: respond-async.",
            RESPONSE_BYTES_MAX >> 10
        )),
        false => failure,
    }
}

pub(crate) fn report_lost_races() -> Error {
    Error::new(SqlState::SERIALIZATION_FAILURE, "could not serialize access due to concurrent update")
        .hint("The request might succeed if retried.")
}

/// Reads a response that is complete in memory.
pub(crate) async fn capture_response(response: Response) -> Result<StoredResponse> {
    let (parts, body) = response.into_parts();
    let body = to_bytes(body, usize::MAX).await.map_err(|e| Error::internal("a response is incomplete").source(e))?;
    let headers =
        parts.headers.iter().filter_map(|(name, value)| Some((name.to_string(), value.to_str().ok()?.into())));
    Ok(StoredResponse { status: parts.status.as_u16(), headers: headers.collect(), body })
}

pub(crate) fn restore_response(StoredResponse { status, headers, body }: StoredResponse) -> Response {
    let parse =
        |(name, value): (String, String)| HeaderName::try_from(name).ok().zip(HeaderValue::try_from(value).ok());
    let mut response = Response::new(Body::from(body));
    *response.status_mut() = StatusCode::from_u16(status).unwrap_or_default();
    *response.headers_mut() = headers.into_iter().filter_map(parse).collect();
    response
}
