//! Numbers as people read them: `1.2M`, `120万`, `1.5 GiB`, `12%`, `¥3,400`, `2 h`. The ticks of an axis share one unit, and
//! have as many digits as their step needs.

use crate::options::wants;
use crate::spec::Locale;
use crate::{Result, largest};

/// What numbers count.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) enum Unit {
    /// Thousands and millions, or 万 and 亿, as the locale has it.
    #[default]
    Auto,
    /// All digits, grouped by three.
    Number,
    /// All digits: years, keys.
    Plain,
    Si,
    Wan,
    Bytes,
    /// 1 is 100 %.
    Percent,
    /// Its sign; without one that of the locale.
    Currency(Option<char>),
    Seconds,
}

/// The locale whose sign the format `currency` has. It is the author's: a reader's language must not turn yuan into dollars.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum CurrencyLocale {
    /// That in which the chart is drawn.
    Shown,
    /// That of the chart's own words.
    Inferred,
    Given(Locale),
}

impl CurrencyLocale {
    pub(crate) fn named(word: &str) -> Result<CurrencyLocale> {
        match word.eq_ignore_ascii_case("auto") {
            true => Ok(CurrencyLocale::Inferred),
            false => Locale::named(word).map(CurrencyLocale::Given),
        }
    }
}

type Ladder = &'static [(f64, &'static str)];

const SHORT: Ladder = &[(1.0, ""), (1e3, "k"), (1e6, "M"), (1e9, "B"), (1e12, "T")];
const WAN: Ladder = &[(1.0, ""), (1e4, "万"), (1e8, "亿"), (1e12, "万亿")];
const SI: Ladder =
    &[(1e-9, "n"), (1e-6, "µ"), (1e-3, "m"), (1.0, ""), (1e3, "k"), (1e6, "M"), (1e9, "G"), (1e12, "T"), (1e15, "P")];
const KIB: f64 = 1024.0;
const BYTES: Ladder =
    &[(1.0, " B"), (KIB, " KiB"), (KIB * KIB, " MiB"), (KIB * KIB * KIB, " GiB"), (KIB * KIB * KIB * KIB, " TiB")];
const SECONDS: Ladder = &[(1e-6, " µs"), (1e-3, " ms"), (1.0, " s"), (60.0, " min"), (3600.0, " h"), (86400.0, " d")];
const MIAO: Ladder = &[(1e-6, "微秒"), (1e-3, "毫秒"), (1.0, "秒"), (60.0, "分"), (3600.0, "小时"), (86400.0, "天")];

impl Unit {
    pub(crate) fn named(word: &str) -> Result<Unit> {
        Ok(match word.to_lowercase().as_str() {
            "auto" => Unit::Auto,
            "number" => Unit::Number,
            "plain" => Unit::Plain,
            "si" => Unit::Si,
            "万" | "亿" | "wan" => Unit::Wan,
            "bytes" => Unit::Bytes,
            "percent" | "%" => Unit::Percent,
            "duration" => Unit::Seconds,
            "currency" => Unit::Currency(None),
            "usd" | "$" => Unit::Currency(Some('$')),
            "cny" | "jpy" | "¥" | "￥" => Unit::Currency(Some('¥')),
            "eur" | "€" => Unit::Currency(Some('€')),
            "gbp" | "£" => Unit::Currency(Some('£')),
            _ => {
                return Err(wants(
                    "auto, number, plain, si, 万, bytes, percent, duration, currency, usd, cny, eur or gbp",
                ));
            }
        })
    }

    /// Gives a currency without a sign that of the locale.
    pub(crate) fn with_sign_of(self, locale: Locale) -> Unit {
        if self == Unit::Currency(None) { Unit::Currency(Some(locale.pick('$', '¥'))) } else { self }
    }

    /// What numbers up to this size are counted in, and its name.
    pub(crate) fn multiple(self, size: f64, locale: Locale) -> (f64, &'static str) {
        let ladder = match self {
            Unit::Auto | Unit::Currency(_) if size >= 1e4 => locale.pick(SHORT, WAN),
            Unit::Auto | Unit::Currency(_) | Unit::Number | Unit::Plain => &[(1.0, "")],
            Unit::Percent => &[(0.01, "%")],
            Unit::Si => SI,
            Unit::Wan => WAN,
            Unit::Bytes => BYTES,
            Unit::Seconds => locale.pick(SECONDS, MIAO),
        };
        let size = if size == 0.0 { 1.0 } else { size };
        *ladder.iter().rfind(|(multiple, _)| size >= multiple * 0.9995).unwrap_or(&ladder[0])
    }

    /// One value, in three digits or so.
    pub(crate) fn short(self, value: f64, locale: Locale) -> String {
        let multiple = self.multiple(value.abs(), locale);
        self.written(value, multiple, digits(value / multiple.0, 3), locale)
    }

