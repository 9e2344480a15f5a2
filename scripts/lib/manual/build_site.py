"""Builds the manual with MkDocs. scripts/manual runs this in the root of the repository.

The pages are written for GitHub, so MkDocs gets adapted copies. The navigation is read from the
manual's index, which is the only table of contents. A broken link or an unlisted page is an error.
"""

import importlib.metadata
import json
import os
import re
import shutil
import subprocess
import sys
import textwrap
from pathlib import Path

SETTINGS = Path(__file__).resolve().parent
DOCS = Path("docs")
INDEX = DOCS / "README.md"
WORK = Path("target/manual")
SOURCE = WORK / "source"
SITE = WORK / "html"
REPOSITORY = "https://github.com/oncesink/oncesink/blob/main/"

CODE_BLOCK = re.compile(r"(^ *```.*?^ *```$)", re.MULTILINE | re.DOTALL)
# This also matches inline code, so that text in backticks is not taken for a link.
LINK = re.compile(r"`[^`]*`|(?P<opening>\]\(|^\[[^]\n]+\]: )(?P<target>[^)\s]+)", re.MULTILINE)

# Browsers refuse to start a worker from a local file, but they start one from text in memory.
# The search is the only worker of the site.
LOCAL_WORKER = """if (location.protocol === "file:") {
    window.Worker = class extends Worker {
        constructor() {
            super(URL.createObjectURL(new Blob([WORKER_SOURCE], { type: "text/javascript" })));
        }
    };
}
"""


def linked_file(page: Path, target: str) -> Path:
    """Returns the file that a link on this page names, relative to the repository."""
    name = target.partition("#")[0]
    folder = Path() if name.startswith(REPOSITORY) else page.parent
    file = Path(os.path.normpath(folder / name.removeprefix(REPOSITORY)))

    if not file.exists():
        sys.exit(f"{page}: the link {target} leads to no file")
    return file


def path_in_site(file: Path) -> Path:
    return file.relative_to(DOCS) if file.is_relative_to(DOCS) else file


def read_contents() -> dict[str, list[Path]]:
    """Returns the pages under each heading of the index."""
    contents = {}
    for section in INDEX.read_text("utf-8").split("\n## ")[1:]:
        heading, _, text = section.partition("\n")
        contents[heading] = [linked_file(INDEX, link["target"]) for link in LINK.finditer(text) if link["target"]]
    return contents


def adapt_link(link: re.Match[str], page: Path, files: set[Path]) -> str:
    """Points a link to the site if its file is there, and otherwise to the repository."""
    target = link["target"]
    if not target or (target.startswith(("#", "http://", "https://")) and not target.startswith(REPOSITORY)):
        return link[0]

    file = linked_file(page, target)
    if file in files:
        address = os.path.relpath(path_in_site(file), path_in_site(page).parent)
    else:
        address = f"{REPOSITORY}{file}"

    _, separator, anchor = target.partition("#")
    return f"{link['opening']}{address}{separator}{anchor}"


def adapt_code(block: str) -> str:
    """Gives the blocks of example records and rows a caption, and keeps a block in its list item."""
    block = re.sub(r"```records (.+)", r'```text title="Records in \1"', block)
    block = re.sub(r"```rows (.+)", r'```text title="Rows in \1"', block)
    return textwrap.indent(textwrap.dedent(block), "    ") if block.startswith(" ") else block


def adapt_prose(text: str, page: Path, files: set[Path]) -> str:
    # MkDocs continues a list item only if it is indented by four spaces.
    text = re.sub(r"^ {2,3}(?=\S)", "    ", text, flags=re.MULTILINE)

    # In a table, GitHub needs a backslash before a vertical bar in code. MkDocs would display it.
    text = re.sub(r"`[^`]*`", lambda code: code[0].replace("\\|", "|"), text)

    return LINK.sub(lambda link: adapt_link(link, page, files), text)


def copy_sources(files: set[Path]) -> None:
    shutil.rmtree(SOURCE, ignore_errors=True)
    (SOURCE / "assets").mkdir(parents=True)
    shutil.copy(SETTINGS / "manual.css", SOURCE / "assets")

    for file in sorted(files):
        copy = SOURCE / path_in_site(file)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if file.suffix != ".md":
            shutil.copy(file, copy)
            continue

        parts = CODE_BLOCK.split(file.read_text("utf-8"))
        parts[0::2] = [adapt_prose(text, file, files) for text in parts[0::2]]
        parts[1::2] = [adapt_code(block) for block in parts[1::2]]
        copy.write_text("".join(parts), "utf-8")


def run_mkdocs(contents: dict[str, list[Path]]) -> None:
    sections = [{heading: [str(path_in_site(page)) for page in pages]} for heading, pages in contents.items()]
    settings = {
        "INHERIT": str(SETTINGS / "mkdocs.yml"),
        "docs_dir": SOURCE.name,
        "site_dir": SITE.name,
        "nav": [{"Contents": INDEX.name}, *sections],
    }
    file = WORK / "mkdocs.yml"
    file.write_text(json.dumps(settings, indent=2))

    # With --quiet, MkDocs would not count its warnings, and would accept broken links.
    build = subprocess.run([sys.executable, "-m", "mkdocs", "build", "--config-file", str(file)], check=False)
    if build.returncode != 0:
        sys.exit(f'manual: correct the problems above. The "nav" configuration comes from {INDEX}')


def prepare_for_archive() -> None:
    """Makes the search work without a server, removes unused files, and adds the theme's licence."""
    assets = SITE / "assets"
    (worker,) = assets.glob("javascripts/workers/search.*.js")
    script = LOCAL_WORKER.replace("WORKER_SOURCE", json.dumps(worker.read_text("utf-8")))
    (assets / "iframe-worker.js").write_text(script)

    # This directory supports searching in languages other than English.
    shutil.rmtree(assets / "javascripts/lunr")
    for file in [*assets.rglob("*.map"), *SITE.glob("sitemap.*"), SITE / "404.html"]:
        file.unlink()

    theme = importlib.metadata.files("mkdocs-material") or []
    (licence,) = (path for path in theme if path.match("*.dist-info/licenses/LICENSE"))
    (assets / "LICENSE").write_bytes(licence.read_binary())


def main() -> None:
    contents = read_contents()
    files = {file for file in DOCS.rglob("*") if file.is_file()}.union(*contents.values())

    copy_sources(files)
    run_mkdocs(contents)
    prepare_for_archive()

    pages = sum(file.suffix == ".md" for file in files)
    print(f"manual: {pages} pages and no broken links; open {SITE / 'index.html'}")


if __name__ == "__main__":
    main()
