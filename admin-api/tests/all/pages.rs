//! The pages over real sockets: what each answers, and that their limits hold.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use crate::fake::{Node, endpoint, serve_node, world};
use marchland_admin::MemberPages;
use marchland_admin::health::Finding;
use marchland_admin::http::{CONNECTIONS_MAX, WAITING_MAX, router, serve};
use marchland_proto::net::{Listener, TokioTransport};
use marchland_types::LogIndex;
use marchland_types::soak::latency_bound;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;
use tokio::time::timeout;

pub async fn start(node: Node) -> (String, oneshot::Sender<()>, tokio::task::JoinHandle<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let (stop, stopped) = oneshot::channel::<()>();
    let served =
        tokio::spawn(serve(listener, router(Arc::new(node)), Default::default(), async { drop(stopped.await) }));
    (address, stop, served)
}

/// Sends bytes, reads until the other end closes.
async fn exchange(address: &str, bytes: &[u8]) -> String {
    let mut stream = TcpStream::connect(address).await.unwrap();
    // The other end may have refused and closed before all of it was sent.
    let _ = stream.write_all(bytes).await;
    let mut answer = Vec::new();
    let _ = timeout(Duration::from_secs(10), stream.read_to_end(&mut answer)).await.expect("the connection is closed");
    String::from_utf8_lossy(&answer).into_owned()
}

async fn get(address: &str, path: &str) -> (u16, String) {
    ask(address, "GET", path, "").await
}

pub async fn ask(address: &str, method: &str, path: &str, fields: &str) -> (u16, String) {
    let request = format!("{method} {path} HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\n{fields}\r\n");
    let answer = exchange(address, request.as_bytes()).await;
    (answer.split(' ').nth(1).and_then(|code| code.parse().ok()).unwrap_or(0), answer)
}

#[tokio::test]
async fn every_page_answers() {
    let (address, _stop, _) = start(Node::new(1, &world())).await;
    for (path, expected, holds) in [
        ("/healthz", 200, "ok"),
        ("/readyz", 200, "ready"),
        ("/metrics", 200, "marchland_clients 3"),
        ("/status.json", 200, "\"group\":\"region(1,1)\""),
        ("/metrics?old_names=no", 200, "\r\n\r\nmarchland_clients 3\n"),
        ("/", 200, "<title>Marchland cluster</title>"),
        ("/", 200, "<p id=\"health\" role=\"status\">healthy: this node is serving players</p>"),
        ("/dashboard.js", 200, "status.json"),
        ("/dashboard.css", 200, "color-scheme"),
        ("/play", 200, "<title>Marchland</title>"),
        ("/play/codec.js", 200, "text/javascript"),
        ("/play/style.css", 200, "text/css"),
        ("/play/sprites.png", 200, "image/png"),
        ("/play/map.json", 200, "side_m"),
        (
            "/play/token?name=Ada",
            200,
            "{\"token\":\"t-Ada\",\"world\":\"aurora\",\"ws\":\"ws://127.0.0.1:1\",\"edges\":",
        ),
        ("/play/token?name=", 400, "the name is empty"),
        ("/play/token?name=aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", 400, "the name is too long"),
        ("/play/token?name=%ff%00", 400, "cannot be shown"),
        ("/play/../../Cargo.toml", 404, "no such page"),
        ("/play/test/codec.test.mjs", 404, "no such page"),
        ("/etc/passwd", 404, "no such page"),
    ] {
        let (code, answer) = get(&address, path).await;
        assert_eq!(code, expected, "{path}: {answer}");
        assert!(answer.contains(holds), "{path}: {answer}");
        assert!(answer.contains("nosniff") && answer.contains("content-security-policy"), "{path}: {answer}");
    }
    for method in ["POST", "PUT", "DELETE", "OPTIONS"] {
        for path in ["/healthz", "/play/token?name=Ada", "/status.json"] {
            assert_eq!(ask(&address, method, path, "").await.0, 405, "{method} {path}");
        }
    }
}

