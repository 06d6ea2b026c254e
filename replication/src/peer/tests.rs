//! Peers on loopback.

use futures::FutureExt;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::mpsc;

use super::message::Hello;
use super::*;

const KEY: [u8; 32] = [7; 32];
/// Nodes refuse this id, as they do a removed node.
const REMOVED: NodeId = NodeId(9);

struct TestNode {
    peers: Peers,
    address: String,
    inbox: mpsc::UnboundedReceiver<(NodeId, Bytes)>,
}

fn greeting(node: u64) -> Greeting {
    Greeting { cluster: "c".to_owned(), node: NodeId(node), level: 1, ..Greeting::default() }
}

/// Starts a node whose services `echo` and `join` return the caller's id and the request.
fn start_node(key: [u8; 32], greeting: Greeting) -> TestNode {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let (sender, inbox) = mpsc::unbounded_channel();
    let peers = Peers::start(PeerOptions {
        key,
        listener,
        greeting: Greeting { address: address.clone(), ..greeting },
        admit: Arc::new(|other| match other.node {
            REMOVED => Err(Error::new(SqlState::new("55000"), "removed").hint("Join again.")),
            _ => Ok(()),
        }),
        deliver: Arc::new(move |from, message| drop(sender.send((from, message)))),
        runtime: Handle::current(),
    })
    .unwrap();
    for service in ["echo", "join"] {
        peers.serve_calls(service, Handle::current(), |from, request| {
            async move { Ok([&[from.0 as u8], &request[..]].concat().into()) }.boxed()
        });
    }
    TestNode { peers, address, inbox }
}

fn start_pair() -> (TestNode, TestNode) {
    let (one, two) = (start_node(KEY, greeting(1)), start_node(KEY, greeting(2)));
    one.peers.set_address(NodeId(2), &two.address);
    (one, two)
}

#[tokio::test]
async fn lanes_keep_order_and_a_large_message_delays_no_other_lane() {
    let (one, mut two) = start_pair();
    assert_eq!(two.peers.silence(NodeId(1)), None);
    let sizes = [0, 1, 32_764, 32_765, 5, 200_000, 3, 8 << 20];
    let messages = sizes.map(|size| Bytes::from(vec![size as u8; size]));
    for message in &messages {
        assert!(one.peers.send(NodeId(2), Lane::Append, message.clone()));
    }
    for message in &messages[..7] {
        assert!(two.inbox.recv().await.unwrap() == (NodeId(1), message.clone()));
    }
    assert!(one.peers.send(NodeId(2), Lane::Control, "vote".into()));
    assert_eq!(two.inbox.recv().await.unwrap().1.len(), 4);
    assert!(two.inbox.recv().await.unwrap().1 == messages[7]);
    assert!(two.peers.silence(NodeId(1)).is_some());
}

#[tokio::test]
async fn a_broken_link_is_bypassed_until_it_works_again() {
    let (one, two) = start_pair();
    let (three, target) = (start_node(KEY, greeting(3)), NodeId(3));
    // A socket that does not listen refuses connections.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    one.peers.set_address(target, &closed.local_addr().unwrap().to_string());
    two.peers.set_address(target, &three.address);
    one.peers.call(NodeId(2), "echo", Bytes::new()).await.unwrap();
    let call_by = async |via| loop {
        let response = one.peers.call(target, "echo", "hi".into()).await;
        match response.ok().filter(|_| one.peers.find_detour(target) == via) {
            Some(response) => return response,
            None => tokio::time::sleep(Duration::from_millis(50)).await,
        }
    };
    for via in [Some(NodeId(2)), None] {
        let response = tokio::time::timeout(Duration::from_secs(60), call_by(via)).await;
        assert_eq!(response.unwrap(), "\x01hi");
        one.peers.set_address(target, &three.address);
    }
}

#[tokio::test]
async fn a_queue_is_bounded() {
    let (one, _two) = start_pair();
    let message = Bytes::from(vec![0; 1 << 20]);
    assert_eq!((0..100).filter(|_| one.peers.send(NodeId(2), Lane::Control, message.clone())).count(), 16);
}

#[tokio::test]
async fn calls_return_responses_and_errors() {
    let (one, two) = start_pair();
    assert_eq!(one.peers.call(NodeId(2), "echo", "a".into()).await.unwrap(), "\x01a");
    assert_eq!(two.peers.call(NodeId(1), "echo", "b".into()).await.unwrap(), "\x02b", "by the greeting's address");
    assert_eq!(one.peers.call(NodeId(1), "echo", "c".into()).await.unwrap(), "\x01c");
    two.peers.serve_calls("fail", Handle::current(), |_, _| {
        async { Err(Error::new(SqlState::OBJECT_IN_USE, "m").detail("d").hint("h")) }.boxed()
    });
    let e = one.peers.call(NodeId(2), "fail", Bytes::new()).await.unwrap_err();
    assert_eq!((e.code().as_str(), e.message(), e.get_detail(), e.get_hint()), ("55006", "m", Some("d"), Some("h")));
    assert!(!e.is_refusal());
    for (node, service) in [(2, "missing"), (3, "echo")] {
        let e = one.peers.call(NodeId(node), service, Bytes::new()).await.unwrap_err();
        assert!(e.code() == SqlState::CONNECTION_FAILURE && e.is_refusal(), "{e}");
    }
}

