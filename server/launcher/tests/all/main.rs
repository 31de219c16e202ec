//! Publishes games, and installs them with the launcher's binary.

mod studio;

use std::fs;

use studio::{Server, Studio, fails, read, write};

#[test]
fn one_start_installs_over_a_link_that_keeps_breaking() {
    let studio = Studio::new();
    studio.serve(Server::BreaksEvery(2));
    studio.release("more pieces than attempts");
}

#[test]
fn a_throttled_or_timed_out_request_is_repeated_but_a_refused_one_is_not() {
    let studio = Studio::new();
    for status in [408, 429] {
        studio.serve(Server::RefusesOnce(status));
        studio.release("one");
    }
    studio.serve(Server::RefusesOnce(403));
    fails(studio.launch(""), "403");
}

#[test]
fn an_unsigned_game_does_not_come_by_plain_http_from_another_machine() {
    let mut studio = Studio::new();
    // No resolver can send a query for a name with an empty label.
    for host in ["no..invalid", "127.0.0.1..invalid", "localhost@no..invalid"] {
        studio.url = format!("http://{host}/manifest.json");
        fails(studio.launch(""), "use https, or sign it");
    }
}

#[test]
fn the_next_start_finishes_a_download() {
    for (server, on_disk, on_site) in [
        // This succeeds only if the first bytes are not fetched again.
        (Server::Plain, "0123", "????456789"),
        (Server::Plain, "????", "0123456789"),
        (Server::IgnoresRanges, "0123", "0123456789"),
    ] {
        let studio = Studio::new();
        studio.publish("0123456789", None).unwrap();
        studio.serve(Server::FailsAt(4));
        fails(studio.launch(""), "cannot fetch");
        let part = fs::read_dir(studio.at("game/downloads")).unwrap().next().unwrap().unwrap();
        assert_eq!(read(part.path()), "0123");
        write(part.path(), on_disk);
        write(studio.at("site/files").join(part.path().file_stem().unwrap()), on_site);
        studio.serve(server);
        studio.launch("").unwrap();
        assert_eq!(read(studio.installed("data/pack")), "0123456789");
    }
}

#[test]
fn a_wrong_file_changes_nothing() {
    let studio = Studio::new();
    studio.release("one");
    studio.publish("two", None).unwrap();
    fs::read_dir(studio.at("site/files")).unwrap().for_each(|file| write(file.unwrap().path(), "wrong"));
    fails(studio.launch(""), "data/pack does not match the manifest");
    assert_eq!(read(studio.installed("data/pack")), "one");
    studio.release("three");
    assert_eq!(fs::read_dir(studio.at("game/versions")).unwrap().count(), 1);
}

#[test]
fn a_stale_manifest_is_ignored_but_a_rollback_or_another_address_is_not() {
    let mut studio = Studio::new();
    let first = studio.release("one");
    let stale = read(studio.at("site/manifest.json"));
    studio.release("two");
    let rollback = studio.release("one");
    assert_ne!(first, rollback);
    for (name, expected) in [("manifest.json", rollback), ("stable.json", first)] {
        write(studio.at("site").join(name), &stale);
        studio.url = studio.url.replace("manifest.json", name);
        studio.launch("").unwrap();
        assert_eq!(studio.installed(""), expected);
    }
}

#[test]
fn a_damaged_installation_is_repaired() {
    let studio = Studio::new();
    let folder = studio.release("one");
    fs::remove_dir_all(folder.join("data")).unwrap();
    for path in [folder.join("data"), folder.join("start"), studio.at("game/current")] {
        write(path, "damaged");
    }
    assert_eq!(studio.release("one"), folder);
    assert_eq!([folder.join("start"), studio.at("game/kept/1/data")].map(read), ["program", "damaged"]);
}

#[test]
fn the_players_files_move_to_the_new_version_or_are_kept() {
    let studio = Studio::new();
    let old = studio.release("one");
    write(old.join("data/save"), "mine");
    write(old.join("notes"), "mine");
    write(studio.at("export/notes"), "theirs");
    let (new, kept) = (studio.release("two"), studio.at("game/kept/1").join(old.file_name().unwrap()));
    assert_eq!([new.join("data/save"), kept.join("notes"), new.join("notes")].map(read), ["mine", "mine", "theirs"]);
    assert!(!old.exists() && !kept.join("data").exists());
}

#[test]
fn a_folder_that_the_player_already_uses_loses_nothing() {
    let studio = Studio::new();
    let (game, own) = (studio.at("game"), ["downloads/tax.pdf", "downloads/a/b", "versions/a", "site", "lock"]);
    let abandoned = "downloads/abandoned.marchland";
    own.iter().chain(&["current", abandoned]).for_each(|path| write(game.join(path), "mine"));
    studio.release("one");
    studio.release("two");
    own.iter().chain(&["kept/1/current"]).for_each(|path| assert_eq!(read(game.join(path)), "mine"));
    assert!(!game.join(abandoned).exists() && !game.join("kept/2").exists());
}

#[test]
fn no_private_key_is_published() {
    let (studio, key) = (Studio::new(), "A".repeat(58));
    let header = "-----BEGIN PRIVATE KEY-----";
    for text in [format!("{header}\r\n{key}"), format!("[\"{header}\\n{key}"), format!("# mine\nAGE-SECRET-KEY-1{key}")]
    {
        write(studio.at("export/live/secret"), &text);
        fails(studio.publish("one", None), "live/secret has a private key");
        assert!(!studio.at("site").exists());
    }
    write(studio.at("export/live/secret"), &format!("if text.begins_with(\"{header}\"):"));
    studio.publish("one", None).unwrap();
}