#[tokio::test]
async fn a_node_that_is_not_ready_says_why_and_still_lives() {
    let mut node = Node::new(1, &world());
    let reason = "a <b>panic</b> at rules.rs:7".to_owned();
    node.findings = vec![
        Finding::Halted { group: crate::fake::group(), entry: LogIndex(7), reason, failure: None },
        Finding::Rot { times: 1 },
    ];
    node.mints = false;
    let (address, _stop, _) = start(node).await;
    let (code, answer) = ask(&address, "GET", "/readyz", "X-Forwarded-For: 203.0.113.9\r\n").await;
    assert!(code == 503 && answer.ends_with("\r\n\r\nregion(1,1) is halted at entry 7\n"), "to a stranger: {answer}");
    let (code, answer) = get(&address, "/readyz").await;
    assert!(
        code == 503 && answer.contains("is halted at entry 7") && answer.contains("rules.rs:7"),
        "on this machine: {answer}"
    );
    for page in ["/", "/status.json"] {
        let (_, answer) = get(&address, page).await;
        assert!(answer.contains("region(1,1) is halted at entry 7") && !answer.contains("rules.rs"), "{answer}");
    }
    assert_eq!(get(&address, "/healthz").await.0, 200);
    assert_eq!(get(&address, "/play/token?name=Ada").await.0, 404, "only in development");
}

/// A socket whose connections seem to come from this address.
struct Seeming(TcpListener, IpAddr);

impl Listener for Seeming {
    type Stream = TcpStream;

    async fn accept(&self) -> std::io::Result<(TcpStream, SocketAddr)> {
        let (stream, from) = TcpListener::accept(&self.0).await?;
        Ok((stream, (self.1, from.port()).into()))
    }

    fn local_addr(&self) -> std::io::Result<SocketAddr> {
        TcpListener::local_addr(&self.0)
    }
}

#[tokio::test]
async fn tokens_are_for_callers_on_this_machine_unless_they_are_for_anyone() {
    for (from, expected) in [
        ("127.0.0.1", 200),
        ("127.9.9.9", 200),
        ("::1", 200),
        ("::ffff:127.0.0.1", 200),
        ("10.0.0.7", 403),
        ("2001:db8::1", 403),
    ] {
        for (anyone, expected) in [(false, expected), (true, 200)] {
            let listener = Seeming(TcpListener::bind("127.0.0.1:0").await.unwrap(), from.parse().unwrap());
            let address = listener.local_addr().unwrap().to_string();
            let node = Node { mints_for_anyone: anyone, ..Node::new(1, &world()) };
            let served =
                tokio::spawn(serve(listener, router(Arc::new(node)), Default::default(), std::future::pending()));
            assert_eq!(get(&address, "/play/token?name=Ada").await.0, expected, "from {from}, for anyone: {anyone}");
            served.abort();
        }
    }
    let (address, _stop, _) = start(Node::new(1, &world())).await;
    let open = Node { mints_for_anyone: true, ..Node::new(1, &world()) };
    let (everywhere, _stop, _) = start(open).await;
    for field in
        ["X-Forwarded-For: 203.0.113.9", "Forwarded: for=203.0.113.9", "X-Real-IP: 203.0.113.9", "Via: 1.1 proxy"]
    {
        let field = format!("{field}\r\n");
        let (code, answer) = ask(&address, "GET", "/play/token?name=Ada", &field).await;
        assert!(code == 403 && answer.contains("development.tokens_for"), "{field}{answer}");
        assert_eq!(ask(&everywhere, "GET", "/play/token?name=Ada", &field).await.0, 200, "{field}");
        assert_eq!(ask(&address, "GET", "/play", &field).await.0, 200, "the page itself is no secret");
    }
}

#[tokio::test]
async fn neither_a_silent_proxy_nor_a_foreign_host_name_is_local() {
    let (address, _stop, _) = start(Node::new(1, &world())).await;
    let status = async |version: &str, fields: &str| {
        let request = format!("GET /play/token?name=Ada HTTP/{version}\r\n{fields}\r\n");
        exchange(&address, request.as_bytes()).await[9..12].to_owned()
    };
    assert_eq!(status("1.0", "Host: 127.0.0.1:7201\r\nConnection: close\r\n").await, "403", "nginx");
    assert_eq!(status("1.0", "Host: 127.0.0.1:7201\r\n").await, "200", "bots");
    assert_eq!(status("1.0", "").await, "403");
    for (host, expected) in [
        ("LocalHost:7201", "200"),
        ("[::1]:7201", "200"),
        ("127.0.0.1", "200"),
        ("game.example:7201", "403"),
        ("localhost.game.example", "403"),
        ("127.0.0.1.game.example", "403"),
        ("203.0.113.9", "403"),
        ("localhost\r\nX-Forwarded-Proto: https", "403"),
    ] {
        assert_eq!(status("1.1", &format!("Host: {host}\r\nConnection: close\r\n")).await, expected, "{host}");
    }
}

