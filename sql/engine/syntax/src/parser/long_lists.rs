//! Replaces the tokens of long lists of literals by array literals. A syntax tree of 100,000 values takes longer to build and to
//! copy than PostgreSQL takes for the whole query.
//!
//! | Written | Parsed as |
//! |---|---|
//! | `x IN (1, 2, …)` | `x IN ("list items"('{1,2,…}'::int4[]))` |
//! | `ANY (ARRAY[1, 2, …])`, also with `ALL` and `unnest` | `ANY ('{1,2,…}'::int4[])` |
//! | `VALUES (1, 'a'), …` as a query | `SELECT column1, column2 FROM unnest('{1,…}'::int4[], '{a,…}'::text[]) "packed values"(column1, column2)` |
//!
//! A list that holds anything else is left unchanged.

use std::ops::Range;

use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, TokenWithSpan};

use crate::literal_array::{Constant, ItemType, LIST_ITEMS, Literal, LiteralArray, PackedArray, VALUES_ALIAS};

/// Shorter lists stay as they are.
const ITEMS_MIN: usize = 500;

/// The tokens of a statement with its long lists packed. Definitions stay as written, since they are shown again.
pub(super) fn pack_lists(tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    if tokens.len() < 2 * ITEMS_MIN {
        return tokens;
    }
    let replacements = find_replacements(&tokens);
    if replacements.is_empty() {
        return tokens;
    }
    let (mut packed, mut copied) = (Vec::new(), 0);
    for (range, replacement) in replacements {
        packed.extend_from_slice(&tokens[copied..range.start]);
        let span = tokens[range.start].span;
        packed.extend(replacement.into_iter().map(|token| TokenWithSpan { token, span }));
        copied = range.end;
    }
    packed.extend_from_slice(&tokens[copied..]);
    packed
}

fn find_replacements(tokens: &[TokenWithSpan]) -> Vec<(Range<usize>, Vec<Token>)> {
    use sqlparser::keywords::Keyword::{
        ALL, ALTER, ANY, ARRAY, AS, CREATE, FROM, IN, JOIN, LATERAL, MATERIALIZED, SOME, UNNEST, USING, VALUES,
    };
    let mut reader = Reader { tokens, at: 0 };
    let mut replacements = Vec::new();
    if is_keyword(reader.peek(), &[CREATE, ALTER]) && !reader.creates_table_from_query() {
        return replacements;
    }
    let mut previous = [&Token::EOF; 2];
    while *reader.peek() != Token::EOF {
        let (start, token) = (reader.at, reader.take());
        let follows = |keywords: &[Keyword]| *previous[1] == Token::LParen && is_keyword(previous[0], keywords);
        let mut list = reader;
        let replacement = if is_keyword(token, &[IN]) {
            list.pack_in_list()
        } else if is_keyword(token, &[ARRAY]) && follows(&[ANY, ALL, SOME, UNNEST]) {
            list.pack_array()
        } else if is_keyword(token, &[VALUES])
            && (previous == [&Token::EOF; 2]
                || previous == [&Token::Comma, &Token::LParen]
                || follows(&[FROM, JOIN, LATERAL, USING, AS, MATERIALIZED, IN, ANY, ALL]))
        {
            list.pack_values()
        } else {
            None
        };
        previous = [previous[1], token];
        if let Some(replacement) = replacement {
            replacements.push((start..list.at, replacement));
            reader = list;
        }
    }
    replacements
}

fn is_keyword(token: &Token, keywords: &[Keyword]) -> bool {
    matches!(token, Token::Word(word) if word.quote_style.is_none() && keywords.contains(&word.keyword))
}

#[derive(Clone, Copy)]
struct Reader<'a> {
    tokens: &'a [TokenWithSpan],
    at: usize,
}

