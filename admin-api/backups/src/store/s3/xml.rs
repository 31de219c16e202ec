//! Reads replies by their elements' local names, because each provider has its own namespace.

use roxmltree::{Document, Node};

/// `None` unless the body is a complete document with one of these root elements.
pub(super) fn parse<'a>(body: &'a [u8], roots: &[&str]) -> Option<Document<'a>> {
    let document = Document::parse(str::from_utf8(body).ok()?.trim_start()).ok()?;
    roots.contains(&document.root_element().tag_name().name()).then_some(document)
}

pub(super) fn child<'a>(parent: Node<'a, 'a>, name: &str) -> Option<Node<'a, 'a>> {
    parent.children().find(|it| it.tag_name().name() == name)
}

/// `None` if the child is missing or empty.
pub(super) fn text<'a>(parent: Node<'a, 'a>, name: &str) -> Option<&'a str> {
    child(parent, name)?.text()
}