#[tokio::test]
async fn a_load_balancers_header_is_accepted_and_makes_the_caller_remote() {
    let (address, _stop, _) = start(Node::new(1, &world())).await;
    for header in ["\r\n\r\n\0\r\nQUIT\n\x20\0\0\0", "PROXY TCP4 127.0.0.1 127.0.0.1 40000 80\r\n", "PROXY UNKNOWN\r\n"]
    {
        for (path, expected) in [("/readyz", "200"), ("/healthz", "200"), ("/play/token?name=Ada", "403")] {
            let request = format!("{header}GET {path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n");
            let answer = exchange(&address, request.as_bytes()).await;
            assert!(answer.starts_with(&format!("HTTP/1.1 {expected}")), "{request:?}: {answer}");
        }
    }
}

#[tokio::test]
async fn the_longest_token_fits_in_the_url_of_the_browser_client() {
    let (address, _stop, _) = start(Node::new(1, &world())).await;
    assert_eq!(get(&address, &format!("/play?token={}", "t".repeat(16 * 1024))).await.0, 200);
}

#[tokio::test]
async fn status_is_readable_for_pages_of_members_alone() {
    let mut node = Node::new(1, &world());
    node.members = vec![MemberPages { node: 2, http: "http://10.0.0.2:7202".into() }];
    let (address, _stop, _) = start(node).await;
    let readable = async |origin: &str| {
        let (_, answer) = ask(&address, "GET", "/status.json", &format!("origin: {origin}\r\n")).await;
        answer.contains(&format!("access-control-allow-origin: {origin}"))
    };
    assert!(readable("http://10.0.0.2:7202").await);
    assert!(!readable("http://evil.example").await);
}

#[tokio::test]
async fn a_games_page_from_elsewhere_reads_what_it_needs_if_the_configuration_names_it() {
    let node = Node { origins: vec!["http://localhost:8060".into()], ..Node::new(1, &world()) };
    let (address, _stop, _) = start(node).await;
    for (path, is_for_games) in [
        ("/play/token?name=Ada", true),
        ("/play/token?name=", true),
        ("/play/map.json", true),
        ("/play/game.json", true),
        ("/play/regions.json", true),
        ("/status.json", false),
        ("/play", false),
    ] {
        for (origin, is_named) in [("http://localhost:8060", true), ("http://localhost:8061", false), ("null", false)] {
            let (_, answer) = ask(&address, "GET", path, &format!("origin: {origin}\r\n")).await;
            let is_readable = answer.contains(&format!("access-control-allow-origin: {origin}\r\n"));
            assert_eq!(is_readable, is_for_games && is_named, "{path} for {origin}: {answer}");
        }
    }
    let (_, answer) = ask(&address, "GET", "/play/level/0", "origin: https://game.example\r\n").await;
    assert!(answer.contains("access-control-allow-origin: *\r\n"), "{answer}");
}

#[tokio::test]
async fn behind_a_proxy_only_the_origins_of_members_are_allowed() {
    let urls = ["https://N1.example:443/", "https://n2.example:8443", "https://shared.example/n3"];
    let members = Vec::from_iter((1..).zip(urls).map(|(node, url)| MemberPages { node, http: url.into() }));
    let (address, _stop, _) = start(Node { members, ..Node::new(1, &world()) }).await;
    for (origin, is_member) in [
        ("https://n1.example", true),
        ("https://n2.example:8443", true),
        ("http://n1.example", false),
        ("https://n2.example", false),
        ("https://n1.example.other.example", false),
        ("https://shared.example", false),
        ("https://other.example", false),
        ("null", false),
    ] {
        let headers = format!("origin: {origin}\r\nx-forwarded-host: other.example\r\nx-forwarded-proto: https\r\n");
        for (path, status) in [("/play/map.json", 200), ("/play/game.json", 200), ("/play/token?name=Ada", 403)] {
            let (found, answer) = ask(&address, "GET", path, &headers).await;
            assert_eq!((found, answer.contains("access-control-allow-origin")), (status, is_member), "{answer}");
            assert!(answer.contains("vary: origin\r\n"), "{answer}");
        }
    }
}

