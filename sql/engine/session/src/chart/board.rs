//! The layout of a dashboard for one request: a query for each panel, and the description that its page's script reads.

use serde_json::json;
use sightline_chart::font::is_ideograph;
use sightline_chart::options::{Owner, is_of_chart, is_of_table};
use sightline_chart::spec::{Format, Spec};
use sightline_chart::write::dashboard::{self, GAP, Panel};
use sightline_chart::write::html::PageAssets;
use sightline_context::digest::digest;
use sightline_context::duration::parse_duration_us;
use sightline_context::error::from_datafusion;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_plan::chart::{drawing, named};
use sightline_syntax::chart_call::CURRENCY_LOCALE;
use sightline_syntax::parser::object::{BindingKind, ClickAction, Row, Source, Tile, written};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::function_error::from_function;

use super::controls::Control;
use super::panel::{Drill, FixedParameters, PanelCharts, has_parameter};
use super::{PANEL, Picture, Request, build_address_name, filters, full_name, is_reserved, query};
use crate::session::Session;

/// The default height of a row, in pixels.
const ROW_HEIGHT: u64 = 300;
/// The height of the target of OPEN CHART.
const OPENED_HEIGHT: u64 = 560;
/// Of one page of a table.
const TABLE_ROWS: u64 = 50;

/// What a request asks for, by its argument `panel`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Part {
    Whole,
    Panel(usize),
    /// `panel=none`: the controls and the layout, without pictures.
    Description,
}

pub(super) struct Board {
    pub part: Part,
    /// One for each panel of the part, row by row.
    pub queries: Vec<String>,
    /// JSON; empty unless a page needs it.
    pub description: String,
    spec: Spec,
    rows: Vec<Vec<Panel>>,
    refresh_s: u64,
    assets: &'static PageAssets,
}

impl Board {
    /// # Errors
    /// 22023 for an unknown argument, 42501 for a drill that the signature forbids, and those of a default.
    pub(super) async fn load(
        session: &mut Session,
        object: &Object,
        request: &Request,
        assets: &'static PageAssets,
    ) -> Result<Board> {
        let Some(Source::Rows(rows)) = &object.clauses.source else {
            return Err(Error::internal("a dashboard has no rows"));
        };
        let ctx = session.context()?;
        let panels = PanelCharts::load_all(&ctx, object)?;
        let part = read_part(object, request, panels.len())?;
        let arguments = list_arguments(object, request);
        let objects = || panels.iter().flat_map(|panel| &panel.charts).chain([object]);
        let is_known =
            |name: &str| is_reserved(name) || is_of_table(name) || objects().any(|object| has_parameter(object, name));
        if let Some((name, _)) = arguments.iter().find(|(name, _)| !is_known(name)) {
            return Err(refuse_unknown(object, "parameter", name));
        }
        let (spec, format) = build_spec(&ctx, request, &arguments, part)?;
        let refresh_us = parse_duration_us(object.clauses.refresh.as_deref().unwrap_or("10 seconds"))?;
        let refresh_s = refresh_us.unsigned_abs().div_ceil(1_000_000).min(86_400);
        let mut board =
            Board { part, queries: Vec::new(), description: String::new(), spec, rows: Vec::new(), refresh_s, assets };

        let controls = session.resolve_controls(object, request).await?;
        let fixed = FixedParameters::new(&ctx, object, &panels, request);
        let is_page = request.format == Format::Html && !matches!(part, Part::Panel(_));
        let calls =
            PanelCalls { ctx: &ctx, object, arguments: &arguments, controls: &controls, fixed: &fixed, format, part };
        let (mut numbered, mut described_rows, mut shown) = (panels.iter().enumerate(), Vec::new(), Vec::new());
        let tab = choose_tab(object, rows, request)?;
        for (row, previous) in rows.iter().zip([&None].into_iter().chain(rows.iter().map(|row| &row.tab))) {
            let (tiles, is_shown) = (row.list_tiles(), tab.is_none() || tab == row.tab.as_ref());
            let room = board.spec.width - GAP * (tiles.len() + 1) as f64;
            let (height, mut placed, mut described) = (row.height.unwrap_or(ROW_HEIGHT), Vec::new(), Vec::new());
            for (share, (tile, _)) in row.shares().zip(tiles) {
                let width = (room * share).floor().max(100.0);
                let place = |drawn, markdown, number| Panel {
                    width,
                    height: height as f64,
                    drawn,
                    markdown,
                    number,
                    tab: None,
                };
                if let Tile::Text(markdown) = tile {
                    placed.push(place(Ok(String::new()), Some(markdown.to_string()), 0));
                    described
                        .extend(is_page.then(|| json!({"share": share, "html": dashboard::write_tile_html(markdown)})));
                    continue;
                }
                let (number, panel) = numbered.next().ok_or_else(|| Error::internal("a chart has no panel"))?;
                if part == Part::Whole && is_shown || part == Part::Panel(number) {
                    let drill = panel.follow_clicks(number, &fixed, part != Part::Whole)?;
                    board.queries.push(calls.write_query(&drill, width, height));
                    placed.push(place(Err(drill.chart.def.name.clone()), None, number));
                    shown.push(drill);
                }
                if is_page {
                    described.push(json!({"share": share, "steps": panel.describe(&ctx, object, &fixed)?}));
                }
            }
            if let Some(first) = placed.first_mut().filter(|_| is_shown) {
                first.tab = row.tab.clone().filter(|_| row.tab != *previous);
                board.rows.push(placed);
            }
            described_rows.push(json!({"height": height, "panels": described, "tab": row.tab}));
        }
        if part == Part::Whole && !is_page {
            let applied = filters::list_applied(&ctx, object, &controls, request, &shown)?;
            dashboard::set_subtitle(&mut board.spec, &applied, ctx.now_us, ctx.settings.time_zone());
        }
        if is_page {
            let described_controls = session.describe_controls(object, &controls, request).await?;
            board.description = json!({
                "name": build_address_name(&ctx, &object.def).join("."),
                "title": arguments.iter().rfind(|(name, _)| name == "title").map(|(_, title)| title),
                "role": ctx.identity.role_name,
                "timezone": ctx.settings.time_zone(),
                "live": object.clauses.is_live,
                "refresh_seconds": refresh_s,
                "free": ctx.login().free_parameters,
                "logo": ctx.settings.get("chart.logo").filter(|logo| !logo.is_empty()),
                "accent": dashboard::find_accent(&board.spec),
                "controls": described_controls,
                "rows": described_rows,
            })
            .to_string();
        }
        Ok(board)
    }

