//! DESCRIBE, and SHOW of what the catalog holds besides objects. Each becomes a query, so it can also be a subquery in FROM.

use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::keywords::Keyword;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, TokenWithSpan, Tokenizer};

use super::clause::pivot::list_outer_tokens;
use super::dialect::{Bounded, attempt};
use super::object::{literal, parts, pass, written};
use super::show;
use super::spelling::{keyword, significant};
use super::tokens::{is_word, name, one_of, words};

/// The alias of a subquery whose columns are listed instead of its rows.
pub const ALIAS: &str = "__describe";

/// Added to the lines of generated tokens, because the analysis tells expressions apart by position.
const GENERATED_LINES: u64 = 1 << 32;

const USER_SCHEMAS: &str = "NOT IN ('pg_catalog', 'information_schema')";

/// The words after SHOW, and a query with the columns `schema_name` and `name`. The system's schemas are left out.
const IN_SCHEMAS: [(&str, &str); 9] = [
    ("TABLES", "table_schema AS schema_name, table_name AS name, table_type AS type FROM information_schema.tables"),
    ("VIEWS", "schemaname AS schema_name, viewname AS name, viewowner AS owner, definition FROM pg_views"),
    (
        "INDEXES",
        "schemaname AS schema_name, indexname AS name, tablename AS table_name, indexdef AS definition FROM pg_indexes",
    ),
    (
        "SEQUENCES",
        "schemaname AS schema_name, sequencename AS name, data_type, increment_by, last_value FROM pg_sequences",
    ),
    (
        "TYPES",
        "n.nspname AS schema_name, t.typname AS name, \
         CASE t.typtype WHEN 'e' THEN 'enum' WHEN 'd' THEN 'domain' ELSE 'composite' END AS kind \
         FROM pg_type t JOIN pg_namespace n ON n.oid = t.typnamespace \
         LEFT JOIN pg_class c ON c.oid = t.typrelid WHERE t.typtype IN ('e', 'd') OR c.relkind = 'c'",
    ),
    (
        "POLICIES",
        "schemaname AS schema_name, policyname AS name, tablename AS table_name, permissive, roles, cmd AS command, qual, \
         with_check FROM pg_policies",
    ),
    ("FUNCTIONS", "schema_name, name, arguments, result, kind, language, owner, comment FROM sys.functions"),
    ("SOURCES", "* FROM sys.sources"),
    ("METRICS", "schema_name, name, time_column, dimensions, measures, owner, comment FROM sys.metric_views"),
];

/// The words after SHOW, and a query with the column `name`.
const OUTSIDE_SCHEMAS: [(&str, &str); 9] = [
    ("SCHEMAS", "schema_name AS name, schema_owner AS owner FROM information_schema.schemata"),
    (
        "ROLES",
        "rolname AS name, rolcanlogin AS login, rolsuper AS superuser, rolcreaterole AS create_role FROM pg_roles",
    ),
    ("USERS", "* FROM sys.users"),
    ("EXTENSIONS", "extname AS name, extversion AS version FROM pg_extension"),
    ("QUOTAS", "* FROM sys.quotas"),
    ("API KEYS", "* FROM sys.api_keys"),
    ("IDENTITY PROVIDERS", "* FROM sys.identity_providers"),
    ("MASKING POLICIES", "* FROM sys.masking_policies"),
    ("NETWORK POLICIES", "* FROM sys.network_policies"),
];

/// The query for one of these statements; none, with no token consumed, for any other.
pub(super) fn parse_statement(p: &mut Parser, text: &str) -> Result<Option<String>, ParserError> {
    if one_of(p, &["DESCRIBE", "DESC"]).is_some() {
        words(p, &["TABLE"]);
        return Ok(Some(list_columns(&parse_relation(p)?)));
    }
    if words(p, &["SHOW", "COLUMNS", "FROM"]) || words(p, &["SHOW", "COLUMNS", "IN"]) {
        return Ok(Some(list_columns(&parse_relation(p)?)));
    }
    if words(p, &["SHOW", "CREATE", "TABLE"]) || words(p, &["SHOW", "CREATE", "VIEW"]) {
        return Ok(Some(format!("SELECT relation_definition({}) AS definition", parse_relation(p)?)));
    }
    if words(p, &["SHOW", "CREATE", "METRICS"]) {
        return Ok(Some(format!("SELECT sys.metrics_definition({}) AS definition", parse_relation(p)?)));
    }
    if words(p, &["SHOW", "CREATE", "SOURCE"]) {
        return Ok(Some(format!("SELECT definition FROM sys.sources WHERE source_id = {}::oid", parse_relation(p)?)));
    }
    if words(p, &["SHOW", "CREATE", "FUNCTION"]) || words(p, &["SHOW", "CREATE", "AGGREGATE"]) {
        let names = parts(p)?;
        let conditions = ["name", "schema_name"].into_iter().zip(names.iter().rev());
        let conditions = conditions.map(|(column, name)| format!("{column} = {}", literal(name))).collect::<Vec<_>>();
        return Ok(Some(format!(
            "SELECT definition FROM sys.functions WHERE {} ORDER BY oid",
            conditions.join(" AND ")
        )));
    }
    if !is_word(p, 0, "SHOW") {
        return Ok(None);
    }
    if let Some(query) = parse_list(p, &IN_SCHEMAS) {
        let schema = match one_of(p, &["FROM", "IN"]) {
            Some(_) => format!("schema_name = {}", literal(&name(p)?)),
            None => format!("schema_name {USER_SCHEMAS}"),
        };
        return show::tail(p, text, (&query, "name"), Some(schema), "schema_name, name").map(Some);
    }
    parse_list(p, &OUTSIDE_SCHEMAS).map(|query| show::tail(p, text, (&query, "name"), None, "name")).transpose()
}

