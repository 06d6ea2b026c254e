//! The SQL functions and operators of text search.

use arrow::array::{
    Array, ArrayRef, AsArray, BooleanArray, Float32Array, Int32Array, ListBuilder, StringViewArray, StringViewBuilder,
};
use arrow::datatypes::{Float32Type, Int32Type};
use hashbrown::HashSet;
use sightline_context::error::from_datafusion;
use sightline_context::registry::Registry;
use sightline_functions::check_batch;
use sightline_passes::overload::{Call, Overload};
use sightline_types::codec::tsquery::{self, Node};
use sightline_types::codec::tsvector::{Builder, POSITIONS_MAX, Position, entries, parse_weight};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::ExtensionType::{TsQuery, TsVector};
use sightline_types::sql_type::SqlType::{self, Boolean, Integer, InternalChar, Json, Jsonb, Real, Text};

use super::config::Config;
use super::document::{Document, JsonParts, concatenate, edit_entries};
use super::headline::{Options, make_headline, make_json_headline};
use super::matcher::{Budget, Lexemes, Matcher};
use super::query::{Syntax, combine, contains_lexemes, parse_query, remove_negations};
use super::rank::{Weights, rank_by_cover_density, rank_by_frequency};

const VECTOR: SqlType = TsVector.sql();
const QUERY: SqlType = TsQuery.sql();