#[test]
fn the_program_can_be_named_as_on_windows() {
    let mut studio = Studio::new();
    studio.start = r".\Data\Pack";
    studio.release("one");
    assert!(read(studio.at("site/manifest.json")).contains(r#""start": "data/pack""#));
}

#[test]
fn manifests_and_installations_of_earlier_releases_work() {
    let studio = Studio::new();
    studio.publish("one", None).unwrap();
    write(studio.at("site/manifest.json"), &read(studio.at("site/manifest.json")).replace("serial", "unknown"));
    write(studio.at("game/current"), "0123456789abcdef");
    write(studio.installed("start"), "program");
    write(studio.installed("save"), "mine");
    assert!(studio.launch("").unwrap().contains("downloaded 1 of 2"));
    let kept = studio.at("game/kept/1/0123456789abcdef");
    assert!(kept.join("save").exists() && !kept.join("start").exists());
}

#[test]
#[ignore = "needs OpenSSL"]
fn with_openssl_a_launcher_with_a_key_accepts_only_its_signature() {
    let studio = Studio::new();
    for command in ["genrsa -out ours 2048", "genrsa -out theirs 2048", "rsa -in ours -pubout -out public"] {
        studio.run("openssl", command).expect("openssl is installed");
    }
    for (key, reason) in [(None, "not signed"), (Some("theirs"), "another key")] {
        studio.publish("one", key).unwrap();
        fails(studio.launch("--public-key public"), reason);
    }
    assert!(!studio.at("game").exists());
    studio.publish("one", Some("ours")).unwrap();
    studio.launch("--public-key public").unwrap();
    studio.launch("").unwrap();
    for command in ["genrsa -out short 1024", "rsa -in short -pubout -out weak"] {
        studio.run("openssl", command).unwrap();
    }
    for key in ["ours", "weak"] {
        fails(studio.launch(&format!("--public-key {key}")), "not a public RSA key");
    }
    write(studio.at("noted"), &format!("----- Our key -----\n{}", read(studio.at("public"))).replace('\n', "\r\n"));
    studio.launch("--public-key noted").unwrap();
    write(studio.at("site/manifest.json"), &read(studio.at("site/manifest.json")).replace("data/", "other/"));
    fails(studio.launch("--public-key public"), "was changed");
    fails(studio.publish("one", None), "add --private-key");
    fs::copy(studio.at("ours"), studio.at("export/key")).unwrap();
    fails(studio.publish("one", Some("ours")), "key has a private key");
    fails(studio.publish("one", Some("export/key")), "outside the game's folder");
}

#[cfg(unix)]
mod unix {
    use std::os::unix::fs::{PermissionsExt, symlink};
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    fn a_running_version_stays_until_it_exits() {
        let studio = Studio::new();
        let old = studio.release("one");
        let mut game = Command::new("cat").current_dir(&old).stdin(Stdio::piped()).spawn().unwrap();
        studio.release("two");
        assert_eq!(read(old.join("data/pack")), "one");
        game.wait().unwrap();
        studio.launch("").unwrap();
        assert!(!old.exists());
    }

    #[test]
    fn modes_are_repaired_and_a_players_links_are_not_followed() {
        let studio = Studio::new();
        write(studio.at("outside/pack"), "mine");
        let folder = studio.release("one");
        for next in ["one", "two"] {
            fs::set_permissions(folder.join("start"), PermissionsExt::from_mode(0o644)).unwrap();
            fs::remove_dir_all(folder.join("data")).unwrap();
            symlink(studio.at("outside"), folder.join("data")).unwrap();
            assert_eq!(studio.release(next).join("start").metadata().unwrap().permissions().mode() & 0o777, 0o755);
            assert_eq!(read(studio.at("outside/pack")), "mine");
        }
    }

    #[test]
    fn programs_exported_without_modes_are_executable_and_a_players_chmod_stays() {
        let studio = Studio::new();
        let programs: [(_, &[u8]); 4] =
            [("sh", b"#!/bin/sh"), ("elf", b"\x7fELF."), ("mac", b"\xcf\xfa\xed\xfe."), ("fat", b"\xca\xfe\xba\xbe.")];
        programs.iter().for_each(|(name, content)| fs::write(studio.at("export").join(name), content).unwrap());
        let folder = studio.release("#");
        let mode = |name: &str| folder.join(name).metadata().unwrap().permissions().mode() & 0o777;
        for (name, content) in programs {
            assert_eq!((mode(name), &*fs::read(folder.join(name)).unwrap()), (0o755, content), "{name}");
        }
        assert_eq!(mode("data/pack"), 0o644);
        fs::set_permissions(folder.join("data/pack"), PermissionsExt::from_mode(0o755)).unwrap();
        studio.launch("").unwrap();
        assert_eq!(mode("data/pack"), 0o755);
    }

    #[test]
    fn a_linked_folder_is_downloaded_once_and_must_be_inside_the_game() {
        let studio = Studio::new();
        for (target, reason) in [(".", "contains it"), ("..", "outside the game")] {
            symlink(target, studio.at("export/link")).unwrap();
            fails(studio.publish("one", None), reason);
            fs::remove_file(studio.at("export/link")).unwrap();
        }
        symlink("data", studio.at("export/link")).unwrap();
        studio.publish("one", None).unwrap();
        assert!(studio.launch("").unwrap().contains("downloaded 2 of 3"));
        assert_eq!(read(studio.installed("link/pack")), "one");
    }

    #[test]
    fn names_that_windows_refuses_are_not_published() {
        for name in ["aux.png", "COM1/a", "what?.txt", "a.", "a "] {
            let studio = Studio::new();
            write(studio.at("export/common.aux"), "");
            studio.publish("one", None).unwrap();
            write(studio.at("export").join(name), "");
            fails(studio.publish("one", None), "Windows");
        }
    }
}
