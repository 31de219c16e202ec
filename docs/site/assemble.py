"""Builds the site from the repository's pages: assemble.py RUSTDOC SITE.

The pages are written for a repository browser, and keep their paths on the site. The sidebar follows the tables in
docs/README.md. Each linked source file gets a page of its own, so the site needs no repository host.
"""

import html
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
TOP = HERE.parent.parent
FRONT = TOP / "README.md"
CONTENTS = TOP / "docs/README.md"

# Browsers show these as they are.
VERBATIM = {".html", ".png", ".svg"}

# The first two alternatives keep the last two from matching inside code.
TOKEN = re.compile(
    r"(?P<block>^ *```.*?^ *```)"
    r"|(?P<code>(?P<ticks>`+).+?(?P=ticks))"
    r"|(?<=\]\()(?P<inline>[^)\s]+)"
    r"|^(?P<label>\[[^\]\n]+\]: )(?P<reference>\S+)",
    re.MULTILINE | re.DOTALL,
)

SOURCE_PAGE = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>{name}</title>
<style>
body {{ font-family: sans-serif; margin: 1.5em; }}
h1 {{ font-size: 1.2em; }}
ol {{ font-family: monospace; padding-left: 4em; white-space: pre-wrap; }}
li::marker {{ color: gray; }}
li:target {{ background: #fc04; }}
</style>
<a href="{home}">Marchland</a>
<h1>{name}</h1>
{content}
</html>
"""


def title(page):
    return re.search(r"^# (.*)", page.read_text(), re.MULTILINE)[1]


def chapter(page):
    """The page's path in the book."""
    return Path("index.md") if page == FRONT else page.relative_to(TOP)


class Book:
    def __init__(self, folder, rustdoc):
        self.folder = folder
        self.rustdoc = rustdoc
        self.pages = []
        self.problems = []

    def write(self, path, text):
        (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / path).write_text(text)

    def add(self, path):
        """Includes a file or folder of the repository, and returns its path in the book."""
        name = path.relative_to(TOP)
        if path.suffix == ".md":
            if path not in self.pages:
                self.pages.append(path)
            return chapter(path)
        if path.suffix in VERBATIM:
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(path, self.folder / name)
            return name
        return self.add_source(path)

    def add_source(self, path):
        name = path.relative_to(TOP)
        page = Path("source") / (name / "index.html" if path.is_dir() else f"{name}.html")
        if path.is_dir():
            entries = [it for it in sorted(path.iterdir()) if it.is_dir() or it.suffix == ".rs"]
            links = [(os.path.relpath(self.add_source(it), page.parent), html.escape(it.name)) for it in entries]
            content = "<ul>" + "".join(f'<li><a href="{url}">{text}</a></li>' for url, text in links) + "</ul>"
        else:
            lines = enumerate(path.read_text().splitlines(), 1)
            content = "<ol>" + "".join(f'<li id="L{at}">{html.escape(line)}</li>' for at, line in lines) + "</ol>"
        home = os.path.relpath("index.html", page.parent)
        self.write(page, SOURCE_PAGE.format(name=html.escape(str(name)), home=home, content=content))
        return page

    def link(self, page, target):
        if "://" in target or target.startswith("#"):
            return target
        file, mark, anchor = target.partition("#")
        path = (page.parent / file).resolve()
        if not path.exists() or not path.is_relative_to(TOP):
            self.problems.append(f"{page.relative_to(TOP)}: {target}: no such file in the repository")
            return target
        return os.path.relpath(self.add(path), chapter(page).parent) + mark + anchor

    def api_page(self, name):
        """The rustdoc page of a module or item such as `marchland::goods::Goods`, if there is one."""
        # These two are whole crates that `marchland` re-exports.
        name = re.sub(r"^marchland::(economy|social)\b", r"marchland_\1", name)
        path = self.rustdoc / name.replace("::", "/")
        found = [*path.glob("index.html"), *sorted(path.parent.glob(f"*.{path.name}.html"))]
        return Path("api") / found[0].relative_to(self.rustdoc) if found else None

    def code(self, page, match):
        is_link_text = match.string[match.end() :].startswith("]")
        if is_link_text or not re.fullmatch(r"`marchland(::\w+)+`", match[0]):
            return match[0]
        target = self.api_page(match[0].strip("`"))
        if target:
            return f"[{match[0]}]({os.path.relpath(target, chapter(page).parent)})"
        if page == TOP / "docs/api.md":
            self.problems.append(f"docs/api.md: rustdoc has no page for {match[0]}")
        return match[0]

    def convert(self, page):
        def replace(match):
            if match["block"]:
                return match[0]
            if match["code"]:
                return self.code(page, match)
            return (match["label"] or "") + self.link(page, match["inline"] or match["reference"])

        self.write(chapter(page), TOKEN.sub(replace, page.read_text()))

    def entry(self, page):
        self.add(page)
        return f"[{title(page)}]({chapter(page)})"

    def listed_chapters(self):
        """Each section of the contents that has a table is a part, and each row is a group of pages."""
        lines = [self.entry(FRONT), self.entry(CONTENTS)]
        for section in CONTENTS.read_text().split("\n## ")[1:]:
            rows = re.findall(r"^\| (.+?) \| (\[.*) \|$", section, re.MULTILINE)
            if rows:
                lines.append(f"\n# {section.splitlines()[0]}\n")
            for topic, links in rows:
                lines.append(f"- [{topic}]()")
                for target in re.findall(r"\]\((.+?)\)", links):
                    lines.append(f"  - {self.entry((CONTENTS.parent / target).resolve())}")
        return lines

    def assemble(self):
        summary = self.listed_chapters()
        listed = list(self.pages)
        for page in sorted(set(CONTENTS.parent.rglob("*.md")) - set(listed)):
            self.problems.append(f"{page.relative_to(TOP)}: it is in no table of docs/README.md")
        # The list grows while its pages link to further ones.
        for page in self.pages:
            self.convert(page)
        summary.append("- [Other pages of the repository]()")
        summary += [f"  - {self.entry(page)}" for page in sorted(set(self.pages) - set(listed))]
        self.write("SUMMARY.md", "\n".join(summary) + "\n")


def main(rustdoc, site):
    if not (rustdoc / "marchland/struct.App.html").exists():
        sys.exit(f"{rustdoc} lacks the rustdoc of the crate marchland")
    with tempfile.TemporaryDirectory() as folder:
        book = Book(Path(folder) / "src", rustdoc)
        book.assemble()
        if book.problems:
            sys.exit("\n".join(book.problems))
        shutil.copy(HERE / "book.toml", folder)
        shutil.copy(HERE / "sidebar.css", folder)
        subprocess.run(["mdbook", "build", folder, "--dest-dir", site], check=True)
    shutil.copytree(rustdoc, site / "api", ignore=shutil.ignore_patterns(".lock"))


if __name__ == "__main__":
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))
