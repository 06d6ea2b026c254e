//! Fits a message into a receiver's size limit by leaving out instances, so that its annotations survive.

use super::{fail_permanently, report_panic};
use crate::outbox::{Delivery, Failure};
use crate::template::{Excerpt, Message, Wording};

/// The lengths that long values are cut to, in turn, if a single instance does not fit.
const VALUE_CHARS: [usize; 3] = [usize::MAX, 200, 40];

/// The longest form of the message that `fits`.
pub(crate) async fn shorten(
    delivery: &Delivery,
    fits: impl Fn(&Message) -> bool + Send + 'static,
) -> Result<Message, Failure> {
    if fits(&delivery.message) {
        return Ok(delivery.message.clone());
    }
    let (wording, whole) = (delivery.wording.clone(), delivery.message.clone());
    tokio::task::spawn_blocking(move || search(&wording, whole, &fits)).await.map_err(|e| report_panic(&e))?
}

fn search(wording: &Wording, whole: Message, fits: &dyn Fn(&Message) -> bool) -> Result<Message, Failure> {
    let count = whole.fields["instances"].as_array().map_or(0, Vec::len);
    let mut shortest = whole;
    for value_chars in VALUE_CHARS.into_iter().filter(|_| count > 0) {
        // A template may fail without the instances that it indexes.
        let render = |instances| wording.render(Excerpt { instances, value_chars }).ok();
        let instances = find_largest(count, |instances| render(instances).is_some_and(|message| fits(&message)));
        shortest = render(instances.max(1)).unwrap_or(shortest);
        if instances > 0 {
            return Ok(shortest);
        }
    }
    if shortest.format == "json" {
        // The receiver decides: cutting would break the JSON.
        return Ok(shortest);
    }
    let text = shortest.text.chars().collect::<Vec<_>>();
    let without_middle = |length: usize| Message {
        text: text[..length / 2].iter().chain(&['…']).chain(&text[text.len() - length.div_ceil(2)..]).collect(),
        ..shortest.clone()
    };
    let length = find_largest(text.len(), |length| fits(&without_middle(length)));
    if length > 0 {
        return Ok(without_middle(length));
    }
    let subject = shortest.subject.chars().collect::<Vec<_>>();
    let only_subject = |length: usize| Message {
        subject: subject[..length].iter().collect(),
        text: String::new(),
        ..shortest.clone()
    };
    match find_largest(subject.len(), |length| fits(&only_subject(length))) {
        0 => Err(fail_permanently("the message cannot be shortened to the receiver's limit")),
        length => Ok(only_subject(length)),
    }
}

/// The largest number from 1 to `most` that is accepted, or 0.
fn find_largest(most: usize, accepts: impl Fn(usize) -> bool) -> usize {
    let (mut low, mut high) = (0, most);
    while low < high {
        let middle = (low + high).div_ceil(2);
        (low, high) = if accepts(middle) { (middle, high) } else { (low, middle - 1) };
    }
    low
}
