//! The fuzz targets that need the server's crates. Those of private parsers are in each crate's module `fuzzing`.

mod backup;
mod formats;
mod http;
mod node;
mod rules;
mod values;

/// Panics if an input shows a fault.
pub(crate) type Check = Box<dyn FnMut(&[u8])>;
type Start = fn() -> Check;

pub(crate) const TARGETS: &[(&str, Start)] = &[
    ("peer", || Box::new(sightline_replication::check_frames)),
    ("line_protocol", || Box::new(sightline_push::fuzzing::check_lines)),
    ("remote_write", || Box::new(sightline_push::fuzzing::check_samples)),
    ("http", http::start),
    ("rules", rules::start),
    ("values", values::start),
    ("backup_manifest", || Box::new(sightline_backup::fuzzing::check_document)),
    ("backup_data", backup::start),
    ("formats", formats::start),
    ("connectors", || Box::new(check_connector)),
];

fn check_connector(input: &[u8]) {
    match input {
        [b'k', response @ ..] => sightline_kafka::fuzzing::check_response(response),
        [b'm', packet @ ..] => sightline_mysql::check_packet(packet),
        [b'o', document @ ..] => sightline_mongodb::fuzzing::check_document(document),
        [b'p', message @ ..] => sightline_postgres::check_message(message),
        _ => {}
    }
}

/// Splits an input at its first line that has only `--`.
fn split_input(input: &[u8]) -> (&[u8], &[u8]) {
    const SEPARATOR: &[u8] = b"\n--\n";
    let found = input.windows(SEPARATOR.len()).position(|window| window == SEPARATOR);
    found.map_or((input, &[]), |at| (&input[..at], &input[at + SEPARATOR.len()..]))
}