    /// As [`short`](Unit::short), among values up to `largest`: beside `14k`, 8,976 is written `8.98k`.
    pub(crate) fn short_among(self, value: f64, largest: f64, locale: Locale) -> String {
        if !matches!(self, Unit::Auto | Unit::Currency(_)) || largest < 1e4 || !(1e3..1e4).contains(&value.abs()) {
            return self.short(value, locale);
        }
        let multiple = self.multiple(1e4, locale);
        self.written(value, multiple, digits(value / multiple.0, locale.pick(3, 2)), locale)
    }

    /// The cells of a table column, all with the same number of decimals. NULL is empty.
    pub(crate) fn column(self, values: &[f64], locale: Locale) -> Vec<String> {
        let multiple = self.multiple(1.0, locale);
        let sizes = || values.iter().map(|value| value.abs() / multiple.0).filter(|size| *size > 0.0);
        // The tolerance hides the rounding error of a sum of floats.
        let needed = sizes().map(|size| decimals(size, size * 1e-12)).max().unwrap_or(0);
        let legible = sizes().map(|size| digits(size, 3)).max().unwrap_or(0).clamp(2, 6);
        let places = if matches!(self, Unit::Currency(_)) && needed == 1 { 2 } else { needed.min(legible) };
        let aligned = matches!(self, Unit::Auto | Unit::Number | Unit::Currency(_) | Unit::Percent);
        let cell = |&value: &f64| match value.abs() / multiple.0 {
            _ if value.is_nan() => String::new(),
            0.0 if aligned => self.written(value, multiple, 0, locale).replacen('0', &format!("{:.places$}", 0.0), 1),
            size if aligned && size >= 1e-4 => self.written(value, multiple, places, locale),
            _ => self.exact(value, locale),
        };
        values.iter().map(cell).collect()
    }

    /// One value that may be read off, and tells itself from its neighbours.
    pub(crate) fn exact(self, value: f64, locale: Locale) -> String {
        let whole = matches!(self, Unit::Auto | Unit::Currency(_));
        let multiple = self.multiple(if whole { 1.0 } else { value.abs() }, locale);
        // Money keeps its cents.
        let cents = whole && value.abs() < 1e12 && value.fract() != 0.0 && (value * 100.0).round() / 100.0 == value;
        let decimals = digits(value / multiple.0, if whole { 6 } else { 4 });
        self.written(value, multiple, if cents && value.abs() >= 1e4 { 2 } else { decimals }, locale)
    }

    /// The labels of ticks.
    pub(crate) fn ticks(self, values: &[f64], locale: Locale) -> Vec<String> {
        let size = largest(values.iter().map(|value| value.abs()));
        let step = values.windows(2).map(|pair| (pair[1] - pair[0]).abs()).fold(size, f64::min);
        // 1,000,010 is read more easily than 1.00001M.
        let multiple = self.multiple(if step * 1e3 < size { step } else { size }, locale);
        let needs = |value: &f64| decimals(value / multiple.0, step / multiple.0 / 1e3);
        let decimals = values.iter().map(needs).max().unwrap_or(0);
        values.iter().map(|value| self.written(*value, multiple, decimals, locale)).collect()
    }

    fn written(self, value: f64, (multiple, name): (f64, &str), decimals: usize, locale: Locale) -> String {
        let currency = if let Unit::Currency(sign) = self.with_sign_of(locale) { sign } else { None };
        let front = String::from_iter((value < 0.0).then_some('−').into_iter().chain(currency));
        let size = value.abs() / multiple;
        if value == 0.0 {
            return format!("{front}0{}", if self == Unit::Percent { name } else { "" });
        }
        if value.abs() >= 1e18 || size < 1e-6 {
            let rounded: f64 = format!("{:.11e}", value.abs()).parse().expect("a float is read as it is printed");
            return format!("{front}{rounded:e}");
        }
        let mut digits = format!("{size:.decimals$}");
        let whole = digits.find('.').unwrap_or(digits.len());
        if self != Unit::Plain && !name.starts_with(['万', '亿']) {
            (1..=(whole - 1) / 3).for_each(|group| digits.insert(whole - 3 * group, ','));
        }
        format!("{front}{digits}{name}")
    }
}

/// The decimals that so many significant digits need, without zeros at the end.
fn digits(value: f64, significant: i32) -> usize {
    decimals(value, 10_f64.powf(value.abs().log10().floor() + f64::from(1 - significant)) / 2.0)
}

/// The fewest decimals with which a value is off by no more than this.
fn decimals(value: f64, error: f64) -> usize {
    let is_near = |n: &i32| ((value * 10_f64.powi(*n)).round() / 10_f64.powi(*n) - value).abs() <= error * 1.001;
    (0..15).find(is_near).unwrap_or(15) as usize
}

/// The least of 1, 2, 5, 10, 20 … that is no smaller.
pub(crate) fn nice(step: f64) -> f64 {
    let power = 10_f64.powf(step.log10().floor());
    [1.0, 2.0, 5.0].into_iter().find(|factor| factor * power >= step * (1.0 - 1e-9)).unwrap_or(10.0) * power
}