#[tokio::test]
async fn the_play_page_of_another_node_reads_borders_owners_and_what_it_needs_to_enter() {
    let members = vec![MemberPages { node: 2, http: "http://127.0.0.1:7202".into() }];
    let (address, _stop, _) = start(Node { members, ..Node::new(3, &world()) }).await;
    for (origin, is_member) in
        [("http://127.0.0.1:7202", true), ("http://localhost:7202", true), ("http://localhost:7209", false)]
    {
        for path in ["/play/map.json", "/play/game.json", "/play/token?name=Ada"] {
            let (_, answer) = ask(&address, "GET", path, &format!("origin: {origin}\r\n")).await;
            assert_eq!(answer.contains(&format!("access-control-allow-origin: {origin}\r\n")), is_member, "{answer}");
        }
        let (_, answer) = ask(&address, "GET", "/play/regions.json", &format!("origin: {origin}\r\n")).await;
        assert_eq!(answer.contains(&format!("access-control-allow-origin: {origin}\r\n")), is_member, "{answer}");
        let page: serde_json::Value = serde_json::from_str(answer.split_once("\r\n\r\n").unwrap().1).unwrap();
        assert_eq!((page["node"].as_u64(), page["uptime_ms"].as_u64()), (Some(3), Some(0)));
        assert_eq!(page["members"], serde_json::json!([{ "node": 2, "http": "http://127.0.0.1:7202" }]));
        assert_eq!(
            page["regions"][1],
            serde_json::json!({ "region": 2, "min_x": 100.0, "min_z": 0.0, "max_x": 200.0, "max_z": 100.0, "owner": 1 })
        );
    }
}

