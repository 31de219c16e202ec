//! Standard output for commands whose reader may exit early, as `head` does.
//!
//! `println!` panics on a closed pipe, and SIGPIPE would kill the process. Either could interrupt a command between two
//! files, or hide its verdict. Here the output is discarded, and the command finishes with its usual exit code.

use std::fmt::Arguments;
use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};

static IS_CLOSED: AtomicBool = AtomicBool::new(false);

/// Standard output. A closed pipe is not an error.
#[derive(Clone, Copy, Debug)]
pub struct Stdout;

impl Write for Stdout {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        unless_closed(io::stdout().write(bytes), bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        unless_closed(io::stdout().flush(), ())
    }
}

fn unless_closed<T>(written: io::Result<T>, discarded: T) -> io::Result<T> {
    match written {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => {
            IS_CLOSED.store(true, Ordering::Relaxed);
            Ok(discarded)
        }
        written => written,
    }
}

/// Whether a write has found the pipe closed. A command that runs until it is interrupted then stops.
#[must_use]
pub fn is_closed() -> bool {
    IS_CLOSED.load(Ordering::Relaxed)
}

/// Prints a line. Exits with code 1 if it cannot be written for another reason than a closed pipe, such as a full disk.
pub fn line(text: Arguments<'_>) {
    if let Err(error) = writeln!(Stdout, "{text}") {
        error_line(format_args!("marchland: cannot write the output: {error}"));
        std::process::exit(1);
    }
}

/// Prints a line to standard error.
pub fn error_line(text: Arguments<'_>) {
    // There is nowhere to report a failure.
    let _ = writeln!(io::stderr(), "{text}");
}

/// `println!` through [`line()`]. Import it from the `output` module.
#[doc(hidden)]
#[macro_export]
macro_rules! output_line {
    ($($text:tt)+) => { $crate::output::line(format_args!($($text)+)) };
}

/// `eprintln!` through [`error_line`].
#[doc(hidden)]
#[macro_export]
macro_rules! output_error_line {
    ($($text:tt)+) => { $crate::output::error_line(format_args!($($text)+)) };
}

pub use {output_error_line as eprintln, output_line as println};
