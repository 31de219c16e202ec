//! Tests of the server as a program, and its documents.
//! One program for all of them: each further one links the whole crate again.

mod catch_up;
mod changed_folder;
mod configuration_page;
mod init;
mod links;
mod lone_binary;
mod maps;
mod options;
mod released_client;
mod replay;
mod resources;
mod restored_rules;
mod start;
mod template_lints;
mod vaults;
mod waits;
mod wording;
