"""The built program, and what it needs of a system. That is read from the file, so no package can claim less."""

import os
import platform
import re
import subprocess
import sys

# What every system with glibc has, and a manylinux wheel may therefore need.
EVERYWHERE = re.compile(r"lib(c|m|dl|rt|pthread|gcc_s)\.so|ld-linux")
# The date of all files in packages, so that the same program gives the same bytes: 2020-01-01.
DATE = 1577836800


def printed(*command):
    return subprocess.check_output(command, encoding="utf-8", env={**os.environ, "LC_ALL": "C"})


class Program:
    def __init__(self, path):
        self.path = path
        self.title = printed(path, "--version").strip()
        self.version = self.title.split()[1]
        self.machine = platform.machine()
        needs = printed("readelf", "--dynamic", "--version-info", path)
        rare = [name for name in re.findall(r"\(NEEDED\).*\[(.*)\]", needs) if not EVERYWHERE.match(name)]
        if rare:
            sys.exit(f"{path} needs {', '.join(rare)}, which not every system has: build it with scripts/package")
        minor = max(map(int, re.findall(r"GLIBC_2\.(\d+)", needs.replace("GLIBC_ABI_DT_RELR", "GLIBC_2.36"))))
        self.glibc = f"2.{minor}"

    def files(self):
        """The program and its completions, by their paths below a prefix such as /usr/local."""
        places = {
            "bash": "share/bash-completion/completions/oncesink",
            "fish": "share/fish/vendor_completions.d/oncesink.fish",
            "zsh": "share/zsh/site-functions/_oncesink",
        }
        scripts = {place: printed(self.path, "completions", shell).encode() for shell, place in places.items()}
        return {"bin/oncesink": self.path.read_bytes(), **scripts}