#[tokio::test]
async fn a_restarted_peer_is_reached_at_its_new_address() {
    let (one, two) = start_pair();
    one.peers.call(NodeId(2), "echo", Bytes::new()).await.unwrap();
    two.peers.stop();
    assert_eq!(one.peers.call(NodeId(2), "echo", Bytes::new()).await.unwrap_err().code().as_str(), "08006");
    while one.peers.send(NodeId(2), Lane::Control, "lost".into()) {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    let mut two = start_node(KEY, greeting(2));
    two.peers.set_address(NodeId(1), &one.address);
    two.peers.call(NodeId(1), "echo", Bytes::new()).await.unwrap();
    while !one.peers.send(NodeId(2), Lane::Control, "again".into()) {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    assert_eq!(two.inbox.recv().await.unwrap().1, "again");
}

#[tokio::test]
async fn a_stream_carries_bytes_until_the_node_is_forgotten() {
    let (one, two) = start_pair();
    two.peers.serve_streams("copy", Handle::current(), |_, header, mut stream| {
        async move {
            write_frame(&mut stream, &header).await.unwrap();
            while let Ok(Some(frame)) = read_frame(&mut stream, 10).await {
                write_frame(&mut stream, &frame).await.unwrap();
            }
        }
        .boxed()
    });
    assert!(one.peers.open(NodeId(2), "missing", Bytes::new()).await.is_err());
    let mut stream = one.peers.open(NodeId(2), "copy", "head".into()).await.unwrap();
    assert_eq!(read_frame(&mut stream, 10).await.unwrap().unwrap(), "head");
    write_frame(&mut stream, b"body").await.unwrap();
    assert_eq!(read_frame(&mut stream, 10).await.unwrap().unwrap(), "body");
    two.peers.forget(NodeId(1));
    assert_eq!(read_frame(&mut stream, 10).await.unwrap(), None);
}

#[tokio::test]
async fn refusals_reach_the_refused_node() {
    let one = start_node(KEY, greeting(1));
    let cases = [
        ([8; 32], greeting(2), 1, "28000", "different secret key"),
        (KEY, Greeting { cluster: "other".to_owned(), ..greeting(2) }, 1, "08004", "different clusters"),
        (KEY, greeting(2), 3, "08004", "is node 1, not node 3"),
        (KEY, greeting(1), 2, "08004", "both have id 1"),
        (KEY, Greeting { parts_url: "s3://b/p".to_owned(), ..greeting(2) }, 1, "08004", "parts_url"),
        (KEY, greeting(REMOVED.0), 1, "55000", "removed"),
    ];
    for (key, greeting, dialled, code, text) in cases {
        let other = start_node(key, greeting);
        other.peers.set_address(NodeId(dialled), &one.address);
        let e = other.peers.call(NodeId(dialled), "echo", Bytes::new()).await.unwrap_err();
        assert!(e.code().as_str() == code && e.message().contains(text) && e.get_hint().is_some(), "{e:?}");
    }
    let newer = Hello { protocol: 2, ..greeting(2).to_hello(NodeId(1)) };
    let e = link::exchange_hellos(&Tls::new(&KEY).unwrap(), &one.address, &newer).await.unwrap_err();
    assert_eq!(e.code(), SqlState::PROTOCOL_VIOLATION);
    assert_eq!(one.peers.silence(NodeId(2)), None);

    let removed = start_node(KEY, greeting(REMOVED.0));
    one.peers.set_address(REMOVED, &removed.address);
    assert_eq!(one.peers.call(REMOVED, "echo", Bytes::new()).await.unwrap_err().message(), "removed");
}

#[tokio::test]
async fn a_joining_node_can_only_join() {
    let one = start_node(KEY, greeting(1));
    assert_eq!(call_to_join(&KEY, &one.address, Greeting::default(), "j".into()).await.unwrap(), "\0j");
    let e = call_to_join(&[8; 32], &one.address, Greeting::default(), Bytes::new()).await.unwrap_err();
    assert_eq!(e.code(), SqlState::INVALID_AUTHORIZATION);
    let joining = start_node(KEY, Greeting::default());
    joining.peers.set_address(NodeId(1), &one.address);
    let e = joining.peers.call(NodeId(1), "echo", Bytes::new()).await.unwrap_err();
    assert!(e.message().contains("does not offer"), "{e}");
    let lane = Greeting::default().to_hello(NodeId(1));
    assert!(link::exchange_hellos(&Tls::new(&KEY).unwrap(), &one.address, &lane).await.is_err());
}

#[tokio::test]
async fn idle_connections_do_not_lock_peers_out() {
    let (one, two) = start_pair();
    let mut idle = Vec::new();
    for _ in 0..=listen::HANDSHAKES_MAX {
        idle.push(TcpStream::connect(&two.address).await.unwrap());
    }
    assert_eq!(idle[0].read(&mut [0]).await.unwrap(), 0, "the oldest is closed");
    let mut stranger = TcpStream::connect(&two.address).await.unwrap();
    stranger.write_all(b"GET / HTTP/1.1\r\n\r\n").await.unwrap();
    one.peers.call(NodeId(2), "echo", Bytes::new()).await.unwrap();
}

#[tokio::test]
async fn damaged_frames_are_errors() {
    let kind = async |mut bytes: &[u8]| read_frame(&mut bytes, 4).await.unwrap_err().kind();
    assert_eq!(kind(b"\0\0\0\x05hello").await, std::io::ErrorKind::InvalidData);
    assert_eq!(kind(b"\0\0\0\x04hel").await, std::io::ErrorKind::UnexpectedEof);
    assert_eq!(kind(b"\0\0").await, std::io::ErrorKind::UnexpectedEof);
}
