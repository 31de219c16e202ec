//! The report of a run: one HTML page without scripts. Its charts have a fixed number of points, so it stays small.

use std::fmt::Display;

use super::history::{Fault, History, Op, Outcome};
use super::verdict::{Counts, Verdict};

const COLUMNS: usize = 450;
const WIDTH: f64 = 900.0;
const HEIGHT: f64 = 100.0;
/// The latency axis spans this many powers of ten, from 10 ms.
const DECADES: f64 = 4.0;
const STYLE: &str = "body{font:15px/1.45 system-ui,sans-serif;max-width:1020px;margin:2em auto;padding:0 1em}\
    table{border-collapse:collapse}td,th{padding:2px 14px 2px 0;text-align:left;vertical-align:top}\
    th{border-bottom:1px solid #999}svg{width:100%}text{font-size:11px;fill:#555}h3{margin:.6em 0 0}\
    .passed{color:#17752f}.failed{color:#b3261e}.band{fill:#e8a33d;opacity:.28}.grid{stroke:#ddd}path{fill:none}\
    .median{stroke:#1a5fb4;color:#1a5fb4}.longest{stroke:#b3261e;color:#b3261e}.rate{stroke:#9ac7a6;color:#3d8b53}";

fn escaped(text: impl Display) -> String {
    text.to_string().replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

fn table<const N: usize>(head: [&str; N], rows: impl Iterator<Item = [String; N]>) -> String {
    let row = |cells: [String; N]| format!("<tr>{}\n", cells.map(|cell| format!("<td>{}", escaped(cell))).concat());
    format!(
        "<table><tr>{}\n{}</table>",
        head.map(|name| format!("<th>{name}")).concat(),
        String::from_iter(rows.map(row))
    )
}

fn seconds(ns: u64) -> String {
    format!("{:.1} s", ns as f64 / 1e9)
}

pub(super) fn html(history: &History, verdict: &Verdict) -> String {
    let (class, title) = if verdict.valid { ("passed", "Passed") } else { ("failed", "Failed") };
    let end_ns = history.ops.iter().map(|op| op.end_ns).chain(history.faults.iter().map(|it| it.end_ns)).max();
    let (end_ns, Counts { ok, fail, info }) = (end_ns.unwrap_or(0).max(1), verdict.operations);
    let mut page = format!(
        "<!doctype html><html lang=en><meta charset=utf-8><meta name=viewport content=\"width=device-width\">\
         <title>{title}: Marchland under faults</title><style>{STYLE}</style>\n\
         <h1 class={class}>{title}</h1><p><code>{}</code><p>In {}, {ok} operations succeeded, {fail} were refused and \
         {info} had an unknown outcome. {} of {} faults had an effect. \
         The slowest recovery took {} ms. Anomalies: {}.\n",
        escaped(&verdict.command),
        seconds(end_ns),
        verdict.faults.effective,
        verdict.faults.injected,
        verdict.faults.recovery_ms_max,
        verdict.anomaly_count,
    );
    if !verdict.valid {
        let rows = verdict.anomalies.iter().map(|it| [it.kind.to_string(), it.source.clone(), it.what.clone()]);
        page += &format!("<h2>Anomalies</h2>{}", table(["Kind", "Found by", "Evidence"], rows));
    }
    page += "<h2>Latency</h2><p>The <span class=median>median</span> and <span class=longest>longest</span> latency, \
             and the <span class=rate>rate</span> of answers. Orange bands are faults; point at one for its name.\n";
    for workload in verdict.workloads.keys() {
        let ops = history.ops.iter().filter(|op| op.workload == *workload && op.outcome != Outcome::Info);
        page += &format!("<h3>{}</h3>{}\n", escaped(workload), chart(ops, &history.faults, end_ns));
    }
    let operations = verdict.operation_counts().into_iter();
    let rows =
        operations.map(|(name, it)| [name.to_owned(), it.ok.to_string(), it.fail.to_string(), it.info.to_string()]);
    page += &format!("<h2>Operations</h2>{}", table(["Operation", "Succeeded", "Refused", "Unknown"], rows));
    let rows = history.faults.iter().zip(&verdict.recovery_ms).map(|(fault, recovery_ms)| {
        let (effect, recovery) = (fault.effect.as_deref(), recovery_ms.map_or("never".into(), |ms| format!("{ms} ms")));
        let lasted = seconds(fault.end_ns.saturating_sub(fault.start_ns));
        [seconds(fault.start_ns), lasted, fault.what.clone(), effect.unwrap_or("none").into(), recovery]
    });
    page += &format!("<h2>Faults</h2>{}", table(["At", "For", "Fault", "Effect", "All served after"], rows));
    if !verdict.skipped.is_empty() {
        let rows = verdict.skipped.iter().map(|(name, reason)| [name.clone(), reason.clone()]);
        page += &format!("<h2>Skipped</h2>{}", table(["Nemesis", "Reason"], rows));
    }
    page
}

fn chart<'a>(ops: impl Iterator<Item = &'a Op>, faults: &[Fault], end_ns: u64) -> String {
    // A column of less than half a second would often be empty.
    let mut columns = vec![Vec::new(); COLUMNS.min(1 + (end_ns / 500_000_000) as usize)];
    let (count, x_of) = (columns.len(), |ns: u64| ns as f64 / end_ns as f64 * WIDTH);
    for op in ops {
        columns[((x_of(op.end_ns) / WIDTH * count as f64) as usize).min(count - 1)]
            .push(op.end_ns.saturating_sub(op.start_ns));
    }
    columns.iter_mut().for_each(|latencies| latencies.sort_unstable());
    let most = columns.iter().map(Vec::len).max().unwrap_or(0).max(1) as f64;
    let height_of = |ns: &u64| ((*ns as f64 / 1e7).log10() / DECADES).clamp(0.0, 1.0);
    // The pen lifts where nothing was answered.
    let line = |class: &str, height: &dyn Fn(&[u64]) -> Option<f64>| {
        let (mut path, mut pen) = (String::new(), 'M');
        for (at, latencies) in columns.iter().enumerate() {
            let (x, height) = ((at as f64 + 0.5) * WIDTH / count as f64, height(latencies));
            path.extend(height.map(|height| format!("{pen}{x:.0} {:.0}h1", HEIGHT * (1.0 - height))));
            pen = if height.is_some() { 'L' } else { 'M' };
        }
        format!("<path class={class} d=\"{path}\"/>")
    };
    let mut svg = format!("<svg viewBox=\"-52 -8 {} {}\">", WIDTH + 110.0, HEIGHT + 26.0);
    for (at, label) in (0..).zip(["10 ms", "100 ms", "1 s", "10 s", "100 s"]) {
        let y = HEIGHT * (1.0 - f64::from(at) / DECADES);
        svg +=
            &format!("<path class=grid d=\"M0 {y}H{WIDTH}\"/><text x=-6 y={} text-anchor=end>{label}</text>", y + 4.0);
    }
    for at in (0..=6).map(|sixth| end_ns / 6 * sixth) {
        svg += &format!("<text x={:.0} y={} text-anchor=middle>{}</text>", x_of(at), HEIGHT + 15.0, seconds(at));
    }
    svg += &format!("<text x={} y=4>{:.0}/s</text>", WIDTH + 6.0, most * count as f64 * 1e9 / end_ns as f64);
    for fault in faults {
        let (x, width) = (x_of(fault.start_ns), x_of(fault.end_ns.saturating_sub(fault.start_ns)));
        let title = escaped(&fault.what);
        svg += &format!("<rect class=band x={x:.1} width={width:.1} height={HEIGHT}><title>{title}</title></rect>");
    }
    svg += &line("rate", &|latencies| Some(latencies.len() as f64 / most));
    svg += &line("longest", &|latencies| latencies.last().map(height_of));
    svg + &line("median", &|latencies| latencies.get(latencies.len() / 2).map(height_of)) + "</svg>"
}
