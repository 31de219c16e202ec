//! Converts one CSV cell to JSON. Commas and spaces occur both within numbers and between them, so a cell that has two
//! readings is refused or reported.

use serde_json::Value as Json;

use crate::schema::{JsonError, Scalar, Type};

/// Separates the elements of a list, whatever their type.
const LIST_SEPARATOR: char = '|';

/// Calls `doubt` with a list element that may have been meant as several.
pub(super) fn value(cell: &str, ty: &Type, delimiter: u8, doubt: &mut dyn FnMut(&str)) -> Result<Json, JsonError> {
    Ok(match ty {
        Type::Optional(ty) => value(cell, ty, delimiter, doubt)?,
        Type::Scalar(Scalar::String) => cell.into(),
        _ if cell.starts_with(['[', '{']) => {
            serde_json::from_str(cell).map_err(|error| JsonError::new(format!("invalid JSON: {error}")))?
        }
        Type::List(ty) if cell.contains(LIST_SEPARATOR) => {
            let elements = cell.split(LIST_SEPARATOR).map(str::trim);
            if matches!(**ty, Type::Scalar(scalar) if scalar != Scalar::String && !is_float(scalar)) {
                elements.clone().filter(|one| one.contains([',', ' '])).for_each(&mut *doubt);
            }
            elements.map(|one| value(one, ty, delimiter, doubt)).collect::<Result<_, _>>()?
        }
        Type::List(ty) => list_without_separator(cell, ty, delimiter, doubt)?,
        Type::Scalar(scalar) => number(cell, *scalar, delimiter)?.into(),
        Type::Named(_) | Type::Map(..) => cell.into(),
    })
}

/// Reads one element, or several with commas or spaces between them if one element cannot be written that way.
fn list_without_separator(
    cell: &str,
    ty: &Type,
    delimiter: u8,
    doubt: &mut dyn FnMut(&str),
) -> Result<Json, JsonError> {
    let split = |separator| cell.split(separator).map(str::trim);
    // The commas of `(1, 2)` are within one vector.
    if matches!(ty, Type::Named(_)) && cell.contains('(') {
        return Ok(Json::Array(vec![cell.into()]));
    }
    let Type::Scalar(scalar) = *ty else { return Ok(split(",").collect()) };
    let one = value(cell, ty, delimiter, doubt);
    let separators: &[&str] = match scalar {
        Scalar::String => &[",", ";"],
        // The unit shows that `1,5 s` is one value.
        Scalar::Duration => &[],
        _ => &[", ", ",", " "],
    };
    if let Some(&separator) = separators.iter().find(|separator| cell.contains(**separator)) {
        let text = one.as_ref().ok().and_then(Json::as_str).unwrap_or_default();
        let is_number = if is_float(scalar) { text.parse::<f64>().is_ok() } else { text.parse::<i128>().is_ok() };
        let has_decimal_comma = is_float(scalar) && delimiter != b',' && cell.matches(',').count() == 1;
        // As in `1,000` and `5,00`.
        let is_padded = split(separator).skip(1).any(|part| matches!(part.as_bytes(), [b'0', b'0'..=b'9', ..]));
        if scalar == Scalar::String || (is_number && (has_decimal_comma || is_padded)) {
            doubt(cell);
        } else if is_number || is_float(scalar) || one.is_err() {
            return Err(JsonError::new(format!(
                "{cell:?} is ambiguous; write a list as 1|2|3, and one number without a thousands separator"
            )));
        } else {
            return Ok(split(separator).collect());
        }
    }
    Ok(Json::Array(vec![one?]))
}

fn is_float(scalar: Scalar) -> bool {
    matches!(scalar, Scalar::F32 | Scalar::F64 | Scalar::Duration)
}

/// Whether a space separates two numbers, as in `10 20` and `1, 200`, but not in `1 200` or `2 s`.
fn has_several_numbers(cell: &str) -> bool {
    let words = || cell.split_whitespace();
    words().zip(words().skip(1)).any(|(left, right)| {
        let before = left.bytes().rev().take_while(u8::is_ascii_digit).count();
        let after = right.bytes().take_while(u8::is_ascii_digit).count();
        left.ends_with(',') || right.starts_with(',') || (before > 0 && after > 0 && (before > 3 || after != 3))
    })
}

/// Rewrites a number as Rust parses it. A spreadsheet that separates cells with commas writes `1,234.5`. One that
/// separates them with semicolons writes `1.234,5` or `1 234,5`, but people who edit such a file also type `1.5`.
fn number(cell: &str, scalar: Scalar, delimiter: u8) -> Result<String, JsonError> {
    if has_several_numbers(cell) {
        return Ok(cell.to_owned());
    }
    let text = cell.replace([' ', '\u{a0}', '\u{202f}', '\'', '’'], "").replace('−', "-");
    let is_float = is_float(scalar);
    let is_grouped = |mark: char, decimal: char| {
        let (whole, fraction) = text.split_once(decimal).unwrap_or((&text, ""));
        let (first, groups) = whole.trim_start_matches('-').split_once(mark).unwrap_or_default();
        let is_group = |group: &str| group.len() == 3 && group.bytes().all(|byte| byte.is_ascii_digit());
        let is_first = (1..=3).contains(&first.len()) && !first.starts_with('0');
        is_first && groups.split(mark).all(is_group) && !fraction.contains(mark)
    };
    let has_one_mark = text.matches([',', '.']).count() == 1;
    let text = match (delimiter, is_grouped(',', '.'), is_grouped('.', ',')) {
        (b',', true, _) => text.replace(',', ""),
        (b',', false, _) => text,
        (b';', true, _) if has_one_mark && is_float => text.replace(',', "."),
        (b'\t', _, true) if has_one_mark && is_float => text,
        (_, true, _) | (_, _, true) if has_one_mark => {
            return Err(JsonError::new(format!("{cell:?} is ambiguous; write it without a thousands separator")));
        }
        (_, true, _) => text.replace(',', ""),
        (_, _, true) => text.replace('.', "").replace(',', "."),
        _ => text.replace(',', "."),
    };
    // A column that is formatted with decimals shows 5 as 5.00.
    match [".0", ".00"].iter().find_map(|zeros| text.strip_suffix(zeros)) {
        Some(whole) if !is_float => Ok(whole.to_owned()),
        _ => Ok(text.to_string()),
    }
}