    /// The response for [`Part::Description`].
    pub(super) fn describe(&self, known: &str) -> Picture {
        let bytes = dashboard::write_description(&self.description).into_bytes();
        let etag = digest(&bytes);
        Picture { bytes: (!known.contains(&etag)).then_some(bytes), etag, alt_text: String::new() }
    }

    /// Combines the images of all panels. A panel that failed shows its error.
    pub(super) async fn compose(
        mut self,
        ctx: &QueryContext,
        images: Vec<Result<(Vec<u8>, String)>>,
    ) -> Result<(Vec<u8>, String)> {
        let alt_text = Vec::from_iter(images.iter().flatten().map(|(_, alt_text)| alt_text.as_str())).join(" ");
        self.spec.height = self.rows.iter().map(|row| row[0].height).sum();
        let held = self.spec.pixel_bytes() + 4 * images.iter().flatten().map(|(bytes, _)| bytes.len()).sum::<usize>();
        for (Panel { drawn, .. }, image) in
            self.rows.iter_mut().flatten().filter(|panel| panel.markdown.is_none()).zip(images)
        {
            let (Ok(name) | Err(name)) = &*drawn;
            *drawn = image
                .map(|(bytes, _)| String::from_utf8_lossy(&bytes).into_owned())
                .map_err(|e| format!("{name}: {}", e.message()));
        }
        let Board { spec, rows, refresh_s, description, assets, .. } = self;
        let work = move || match spec.format {
            Format::Html => Ok(dashboard::write_page(&spec, &rows, refresh_s, &description, assets).into_bytes()),
            _ => Ok(dashboard::dashboard(&spec, &rows, refresh_s)?),
        };
        let pool = ctx.memory.pool();
        Ok((ctx.limits.race(drawing(&pool, held, work)).await?.map_err(from_datafusion)?, alt_text))
    }
}

fn refuse_unknown(dashboard: &Object, what: &str, name: &str) -> Error {
    let message = format!("dashboard \"{}\" has no {what} \"{name}\"", dashboard.def.name);
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}

/// The only tab to draw; none for all. A page falls back to the first, since a bookmark outlives a tab's name.
fn choose_tab<'a>(object: &Object, rows: &'a [Row], request: &Request) -> Result<Option<&'a String>> {
    let (wanted, mut tabs) = (request.argument("view.tab"), rows.iter().filter_map(|row| row.tab.as_ref()));
    match (wanted, tabs.clone().find(|tab| Some(*tab) == wanted)) {
        (_, None) if request.format == Format::Html || request.argument(PANEL).is_some() => Ok(tabs.next()),
        (Some(name), None) => Err(refuse_unknown(object, "tab", name)),
        (_, found) => Ok(found),
    }
}

fn read_part(object: &Object, request: &Request, panel_count: usize) -> Result<Part> {
    let Some(text) = request.argument(PANEL) else { return Ok(Part::Whole) };
    if text == "none" && request.format == Format::Html {
        return Ok(Part::Description);
    }
    let number = text.parse().ok().filter(|number| *number < panel_count);
    number.map(Part::Panel).ok_or_else(|| refuse_unknown(object, PANEL, text))
}

