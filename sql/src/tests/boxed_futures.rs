//! The attributes of `macros` must keep what an `async fn` does: guards and permits depend on when its arguments are dropped.

use std::fmt::Display;
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use sightline_macros::{async_impl, boxed};

type Events = Arc<Mutex<Vec<&'static str>>>;

struct Guard(&'static str, Events);

impl Guard {
    fn record(&self, event: &'static str) {
        self.1.lock().unwrap().push(event);
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        self.record(self.0);
    }
}

/// Without `Drop`, so that a closure could capture one field alone.
struct Pair {
    used: Guard,
    _unused: Guard,
}

macro_rules! define_consume {
    ($(#[$attribute:meta])? $name:ident) => {
        impl Pair {
            $(#[$attribute])?
            async fn $name(self, _named: Guard, _: Guard, (_first, _): (Guard, Guard)) {
                tokio::task::yield_now().await;
                self.used.record("body");
            }
        }
    };
}

define_consume!(consume);
define_consume!(
    #[boxed]
    consume_boxed
);

async fn list_events<F: Future<Output = ()>>(call: fn(Pair, Guard, Guard, (Guard, Guard)) -> F) -> Vec<&'static str> {
    let events = Events::default();
    let guard = |name| Guard(name, events.clone());
    let pair = Pair { used: guard("used"), _unused: guard("unused") };
    let future = call(pair, guard("named"), guard("ignored"), (guard("first"), guard("second")));
    assert!(events.lock().unwrap().is_empty(), "nothing happens before the first poll");
    future.await;
    std::mem::take(&mut events.lock().unwrap())
}

#[tokio::test]
async fn arguments_are_dropped_as_by_an_async_function() {
    let expected = list_events(Pair::consume).await;
    assert_eq!((expected[0], expected.len()), ("body", 7));
    assert_eq!(list_events(Pair::consume_boxed).await, expected);
}

#[async_trait]
trait Joiner {
    async fn join<'a>(&self, first: &str, rest: Option<&'a [&str]>, count: &mut usize) -> Box<dyn Display>;
}

struct Separator(char);

#[async_impl]
impl Joiner for Separator {
    async fn join<'a>(&self, first: &str, rest: Option<&'a [&str]>, count: &mut usize) -> Box<dyn Display> {
        let Some(rest) = rest else { return Box::new(0) };
        *count += rest.len();
        Box::new(rest.iter().fold(first.to_owned(), |text, next| format!("{text}{}{next}", self.0)))
    }
}

#[tokio::test]
async fn an_implementation_fits_a_trait_of_async_trait() {
    let (joiner, mut count): (&(dyn Joiner + Sync), _) = (&Separator('-'), 1);
    assert_eq!(joiner.join("a", Some(&["b", "c"]), &mut count).await.to_string(), "a-b-c");
    assert_eq!(joiner.join("a", None, &mut count).await.to_string(), "0");
    assert_eq!(count, 3);
}
