"""package BINARY FOLDER TRIPLE: lays a built program out as archive, wheel and root file system. Run in the root of the tree."""

import hashlib
import os
import shutil
import sys
from pathlib import Path

import archive
import image
import licences
import wheel
from program import Program


def main(binary, folder, triple):
    if folder.resolve() in binary.parents:
        sys.exit(f"{binary} lies in {folder}, which is made anew: copy it elsewhere first")
    os.umask(0o022)
    program = Program(binary, triple)
    papers = {name: Path(name).read_bytes() for name in ("LICENSE", "README.md")}
    papers.update(licences.of_what_is_linked(triple))

    if folder.exists():
        shutil.rmtree(folder)
    folder.mkdir(parents=True)
    packages = [archive.write(folder, program, papers), wheel.write(folder, program, papers)]
    roots = [folder / "root"] if program.system == "linux" else []
    for root in roots:
        image.write(root, program, papers)
    sums = (f"{hashlib.sha256(path.read_bytes()).hexdigest()}  {path.name}\n" for path in packages)
    (folder / "SHA256SUMS").write_text("".join(sums))

    print(f"{program.title}: needs {program.needs} or later")
    for path in [binary, *packages, *roots]:
        size = sum(file.stat().st_size for file in [path, *path.rglob("*")] if file.is_file())
        print(f"{size / 1e6:6.1f} MB  {path}")


main(Path(sys.argv[1]), Path(sys.argv[2]), sys.argv[3])
