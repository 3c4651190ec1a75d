"""MkDocs hooks that make the site show the manual as a Git host shows it.

Files outside docs/ that a page links to become pages under repository/, headings get the anchors that
scripts/check_docs.py checks, and lists are adapted to Python-Markdown, which is stricter than CommonMark."""
import json
import logging
import os
import pathlib
import re
import sys

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.nav import Navigation
from mkdocs.structure.pages import Page

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts"))
from check_docs import anchor  # noqa: E402

DOCS = pathlib.Path(__file__).resolve().parents[1]
ROOT = DOCS.parent
OUTSIDE = "repository/"
FOR_CONTRIBUTORS = ("internals/", "formats/", "formats.", "decisions/", OUTSIDE)
FENCE = re.compile(r"(^ *```.*?^ *```$)", re.M | re.S)
LINK = re.compile(r"(?<=\]\()(?![a-z]+:)[^)\s#]+(?=(?:#[^)\s]*)?\))")
ITEM = re.compile(r"( *)(?:[-*]|\d+\.) +")

log = logging.getLogger("mkdocs.hooks")


def site_path(source: pathlib.Path) -> str:
    """The name of a file of the repository among the site's sources."""
    if source.is_relative_to(DOCS):
        return source.relative_to(DOCS).as_posix()
    return OUTSIDE + source.relative_to(ROOT).as_posix().removesuffix(".md") + ".md"


def linked_files(page: pathlib.Path) -> list[pathlib.Path]:
    if page.suffix != ".md":
        return []
    return [(page.parent / link).resolve() for link in LINK.findall(FENCE.sub("", page.read_text()))]


def with_site_links(text: str, page: pathlib.Path) -> str:
    def relink(match: re.Match[str]) -> str:
        target = (page.parent / match[0]).resolve()
        if not target.is_file():
            log.warning(f"{page.relative_to(ROOT)}: {match[0]} is not a file")
            return match[0]
        return os.path.relpath(DOCS / site_path(target), (DOCS / site_path(page)).parent)

    parts = FENCE.split(text)
    parts[::2] = [LINK.sub(relink, prose) for prose in parts[::2]]
    return "".join(parts)


def with_strict_lists(text: str) -> str:
    """Python-Markdown needs four spaces per level, a blank line before a list, and no fence within an item."""
    lines: list[str] = []
    columns: list[int] = []  # where the text of each open item starts
    in_fence = in_later_paragraph = False
    for line in text.splitlines():
        indent = len(line) - len(line.lstrip())
        is_fence = line.lstrip().startswith("```")
        if in_fence or not line:
            in_fence = in_fence and not is_fence
            if columns and line:
                line = "" if is_fence else "    " * (len(columns) + 1) + line[columns[-1]:]
            lines.append(line)
            continue
        in_list, after_text = bool(columns), bool(lines and lines[-1])
        item = ITEM.match(line)
        if item and after_text and not in_list and not re.match(r" *([-*]|1\.) ", line):
            item = None  # a wrapped sentence that happens to start with a number
        if item or is_fence or not after_text:
            columns = [column for column in columns if column <= indent]
        if item:
            if after_text and (not in_list or in_later_paragraph):
                lines.append("")
            lines.append("    " * len(columns) + line.lstrip())
            columns.append(item.end())
            in_later_paragraph = False
        else:
            in_fence = is_fence
            in_later_paragraph = in_later_paragraph or not after_text
            if columns:
                line = "" if is_fence else "    " * len(columns) + line.lstrip()
            lines.append(line)
    return "\n".join(lines) + "\n"


def on_config(config: MkDocsConfig) -> None:
    config.mdx_configs.setdefault("toc", {})["slugify"] = lambda heading, _separator: anchor(heading)


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Adds the linked files outside docs/, and leaves out this script and the images that no page shows."""
    pending = [pathlib.Path(file.abs_src_path).resolve() for file in files.documentation_pages()]
    used = {*pending, *(DOCS / name for name in config.extra_css)}
    while pending:
        for target in linked_files(pending.pop()):
            if target not in used and target.is_file():
                used.add(target)
                pending.append(target)

    sources = [(file, pathlib.Path(file.abs_src_path).resolve()) for file in files]
    kept = [file for file, source in sources if source in used or not source.is_relative_to(DOCS)]
    for source in sorted(path for path in used if not path.is_relative_to(DOCS)):
        file = File(site_path(source), config.docs_dir, config.site_dir, config.use_directory_urls)
        file.abs_src_path = str(source)
        kept.append(file)
    return Files(kept)


def on_nav(nav: Navigation, config: MkDocsConfig, files: Files) -> None:
    listed = {page.file.src_uri for page in nav.pages}
    for file in files.documentation_pages():
        if file.src_uri not in listed and not file.src_uri.startswith(FOR_CONTRIBUTORS):
            log.warning(f"{file.src_uri} is missing from the navigation in mkdocs.yml")


def on_page_read_source(page: Page, config: MkDocsConfig) -> str:
    source = pathlib.Path(page.file.abs_src_path).resolve()
    text = source.read_text()
    if source.suffix != ".md":
        return f"# {source.relative_to(ROOT)}\n\n````\n{text}````\n"
    return with_strict_lists(with_site_links(text, source))


def on_post_build(config: MkDocsConfig) -> None:
    """Removes the contributors' pages from the search. The search plugin has no option for that."""
    path = pathlib.Path(config.site_dir) / "search/search_index.json"
    index = json.loads(path.read_text())
    index["docs"] = [entry for entry in index["docs"] if not entry["location"].startswith(FOR_CONTRIBUTORS)
                     or entry["location"].startswith(OUTSIDE + "CHANGELOG.")]
    path.write_text(json.dumps(index, separators=(",", ":")))
