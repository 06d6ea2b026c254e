//! The target `http`: requests of a tenant's owner.
//!
//! An input is a method and a path, optional header lines, a line with `--`, and the body. The target adds the rest of the request.

use std::io::{Read, Write};
use std::net::TcpStream;

use super::node::LocalNode;
use super::{Check, split_input};

/// Requests change the tenant, so it is created again after this many.
const REQUESTS_PER_TENANT: u32 = 500;
const NEW_TENANT: &str = "DROP DATABASE IF EXISTS t WITH (FORCE)\nCREATE TENANT t";
const SCRIPT: &str = "CREATE TABLE orders (id bigint PRIMARY KEY, region text DEFAULT 'east', amount numeric(10, 2), at timestamptz, tags text[], doc jsonb, raw bytea)
INSERT INTO orders (id, amount) VALUES (1, 5), (2, 120)
CREATE ENDPOINT top (p_region text, p_ids bigint[] DEFAULT '{1}', p_day date DEFAULT NULL) AS SELECT id, amount, doc, p_day AS day FROM orders WHERE region = p_region OR id = ANY (p_ids)
CREATE ALERT a MANUAL KEYED BY (region) AS SELECT DISTINCT region FROM orders
CREATE SECRET hook AS 'a shared secret'
CREATE ROLE reader
CREATE ROLE admin
GRANT sl_manage_tenant TO admin
GRANT USAGE ON SECRET hook TO admin
GRANT EXECUTE ON ALERT a TO admin";

struct Fixture {
    node: LocalNode,
    key: String,
    requests_left: u32,
}

pub(super) fn start() -> Check {
    let mut fixture = Fixture { node: LocalNode::start(), key: String::new(), requests_left: 0 };
    Box::new(move |input| fixture.check_request(input))
}

impl Fixture {
    fn create_tenant(&mut self) {
        self.node.run_script(&self.node.connect("sightline"), NEW_TENANT);
        let client = self.node.connect("t");
        self.node.run_script(&client, SCRIPT);
        let created = self.node.runtime.block_on(client.query_one("CREATE API KEY main FOR ROLE admin", &[]));
        (self.key, self.requests_left) = (created.expect("a key is created").get("key"), REQUESTS_PER_TENANT);
    }

    fn send_request(&self, input: &[u8]) -> Vec<u8> {
        let (head, body) = split_input(input);
        let mut lines = head.split(|byte| *byte == b'\n');
        let mut request = lines.next().unwrap_or_default().to_vec();
        let (key, length) = (&self.key, body.len());
        let fixed =
            format!("Host: localhost\r\nConnection: close\r\nAuthorization: Bearer {key}\r\nContent-Length: {length}");
        request.extend(format!(" HTTP/1.1\r\n{fixed}\r\n").bytes());
        lines.filter(|line| !line.is_empty()).for_each(|line| request.extend([line, b"\r\n"].concat()));
        request.extend([b"\r\n", body].concat());
        let mut socket = TcpStream::connect(self.node.get_http_address()).expect("the node accepts connections");
        let mut response = Vec::new();
        // The node may reset a connection whose request it refuses, after the response.
        let _reset = socket.write_all(&request).and_then(|()| socket.read_to_end(&mut response));
        response
    }

    fn check_request(&mut self, input: &[u8]) {
        if self.requests_left == 0 {
            self.create_tenant();
        }
        self.requests_left -= 1;
        let response = self.send_request(input);
        let response = String::from_utf8_lossy(&response);
        let (head, body) = response.split_once("\r\n\r\n").unwrap_or_default();
        if head.starts_with("HTTP/1.1 401") {
            // An earlier request may have dropped the key.
            self.requests_left = self.requests_left.min(10);
        }
        // The status of GraphQL and of a long result is 200 even after an error.
        let is_internal = head.starts_with("HTTP/1.1 500") || body.contains("\"code\":\"XX000\"");
        assert!(!is_internal, "{}", body.split_once("\"message\"").map_or(body, |(_, message)| message));
    }
}
