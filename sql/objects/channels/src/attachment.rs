//! The chart in an email. The notification specifies it, and each attempt renders it. A failed chart does not block the
//! email.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sightline_chart::infer::{self, Asked};
use sightline_chart::options::Owner;
use sightline_chart::spec::{Field, Format, Kind, Mark, Spec};
use sightline_chart::{Chart, Sketch};
use sightline_context::database::Database;
use sightline_context::error::from_datafusion;
use sightline_context::login::{Claims, Login};
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_plan::chart::drawing;
use sightline_session::chart::{Request, full_name};
use sightline_session::session::Session;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{RoleId, TenantId};
use sightline_types::object_kind::ObjectKind;
use sightline_types::zone::Zone;

/// The time limit for rendering, which blocks the rest of the channel's queue.
const DRAWING_MAX: Duration = Duration::from_secs(30);
/// Sharp on a phone, and as text within 72 columns.
const SIZE: [(&str, &str); 3] = [("scale", "2"), ("width", "720"), ("height", "380")];

/// The specification of an email's chart, stored in the notification's record.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Figure {
    pub subject: Subject,
    /// Parameters and options.
    pub arguments: Vec<(String, String)>,
}

/// What is drawn.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Subject {
    /// A chart or dashboard, as a role with these claims sees it.
    Object {
        oid: u32,
        role: u32,
        #[serde(default, skip_serializing_if = "Claims::is_empty")]
        claims: Claims,
    },
    /// The history of an alert's column: for each instance, its name and its timestamped values.
    Values { column: String, instances: Vec<(String, Vec<(i64, f64)>)> },
}

/// A chart rendered for an email.
#[derive(Clone, Debug)]
pub struct Attachment {
    pub png: Vec<u8>,
    pub alt_text: String,
    /// For the plain-text part.
    pub text: String,
    /// For a dashboard: the file name and contents.
    pub pdf: Option<(String, Vec<u8>)>,
}

impl Figure {
    /// Resolves a reference such as `name?region=east` for the current role. Returns the figure and the object's name.
    ///
    /// # Errors
    /// 42704, 42501.
    pub fn named(ctx: &QueryContext, kind: ObjectKind, wanted: &str) -> Result<(Figure, String)> {
        let request = Request::parse(kind, wanted);
        let def = request.object(ctx)?;
        Ok((
            Figure {
                subject: Subject::Object {
                    oid: def.id.0,
                    role: ctx.identity.role.0,
                    claims: ctx.login().claims.clone(),
                },
                arguments: request.arguments,
            },
            def.name.clone(),
        ))
    }
}

/// Draws a figure.
///
/// # Errors
/// The chart's errors; 57014 on timeout.
pub(crate) async fn draw_attachment(database: &Arc<Database>, tenant: TenantId, figure: Figure) -> Result<Attachment> {
    let drawn = async {
        match figure.subject {
            Subject::Object { oid, role, claims } => {
                let login = Arc::new(Login { claims, ..Login::default() });
                draw_object(
                    Session::open_nested(database, tenant, RoleId(role), Vec::new(), login)?,
                    oid,
                    figure.arguments,
                )
                .await
            }
            Subject::Values { column, instances } => {
                let (spec, sketch) =
                    of_values(column, &instances, &figure.arguments).map_err(|e| from_datafusion(e.into()))?;
                let drawn = drawing(
                    &sightline_plan::PlannerRuntime::of(database).runtime().memory_pool,
                    spec.pixel_bytes(),
                    move || {
                        let chart = Chart::new(spec, vec![sketch])?;
                        Ok(Attachment {
                            png: chart.image()?,
                            alt_text: chart.alt_text().to_string(),
                            text: chart.text(),
                            pdf: None,
                        })
                    },
                );
                drawn.await.map_err(from_datafusion)
            }
        }
    };
    let late = |_| Err(Error::new(SqlState::QUERY_CANCELED, format!("it takes longer than {DRAWING_MAX:?}")));
    tokio::time::timeout(DRAWING_MAX, Box::pin(drawn)).await.unwrap_or_else(late)
}

async fn draw_object(mut session: Session, oid: u32, arguments: Vec<(String, String)>) -> Result<Attachment> {
    let ctx = session.context()?;
    let def = Object::by_oid(&ctx.snapshot.catalog, oid)?.def;
    let size = SIZE
        .iter()
        .filter(|_| def.kind == ObjectKind::Chart)
        .map(|(name, value)| (name.to_string(), value.to_string()));
    let request = Request {
        kind: def.kind,
        name: full_name(&ctx, &def),
        format: Format::Png,
        arguments: size.chain(arguments).collect(),
    };
    let picture = session.draw(&request, "").await?;
    let text = session.draw(&Request { format: Format::Text, ..request.clone() }, "").await?.bytes.unwrap_or_default();
    let pdf = match def.kind {
        ObjectKind::Dashboard => session.draw(&Request { format: Format::Pdf, ..request }, "").await?.bytes,
        _ => None,
    };
    let (text, pdf) =
        (String::from_utf8_lossy(&text).into_owned(), pdf.map(|bytes| (format!("{}.pdf", def.name), bytes)));
    Ok(Attachment { png: picture.bytes.unwrap_or_default(), alt_text: picture.alt_text, text, pdf })
}

/// Builds a line chart, or a bar chart if no instance has more than one value.
fn of_values(
    column: String,
    instances: &[(String, Vec<(i64, f64)>)],
    arguments: &[(String, String)],
) -> sightline_chart::Result<(Spec, Sketch)> {
    let (timed, named) =
        (instances.iter().any(|(_, values)| values.len() > 1), instances.iter().any(|(name, _)| !name.is_empty()));
    let kinds = [(Kind::Instant, timed), (Kind::Category, named || !timed), (Kind::Number, true)];
    let field = |(source, (kind, needed)): (usize, (Kind, bool))| {
        needed.then(|| Field { source, name: if kind == Kind::Number { column.clone() } else { String::new() }, kind })
    };
    let (mut spec, mark) = (Spec::new(Zone::UTC), Some(if timed { Mark::Line } else { Mark::Bar }));
    infer::layers(
        &mut spec,
        vec![Asked { mark, ..Asked::default() }],
        &Vec::from_iter(kinds.into_iter().enumerate().filter_map(field)),
        false,
    )?;
    let said = arguments.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    SIZE.into_iter().chain(said).try_for_each(|(name, value)| spec.set(Owner::Chart, name, value))?;
    let mut sketch = Sketch::new(&spec, 0);
    for (name, values) in instances {
        let name = sketch.number(name)?;
        let of = |field: &Field| {
            values.iter().map(|(at, value)| [(at - at % 1000) as f64, name, *value][field.source]).collect()
        };
        sketch.push(spec.layers[0].fields.iter().map(|(_, field)| of(field)).collect())?;
    }
    Ok((spec, sketch))
}
