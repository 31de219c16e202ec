//! The same behaviour on every system. Child processes are this program, running the test `child`.

use std::io::{BufRead, BufReader, Read};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use super::*;

const ROLE: &str = "MARCHLAND_TEST_ROLE";

fn command(role: &str) -> Command {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", "tests::child", "--nocapture", "--ignored"]).env(ROLE, role);
    start_with_blocked_signals(&mut command);
    command
}

#[tokio::test]
#[ignore = "the other tests start it"]
async fn child() {
    let Ok(role) = std::env::var(ROLE) else { return };
    let mut command = command("listener");
    match &*role {
        "parent" => stop_with_parent(&mut command, SIGINT),
        #[cfg(unix)]
        "macos parent" => _ = command.env(family::PARENT_VARIABLE, std::process::id().to_string()),
        _ => {
            let mut interrupt = Signal::listen(SIGINT).unwrap();
            block_signals(false).unwrap();
            println!("listening");
            let received = tokio::time::timeout(Duration::from_secs(60), interrupt.recv()).await;
            return println!("{}", if received.is_ok() { "interrupted" } else { "abandoned" });
        }
    }
    command.status().unwrap();
}

fn listening(command: &mut Command) -> (Child, impl Read + use<>) {
    let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
    let mut output = BufReader::new(child.stdout.take().unwrap());
    assert!(output.by_ref().lines().any(|line| line.unwrap().ends_with("listening")));
    (child, output)
}

#[test]
fn a_signal_to_a_child_that_is_still_starting_arrives() {
    let child = command("listener").stdout(Stdio::piped()).spawn().unwrap();
    send_signal(child.id(), SIGINT).unwrap();
    let output = child.wait_with_output().unwrap();
    assert!(output.status.success() && String::from_utf8_lossy(&output.stdout).contains("interrupted"), "{output:?}");
}

#[test]
fn a_child_does_not_outlive_its_killed_parent() {
    for role in ["parent"].into_iter().chain(cfg!(unix).then_some("macos parent")) {
        let (mut parent, output) = listening(&mut command(role));
        send_signal(parent.id(), SIGKILL).unwrap();
        assert!(!parent.wait().unwrap().success());
        // The pipe closes when the grandchild has exited too.
        assert!(!io::read_to_string(output).unwrap().contains("abandoned"), "{role}");
    }
}

#[test]
fn a_process_is_listed_with_its_folder_and_arguments() {
    let folder = tempfile::tempdir().unwrap();
    let folder = canonicalize(&folder).unwrap();
    let (mut child, _output) = listening(command("listener").arg("мой мир").current_dir(&folder));
    let found = processes().into_iter().find(|process| process.folder == folder);
    child.kill().and_then(|()| child.wait()).unwrap();
    assert_eq!(found.unwrap().arguments[5], "мой мир");
}

#[test]
fn files_and_folders_are_locked_once_and_files_are_read_at_offsets() {
    let folder = tempfile::tempdir().unwrap();
    let _lock = lock_folder(folder.path()).unwrap();
    assert_eq!(lock_folder(&folder.path().join(".")).unwrap_err().kind(), io::ErrorKind::WouldBlock);
    assert_eq!(folder.path().read_dir().unwrap().count(), 0);

    let (path, mut read) = (folder.path().join("file"), [9; 3]);
    let file = lock_file(&path).unwrap();
    assert_eq!(lock_file(&path).unwrap_err().kind(), io::ErrorKind::WouldBlock);
    file.write_all_at(b"ab", 4).and_then(|()| file.read_exact_at(&mut read, 3)).unwrap();
    assert_eq!(&read, b"\0ab");
    assert_eq!(file.read_exact_at(&mut read, 4).unwrap_err().kind(), io::ErrorKind::UnexpectedEof);
}

#[test]
fn the_system_reports_space_limits_and_usage() {
    let folder = tempfile::tempdir().unwrap();
    assert!(available_space(&folder).unwrap() > 0);
    check_writable(folder.path()).unwrap();
    assert_eq!(check_writable(&folder.path().join("missing")).unwrap_err().kind(), io::ErrorKind::NotFound);
    let limit = raise_open_file_limit().unwrap();
    let usage = usage();
    assert!(usage.cpu_s.is_some() && usage.resident_bytes > Some(0), "{usage:?}");
    assert!(usage.descriptors.is_none_or(|(open, most)| open > 0 && most == limit), "{usage:?}");
}
