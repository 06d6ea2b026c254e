//! Parses an argument such as a template once for all consecutive rows in which it is the same.

use std::cell::RefCell;
use std::rc::Rc;

use datafusion_common::Result;

pub(crate) struct LastParsed<T> {
    parse: fn(&str) -> Result<T>,
    last: RefCell<Option<(String, Rc<T>)>>,
}

impl<T> LastParsed<T> {
    pub(crate) fn new(parse: fn(&str) -> Result<T>) -> LastParsed<T> {
        LastParsed { parse, last: RefCell::new(None) }
    }

    #[inline]
    pub(crate) fn get(&self, text: &str) -> Result<Rc<T>> {
        let mut last = self.last.borrow_mut();
        match &*last {
            Some((known, parsed)) if known == text => Ok(parsed.clone()),
            _ => Ok(last.insert((text.to_string(), Rc::new((self.parse)(text)?))).1.clone()),
        }
    }
}
