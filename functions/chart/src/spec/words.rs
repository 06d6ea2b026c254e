//! The words that a chart is described in.

use sightline_types::words;

words! {
    /// What the rows of a layer become.
    Mark, "mark":
    Line = "line",
    Step = "step",
    Area = "area",
    Bar = "bar" | "column",
    Scatter = "scatter" | "point" | "bubble",
    Histogram = "histogram",
    Density = "density",
    Pie = "pie",
    Donut = "donut",
    Heatmap = "heatmap" | "tile",
    Calendar = "calendar" | "calendar_heatmap",
    Box = "box" | "boxplot",
    Violin = "violin",
    Candlestick = "candlestick",
    Waterfall = "waterfall",
    Funnel = "funnel",
    Cohort = "cohort",
    Treemap = "treemap",
    Sankey = "sankey",
    Gantt = "gantt" | "timeline" | "state_timeline",
    Kpi = "kpi",
    Table = "table",
    Ribbon = "ribbon" | "band",
    ErrorBar = "errorbar" | "range",
    Text = "text",
    Rule = "rule",
    Smooth = "smooth" | "trend",
}

words! {
    /// How a `smooth` layer fits its curve.
    Fit, "method":
    /// A weighted line through the neighbours of each point.
    Loess = "loess",
    /// A weighted mean of the neighbours of each point (Nadaraya-Watson).
    Kernel = "nw",
    /// One straight line, by least squares.
    Linear = "ols" | "lm" | "linear",
}

words! {
    /// Whether an increase is coloured as good or as bad news.
    Rise, "rise":
    Good = "good",
    Bad = "bad",
    Neutral = "neutral",
}

words! {
    /// What a column holds. Times are microseconds since 1970, durations seconds.
    Kind, "kind":
    Number = "number",
    Category = "category",
    /// A date, or a time without a zone.
    Local = "time",
    Instant = "time with zone",
    Duration = "duration",
}

words! {
    /// The bytes that a chart becomes.
    Format, "format":
    Png = "png",
    Svg = "svg",
    Pdf = "pdf",
    Html = "html",
    Text = "text" | "txt",
    Sixel = "sixel",
    Json = "json",
    Csv = "csv",
}

words! {
    /// Where the bars or areas of several series stand.
    Position, "position":
    Stack = "stack" | "stacked" | "true",
    Dodge = "dodge" | "group" | "grouped" | "false",
    /// Stacked to 100 %.
    Fill = "fill" | "percent" | "normalize" | "100%",
    Identity = "identity",
}

words! {
    /// How values become distances.
    Transform, "scale":
    Linear = "linear" | "continuous" | "identity" | "date" | "datetime",
    Log = "log" | "log10",
    SymLog = "symlog" | "pseudo_log",
    Sqrt = "sqrt",
    Discrete = "discrete" | "ordinal",
}

words! {
    /// Colours and sizes of type.
    Look, "theme":
    Light = "light",
    Dark = "dark",
    Print = "print",
    Report = "report",
}

words! {
    /// The language of a chart's own words, and how it writes numbers and dates.
    Locale, "locale":
    En = "en" | "en-us" | "en_us" | "en-gb" | "en_gb",
    Zh = "zh" | "zh-cn" | "zh_cn",
}

words! {
    /// How a line is broken.
    Dash, "linetype":
    Solid = "solid",
    Dashed = "dashed",
    Dotted = "dotted",
    DotDash = "dotdash",
}

words! {
    /// The order of categories; without one it is that of the query's ORDER BY, or else what suits the mark.
    Sort, "sort":
    Value = "value",
    Label = "label",
}

words! {
    /// What is put at a place that is given, and not read from rows.
    Note, "annotation":
    Rule = "rule",
    Band = "band" | "rect",
    Text = "text",
}