impl<'a> Reader<'a> {
    /// Skips whitespace and returns the next token.
    fn peek(&mut self) -> &'a Token {
        loop {
            match self.tokens.get(self.at).map(|token| &token.token) {
                Some(Token::Whitespace(_)) => self.at += 1,
                other => return other.unwrap_or(&Token::EOF),
            }
        }
    }

    fn take(&mut self) -> &'a Token {
        let token = self.peek();
        self.at += 1;
        token
    }

    fn skip(&mut self, expected: &Token) -> Option<()> {
        (self.peek() == expected).then(|| self.at += 1)
    }

    /// Whether the statement is a `CREATE TABLE … AS`, whose query runs once.
    fn creates_table_from_query(mut self) -> bool {
        let mut is_table = false;
        loop {
            match self.take() {
                Token::LParen | Token::EOF => return false,
                token if is_keyword(token, &[Keyword::AS]) => return is_table,
                token => is_table |= is_keyword(token, &[Keyword::TABLE]),
            }
        }
    }

    fn read_type(&mut self) -> Option<ItemType> {
        match self.take() {
            Token::Word(word) if word.quote_style.is_none() => ItemType::from_name(&word.value),
            _ => None,
        }
    }

    fn read_literal(&mut self) -> Option<Literal<'a>> {
        let is_negative = self.skip(&Token::Minus).is_some();
        let constant = match self.take() {
            Token::Number(digits, false) => Constant::Number { digits, is_negative },
            _ if is_negative => return None,
            Token::SingleQuotedString(text) | Token::EscapedStringLiteral(text) => Constant::String(text),
            Token::Word(word) if word.quote_style.is_none() => match word.keyword {
                Keyword::NULL => Constant::Null,
                Keyword::TRUE | Keyword::FALSE => Constant::Boolean(word.keyword == Keyword::TRUE),
                _ => {
                    let Token::SingleQuotedString(text) = self.take() else { return None };
                    return Some(Literal {
                        constant: Constant::String(text),
                        cast: Some(ItemType::from_name(&word.value)?),
                    });
                }
            },
            _ => return None,
        };
        let cast = if self.skip(&Token::DoubleColon).is_some() { Some(self.read_type()?) } else { None };
        Some(Literal { constant, cast })
    }

    /// Reads a long list of literals between two brackets.
    fn read_items(&mut self, open: &Token, close: &Token) -> Option<LiteralArray> {
        self.skip(open)?;
        let (mut items, mut count) = (LiteralArray::default(), 0);
        while count == 0 || self.skip(&Token::Comma).is_some() {
            items.push(self.read_literal()?)?;
            count += 1;
        }
        self.skip(close)?;
        (count >= ITEMS_MIN).then_some(items)
    }

    fn pack_in_list(&mut self) -> Option<Vec<Token>> {
        let items = self.read_items(&Token::LParen, &Token::RParen)?.into_operands()?;
        let mut tokens = vec![Token::make_keyword("IN"), Token::LParen, quote(LIST_ITEMS), Token::LParen];
        push_array(&mut tokens, items, None);
        tokens.extend([Token::RParen, Token::RParen]);
        Some(tokens)
    }

    fn pack_array(&mut self) -> Option<Vec<Token>> {
        let items = self.read_items(&Token::LBracket, &Token::RBracket)?;
        // A cast of the array applies to each string, which therefore stays without a type.
        let (items, default) = match self.peek() {
            Token::RParen => (items.into_column()?, Some(ItemType::TEXT)),
            Token::DoubleColon => (items.into_operands()?, None),
            _ => return None,
        };
        let mut tokens = Vec::new();
        push_array(&mut tokens, items, default);
        Some(tokens)
    }

    fn pack_values(&mut self) -> Option<Vec<Token>> {
        let (mut columns, mut rows) = (Vec::<LiteralArray>::new(), 0);
        while rows == 0 || self.skip(&Token::Comma).is_some() {
            self.skip(&Token::LParen)?;
            let mut width = 0;
            while width == 0 || self.skip(&Token::Comma).is_some() {
                if rows == 0 {
                    columns.push(LiteralArray::default());
                }
                columns.get_mut(width)?.push(self.read_literal()?)?;
                width += 1;
            }
            self.skip(&Token::RParen).filter(|()| width == columns.len())?;
            rows += 1;
        }
        if rows < ITEMS_MIN || !matches!(self.peek(), Token::RParen | Token::EOF) {
            return None;
        }
        let (mut arrays, mut names) = (Vec::new(), Vec::new());
        for (number, column) in (1_usize..).zip(columns) {
            push_array(&mut arrays, column.into_column()?, Some(ItemType::TEXT));
            arrays.push(Token::Comma);
            names.extend([quote(&format!("column{number}")), Token::Comma]);
        }
        let (arrays, names) = (&arrays[..arrays.len() - 1], &names[..names.len() - 1]);
        let [select, from, unnest, keyword_as] = ["SELECT", "FROM", "UNNEST", "AS"].map(Token::make_keyword);
        let alias = [Token::RParen, keyword_as, quote(VALUES_ALIAS), Token::LParen];
        Some([&[select], names, &[from, unnest, Token::LParen], arrays, &alias, names, &[Token::RParen]].concat())
    }
}

fn quote(name: &str) -> Token {
    Token::make_word(name, Some('"'))
}

fn push_array(tokens: &mut Vec<Token>, array: PackedArray, default: Option<ItemType>) {
    tokens.push(Token::SingleQuotedString(array.text));
    if let Some(item) = array.item_type.or(default) {
        tokens.extend([Token::DoubleColon, Token::make_keyword(item.name()), Token::LBracket, Token::RBracket]);
    }
}
