//! Finds the user behind a connection on loopback. The protocol has no password, and a replay has players' data.

const ROOT: u32 = 0;

/// The client's user id, if it is neither this process's nor root's. Only Linux has the tables that show it.
pub(super) fn other_user(own_port: u16, client_port: u16) -> Option<u32> {
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(|path| std::fs::read_to_string(path).unwrap_or_default());
    other_user_in(&tables.concat(), own_port, client_port)
}

fn other_user_in(table: &str, own_port: u16, client_port: u16) -> Option<u32> {
    let owners = |ports| table.lines().filter_map(socket).filter(move |it| it.0 == ports).map(|(_, user)| user);
    let own = owners([own_port, client_port]).next();
    owners([client_port, own_port]).find(|user| *user != ROOT && Some(*user) != own)
}

/// The local and the remote port, and the owner.
fn socket(line: &str) -> Option<([u16; 2], u32)> {
    let columns = Vec::from_iter(line.split_whitespace());
    let port = |column: usize| u16::from_str_radix(columns.get(column)?.split_once(':')?.1, 16).ok();
    Some(([port(1)?, port(2)?], columns.get(7)?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_user_and_root_may_connect() {
        let row = |from, to, user| format!("1: 0100007F:{from} 0100007F:{to} 01 0:0 00:0 0 {user} 0 77 1\n");
        let table = |user| row("1267", "0000", 1000) + &row("1267", "A000", 1000) + &row("A000", "1267", user);
        assert_eq!([1000, 0, 1001].map(|user| other_user_in(&table(user), 4711, 0xA000)), [None, None, Some(1001)]);
    }
}
