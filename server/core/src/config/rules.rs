//! Turns the rows of the settings table into the fields of [`Config`], its parser, and the rules for changing each key.

use super::Config;
use super::table::RULES;

/// What is allowed for one key.
pub(super) struct Rule {
    pub key: &'static str,
    pub hint: &'static str,
    /// Whether ALTER SYSTEM may set it.
    pub is_stored: bool,
    /// Whether it takes effect without a restart.
    pub is_live: bool,
    /// Copies its field from the second configuration.
    pub copy: fn(&mut Config, &Config),
    pub bound: Option<Bound>,
}

/// A stored value reaches all nodes at once, so it must also stay clear of values that would make them useless.
pub(super) struct Bound {
    pub holds: fn(&Config) -> bool,
    pub hint: &'static str,
}

impl Rule {
    pub(super) const fn stored(self) -> Rule {
        Rule { is_stored: true, ..self }
    }

    pub(super) const fn live(self) -> Rule {
        Rule { is_live: true, ..self }
    }

    pub(super) const fn bound(self, holds: fn(&Config) -> bool, hint: &'static str) -> Rule {
        Rule { bound: Some(Bound { holds, hint }), ..self }
    }
}

macro_rules! declare_settings {
    ($($(#[$doc:meta])* $key:ident: $type:ty = $parse:expr, $hint:expr $(, $option:ident $(($($argument:expr),*))?)*;)*) => {
        /// A node's settings, checked. `server/config.toml` explains each.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub struct Config {
            $($(#[$doc])* pub $key: $type,)*
            pub s3: S3Options,
            pub sources: Sources,
        }

        impl Layers {
            pub(super) fn build(&self) -> Result<Config> {
                Ok(Config {
                    $($key: self.get(stringify!($key), $parse, $hint)?,)*
                    s3: read_s3_options(self)?,
                    sources: Sources { file: None, layers: Arc::new(self.clone()) },
                })
            }
        }

        pub(super) static RULES: &[Rule] = &[$(
            Rule {
                key: stringify!($key),
                hint: $hint,
                is_stored: false,
                is_live: false,
                copy: |to, from| to.$key.clone_from(&from.$key),
                bound: None,
            }
            $(.$option($($($argument),*)?))*,
        )*];
    };
}

pub(super) use declare_settings;

/// None for a key that neither ALTER SYSTEM nor a reload can change.
pub(super) fn find_rule(key: &str) -> Option<&'static Rule> {
    RULES.iter().find(|rule| rule.key == key && (rule.is_stored || rule.is_live))
}
