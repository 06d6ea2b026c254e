//! Colours and sizes of type. The series have the hues of Okabe and Ito, which those who are colour-blind tell apart, each as
//! dark or light as it takes to have a contrast of 3 to its ground (WCAG 2, 1.4.11).

use std::fmt::{self, Display};

use crate::Result;
use crate::options::{list, wants};
use crate::spec::{Dash, Look, Spec};

/// `0xRRGGBB` in sRGB.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Color(pub u32);

const ON_LIGHT: &[u32] = &[0x0072b2, 0xd55e00, 0x009e73, 0xc4699b, 0xbf8600, 0x3a9bd5, 0x6b4c9a, 0x7a5230];
const ON_DARK: &[u32] = &[0x56b4e9, 0xf0893c, 0x2fc79a, 0xe094c0, 0xf0e442, 0x6f8ff0, 0xb49ae8, 0xc9a27c];
const GREYS: &[u32] = &[0x1a1a1a, 0x8c8c8c, 0x555555, 0x767676, 0x333333];
const BLUES: &[u32] = &[0xe8f1f9, 0xa6cbe6, 0x4f9bcb, 0x1767a9, 0x08306b];
const VIRIDIS: &[u32] = &[0x440154, 0x3b528b, 0x21918c, 0x5ec962, 0xfde725];
const PALETTES: [(&str, &[u32]); 5] = [
    ("default", &[]),
    ("okabe-ito", &[0x0072b2, 0xe69f00, 0x009e73, 0xcc79a7, 0x56b4e9, 0xd55e00, 0xf0e442, 0x000000]),
    (
        "observable10",
        &[0x4269d0, 0xefb118, 0xff725c, 0x6cc5b0, 0x3ca951, 0xff8ab7, 0xa463f2, 0x97bbf5, 0x9c6b4e, 0x9498a0],
    ),
    ("blues", BLUES),
    ("viridis", VIRIDIS),
];

const BRAND_CONTRAST_MIN: f64 = 1.8;

/// How a chart looks.
#[derive(Clone, Debug)]
pub(crate) struct Theme {
    pub ground: Color,
    pub text: Color,
    /// Text that matters less: ticks, subtitles.
    pub muted: Color,
    pub grid: Color,
    /// What stands for the rest, or for the past.
    pub other: Color,
    pub good: Color,
    pub bad: Color,
    /// The size of the labels of ticks, in pixels; all other sizes follow from it.
    pub em: f64,
    /// Series differ by dashes and hatching, since there is no colour.
    pub patterned: bool,
    pub series: Vec<Color>,
    ramp: Vec<Color>,
}

impl Theme {
    pub(crate) fn of(spec: &Spec) -> Theme {
        let theme = Theme::new(spec.look);
        match spec.palette.as_slice() {
            [] if spec.brand.is_empty() || theme.patterned => theme,
            [] => theme.apply_brand(&spec.brand),
            [one] => Theme { series: vec![*one], ramp: vec![theme.ground.mixed(*one, 0.1), *one], ..theme },
            own => Theme { series: own.to_vec(), ramp: own.to_vec(), ..theme },
        }
    }

    /// The colours were chosen for one ground, so those that would vanish on this one move towards the text's.
    fn apply_brand(self, brand: &[Color]) -> Theme {
        let make_visible = |color: &Color| {
            let mut nearer = (0..10).map(|n| color.mixed(self.text, f64::from(n) / 10.0));
            nearer.find(|color| color.contrast(self.ground) >= BRAND_CONTRAST_MIN).unwrap_or(self.text)
        };
        let mut series = Vec::from_iter(brand.iter().map(make_visible));
        series.extend(self.series.iter().skip(brand.len()).filter(|color| !brand.contains(color)));
        Theme { ramp: vec![self.ground.mixed(series[0], 0.1), series[0]], series, ..self }
    }

    pub(crate) fn new(look: Look) -> Theme {
        let (plain, series, ramp): (_, _, &[u32]) = match look {
            Look::Light | Look::Report => {
                ([0xffffff, 0x1f2328, 0x59636e, 0xe6e9ed, 0x8b939c, 0x00845f, 0xc8372d], ON_LIGHT, BLUES)
            }
            Look::Dark => (
                [0x15181d, 0xe9edf2, 0xa3adb8, 0x2c323a, 0x77818c, 0x2fc79a, 0xff7b6e],
                ON_DARK,
                &[0x1d2c3d, 0x245a8a, 0x3a92c9, 0x86cdee, 0xe3f5ff],
            ),
            Look::Print => {
                ([0xffffff, 0x000000, 0x444444, 0xdddddd, 0x909090, 0x767676, 0x000000], GREYS, &[0xf0f0f0, 0x111111])
            }
        };
        let [ground, text, muted, grid, other, good, bad] = plain.map(Color);
        let (em, patterned) = (if look == Look::Report { 15.0 } else { 12.0 }, look == Look::Print);
        Theme { ground, text, muted, grid, other, good, bad, em, patterned, series: colors(series), ramp: colors(ramp) }
    }