/// The dashboard's own options, then the arguments of the request. The last of a name applies.
fn list_arguments(object: &Object, request: &Request) -> Vec<(String, String)> {
    let pair = |name: &str, value: &str| (name.to_string(), value.to_string());
    let own = ["title", "theme"].into_iter().filter_map(|name| Some(pair(name, object.option(name)?)));
    let is_chinese = object.option("title").unwrap_or(&object.def.name).contains(is_ideograph);
    let locale = object.option("locale").or(is_chinese.then_some("zh"));
    let locales = locale.into_iter().flat_map(|locale| [pair("locale", locale), pair(CURRENCY_LOCALE, locale)]);
    let defaults = [pair("title", &object.def.name)].into_iter().chain(locales);
    defaults.chain(own).chain(request.arguments.clone()).collect()
}

/// Returns the looks of the whole dashboard, and the format of its panels.
fn build_spec(
    ctx: &QueryContext,
    request: &Request,
    arguments: &[(String, String)],
    part: Part,
) -> Result<(Spec, Format)> {
    let mut spec = Spec::new(ctx.settings.zone());
    spec.width = dashboard::WIDTH;
    spec.set_brand(ctx.settings.get("chart.palette").unwrap_or_default());
    dashboard::set_logo(&mut spec, ctx.settings.get("chart.logo").unwrap_or_default());
    let mut options = arguments.iter().filter(|(name, _)| is_of_chart(name) && !is_of_table(name));
    let applied = options.try_for_each(|(name, value)| spec.set(Owner::Chart, name, value));
    let format = if part == Part::Whole { dashboard::of_panels(request.format) } else { Ok(request.format) };
    spec.format = request.format;
    Ok((spec, applied.and(format).map_err(|e| from_function(&e))?))
}

/// What the `chart()` calls of all panels have in common.
struct PanelCalls<'a> {
    ctx: &'a QueryContext,
    object: &'a Object,
    arguments: &'a [(String, String)],
    controls: &'a [Control<'a>],
    fixed: &'a FixedParameters<'a>,
    format: Format,
    part: Part,
}

impl PanelCalls<'_> {
    fn write_query(&self, drill: &Drill<'_>, width: f64, height: u64) -> String {
        let pair = |name: &str, value: &dyn ToString| (name.to_string(), Some(value.to_string()));
        let (chart, mut call) = (drill.chart, Vec::new());
        if self.format != Format::Text {
            let height = if drill.is_opened { height.max(OPENED_HEIGHT) } else { height };
            call.extend([pair("width", &width), pair("height", &height)]);
        }
        call.push(pair("default_title", &chart.def.name));
        if self.format == Format::Html && !has_parameter(chart, "table_rows") {
            call.push(pair("table_rows", &TABLE_ROWS));
        }
        let is_passed = |name: &str| {
            let is_size = matches!(name, "width" | "height");
            let is_option =
                is_of_chart(name) && !matches!(name, "title" | "rise") && (self.part != Part::Whole || !is_size);
            (has_parameter(chart, name) || is_option) && !has_parameter(self.object, name)
        };
        call.extend(self.arguments.iter().filter(|(name, _)| is_passed(name)).map(|(name, value)| pair(name, value)));
        let is_taken =
            |own: &&Control<'_>| own.parameter.binding.is_some() || has_parameter(chart, &own.parameter.name);
        for control in self.controls.iter().filter(is_taken) {
            let name = &control.parameter.name;
            // Every value of a list can be clicked, whichever are chosen by default.
            let is_list = control.parameter.binding.as_ref().is_some_and(|binding| binding.kind == BindingKind::Values);
            let default = if is_list { Some(&None) } else { control.default.as_ref() };
            let default = default.filter(|_| self.is_highlighted(drill, name));
            call.extend(default.or(control.value.as_ref()).map(|value| (name.clone(), value.clone())));
        }
        call.extend(drill.arguments.iter().map(|(name, value)| pair(name, value)));
        call.push(pair(named::DASHBOARD, &written(&full_name(self.ctx, &self.object.def))));
        query(self.ctx, &chart.def, self.format, &call)
    }

    /// Whether the panel sets this parameter. A page then highlights the chosen mark among the others, instead of filtering.
    fn is_highlighted(&self, drill: &Drill<'_>, name: &str) -> bool {
        let click = drill.click.filter(|click| click.action == ClickAction::Set && self.format == Format::Html);
        click.is_some_and(|click| {
            let mut names = click.arguments.iter().map(|(name, _)| name);
            names.clone().all(|name| !self.fixed.contains(name)) && names.any(|own| own == name)
        })
    }
}
