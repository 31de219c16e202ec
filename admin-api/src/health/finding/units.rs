//! Formats the numbers in findings for people.

/// Nodes for people.
pub(in crate::health) fn numbered(nodes: &[u32]) -> String {
    let numbers: Vec<_> = nodes.iter().map(ToString::to_string).collect();
    format!("{} {}", if nodes.len() == 1 { "node" } else { "nodes" }, numbers.join(", "))
}

/// A length of time for people.
pub(crate) fn time(ms: u64) -> String {
    const MINUTE: u64 = 60;
    const HOUR: u64 = 60 * MINUTE;
    const DAY: u64 = 24 * HOUR;
    match ms / 1000 {
        0 => format!("{ms} ms"),
        s if s < 2 * MINUTE => format!("{s} s"),
        s if s < 2 * HOUR => format!("{} minutes", s / MINUTE),
        s if s < 2 * DAY => format!("{} hours", s / HOUR),
        s => format!("{} days", s / DAY),
    }
}

/// A number of bytes for people.
pub(super) fn size(bytes: u64) -> String {
    match bytes >> 20 {
        mib if mib < 10 * 1024 => format!("{mib} MiB"),
        mib => format!("{} GiB", mib >> 10),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_and_sizes_are_told_in_the_unit_that_fits() {
        let day = 24 * 3600 * 1000;
        assert_eq!(
            [900, 1_999, 200_000, 3 * 3_600_000, 13 * day].map(time),
            ["900 ms", "1 s", "3 minutes", "3 hours", "13 days"]
        );
        assert_eq!([0, 300 << 20, 40 << 30].map(size), ["0 MiB", "300 MiB", "40 GiB"]);
    }
}
