"""The licences of what is linked into the program, the C libraries inside of crates among it.

Invariant: nothing is packed whose licence asks for more than a notice.
"""

import json
import re
import sys
from pathlib import Path

from program import printed

PERMISSIVE = {"Apache-2.0", "BSD-2-Clause", "BSD-3-Clause", "BSL-1.0", "ISC", "MIT", "Unicode-3.0", "Zlib"}
NOTICE = re.compile(r"(LICEN[CS]E|COPYING|COPYRIGHT|NOTICE)", re.IGNORECASE)
HEAD = """oncesink contains the following software. Where there is a choice of licences, as for Zstandard,
it is used under the permissive one. SQLite and the data of time zones are in the public domain.
The notices of Rust's standard library are in LICENSE-RUST.html.
"""


def of_what_is_linked(triple):
    listed, texts = [], {}
    for crate in crates(triple):
        name = f"{crate['name']} {crate['version']}"
        if not is_permissive(crate["license"] or ""):
            sys.exit(f"{name} has the licence {crate['license']}: do without it, or allow that in {__file__}")
        listed.append(f"{name}: {crate['license']}; {crate['repository'] or ', '.join(crate['authors'])}")
        folder = Path(crate["manifest_path"]).parent
        for path in notices(folder):
            text = path.read_text("utf-8", "replace").strip()
            texts.setdefault(text, []).append(f"{name}: {path.relative_to(folder)}")
    sections = ["\n".join(["", "=" * 100, *whose, "", text]) for text, whose in texts.items()]
    rust = Path(printed("rustc", "--print", "sysroot").strip()) / "share/doc/rust/COPYRIGHT-library.html"
    if not rust.exists():
        sys.exit(f"{rust} is missing: build with a Rust from rustup")
    return {
        "LICENSE-THIRD-PARTY": "\n".join([HEAD, *listed, *sections, ""]).encode(),
        "LICENSE-RUST.html": rust.read_bytes(),
    }


def crates(triple):
    chosen = ["--locked", "--features=vendored"]
    tree = printed("cargo", "tree", *chosen, "--target", triple, "--edges=normal,no-proc-macro", "--prefix=none")
    linked = set(re.findall(r"^(\S+) v(\S+)", tree, re.MULTILINE))
    known = json.loads(printed("cargo", "metadata", *chosen, "--format-version=1", "--filter-platform", triple))
    foreign = [crate for crate in known["packages"] if crate["source"]]
    # To cargo the sources of OpenSSL are only a tool of the build.
    return [crate for crate in foreign if (crate["name"], crate["version"]) in linked or crate["name"] == "openssl-src"]


def notices(folder):
    named = (path for path in folder.rglob("*") if NOTICE.match(path.name) and path.is_file())
    # Tools and extras that come with the C libraries are not built.
    unbuilt = {"contrib", "debian", "external", "packaging", "sqlcipher", "tests", "util", "zlib-ng"}
    return sorted(path for path in named if unbuilt.isdisjoint(path.relative_to(folder).parts))


def is_permissive(expression):
    """Whether each part of an SPDX expression such as `(MIT OR Apache-2.0) AND Zlib` has a permissive choice."""
    return all(PERMISSIVE.intersection(re.split(r" OR |\s*/\s*", part.strip("()"))) for part in expression.split(" AND "))
