//! Checks a counter that every operation raises by one and returns. Several workloads have one.

use marchland_server::drill::history::{Kind, Op};

use super::describe;

/// `counted` are the operations that succeeded, with their values. `unknown` others may have taken a value too.
pub(super) fn check(name: &str, mut counted: Vec<(u64, &Op)>, unknown: usize) -> Vec<(Kind, String)> {
    counted.sort_by_key(|(value, op)| (*value, op.end_ns));
    let (mut anomalies, mut latest) = (Vec::new(), None::<(u64, &Op)>);
    for &(value, op) in &counted {
        match latest.filter(|(_, earlier)| op.end_ns < earlier.start_ns) {
            Some((lower, earlier)) if lower < value => {
                let what =
                    format!("{name} was {value} after {}, and {lower} after {}", describe(op), describe(earlier));
                anomalies.push((Kind::TakenBack, what));
            }
            _ if latest.is_none_or(|(_, earlier)| earlier.start_ns < op.start_ns) => latest = Some((value, op)),
            _ => {}
        }
    }
    for pair in counted.windows(2).filter(|pair| pair[0].0 == pair[1].0) {
        let (value, one, other) = (pair[0].0, describe(pair[0].1), describe(pair[1].1));
        anomalies.push((Kind::Lost, format!("{name} became {value} twice: by {one}, and by {other}")));
    }
    let (highest, most) = (counted.last().map_or(0, |(value, _)| *value), counted.len().saturating_add(unknown));
    if highest > most as u64 {
        anomalies.push((Kind::Duplicated, format!("{name} reached {highest} after at most {most} operations")));
    }
    anomalies
}

#[cfg(test)]
mod tests {
    use super::super::sample::op;
    use super::*;

    fn kinds(values: &[u64], unknown: usize) -> Vec<Kind> {
        let ops = Vec::from_iter((0..values.len() as u64).map(|at| op("a", "count", 10 * at, 0.into(), 0.into())));
        check("it", values.iter().copied().zip(&ops).collect(), unknown).into_iter().map(|(kind, _)| kind).collect()
    }

    #[test]
    fn every_value_comes_once_and_in_order() {
        assert_eq!(kinds(&[1, 2, 4], 1), []);
        assert_eq!(kinds(&[1, 2, 4], 0), [Kind::Duplicated]);
        assert_eq!(kinds(&[1, 2, 2], 0), [Kind::Lost]);
        assert_eq!(kinds(&[1, 3, 2], 0), [Kind::TakenBack]);
    }
}
