//! The `schema` command.

use anyhow::Context;
use marchland_types::output::println;

use crate::config::WorldConfig;
use crate::replay::AnyServe;

/// Prints the game's schema, which is the same for every world.
pub(crate) fn run(serve: &dyn AnyServe) -> anyhow::Result<()> {
    let world = WorldConfig::new(1, "schema");
    let schema = serve.serve(&world)?.game.schema().context(
        "this game has no schema, because it implements the `Game` trait by hand; \
         write its rules with `App` from the crate `marchland`, or wrap it in one",
    )?;
    println!("{schema}");
    Ok(())
}