type Rank = fn(&Lexemes<'_>, &Matcher, Weights, i32) -> Result<f32>;

pub(super) fn register(registry: &mut Registry) {
    register_parsers(registry);
    register_searches(registry);
    register_vector_functions(registry);
    register_query_functions(registry);
}

fn array_of(item: SqlType) -> SqlType {
    SqlType::Array(Box::new(item))
}

/// Registers a function with and without a configuration before its `arguments`. `body` gets the index of the first of
/// those, so 1 if there is a configuration.
fn add_configurable(
    registry: &mut Registry,
    (name, description): (&'static str, &'static str),
    arguments: &[SqlType],
    result: SqlType,
    body: impl Fn(&Call, usize) -> Result<ArrayRef> + Copy + Send + Sync + 'static,
) {
    let with_config = [&[Text][..], arguments].concat();
    registry
        .add(Overload::function(name, with_config, result.clone(), move |call| body(call, 1)).describe(description));
    registry.add(Overload::function(name, arguments, result, move |call| body(call, 0)).stable().describe(description));
}

fn find_config(call: &Call, first: usize, row: usize) -> Result<Config> {
    Config::find(if first == 0 { &call.style.text_search_config } else { call.text(0, row) })
}

/// The prepared form of an argument, which is made only once if the argument is a constant.
struct Prepared<T>(Option<T>);

impl<T> Prepared<T> {
    fn get(&mut self, is_constant: bool, prepare: impl FnOnce() -> Result<T>) -> Result<&T> {
        let value = match self.0.take() {
            Some(value) if is_constant => value,
            _ => prepare()?,
        };
        Ok(self.0.insert(value))
    }
}

impl Prepared<Matcher> {
    fn get_query(&mut self, call: &Call, n: usize, row: usize) -> Result<&Matcher> {
        self.get(call.is_constant(n), || tsquery::decode(call.bytes(n, row)).map(Matcher::new))
    }
}

fn register_parsers(registry: &mut Registry) {
    let about = ("to_tsvector", "The lexemes of a text, or of the strings in a JSON document, with their positions.");
    add_configurable(registry, about, &[Text], VECTOR, |call, first| {
        parse_documents(call, first, |document, row| document.add_text(call.text(first, row)))
    });
    for (name, json) in [("json_to_tsvector", Json), ("jsonb_to_tsvector", Jsonb)] {
        add_configurable(registry, about, std::slice::from_ref(&json), VECTOR, |call, first| {
            parse_documents(call, first, |document, row| document.add_json(call.text(first, row), JsonParts::STRINGS))
        });
        let about =
            (name, "The lexemes of a JSON document's strings, numbers, booleans or keys, as a filter lists them.");
        add_configurable(registry, about, &[json, Jsonb], VECTOR, |call, first| {
            parse_documents(call, first, |document, row| {
                document.add_json(call.text(first, row), JsonParts::parse(call.text(first + 1, row))?)
            })
        });
    }
    for (name, syntax, description) in [
        ("to_tsquery", Syntax::Operators, "The query for words that are joined by the operators of `tsquery`."),
        ("plainto_tsquery", Syntax::Plain, "The query for all words of a text."),
        ("phraseto_tsquery", Syntax::Phrase, "The query for the words of a text in their order."),
        ("websearch_to_tsquery", Syntax::Web, "The query for a search with quoted phrases, `or` and `-word`."),
    ] {
        add_configurable(registry, (name, description), &[Text], QUERY, move |call, first| {
            map_queries(call, |row| parse_query(find_config(call, first, row)?, syntax, call.text(first, row)))
        });
    }
}

fn parse_documents(call: &Call, first: usize, add: impl Fn(&mut Document, usize) -> Result<()>) -> Result<ArrayRef> {
    map_vectors(call, |row, out| {
        let mut document = Document::new(find_config(call, first, row)?);
        add(&mut document, row)?;
        document.finish(out)
    })
}

fn map_vectors(call: &Call, compute: impl Fn(usize, &mut Vec<u8>) -> Result<()>) -> Result<ArrayRef> {
    call.map_values(TsVector, |row, out| compute(row, out).map(|()| true))
}

fn map_queries(call: &Call, compute: impl Fn(usize) -> Result<Vec<Node>>) -> Result<ArrayRef> {
    call.map_values(TsQuery, |row, out| tsquery::encode(&compute(row)?, out).map(|()| true))
}

fn register_searches(registry: &mut Registry) {
    // The scan recognises these four by their signatures.
    for name in ["@@", "@@@"] {
        registry.add(Overload::operator(name, [VECTOR, QUERY], Boolean, |call| match_vectors(call, 0, 1)));
        registry.add(Overload::operator(name, [QUERY, VECTOR], Boolean, |call| match_vectors(call, 1, 0)));
    }
    registry.add(Overload::operator("@@", [Text, QUERY], Boolean, match_texts).stable());
    registry.add(Overload::function("ts_match_vq", [VECTOR, QUERY], Boolean, |call| match_vectors(call, 0, 1)));
    registry.add(Overload::function("ts_match_qv", [QUERY, VECTOR], Boolean, |call| match_vectors(call, 1, 0)));
    let ranks: [(&'static str, Rank, &'static str); 2] = [
        ("ts_rank", rank_by_frequency, "How well a document matches a query, by the frequency of its lexemes."),
        ("ts_rank_cd", rank_by_cover_density, "How well a document matches a query, by how near its lexemes are."),
    ];
    for (name, rank, description) in ranks {
        let all = [array_of(Real), VECTOR, QUERY, Integer];
        for (first, end) in [(1, 3), (1, 4), (0, 3), (0, 4)] {
            let body = move |call: &Call| rank_documents(call, 1 - first, rank);
            registry.add(Overload::function(name, &all[first..end], Real, body).describe(description));
        }
    }
    let about = ("ts_headline", "An excerpt of a document in which the words of a query are marked.");
    for (ty, json_spacing) in [(Text, None), (Json, Some(false)), (Jsonb, Some(true))] {
        let all = [ty.clone(), QUERY, Text];
        for end in [2, 3] {
            add_configurable(registry, about, &all[..end], ty.clone(), move |call, first| {
                make_headlines(call, first, json_spacing)
            });
        }
    }
}

fn match_vectors(call: &Call, vector: usize, query: usize) -> Result<ArrayRef> {
    let (mut matcher, mut lexemes) = (Prepared(None::<Matcher>), Vec::new());
    call.map::<BooleanArray, _>(|row| {
        lexemes.clear();
        lexemes.extend(entries(call.bytes(vector, row)));
        matcher.get_query(call, query, row)?.matches(&Lexemes(&lexemes), &Budget::default()).map(Some)
    })
}

fn match_texts(call: &Call) -> Result<ArrayRef> {
    let mut matcher = Prepared(None::<Matcher>);
    call.map::<BooleanArray, _>(|row| {
        let (mut document, mut value) = (Document::new(find_config(call, 0, row)?), Vec::new());
        document.add_text(call.text(0, row))?;
        document.finish(&mut value)?;
        let lexemes = Vec::from_iter(entries(&value));
        matcher.get_query(call, 1, row)?.matches(&Lexemes(&lexemes), &Budget::default()).map(Some)
    })
}

/// `vector` is the index of the document, so 1 after an array of weights.
fn rank_documents(call: &Call, vector: usize, rank: Rank) -> Result<ArrayRef> {
    let (mut matcher, mut weights) = (Prepared(None::<Matcher>), Prepared(None::<Weights>));
    call.map::<Float32Array, _>(|row| {
        let weights = match vector {
            0 => Weights::DEFAULT,
            _ => *weights.get(call.is_constant(0), || {
                let given = reject_nulls(call.list(0, row), "array of weight must not contain nulls")?;
                Weights::new(given.as_primitive::<Float32Type>().values())
            })?,
        };
        let flags = if call.count() > vector + 2 { call.value::<Int32Type>(vector + 2, row) } else { 0 };
        let lexemes = Vec::from_iter(entries(call.bytes(vector, row)));
        rank(&Lexemes(&lexemes), matcher.get_query(call, vector + 1, row)?, weights, flags).map(Some)
    })
}

/// `json_spacing` is None for text, and otherwise whether spaces follow the punctuation.
fn make_headlines(call: &Call, first: usize, json_spacing: Option<bool>) -> Result<ArrayRef> {
    let (mut matcher, mut options, mut bytes) = (Prepared(None::<Matcher>), Prepared(None::<Options>), 0);
    let has_options = call.count() > first + 2;
    call.map::<StringViewArray, _>(|row| {
        let options = options.get(!has_options || call.is_constant(first + 2), || {
            Options::parse(if has_options { call.text(first + 2, row) } else { "" })
        })?;
        let (config, text) = (find_config(call, first, row)?, call.text(first, row));
        let query = matcher.get_query(call, first + 1, row)?;
        let headline = match json_spacing {
            Some(is_spaced) => make_json_headline(config, text, is_spaced, query, options)?,
            None => make_headline(config, text, query, options)?,
        };
        bytes += headline.len();
        check_batch(bytes).map_err(from_datafusion)?;
        Ok(Some(headline))
    })
}

fn reject_nulls(elements: ArrayRef, message: &str) -> Result<ArrayRef> {
    if elements.null_count() > 0 { Err(Error::new(SqlState::new("22004"), message)) } else { Ok(elements) }
}

fn read_weight(text: &str) -> Result<u8> {
    let invalid = || Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("unrecognized weight: \"{text}\""));
    text.chars().next().and_then(parse_weight).ok_or_else(invalid)
}

