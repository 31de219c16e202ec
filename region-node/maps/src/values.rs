//! Attributes and properties of elements.

use std::collections::BTreeMap;
use std::str::FromStr;

use roxmltree::Node;

use crate::fault::Lack;

/// A number in an attribute; `None` if it is not there.
pub(crate) fn number<T: FromStr>(node: Node<'_, '_>, attribute: &'static str) -> Result<Option<T>, Lack> {
    let Some(text) = node.attribute(attribute) else { return Ok(None) };
    let lack = || Lack::Number { element: node.tag_name().name().to_owned(), attribute, found: format!("{text:?}") };
    text.trim().parse().map(Some).map_err(|_| lack())
}

/// The same for one that must be there.
pub(crate) fn needed<T: FromStr>(node: Node<'_, '_>, attribute: &'static str) -> Result<T, Lack> {
    let element = node.tag_name().name();
    number(node, attribute)?.ok_or_else(|| Lack::Number {
        element: element.to_owned(),
        attribute,
        found: "none".to_owned(),
    })
}

/// A number that is finite: 0 if it is not there.
pub(crate) fn finite(node: Node<'_, '_>, attribute: &'static str) -> Result<f64, Lack> {
    let found = number::<f64>(node, attribute)?.unwrap_or(0.0);
    let lack = || Lack::Number { element: node.tag_name().name().to_owned(), attribute, found: found.to_string() };
    if found.abs() < 1e9 { Ok(found) } else { Err(lack()) }
}

/// What designers call a class: versions of Tiled differ in where they write it.
pub(crate) fn class<'a>(node: Node<'a, '_>) -> Option<&'a str> {
    node.attribute("type").or(node.attribute("class")).filter(|class| !class.is_empty())
}

/// All custom properties. Those with several lines are text of their element, all others an attribute.
pub(crate) fn properties(node: Node<'_, '_>) -> BTreeMap<String, String> {
    let list = node.children().filter(|child| child.has_tag_name("properties")).flat_map(|list| list.children());
    let named = list.filter_map(|property| Some((property.attribute("name")?, property)));
    named
        .map(|(name, property)| {
            (name.to_owned(), property.attribute("value").map_or_else(|| text(property), str::to_owned))
        })
        .collect()
}

/// All custom properties, including the members of those that are a class.
pub(crate) fn all_properties<'a>(node: Node<'a, '_>) -> impl Iterator<Item = (&'a str, String)> {
    let list = node.children().filter(|child| child.has_tag_name("properties")).flat_map(|list| list.descendants());
    let named = list.filter_map(|property| Some((property.attribute("name")?, property)));
    named.map(|(name, property)| (name, property.attribute("value").map_or_else(|| text(property), str::to_owned)))
}

/// The start of a designer's text, for a message.
pub(crate) fn shortened(text: &str) -> String {
    text.chars().take(60).collect()
}

/// A custom property, whatever its type and however its name is capitalised: older versions of Tiled write all as text.
pub(crate) fn property(node: Node<'_, '_>, name: &str) -> Option<String> {
    properties(node)
        .into_iter()
        .find(|(found, _)| found.eq_ignore_ascii_case(name))
        .map(|(_, value)| value.trim().to_owned())
}

/// Whether tiles are solid, by the element's property. `what` names it.
pub(crate) fn solid(node: Node<'_, '_>, what: impl FnOnce() -> String) -> Result<Option<bool>, Lack> {
    match property(node, "solid") {
        None => Ok(None),
        Some(value) if value.eq_ignore_ascii_case("true") || value == "1" => Ok(Some(true)),
        Some(value) if value.eq_ignore_ascii_case("false") || value == "0" => Ok(Some(false)),
        Some(value) => Err(Lack::Solid { what: what(), value }),
    }
}

/// The text in an element, which comments may have cut into pieces.
pub(crate) fn text(node: Node<'_, '_>) -> String {
    node.children().filter(Node::is_text).filter_map(|piece| piece.text()).collect()
}
