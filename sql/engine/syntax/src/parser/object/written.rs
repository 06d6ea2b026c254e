//! Objects as they would be written. What is printed parses to what it was printed from, but for the value of a secret.

use std::fmt::{Display, Formatter, Result};

use sightline_types::alert::{Event, Fallback, name_of};
use sightline_types::keywords::quote_ident;
use sightline_types::object_kind::ObjectKind;

use super::trigger::OUTCOMES;
use super::{Clauses, Command, CreateObject, Mode, OptionValue, Parameter, Route, Row, Source, TriggerClause};

impl Display for CreateObject {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let replace = if self.or_replace { "OR REPLACE " } else { "" };
        let exists = if self.if_not_exists { "IF NOT EXISTS " } else { "" };
        let data = if self.with_data { "" } else { "\nWITH NO DATA" };
        let (kind, name) = (self.kind.noun().to_uppercase(), written(&self.name));
        write!(f, "CREATE {replace}{kind} {exists}{name}{}{data}", self.clauses.written(self.kind))
    }
}

impl Clauses {
    /// Each on a line of its own, since an expression may end in a comment.
    pub fn written(&self, kind: ObjectKind) -> String {
        let mut out = self.columns.as_deref().map(|columns| format!(" {}", list(columns))).unwrap_or_default();
        out.extend(self.parameters.as_deref().map(|all| format!(" ({})", commas(all, ToString::to_string))));
        let mut line =
            |words: &str, value: Option<String>| out.extend(value.map(|value| format!("\n  {words}{value}")));
        let text = |value: &Option<String>| value.as_deref().map(literal);
        let word = |value: &Option<String>| value.as_deref().map(name);
        let fallback = |value: Option<Fallback>| value.map(|v| name_of(&Fallback::NAMES, v).to_string());
        line("FOR CAMPAIGN", self.for_campaign.map(|()| String::new()));
        line("", self.campaign.as_ref().and_then(|campaign| campaign.write_entry()));
        // An entity called `change` is no ON CHANGE.
        line(
            "ON ",
            self.on
                .as_ref()
                .map(|on| written(&on.name))
                .map(|on| if on == "change" { format!("\"{on}\"") } else { on }),
        );
        let when = [
            self.mode.map(|mode| name_of(&Mode::NAMES, mode).to_string()),
            self.trigger.as_ref().map(ToString::to_string),
        ];
        let when = when.into_iter().flatten().reduce(|mode, trigger| format!("{mode} {trigger}"));
        let (type_first, type_later) = match kind {
            ObjectKind::Model => (word(&self.of_type), None),
            _ => (None, word(&self.of_type)),
        };
        line("TYPE ", type_first);
        self.delivery.write_clauses().for_each(|clause| line("", Some(clause)));
        let mut data = self.data.write_clauses(kind).into_iter();
        if kind == ObjectKind::Expectation {
            line("", data.next());
        }
        line(if kind.is_refreshed() { "REFRESH " } else { "" }, when);
        data.for_each(|clause| line("", Some(clause)));
        line(if kind == ObjectKind::Alert { "KEYED BY " } else { "KEY " }, self.key.as_deref().map(list));
        line("TYPE ", type_later);
        line("CONTACT ", self.contact.as_deref().map(|contact| pairs(contact, |column| name(column))));
        line("LOCALE ", if kind == ObjectKind::Entity { word(&self.locale) } else { text(&self.locale) });
        line("TIME ZONE ", word(&self.zone));
        line("FORMAT ", word(&self.format));
        line("SUBJECT ", text(&self.subject));
        line("BODY ", text(&self.body));
        line("WHEN ", self.condition.clone());
        line("SEVERITY ", self.severity.map(|severity| severity.name().to_uppercase()));
        for (condition, severity) in self.levels.iter().flatten() {
            let gap = if condition.contains("--") { "\n    " } else { " " };
            line("WHEN ", Some(format!("{condition}{gap}THEN {}", severity.name().to_uppercase())));
        }
        line("FOR ", text(&self.pending));
        line("KEEP FIRING FOR ", text(&self.keep));
        line("ON NO DATA ", fallback(self.on_no_data));
        line("ON ERROR ", fallback(self.on_error));
        line("LABELS ", self.labels.as_deref().map(|labels| pairs(labels, |value| literal(value))));
        line("ANNOTATIONS ", self.annotations.as_deref().map(|notes| pairs(notes, |value| literal(value))));
        line("NOTIFY ", self.notify.as_deref().map(|routes| commas(routes, ToString::to_string)));
        line("CHART ", self.chart.as_ref().map(|chart| written(&chart.name)));
        line("REFRESH EVERY ", text(&self.refresh));
        line("REFRESH ON CHANGE", self.is_live.then(String::new));
        line("REPEAT EVERY ", text(&self.repeat));
        line("GROUP BY ", self.group.as_ref().map(|(by, wait)| list(by) + &behind(" WAIT ", text(wait))));
        line(
            "INHIBITED BY ",
            self.inhibited.as_ref().map(|(by, equal)| {
                commas(by, |alert| written(&alert.name)) + &behind(" EQUAL ", (!equal.is_empty()).then(|| list(equal)))
            }),
        );
        self.campaign.iter().flat_map(|campaign| campaign.write_rules()).for_each(|rule| line("", Some(rule)));
        line("WITH ", (!self.options.is_empty()).then(|| pairs(&self.options, ToString::to_string)));
        line("COMMENT ", text(&self.comment));
        out += &behind("\n", self.campaign.as_ref().and_then(|campaign| campaign.write_steps()));
        // Nothing can follow a command without quotes.
        let command = self.command.clone().map(|c| Command { script: c.script || self.source.is_some(), ..c });
        out + &behind("\n", command) + &behind("\n", self.source.as_ref())
    }
}