fn collect_lexemes(texts: &ArrayRef) -> HashSet<&[u8]> {
    texts.as_string_view().iter().flatten().map(str::as_bytes).collect()
}

fn register_vector_functions(registry: &mut Registry) {
    let mut add = |name, arguments: &[SqlType], result, body: fn(&Call) -> Result<ArrayRef>, description| {
        registry.add(Overload::function(name, arguments, result, body).describe(description));
    };
    let sets = "Gives one weight to all lexemes, or to the listed ones.";
    let filters = "Keeps the positions that have one of these weights.";
    // PostgreSQL's weights are "char"; a parameter or a column is more often text.
    for (weight, sets, filters) in [(Text, sets, filters), (InternalChar, "", "")] {
        add("setweight", &[VECTOR, weight.clone()], VECTOR, set_weights, sets);
        add("setweight", &[VECTOR, weight.clone(), array_of(Text)], VECTOR, set_weights, sets);
        add("ts_filter", &[VECTOR, array_of(weight)], VECTOR, filter_weights, filters);
    }
    add("length", &[VECTOR], Integer, count_lexemes, "The number of lexemes.");
    add("strip", &[VECTOR], VECTOR, strip_positions, "Removes all positions and weights.");
    add("ts_delete", &[VECTOR, Text], VECTOR, delete_lexeme, "Removes lexemes.");
    add("ts_delete", &[VECTOR, array_of(Text)], VECTOR, delete_lexemes, "Removes lexemes.");
    add("tsvector_to_array", &[VECTOR], array_of(Text), list_lexemes, "The lexemes, as an array.");
    add(
        "array_to_tsvector",
        &[array_of(Text)],
        VECTOR,
        join_lexemes,
        "The tsvector of these lexemes, taken as they are.",
    );
    add("tsvector_concat", &[VECTOR, VECTOR], VECTOR, concatenate_vectors, "");
    registry.add(Overload::operator("||", [VECTOR, VECTOR], VECTOR, concatenate_vectors));
}

