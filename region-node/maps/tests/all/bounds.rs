//! Whatever a file declares, it is refused quickly and with bounded memory, and nothing panics.

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::io::Write as _;

use base64::Engine as _;
use flate2::Compression;
use flate2::write::ZlibEncoder;
use marchland_maps::Reader;
use proptest::prelude::*;

use crate::writer::{Format, Saved, Way, draw, load_by, load_text, text_by};

/// What the files and the ground of the largest map take, with what decoding one layer of it adds.
const MOST_BYTES: usize = 512 << 20;

/// Processor time for any of them, in a debug build.
const MOST_SECONDS: i64 = 10;

/// Counts what each thread holds, and the most that it held.
struct Counting;

thread_local! {
    static HELD: Cell<(isize, isize)> = const { Cell::new((0, 0)) };
}

fn count(bytes: isize) {
    let (held, most) = HELD.get();
    HELD.set((held + bytes, most.max(held + bytes)));
}

// SAFETY: all of it is the system's; counting allocates nothing.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        count(layout.size() as isize);
        // SAFETY: as promised to this function.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        count(-(layout.size() as isize));
        // SAFETY: as promised to this function.
        unsafe { System.dealloc(pointer, layout) }
    }
}

#[global_allocator]
static COUNTING: Counting = Counting;

/// Does some work, and checks what it took of memory and of the processor.
fn bounded<T>(what: &str, work: impl FnOnce() -> T) -> T {
    let (before, started) = (HELD.get().0, processor_seconds());
    HELD.set((before, before));
    let done = work();
    let (bytes, seconds) = ((HELD.get().1 - before) as usize, processor_seconds() - started);
    assert!(bytes < MOST_BYTES, "{what}: {} MiB", bytes >> 20);
    assert!(seconds < MOST_SECONDS, "{what}: {seconds} s");
    done
}

/// Of this thread, so that what else runs on the machine does not matter.
fn processor_seconds() -> i64 {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: it writes to the place that it is given.
    assert_eq!(unsafe { libc::clock_gettime(libc::CLOCK_THREAD_CPUTIME_ID, &mut time) }, 0);
    time.tv_sec
}

/// A layer with its tiles compressed, as many as `bytes` say.
fn bomb(attributes: &str, bytes: u64) -> String {
    let mut encoder = ZlibEncoder::new(Vec::new(), Compression::fast());
    for _ in 0..bytes >> 20 {
        encoder.write_all(&[1; 1 << 20]).unwrap();
    }
    let packed = base64::engine::general_purpose::STANDARD.encode(encoder.finish().unwrap());
    format!(
        "<layer name=\"bomb\" {attributes}><data encoding=\"base64\" compression=\"zlib\">{packed}</data></layer></map>"
    )
}

#[test]
#[ignore = "runs in .ci/run"]
fn huge_maps_are_refused_for_what_they_declare_or_hold() {
    let text = draw(&[&["."]]).text();
    let with = |more: &str| text.replace("</map>", more);
    let small = "width=\"16\" height=\"16\"";
    let largest = "width=\"4096\" height=\"4096\"";
    let one = bomb(largest, 64 << 20);
    let (layer, end) = one.split_at(one.len() - 6);
    let infinite = text.replace("infinite=\"0\"", "infinite=\"1\"");
    let chunks = |chunks: &str| infinite.replace("csv\">1<", &format!("csv\">{chunks}<"));
    let deep = "<group>".repeat(60_000);
    let cases = [
        (with(&bomb(small, 1 << 30)), "expected 256 tiles, found more"),
        (with(&format!("{}{end}", layer.repeat(5))), "the layers have more than 68 million tiles in total"),
        (text.replacen("width=\"1\"", "width=\"4294967295\"", 1), "4294967295 columns and 1 rows"),
        (
            text.replace("width=\"1\" height=\"1\"", "width=\"4294967295\" height=\"4294967295\""),
            "4294967295 columns and 4294967295 rows",
        ),
        (text.replace("width=\"1\" height=\"1\"", largest), "expected 16777216 tiles, found 1"),
        (
            chunks(
                "<chunk x=\"-2147483648\" y=\"0\" width=\"1\" height=\"1\">1</chunk>\
                 <chunk x=\"9\" y=\"0\" width=\"1\" height=\"1\">1</chunk>",
            ),
            "look for a tile far away",
        ),
        (
            chunks("<chunk x=\"2147483647\" y=\"2147483647\" width=\"4294967295\" height=\"4294967295\">1</chunk>"),
            "columns and 4294967295 rows",
        ),
        (text.replace("tilecount=\"4\"", "tilecount=\"4294967295\""), ""),
        (with(&format!("{deep}{}</map>", "</group>".repeat(60_000))), "nested more than 50 groups deep"),
        (with(&deep), "damaged or truncated"),
        (with(&deep.repeat(2)), "nested more than 65535 levels deep"),
        (with(&format!("{}</map>", "<object/>".repeat(2_000_001))), "more than 2000000 XML elements"),
        (with(&format!("{}</map>", "<tileset firstgid=\"1\" source=\"map.tmx\"/>".repeat(100_000))), "64 MiB in total"),
        (with(&format!("{}</map>", " ".repeat(64 << 20))), "64 MiB in total"),
        (
            with(&"<objectgroup name=\"ore\"><object x=\"y\"/></objectgroup>".repeat(10_000)) + "</map>",
            "and more errors",
        ),
    ];
    for (text, word) in cases {
        let read = bounded(word, || load_text(&text));
        let told = read.err().map_or_else(String::new, |error| error.to_string());
        assert!(
            told.contains(word) && (told.is_empty() == word.is_empty()),
            "{word}: {}",
            &told[..told.len().min(2000)]
        );
    }
}

