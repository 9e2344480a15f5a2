"""The tar archive: one folder, laid out as /usr/local is."""

import gzip
import io
import tarfile
from pathlib import Path

from program import DATE

# Under their paths in the tree, so that the links between them hold.
MANUAL = ["*.md", "connectors/*/README.md", "deploy/**/*", "docs/**/*", "examples/**/*"]
# scripts/manual builds this.
SITE = Path("target/manual/html")


def write(folder, program, papers):
    manual = {str(path): path.read_bytes() for pattern in MANUAL for path in Path().glob(pattern) if path.is_file()}
    # Not through the links in migrations/, which a checkout on Windows does not have.
    for path in Path().glob("connectors/*/migrations/*"):
        manual[f"migrations/{path.parts[1]}/{path.name}"] = path.read_bytes()
    for path in filter(Path.is_file, SITE.rglob("*")):
        manual[f"html/{path.relative_to(SITE)}"] = path.read_bytes()
    files = program.files()
    files["lib/systemd/system/oncesink.service"] = Path("deploy/systemd/oncesink.service").read_bytes()
    files.update({f"share/doc/oncesink/{name}": content for name, content in {**manual, **papers}.items()})

    top = f"oncesink-{program.version}-{program.machine}-{program.system}"
    path = folder / f"{top}.tar.gz"
    # No entries for folders: unpacked over /usr/local they would change the owners and modes of those that are there.
    with gzip.GzipFile(path, "wb", mtime=DATE) as packed, tarfile.open(fileobj=packed, mode="w") as tar:
        for name, content in sorted(files.items()):
            entry = tarfile.TarInfo(f"{top}/{name}")
            entry.size, entry.mtime = len(content), DATE
            entry.mode = 0o755 if name.startswith("bin/") else 0o644
            tar.addfile(entry, io.BytesIO(content))
    return path