fn concatenate_vectors(call: &Call) -> Result<ArrayRef> {
    map_vectors(call, |row, out| concatenate(call.bytes(0, row), call.bytes(1, row), out))
}

fn count_lexemes(call: &Call) -> Result<ArrayRef> {
    call.map::<Int32Array, _>(|row| Ok(Some(entries(call.bytes(0, row)).count() as i32)))
}

fn set_weights(call: &Call) -> Result<ArrayRef> {
    map_vectors(call, |row, out| {
        let weight = read_weight(call.text(1, row))?;
        let listed = (call.count() > 2).then(|| call.list(2, row));
        let listed = listed.as_ref().map(collect_lexemes);
        edit_entries(call.bytes(0, row), out, |lexeme, positions| {
            if listed.as_ref().is_none_or(|listed| listed.contains(lexeme)) {
                positions.iter_mut().for_each(|p| *p = Position::new(p.number(), weight));
            }
            true
        })
    })
}

fn filter_weights(call: &Call) -> Result<ArrayRef> {
    map_vectors(call, |row, out| {
        let letters = reject_nulls(call.list(1, row), "weight array may not contain nulls")?;
        let weights = letters.as_string_view().iter().flatten().map(read_weight).collect::<Result<HashSet<_>>>()?;
        edit_entries(call.bytes(0, row), out, |_, positions| {
            positions.retain(|p| weights.contains(&p.weight()));
            !positions.is_empty()
        })
    })
}

fn strip_positions(call: &Call) -> Result<ArrayRef> {
    map_vectors(call, |row, out| {
        edit_entries(call.bytes(0, row), out, |_, positions| {
            positions.clear();
            true
        })
    })
}

fn delete_lexeme(call: &Call) -> Result<ArrayRef> {
    map_vectors(call, |row, out| {
        edit_entries(call.bytes(0, row), out, |lexeme, _| lexeme != call.text(1, row).as_bytes())
    })
}

fn delete_lexemes(call: &Call) -> Result<ArrayRef> {
    map_vectors(call, |row, out| {
        let listed = call.list(1, row);
        let listed = collect_lexemes(&listed);
        edit_entries(call.bytes(0, row), out, |lexeme, _| !listed.contains(lexeme))
    })
}

fn list_lexemes(call: &Call) -> Result<ArrayRef> {
    let mut lists = ListBuilder::new(StringViewBuilder::new());
    for row in 0..call.rows {
        let lexemes = || entries(call.bytes(0, row)).map(|entry| Some(String::from_utf8_lossy(entry.lexeme)));
        lists.append_option((!call.is_null(0, row)).then(lexemes));
    }
    Ok(std::sync::Arc::new(lists.finish()))
}