fn parse_list(p: &mut Parser, lists: &[(&str, &str)]) -> Option<String> {
    let (noun, query) = lists.iter().find(|(noun, _)| noun.split(' ').zip(1..).all(|(word, n)| is_word(p, n, word)))?;
    // `SHOW tables.x` is a custom setting.
    if p.peek_nth_token_ref(2).token == Token::Period {
        return None;
    }
    pass(p, 1 + noun.split(' ').count());
    Some(format!("SELECT * FROM (SELECT {query}) list"))
}

/// A relation's name as a `regclass` constant.
fn parse_relation(p: &mut Parser) -> Result<String, ParserError> {
    Ok(format!("{}::regclass", literal(&written(&parts(p)?))))
}

fn list_columns(relation: &str) -> String {
    format!(
        "SELECT a.attname::text AS column_name, format_type(a.atttypid, a.atttypmod) AS column_type, \
         CASE WHEN a.attnotnull THEN 'NO' ELSE 'YES' END AS \"null\", k.kind AS \"key\", \
         pg_get_expr(d.adbin, d.adrelid) AS \"default\", \
         CASE WHEN a.attidentity <> '' THEN 'identity' WHEN a.attgenerated <> '' THEN 'generated' END AS extra \
         FROM pg_attribute a \
         LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum \
         LEFT JOIN (SELECT n AS attnum, min(CASE c.contype WHEN 'p' THEN 'PRI' ELSE 'UNI' END) AS kind \
         FROM pg_constraint c, unnest(c.conkey) n WHERE c.conrelid = {relation} AND c.contype IN ('p', 'u') \
         GROUP BY n) k ON k.attnum = a.attnum \
         WHERE a.attrelid = {relation} AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum"
    )
}

/// Replaces DESCRIBE of a query anywhere, and the other statements where they are subqueries in FROM.
pub(super) fn expand_subqueries(mut tokens: Vec<TokenWithSpan>, text: &str) -> Vec<TokenWithSpan> {
    let mut end = tokens.len();
    let is_verb = |token: &TokenWithSpan| matches!(keyword(token), Keyword::DESCRIBE | Keyword::DESC | Keyword::SHOW);
    while let Some(at) = tokens[..end].iter().rposition(is_verb) {
        end = at;
        let mut before = tokens[..at].iter().rev().filter(significant);
        let is_subquery = match (before.next(), before.next().map(keyword)) {
            (None, _) => false,
            (Some(open), Some(Keyword::FROM | Keyword::JOIN)) if open.token == Token::LParen => true,
            _ => continue,
        };
        let places = list_outer_tokens(&tokens, at + 1);
        let (Some(&first), Some(&last)) = (places.first(), places.last()) else { continue };
        let is_query = matches!(keyword(&tokens[first]), Keyword::SELECT | Keyword::WITH | Keyword::VALUES)
            || tokens[first].token == Token::LParen;
        if is_query && keyword(&tokens[at]) != Keyword::SHOW {
            let (start, end) = (tokens[at].span, tokens[last].span);
            let closing = [Token::RParen, Token::make_word(ALIAS, Some('"'))];
            tokens.splice(last + 1..last + 1, closing.map(|token| TokenWithSpan::new(token, end)));
            let opening = [Token::make_keyword("SELECT"), Token::Mul, Token::make_keyword("FROM"), Token::LParen];
            tokens.splice(at..=at, opening.map(|token| TokenWithSpan::new(token, start)));
        } else if is_subquery && let Some(query) = expand_statement(&tokens[at..], text, at as u64) {
            tokens.splice(at..=last, query);
        }
    }
    tokens
}

/// Reads up to the closing parenthesis. None if the tokens are something else, such as a join with a table called `show`.
fn expand_statement(statement: &[TokenWithSpan], text: &str, number: u64) -> Option<Vec<TokenWithSpan>> {
    let dialect = Bounded::new(statement.len());
    let mut p = dialect.parser(statement.to_vec());
    let query =
        attempt(|| show::statement(&mut p, text)).ok()?.filter(|_| p.peek_token_ref().token == Token::RParen)?;
    let mut tokens = Tokenizer::new(&PostgreSqlDialect {}, &query).tokenize_with_location().ok()?;
    for token in &mut tokens {
        token.span.start.line += number * GENERATED_LINES;
        token.span.end.line += number * GENERATED_LINES;
    }
    Some(tokens)
}