#[test]
fn many_layers_shapes_and_inherited_properties_take_linear_time_or_are_refused() {
    let text = draw(&[&["."]]).text();
    let with = |more: &str| text.replace("</map>", &format!("{more}</map>"));
    let large = |more: &str| with(more).replacen("width=\"1\" height=\"1\"", "width=\"1024\" height=\"1024\"", 1);
    let walls = |object: &str, count| format!("<objectgroup name=\"walls\">{}</objectgroup>", object.repeat(count));
    let layer = "<layer name=\"a\" width=\"1\" height=\"1\"><data encoding=\"csv\">1</data></layer>";
    let wordy = format!(
        "<tileset firstgid=\"9\"><tile id=\"0\"><properties><property name=\"a\" value=\"{}\"/></properties></tile>\
         </tileset><objectgroup>{}</objectgroup>",
        "a".repeat(1 << 20),
        "<object gid=\"9\"/>".repeat(10_000)
    );
    let groups = "{\"type\":\"group\",\"layers\":[".repeat(10_000) + &"]}".repeat(10_000);
    for (text, word) in [
        (with(&layer.repeat(60_000)), ""),
        (large(&walls("<object x=\"64\" y=\"64\" width=\"32\" height=\"32\"/>", 30_000)), ""),
        (large(&walls("<object x=\"64\" width=\"1e8\" height=\"1e8\"/>", 30_000)), "more than 68 million tiles"),
        (with(&wordy), "inherit more than 64 MiB"),
        (format!("{{\"layers\":[{groups}]}}"), "nested more than 50 groups deep"),
    ] {
        let read = bounded(word, || text_by(Reader::LATEST, &text));
        let told = read.err().map_or_else(String::new, |error| error.to_string());
        assert!(told.contains(word) && told.is_empty() == word.is_empty(), "{word}: {told}");
    }
}

#[test]
#[ignore = "runs in .ci/run"]
fn the_largest_map_is_read() {
    let text = draw(&[&["."]]).text().replace("width=\"1\" height=\"1\"", "width=\"4096\" height=\"4096\"");
    let row = "1,".repeat(4096);
    let text = text.replace("csv\">1<", &format!("csv\">{}<", row.repeat(4096)));
    assert_eq!(bounded("largest", || load_text(&text)).unwrap().ground.size(), [4096, 4096]);
}

proptest! {
    #[test]
    fn damaged_files_never_panic(
        format in prop::sample::select(&Format::ALL[..]),
        saved in prop::sample::select(&Saved::ALL[..]),
        infinite in prop::option::of(Just((4, [-3, 5]))),
        changes in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 0..4),
        cut in prop::option::of(any::<prop::sample::Index>()),
    ) {
        let way = Way { format, saved, infinite, group: None, external: true };
        let mut files = draw(&[&["..~", "~.*", "==~"], &["***", "   ", " ~ "]]).files(way);
        for bytes in files.values_mut() {
            for (at, byte) in &changes {
                let at = at.index(bytes.len());
                bytes[at] = *byte;
            }
            if let Some(cut) = cut {
                bytes.truncate(cut.index(bytes.len()));
            }
        }
        if let Err(error) = load_by(Reader::Unrecorded, &files) {
            prop_assert!(!error.faults.is_empty());
        }
    }
}
