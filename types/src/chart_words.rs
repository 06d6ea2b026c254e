//! The words of charts that the parser knows, and the macro that declares such words.

/// An enum whose values are words of SQL; the first word of each is the one that is printed.
#[macro_export]
macro_rules! words {
    ($(#[$doc:meta])* $name:ident, $noun:literal: $($(#[$each:meta])* $value:ident = $word:literal $(| $other:literal)*,)+) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub enum $name {
            #[default]
            $($(#[$each])* $value,)+
        }

        impl $name {
            /// All, the default first.
            pub const ALL: &[$name] = &[$($name::$value,)+];

            /// Its word.
            pub const fn name(self) -> &'static str {
                match self {
                    $($name::$value => $word,)+
                }
            }

            /// What a word stands for, in any case.
            ///
            /// # Errors
            /// 22023, which lists the words.
            pub fn named(word: &str) -> Result<$name, $crate::function_error::FunctionError> {
                match word.to_ascii_lowercase().as_str() {
                    $($word $(| $other)* => Ok($name::$value),)+
                    _ => Err($crate::function_error::FunctionError::new("22023", format!("unrecognized {} \"{word:.60}\"", $noun))
                        .detail(format!("Valid values are {}.", [$($word,)+].join(", ")))),
                }
            }
        }
    };
}

words! {
    /// What a column can stand for.
    Channel, "channel":
    X = "x" | "xmin" | "start" | "source",
    Y = "y" | "close",
    Color = "color" | "colour" | "fill" | "stroke",
    Facet = "facet",
    Size = "size",
    Label = "label",
    XEnd = "xend" | "xmax" | "x2" | "target",
    Low = "ymin" | "low",
    High = "ymax" | "high",
    Open = "open" | "previous",
    /// What categories and the rows of a table are sorted by.
    Order = "order",
}
