//! The global enum `Error`. It is declared in a class of the same name, for which the checker substitutes it.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use super::{EngineClass, enum_values};

pub(super) const CLASS: EngineClass = EngineClass {
    name: "Error",
    base: "RefCounted",
    is_singleton: true,
    declarations: "enum Error { OK, FAILED, ERR_UNAVAILABLE, ERR_UNCONFIGURED, ERR_UNAUTHORIZED, \
        ERR_PARAMETER_RANGE_ERROR, ERR_OUT_OF_MEMORY, ERR_FILE_NOT_FOUND, ERR_FILE_BAD_DRIVE, \
        ERR_FILE_BAD_PATH, ERR_FILE_NO_PERMISSION, ERR_FILE_ALREADY_IN_USE, ERR_FILE_CANT_OPEN, \
        ERR_FILE_CANT_WRITE, ERR_FILE_CANT_READ, ERR_FILE_UNRECOGNIZED, ERR_FILE_CORRUPT, \
        ERR_FILE_MISSING_DEPENDENCIES, ERR_FILE_EOF, ERR_CANT_OPEN, ERR_CANT_CREATE, ERR_QUERY_FAILED, \
        ERR_ALREADY_IN_USE, ERR_LOCKED, ERR_TIMEOUT, ERR_CANT_CONNECT, ERR_CANT_RESOLVE, \
        ERR_CONNECTION_ERROR, ERR_CANT_ACQUIRE_RESOURCE, ERR_CANT_FORK, ERR_INVALID_DATA, \
        ERR_INVALID_PARAMETER, ERR_ALREADY_EXISTS, ERR_DOES_NOT_EXIST, ERR_DATABASE_CANT_READ, \
        ERR_DATABASE_CANT_WRITE, ERR_COMPILATION_FAILED, ERR_METHOD_NOT_FOUND, ERR_LINK_FAILED, \
        ERR_SCRIPT_FAILED, ERR_CYCLIC_LINK, ERR_INVALID_DECLARATION, ERR_DUPLICATE_SYMBOL, \
        ERR_PARSE_ERROR, ERR_BUSY, ERR_SKIP, ERR_HELP, ERR_BUG, ERR_PRINTER_ON_FIRE }",
    methods: &[],
};

/// The value of a global constant such as `ERR_BUSY`.
pub(crate) fn error_constant(name: &str) -> Option<i64> {
    static BY_NAME: LazyLock<BTreeMap<&str, i64>> =
        LazyLock::new(|| enum_values(CLASS.declarations).map(|(_, name)| name).zip(0..).collect());
    BY_NAME.get(name).copied()
}
