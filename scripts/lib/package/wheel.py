"""The Python wheel. It has no Python in it: pip puts the program where it puts scripts."""

import base64
import hashlib
import stat
import time
import zipfile

from program import DATE


def write(folder, program, papers):
    name = f"oncesink-{program.version}"
    tag = f"py3-none-{program.wheel_platform}"
    info, script = f"{name}.dist-info", f"{name}.data/scripts/oncesink"
    licences = [paper for paper in papers if "LICENSE" in paper]

    files = {f"{name}.data/data/{place}": content for place, content in program.files().items()}
    files[script] = files.pop(f"{name}.data/data/bin/oncesink")
    files.update({f"{info}/licenses/{licence}": papers[licence] for licence in licences})
    files[f"{info}/METADATA"] = metadata(program, licences) + papers["README.md"]
    files[f"{info}/WHEEL"] = f"Wheel-Version: 1.0\nGenerator: oncesink\nRoot-Is-Purelib: false\nTag: {tag}\n".encode()
    files[f"{info}/RECORD"] = ("".join(record(*file) for file in files.items()) + f"{info}/RECORD,,\n").encode()

    path = folder / f"{name}-{tag}.whl"
    with zipfile.ZipFile(path, "w") as wheel:
        for place, content in files.items():
            entry = zipfile.ZipInfo(place, time.gmtime(DATE)[:6])
            entry.external_attr = (stat.S_IFREG | (0o755 if place == script else 0o644)) << 16
            wheel.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return path


def metadata(program, licences):
    lines = [
        "Metadata-Version: 2.4",
        "Name: oncesink",
        f"Version: {program.version}",
        "Summary: Writes records from Kafka into your database exactly once",
        "Project-URL: Repository, https://github.com/oncesink/oncesink",
        "License: Apache-2.0",
        *(f"License-File: {licence}" for licence in licences),
        "Description-Content-Type: text/markdown",
    ]
    return ("\n".join(lines) + "\n\n").encode()


def record(place, content):
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f"{place},sha256={digest},{len(content)}\n"