    /// The colour of the nth series; when all are used they come again, paler.
    pub(crate) fn color(&self, n: usize) -> Color {
        self.series[n % self.series.len()].mixed(self.ground, (n / self.series.len() % 3) as f64 * 0.3)
    }

    pub(crate) fn dash(&self, n: usize) -> Dash {
        if self.patterned { Dash::ALL[n % Dash::ALL.len()] } else { Dash::Solid }
    }

    /// From little, 0, to much, 1.
    pub(crate) fn shade(&self, share: f64) -> Color {
        let place = share.clamp(0.0, 1.0) * (self.ramp.len() - 1) as f64;
        let below = (place as usize).min(self.ramp.len() - 2);
        self.ramp[below].mixed(self.ramp[below + 1], place - below as f64)
    }

    /// From -1 to 1, with nothing at 0.
    pub(crate) fn diverging(&self, share: f64) -> Color {
        self.ground.mixed(self.grid, 0.5).mixed(self.color(usize::from(share > 0.0)), share.abs().min(1.0))
    }

    /// The colour as text can have it on the ground: with a contrast of 4.5.
    pub(crate) fn legible(&self, color: Color) -> Color {
        let mut nearer = (0..10).map(|n| color.mixed(self.text, f64::from(n) / 10.0));
        nearer.find(|color| color.contrast(self.ground) >= 4.5).unwrap_or(self.text)
    }
}

impl Color {
    /// A colour of CSS.
    pub(crate) fn named(text: &str) -> Result<Color> {
        let color = text.parse::<svgtypes::Color>().map_err(|_| wants("a colour such as 'steelblue' or '#0072b2'"))?;
        Ok(Color::of([color.red, color.green, color.blue]))
    }

    pub(crate) fn of([red, green, blue]: [u8; 3]) -> Color {
        Color(u32::from_be_bytes([0, red, green, blue]))
    }

    pub(crate) fn rgb(self) -> [u8; 3] {
        [16, 8, 0].map(|shift| (self.0 >> shift) as u8)
    }

    /// With this share of another.
    pub(crate) fn mixed(self, other: Color, share: f64) -> Color {
        let (from, to) = (self.rgb().map(f64::from), other.rgb().map(f64::from));
        Color::of([0, 1, 2].map(|n| (from[n] + (to[n] - from[n]) * share + 0.5) as u8))
    }

    /// <https://www.w3.org/TR/WCAG22/#dfn-contrast-ratio>
    pub(crate) fn contrast(self, other: Color) -> f64 {
        let linear = |v: f64| if v <= 0.04045 { v / 12.92 } else { ((v + 0.055) / 1.055).powf(2.4) };
        let [a, b] = [self, other].map(|color| {
            let [red, green, blue] = color.rgb().map(|v| linear(f64::from(v) / 255.0));
            0.2126 * red + 0.7152 * green + 0.0722 * blue + 0.05
        });
        a.max(b) / a.min(b)
    }

    /// The colour of text on it.
    pub(crate) fn ink(self) -> Color {
        if self.contrast(Color(0xffffff)) >= 4.5 { Color(0xffffff) } else { Color(0) }
    }
}

impl Display for Color {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{:06x}", self.0)
    }
}

/// A palette by its name, or a list of colours; none for that of the theme.
pub(crate) fn palette(text: &str) -> Result<Vec<Color>> {
    if let Some((_, known)) = PALETTES.iter().find(|(name, _)| name.eq_ignore_ascii_case(text)) {
        return Ok(colors(known));
    }
    let own = list(text).iter().flatten().map(|color| Color::named(color)).collect::<Result<_>>();
    own.map_err(|_| wants(&format!("a list of colours, or one of {}", PALETTES.map(|(name, _)| name).join(", "))))
}

fn colors(numbers: &[u32]) -> Vec<Color> {
    numbers.iter().copied().map(Color).collect()
}
