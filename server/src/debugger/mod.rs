//! Serves the [Debug Adapter Protocol](https://microsoft.github.io/debug-adapter-protocol/) for scripts.
//!
//! It has one client, on loopback. The thread that runs the scripts also answers the requests, before each line and
//! while it is stopped. Scripts have budgets of steps and no deadlines, so a stop can take any time. If the client
//! leaves, the work continues to its end.

mod breakpoint;
mod connection;
mod inspection;
mod peer;
mod session;
mod sources;

use std::cell::RefCell;
use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;
use std::process::ExitCode;
use std::rc::Rc;

use anyhow::{Context, ensure};
use marchland_script::Pack;
use marchland_types::output::{eprintln, println};
use marchland_types::text::printable;

use self::connection::Connection;
use self::session::Session;
use self::sources::Sources;
pub(crate) use self::sources::write_scripts;

/// The default of `--debug-port`, which editors' examples also use.
pub(crate) const PORT: u16 = 4711;

/// Where the debugged work reports its results.
pub(crate) struct Console(Option<Rc<RefCell<Session>>>);

impl Console {
    /// Prints a line in the terminal, and in the editor.
    pub(crate) fn say(&self, line: &str) {
        println!("{}", printable(line));
        if let Some(session) = &self.0 {
            session.borrow_mut().output(line);
        }
    }
}

/// Waits for a client, and lets it debug the scripts that `work` runs on this thread. Without a port, it only runs
/// `work`. `folder` has the scripts of `pack` in its folder `rules`.
pub(crate) fn serve(
    port: Option<u16>,
    pack: &Pack,
    folder: &Path,
    work: impl FnOnce(&Console) -> anyhow::Result<ExitCode>,
) -> anyhow::Result<ExitCode> {
    let Some(port) = port else { return work(&Console(None)) };
    ensure!(!pack.scripts().is_empty(), "these rules cannot be debugged, because Marchland 0.2.0 has compiled them");
    let session = Rc::new(RefCell::new(accept(port, &Sources::new(pack, folder)?)?));
    let result = marchland_script::debug::attach(session.clone(), || work(&Console(Some(session.clone()))));
    if let Err(error) = &result {
        session.borrow_mut().output(&format!("{error:#}"));
    }
    session.borrow_mut().finish(result.as_ref().is_ok_and(|code| *code == ExitCode::SUCCESS));
    result
}

/// Returns the first client that asks for the work to begin.
fn accept(port: u16, sources: &Sources) -> anyhow::Result<Session> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port))
        .with_context(|| format!("cannot listen on 127.0.0.1:{port}; choose another --debug-port"))?;
    loop {
        println!("Waiting for a debugger on {}", listener.local_addr()?);
        let (stream, from) = listener.accept().context("cannot accept a debugger")?;
        if let Some(user) = peer::other_user(stream.local_addr()?.port(), from.port()) {
            eprintln!("warning: refused a debugger of user {user}: run the editor and this command as the same user");
            continue;
        }
        let mut session = Session::new(Connection::new(stream)?, sources.clone());
        if session.configure() {
            return Ok(session);
        }
        eprintln!("warning: the debugger has left before the run began");
    }
}
