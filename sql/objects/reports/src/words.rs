//! The words that a report adds to its author's, in each language.

use sightline_types::error::{Error, Result, SqlState};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Language {
    English,
    Chinese,
}

impl Language {
    pub(crate) fn parse(locale: &str) -> Result<Language> {
        match locale.to_ascii_lowercase().as_str() {
            "en" => Ok(Language::English),
            "zh" | "zh-cn" => Ok(Language::Chinese),
            _ => Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("unrecognized locale \"{locale}\""))
                .hint("Valid locales are en, zh and zh-CN.")),
        }
    }

    pub(crate) fn pick<T>(self, english: T, chinese: T) -> T {
        if self == Language::English { english } else { chinese }
    }

    pub(crate) fn tag(self) -> &'static str {
        self.pick("en", "zh-CN")
    }

    pub(crate) fn total(self) -> &'static str {
        self.pick("Total", "合计")
    }

    pub(crate) fn no_rows(self) -> &'static str {
        self.pick("No rows", "暂无数据")
    }

    pub(crate) fn label_boolean(self, value: bool) -> &'static str {
        if value { self.pick("Yes", "是") } else { self.pick("No", "否") }
    }

    pub(crate) fn label_subtotal(self, group: Option<&str>) -> String {
        format!("{} {}", group.unwrap_or(self.pick("(none)", "（空）")), self.pick("subtotal", "小计"))
    }

    pub(crate) fn label_page(self, number: usize, count: usize) -> String {
        self.pick(format!("Page {number} of {count}"), format!("第 {number} 页，共 {count} 页"))
    }
}