#[tokio::test]
async fn rubbish_and_oversized_heads_are_refused_and_slow_ones_cut_off() {
    let (address, _stop, _) = start(Node::new(1, &world())).await;
    for rubbish in
        [&[0xff; 4096][..], b"\r\n\r\n\r\n", b"GET", b"GET / HTTP/9.9\r\n\r\n", b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"]
    {
        let answer = exchange(&address, rubbish).await;
        assert!(!answer.contains("200 OK"), "{answer}");
    }
    let long = format!("GET /{} HTTP/1.1\r\nhost: x\r\n\r\n", "a".repeat(100_000));
    assert!(!exchange(&address, long.as_bytes()).await.contains("200 OK"));
    let many = format!("GET / HTTP/1.1\r\nhost: x\r\n{}\r\n", "a: b\r\n".repeat(200));
    assert!(!exchange(&address, many.as_bytes()).await.contains("200 OK"));
    assert_eq!(get(&address, "/healthz").await.0, 200);
}

#[tokio::test]
async fn what_needs_a_person_does_not_keep_players_out() {
    let mut node = Node::new(1, &world());
    node.findings = vec![Finding::Rot { times: 1 }];
    let (address, _stop, _) = start(node).await;
    assert_eq!(get(&address, "/readyz").await.0, 200);
    assert!(get(&address, "/").await.1.contains("at risk: stored data is corrupt"));
}

#[tokio::test]
async fn idle_strangers_hold_their_places_for_five_seconds_only() {
    let (address, _stop, _) = start(Node::new(1, &world())).await;
    let mut idle = Vec::new();
    for _ in 0..CONNECTIONS_MAX {
        let mut stream = TcpStream::connect(&address).await.unwrap();
        stream.write_all(b"GET /healthz HTT").await.unwrap();
        idle.push(stream);
    }
    // More than may wait: the oldest of them go.
    for _ in 0..2 * WAITING_MAX {
        idle.push(TcpStream::connect(&address).await.unwrap());
    }
    tokio::time::sleep(Duration::from_millis(100)).await;
    let begun = tokio::time::Instant::now();
    for probe in ["/healthz", "/readyz"] {
        assert_eq!(get(&address, probe).await.0, 200);
    }
    assert!(begun.elapsed() < latency_bound(1000), "probes have room of their own");
    let (code, _) = get(&address, "/status.json").await;
    assert_eq!(code, 200, "served once the idle ones are gone");
    assert!(begun.elapsed() > Duration::from_secs(2), "all places were taken");
}

#[tokio::test]
async fn every_request_of_a_burst_gets_a_status() {
    let (address, _stop, _) = start(Node::new(1, &world())).await;
    // All connect before any sends, so most of them find neither a place nor room to wait.
    let mut streams = Vec::new();
    for _ in 0..200 {
        streams.push(TcpStream::connect(&address).await.unwrap());
    }
    assert_eq!(get(&address, "/healthz").await.0, 200, "the earlier connections are accepted by now");
    let post = async |mut stream: TcpStream| {
        let request = "POST /status.json HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: 2\r\n\r\n{}";
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.unwrap();
        answer
    };
    let answers = futures::future::join_all(streams.into_iter().map(&post)).await;
    let served = answers.iter().filter(|answer| answer.starts_with("HTTP/1.1 405")).count();
    let refused = answers.iter().filter(|it| it.starts_with("HTTP/1.1 503") && it.contains("retry-after: 1")).count();
    assert_eq!(served + refused, 200, "{answers:?}");
    assert!(served >= CONNECTIONS_MAX && refused > 0, "{served} served");
}

#[tokio::test]
async fn shutdown_ends_idle_connections_too() {
    let (address, stop, served) = start(Node::new(1, &world())).await;
    let _idle = TcpStream::connect(&address).await.unwrap();
    tokio::time::sleep(Duration::from_millis(50)).await;
    stop.send(()).unwrap();
    timeout(latency_bound(3000), served).await.expect("stops within its drain time").unwrap();
}

#[tokio::test]
async fn an_operation_waits_for_a_leader_only_if_it_has_a_key() {
    let node = Node::new(1, &world());
    let cluster = endpoint(vec![serve_node(node.clone()).await]).connect(&TokioTransport).unwrap();
    let ticket = marchland_admin::sign_in::sign_in(&cluster, 10).await.unwrap().ticket.unwrap();
    let (address, _stop, _) = start(node.clone()).await;
    for (key, status) in [("", 503), ("fair", 200)] {
        node.world.lock().unwrap().leaderless = 1;
        let body = format!(r#"{{"change": {{"kind": "split", "region": 1}}, "key": "{key}"}}"#);
        // `ask` ends the request with a line break.
        let fields = format!("content-type: application/json\r\ncontent-length: {}\r\n", body.len() + 2);
        let rest = format!("authorization: Bearer {ticket}\r\n{fields}\r\n{body}");
        assert_eq!(ask(&address, "POST", "/api/v1/operations", &rest).await.0, status);
    }
    assert_eq!(node.world.lock().unwrap().operations.len(), 1);
}

#[tokio::test]
async fn a_picture_of_a_layer_needs_a_ticket_a_known_layer_and_an_area() {
    let node = Node::new(1, &world());
    let cluster = endpoint(vec![serve_node(node.clone()).await]).connect(&TokioTransport).unwrap();
    let ticket = marchland_admin::sign_in::sign_in(&cluster, 10).await.unwrap().ticket.unwrap();
    let (address, _stop, _) = start(node).await;
    assert_eq!(get(&address, "/api/v1/layers/ground").await.0, 401);
    for (path, expected, holds) in [
        ("ground?min_x=-40&max_x=8", 200, r#""x":-40,"#),
        ("ground", 200, r#""palette":["08ab"],"squares":[],"values":[],"regions":[1,2]"#),
        ("water", 404, r#"the game has no layer \"water\""#),
        ("ground?min_z=8&max_z=8", 400, "min_z less than max_z"),
        ("ground?min_x=NaN", 400, "min_x must be less than max_x"),
    ] {
        let fields = format!("authorization: Bearer {ticket}\r\n");
        let (status, answer) = ask(&address, "GET", &format!("/api/v1/layers/{path}"), &fields).await;
        assert!(status == expected && answer.contains(holds), "{path}: {answer}");
    }
}