impl Display for Source {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            Source::Query(query) => write!(f, "AS {query}"),
            Source::Where(predicate) => write!(f, "WHERE {predicate}"),
            Source::Rows(rows) => {
                let tabs = rows.chunk_by(|a, b| a.tab == b.tab).map(|rows| match &rows[0].tab {
                    Some(tab) => format!("TAB {} ({})", literal(tab), commas(rows, ToString::to_string)),
                    None => commas(rows, ToString::to_string),
                });
                write!(f, "AS {}", Vec::from_iter(tabs).join(", "))
            }
            Source::Blocks(blocks) => {
                write!(f, "AS\n{}", Vec::from_iter(blocks.iter().map(ToString::to_string)).join(",\n"))
            }
            Source::Random => f.write_str("AS RANDOM"),
            Source::Static => f.write_str("STATIC"),
            Source::Value(_) => f.write_str("AS '********'"),
        }
    }
}

impl Display for Parameter {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let ended = |text: &String| if text.contains("--") { format!("{text}\n") } else { text.clone() };
        let ty = self.binding.as_ref().map_or_else(|| ended(&self.ty), ToString::to_string);
        write!(f, "{} {ty}{}", name(&self.name), behind(" DEFAULT ", self.default.as_ref().map(ended)))?;
        let options = self.options.as_ref().map(|query| format!("({})", ended(query)));
        write!(f, "{}{}", behind(" OPTIONS ", options), behind(" LABEL ", self.label.as_deref().map(literal)))
    }
}

impl Display for Row {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let tiles = commas(&self.list_tiles(), |(tile, width)| match *tile {
            super::Tile::Chart(position) => {
                let clicks = String::from_iter(self.list_clicks(position).map(|click| format!(" {click}")));
                written(&self.charts[position].0.name) + &behind(" WIDTH ", *width) + &clicks
            }
            super::Tile::Text(markdown) => format!("TEXT {}{}", literal(markdown), behind(" WIDTH ", *width)),
        });
        write!(f, "ROW ({tiles}){}", behind(" HEIGHT ", self.height))
    }
}

impl Display for OptionValue {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            OptionValue::Text(text) => f.write_str(&literal(text)),
            OptionValue::Secret(secret) => write!(f, "SECRET {}", written(&secret.name)),
        }
    }
}

impl Display for Route {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let template = behind(" USING TEMPLATE ", self.template.as_ref().map(|template| written(&template.name)));
        let least = behind(" MIN SEVERITY ", self.min_severity.map(|severity| severity.name().to_uppercase()));
        let events =
            self.events.as_deref().map(|events| format!("({})", commas(events, |e: &Event| e.name().to_string())));
        write!(f, "{}{template}{least}{}", written(&self.channel.name), behind(" ON ", events))
    }
}

impl Display for TriggerClause {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let clause = |word: &str, value: &Option<String>| {
            value.as_ref().map(|v| format!(" {word} {}", literal(v))).unwrap_or_default()
        };
        match self {
            TriggerClause::Every { every, offset, starts, ends, zone } => {
                let (offset, starts, ends) = (clause("OFFSET", offset), clause("STARTS", starts), clause("ENDS", ends));
                write!(f, "EVERY {}{offset}{starts}{ends}{}", literal(every), clause("TIME ZONE", zone))
            }
            TriggerClause::Cron { expression, zone } => {
                write!(f, "CRON {}{}", literal(expression), clause("TIME ZONE", zone))
            }
            TriggerClause::At(at) => write!(f, "AT {}", literal(at)),
            TriggerClause::After { parents, on } => {
                write!(f, "AFTER {} ON {}", commas(parents, |name| written(name)), name_of(&OUTCOMES, *on))
            }
            TriggerClause::Change { of, every } => {
                let of =
                    if of.is_empty() { String::new() } else { format!(" OF {}", commas(of, |name| written(name))) };
                write!(f, "ON CHANGE{of}{}", every.as_ref().map(|every| format!(" AND {every}")).unwrap_or_default())
            }
            TriggerClause::Manual => f.write_str("MANUAL"),
        }
    }
}

impl Display for Command {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if !self.script {
            return write!(f, "DO {}", self.text);
        }
        // The first tag in what is written after the opening one must be the closing one.
        let mut tag = "$$".to_string();
        let mut tried = 0;
        while format!("{}{tag}", self.text).find(&tag) != Some(self.text.len()) {
            tried += 1;
            tag = format!("$do{tried}$");
        }
        write!(f, "DO {tag}{}{tag}", self.text)
    }
}

/// A name with its schema, in quotes where it needs them.
pub fn written(name: &[String]) -> String {
    name.iter().map(|part| quote_ident(part)).collect::<Vec<_>>().join(".")
}

/// A text as a string literal.
pub fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

fn name(name: &str) -> String {
    quote_ident(name).into_owned()
}

fn commas<T>(items: &[T], shown: impl Fn(&T) -> String) -> String {
    items.iter().map(shown).collect::<Vec<_>>().join(", ")
}

fn list(names: &[String]) -> String {
    format!("({})", commas(names, |n| name(n)))
}

fn pairs<T>(pairs: &[(String, T)], shown: impl Fn(&T) -> String) -> String {
    format!("({})", commas(pairs, |(key, value)| format!("{} = {}", name(key), shown(value))))
}

fn behind(words: &str, value: Option<impl Display>) -> String {
    value.map(|value| format!("{words}{value}")).unwrap_or_default()
}
