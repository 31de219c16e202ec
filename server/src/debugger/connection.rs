//! A client's socket. After any failure it is closed, and sending does nothing.

use std::io::{self, BufRead, BufReader, BufWriter, Read};
use std::net::{Shutdown, TcpStream};
use std::sync::mpsc::{Receiver, RecvTimeoutError, TryRecvError, sync_channel};
use std::time::Duration;

use anyhow::{Context, ensure};
use emmy_dap_types::base_message::Sendable;
use emmy_dap_types::prelude::{Event, Request, Response, Server};
use emmy_dap_types::responses::ResponseMessage;
use marchland_types::output::eprintln;
use serde_json::{Value, json};

const HEADER_MAX_BYTES: u64 = 1024;
const REQUEST_MAX_BYTES: usize = 1 << 20;
/// A client that sends more waits for its socket.
const WAITING_REQUESTS_MAX: usize = 64;
const WRITE_WITHIN: Duration = Duration::from_secs(30);

pub(super) struct Connection {
    stream: TcpStream,
    server: Server<io::Empty, TcpStream>,
    /// `None` once it is closed.
    messages: Option<Receiver<Value>>,
}

impl Connection {
    pub(super) fn new(stream: TcpStream) -> io::Result<Self> {
        stream.set_nodelay(true)?;
        stream.set_write_timeout(Some(WRITE_WITHIN))?;
        let mut input = BufReader::new(stream.try_clone()?);
        let (sender, messages) = sync_channel(WAITING_REQUESTS_MAX);
        std::thread::Builder::new().name("debugger".into()).spawn(move || {
            let report = |error: anyhow::Error| eprintln!("warning: the debugger's request is invalid: {error:#}");
            while let Ok(Some(message)) = read_message(&mut input).map_err(report)
                && sender.send(message).is_ok()
            {}
        })?;
        let server = Server::new(BufReader::new(io::empty()), BufWriter::new(stream.try_clone()?));
        Ok(Self { stream, server, messages: Some(messages) })
    }

    pub(super) fn is_open(&self) -> bool {
        self.messages.is_some()
    }

    pub(super) fn close(&mut self) {
        self.messages = None;
        // It fails only if the client has already left.
        let _ = self.stream.shutdown(Shutdown::Both);
    }

    /// A request that has already arrived.
    pub(super) fn poll(&mut self) -> Option<Request> {
        match self.messages.as_ref()?.try_recv() {
            Ok(message) => self.parse(message),
            Err(TryRecvError::Empty) => None,
            Err(TryRecvError::Disconnected) => {
                self.close();
                None
            }
        }
    }

    /// The next request. If none comes in time, the connection is closed.
    pub(super) fn receive(&mut self, within: Duration) -> Option<Request> {
        loop {
            match self.messages.as_ref()?.recv_timeout(within) {
                Ok(message) => {
                    if let Some(request) = self.parse(message) {
                        return Some(request);
                    }
                }
                Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => self.close(),
            }
        }
    }

    /// Answers a request that is unknown or incomplete.
    fn parse(&mut self, mut message: Value) -> Option<Request> {
        let request_seq = message["seq"].as_i64().unwrap_or_default();
        // The protocol lets `disconnect` and others leave them out, but the library does not.
        message.as_object_mut()?.entry("arguments").or_insert(json!({}));
        let refuse = |error: serde_json::Error| {
            let message = Some(ResponseMessage::Error(error.to_string()));
            self.respond(Response { request_seq, success: false, message, body: None, error: None });
        };
        serde_json::from_value(message).map_err(refuse).ok()
    }

    pub(super) fn respond(&mut self, response: Response) {
        self.send(Sendable::Response(response));
    }

    pub(super) fn notify(&mut self, event: Event) {
        self.send(Sendable::Event(event));
    }

    fn send(&mut self, message: Sendable) {
        if self.is_open() && self.server.send(message).is_err() {
            self.close();
        }
    }
}

/// `None` if the client has left. The library's own reader allocates any length that a client declares, and cannot
/// answer a command that it does not know.
fn read_message(input: &mut impl BufRead) -> anyhow::Result<Option<Value>> {
    let mut header = String::new();
    let mut limited = input.by_ref().take(HEADER_MAX_BYTES);
    while !header.ends_with("\r\n\r\n") {
        if limited.read_line(&mut header).unwrap_or(0) == 0 {
            ensure!(header.is_empty(), "its header does not end");
            return Ok(None);
        }
    }
    // This also refuses the HTTP requests that any web page can send to a local port.
    let length = header.strip_prefix("Content-Length:").and_then(|rest| rest.lines().next()?.trim().parse().ok());
    let length: usize = length.context("it does not start with a Content-Length")?;
    ensure!(length <= REQUEST_MAX_BYTES, "it has {length} bytes, but the limit is {REQUEST_MAX_BYTES}");
    let mut body = vec![0; length];
    input.read_exact(&mut body)?;
    Ok(Some(serde_json::from_slice(&body)?))
}
