"""Fails if a link or image of the built site leads to no file or no anchor: check.py SITE.

Links to the web are not followed. Rustdoc checks the links on its own pages.
"""

import sys
from functools import cache
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit


class Page(HTMLParser):
    def __init__(self, path):
        super().__init__()
        self.anchors = set()
        self.links = []
        self.feed(path.read_text())

    def handle_starttag(self, tag, attributes):
        for name, value in attributes:
            if name == "id":
                self.anchors.add(value)
            elif name in ("href", "src") and value and tag != "base":
                self.links.append(value)


read = cache(Page)


def fault(site, path, link):
    url = urlsplit(link)
    if url.scheme:
        return None
    target = (path.parent / unquote(url.path)).resolve() if url.path else path
    if not target.is_file() or not target.is_relative_to(site):
        return "no such file"
    if url.fragment and unquote(url.fragment) not in read(target).anchors:
        return "no such anchor"
    return None


def main(site):
    pages = [path for path in sorted(site.rglob("*.html")) if not path.is_relative_to(site / "api")]
    links = [(path, link) for path in pages for link in read(path).links]
    faults = [(path, link, fault(site, path, link)) for path, link in links]
    broken = [f"{path.relative_to(site)}: {link}: {why}" for path, link, why in faults if why]
    if broken or not links:
        sys.exit("\n".join(broken) or f"{site} has no links")
    print(f"{len(links)} links on {len(pages)} pages are sound")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
