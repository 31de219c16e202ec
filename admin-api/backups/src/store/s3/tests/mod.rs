//! Every test that sends a request names a mock on loopback, for credentials too. None reads the real `AWS_…`
//! variables, and none sleeps.

mod credentials;
mod lists;
mod requests;
mod retries;
mod settings;

use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use super::*;

const KEYS: [(&str, &str); 2] = [("AWS_ACCESS_KEY_ID", "hush-id"), ("AWS_SECRET_ACCESS_KEY", "hush/secret")];
/// As a status, closes the connection without a reply.
const HANG_UP: u16 = 0;

fn environment(variables: &[(&str, &str)]) -> impl Fn(&str) -> Option<String> {
    |name| variables.iter().find(|it| it.0 == name).map(|it| it.1.into())
}

fn error(code: &str, message: &str) -> String {
    format!("<Error><Code>{code}</Code><Message>{message}</Message></Error>")
}

fn exchange(replies: &[(u16, &str)], calls: impl FnOnce(S3)) -> Vec<String> {
    exchange_with(&KEYS, replies, calls)
}

/// Runs calls against a server that gives exactly these replies, and returns the requests' heads. `MOCK` in a variable
/// stands for the server's address. A reply may start with headers and an empty line.
fn exchange_with(variables: &[(&str, &str)], replies: &[(u16, &str)], calls: impl FnOnce(S3)) -> Vec<String> {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = server.local_addr().unwrap();
    let variables = [&[("AWS_ENDPOINT_URL", "MOCK")], variables].concat();
    let variable = |name: &str| Some(environment(&variables)(name)?.replace("MOCK", &format!("http://{address}")));
    let mut store = S3::new("s3://bucket//live/", &variable).unwrap();
    store.client.retries.sleep = Box::new(|_| ());
    store.client.retries.notify = Box::new(|_| ());
    let heads = std::thread::scope(|scope| {
        let replies = replies.iter().chain(std::iter::repeat(&(400, "")));
        let heads = scope.spawn(|| Vec::from_iter(replies.map_while(|it| serve(&server, it.0, it.1))));
        let outcome = catch_unwind(AssertUnwindSafe(|| calls(store)));
        // An empty request stops the server, so that a failed test does not hang.
        drop(TcpStream::connect(address));
        outcome.unwrap_or_else(|cause| resume_unwind(cause));
        heads.join().unwrap()
    });
    assert_eq!(heads.len(), replies.len(), "{heads:#?}");
    heads
}

fn serve(server: &TcpListener, status: u16, reply: &str) -> Option<String> {
    let mut stream = server.accept().unwrap().0;
    let mut reader = BufReader::new(&stream);
    let head = Vec::from_iter(reader.by_ref().lines().map(Result::unwrap).take_while(|it| !it.is_empty()));
    head.first()?;
    if !head.contains(&"expect: 100-continue".into()) {
        let length = head.iter().find_map(|it| it.strip_prefix("content-length: ")?.parse().ok());
        reader.read_exact(&mut vec![0; length.unwrap_or(0)]).unwrap();
    }
    if status != HANG_UP {
        let empty_line = if reply.contains("\r\n\r\n") { "" } else { "\r\n" };
        stream
            .write_all(format!("HTTP/1.1 {status} X\r\nconnection: close\r\n{empty_line}{reply}").as_bytes())
            .unwrap();
    }
    Some(head.join("\n"))
}