fn join_lexemes(call: &Call) -> Result<ArrayRef> {
    map_vectors(call, |row, out| {
        let (lexemes, mut joined) =
            (reject_nulls(call.list(0, row), "lexeme array may not contain nulls")?, Builder::default());
        for lexeme in lexemes.as_string_view().iter().flatten() {
            if lexeme.is_empty() {
                return Err(Error::new(SqlState::new("2200F"), "lexeme array may not contain empty strings"));
            }
            joined.add(lexeme.as_bytes(), [])?;
        }
        joined.finish(POSITIONS_MAX, out)
    })
}

fn read_query(call: &Call, n: usize, row: usize) -> Result<Vec<Node>> {
    tsquery::decode(call.bytes(n, row))
}

/// A third argument is the distance of a phrase.
fn combine_queries(call: &Call, operator: &Node) -> Result<ArrayRef> {
    map_queries(call, |row| {
        let operator = match call.count() {
            2 => operator.clone(),
            _ => tsquery::make_phrase(call.value::<Int32Type>(2, row).into())?,
        };
        Ok(combine(read_query(call, 0, row)?, read_query(call, 1, row)?, operator))
    })
}

fn register_query_functions(registry: &mut Registry) {
    let follows = "The query for one match that follows another, directly or at a distance.";
    for (symbol, name, operator, description) in [
        ("&&", "tsquery_and", &Node::And, ""),
        ("||", "tsquery_or", &Node::Or, ""),
        ("<->", "tsquery_phrase", &Node::Phrase(1), follows),
    ] {
        let body = move |call: &Call| combine_queries(call, operator);
        registry.add(Overload::operator(symbol, [QUERY, QUERY], QUERY, body));
        registry.add(Overload::function(name, [QUERY, QUERY], QUERY, body).describe(description));
    }
    let at_distance = |call: &Call| combine_queries(call, &Node::Phrase(1));
    registry.add(Overload::function("tsquery_phrase", [QUERY, QUERY, Integer], QUERY, at_distance).describe(follows));
    registry.add(Overload::function("tsquery_not", [QUERY], QUERY, negate_queries));
    for (symbol, outer, inner) in [("@>", 0, 1), ("<@", 1, 0)] {
        registry.add(Overload::operator(symbol, [QUERY, QUERY], Boolean, move |call| {
            call.map::<BooleanArray, _>(|row| {
                Ok(Some(contains_lexemes(&read_query(call, outer, row)?, &read_query(call, inner, row)?)))
            })
        }));
    }
    registry.add(
        Overload::function("numnode", [QUERY], Integer, count_nodes).describe("The number of lexemes and operators."),
    );
    let about = "The part of a query that an index can use, or `T` if there is none.";
    registry.add(Overload::function("querytree", [QUERY], Text, show_indexable_parts).describe(about));
}

fn negate_queries(call: &Call) -> Result<ArrayRef> {
    map_queries(call, |row| {
        let mut nodes = read_query(call, 0, row)?;
        if !nodes.is_empty() {
            nodes.push(Node::Not);
        }
        Ok(nodes)
    })
}

fn count_nodes(call: &Call) -> Result<ArrayRef> {
    call.map::<Int32Array, _>(|row| Ok(Some(read_query(call, 0, row)?.len() as i32)))
}

fn show_indexable_parts(call: &Call) -> Result<ArrayRef> {
    call.map::<StringViewArray, _>(|row| {
        let mut text = Vec::new();
        tsquery::write_text(&remove_negations(read_query(call, 0, row)?), &mut text);
        let is_unusable = text.is_empty() && !call.bytes(0, row).is_empty();
        Ok(Some(if is_unusable { "T".to_string() } else { String::from_utf8_lossy(&text).into_owned() }))
    })
}
