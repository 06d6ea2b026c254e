//! The languages of titles, comments and sample data.

use sightline_types::error::Result;

use crate::build_value_error;

/// A text in English and in Chinese.
pub(crate) type Label = (&'static str, &'static str);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Locale {
    #[default]
    English,
    Chinese,
}

impl Locale {
    /// Parses a language, and ignores a region after it, as in `zh-CN`.
    pub(crate) fn parse(text: &str) -> Result<Locale> {
        match text.split(['-', '_']).next().unwrap_or_default().to_ascii_lowercase().as_str() {
            "en" => Ok(Locale::English),
            "zh" => Ok(Locale::Chinese),
            _ => Err(build_value_error(format!("invalid locale \"{text}\"")).hint("Valid locales are en, zh.")),
        }
    }

    pub(crate) fn code(self) -> &'static str {
        self.choose(("en", "zh"))
    }

    pub(crate) fn choose<T>(self, (english, chinese): (T, T)) -> T {
        if self == Locale::English { english } else { chinese }
    }
}
