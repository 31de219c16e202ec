//! A game, its web server and a player's installation, in one temporary folder.

use std::fs;
use std::io::{self, BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex};

use anyhow::ensure;
use clap::{Args, FromArgMatches};
use marchland_launcher::manifest::{ManifestArgs, publish};

#[derive(Clone, Copy, PartialEq)]
pub enum Server {
    Plain,
    IgnoresRanges,
    BreaksEvery(usize),
    /// Sends no file beyond this offset.
    FailsAt(usize),
    /// Answers the next request with this status, and is `Plain` after that.
    RefusesOnce(u16),
}

pub struct Studio {
    folder: tempfile::TempDir,
    server: Arc<Mutex<Server>>,
    pub url: String,
    pub start: &'static str,
}

impl Studio {
    #[expect(clippy::disallowed_methods, reason = "a real web server")]
    pub fn new() -> Self {
        let (folder, listener) = (tempfile::tempdir().unwrap(), TcpListener::bind("127.0.0.1:0").unwrap());
        let url = format!("http://{}/manifest.json", listener.local_addr().unwrap());
        let studio = Self { folder, url, start: "start", server: Arc::new(Mutex::new(Server::Plain)) };
        let (site, server) = (studio.at("site"), studio.server.clone());
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let mut server = server.lock().unwrap();
                respond(stream, &site, *server).ok();
                if matches!(*server, Server::RefusesOnce(_)) {
                    *server = Server::Plain;
                }
            }
        });
        write(studio.at("export/start"), "program");
        studio
    }

    pub fn serve(&self, server: Server) {
        *self.server.lock().unwrap() = server;
    }

    pub fn at(&self, path: &str) -> PathBuf {
        self.folder.path().join(path)
    }

    pub fn installed(&self, path: &str) -> PathBuf {
        self.at("game/versions").join(read(self.at("game/current"))).join(path)
    }

    pub fn publish(&self, pack: &str, key: Option<&str>) -> anyhow::Result<()> {
        write(self.at("export/data/pack"), pack);
        let mut words =
            vec!["".into(), self.at("export"), "--start".into(), self.start.into(), "--out".into(), self.at("site")];
        words.extend(key.into_iter().flat_map(|key| ["--private-key".into(), self.at(key)]));
        let matches = ManifestArgs::augment_args(clap::Command::new("manifest")).try_get_matches_from(words)?;
        publish(ManifestArgs::from_arg_matches(&matches)?)
    }

    pub fn run(&self, program: &str, words: &str) -> anyhow::Result<String> {
        let output = Command::new(program).args(words.split_whitespace()).current_dir(&self.folder).output()?;
        ensure!(output.status.success(), "{}", String::from_utf8(output.stderr)?);
        Ok(String::from_utf8(output.stdout)?)
    }

    pub fn launch(&self, options: &str) -> anyhow::Result<String> {
        self.run(env!("CARGO_BIN_EXE_marchland-launcher"), &format!("--manifest {} --dir game {options}", self.url))
    }

    /// Publishes and installs a version, and returns its folder.
    pub fn release(&self, pack: &str) -> PathBuf {
        self.publish(pack, None).unwrap();
        self.launch("").unwrap();
        assert_eq!(read(self.installed("data/pack")), pack);
        self.installed("")
    }
}

fn respond(mut stream: TcpStream, site: &Path, mut server: Server) -> io::Result<()> {
    let head: Vec<_> = BufReader::new(&stream).lines().map_while(Result::ok).take_while(|it| !it.is_empty()).collect();
    if let Server::RefusesOnce(status) = server {
        return write!(
            stream,
            "HTTP/1.1 {status} No\r\nconnection: close\r\nretry-after: 0\r\ncontent-length: 0\r\n\r\n"
        );
    }
    let path = &head[0].split(' ').nth(1).unwrap()[1..];
    if path.ends_with(".json") {
        assert!(head.contains(&"cache-control: no-cache".into()));
        server = Server::Plain;
    }
    let range = head.iter().find_map(|line| line.strip_prefix("range: bytes=")?.trim_end_matches('-').parse().ok());
    let (status, from) = match range {
        Some(from) if server != Server::IgnoresRanges => (206, from),
        _ => (200, 0),
    };
    let body = fs::read(site.join(path))?;
    let to = match server {
        Server::Plain | Server::IgnoresRanges | Server::RefusesOnce(_) => body.len(),
        Server::BreaksEvery(bytes) => from + bytes,
        Server::FailsAt(offset) => offset,
    };
    write!(stream, "HTTP/1.1 {status} OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n", body.len() - from)?;
    stream.write_all(&body[from..to.min(body.len())])
}

pub fn write(path: PathBuf, text: &str) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, text).unwrap();
}

#[track_caller]
pub fn read(path: PathBuf) -> String {
    fs::read_to_string(path).unwrap()
}

#[track_caller]
pub fn fails<T: std::fmt::Debug>(result: anyhow::Result<T>, reason: &str) {
    let error = format!("{:#}", result.unwrap_err());
    assert!(error.contains(reason), "{error}");
}
