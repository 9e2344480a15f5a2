"""The built program, and what it needs of a system. That is read from the file, so no package can claim less."""

import os
import re
import subprocess
import sys
from pathlib import Path

import executable

# What every system with glibc has, and a manylinux wheel may therefore need.
EVERYWHERE = re.compile(r"lib(c|m|dl|rt|pthread|gcc_s)\.so|ld-linux")
# The date of all files in packages, so that the same program gives the same bytes: 2020-01-01.
DATE = 1577836800


def printed(*command):
    return subprocess.check_output(command, encoding="utf-8", env={**os.environ, "LC_ALL": "C"})


class Program:
    def __init__(self, path, triple):
        self.path = path
        self.machine = triple.split("-")[0]
        self.system = "macos" if triple.endswith("-darwin") else "linux"
        content = path.read_bytes()
        found = executable.target(content)
        if found != (triple if triple in executable.TARGETS.values() else None):
            sys.exit(f"{path} is no program for {triple}" + (f": use --target {found}" if found else ""))
        self.sysroot, self.command = None, [path]
        if self.system == "macos":
            self.read_macos_needs(content)
        else:
            self.read_linux_needs()
        self.title = printed(*self.command, "--version").strip()
        self.version = self.title.split()[1]

    def read_linux_needs(self):
        needs = printed("readelf", "--dynamic", "--version-info", self.path)
        self.libraries = re.findall(r"\(NEEDED\).*\[(.*)\]", needs)
        self.refuse_rare([name for name in self.libraries if not EVERYWHERE.match(name)])
        minor = max(map(int, re.findall(r"GLIBC_2\.(\d+)", needs.replace("GLIBC_ABI_DT_RELR", "GLIBC_2.36"))))
        self.needs, self.wheel_platform = f"glibc 2.{minor}", f"manylinux_2_{minor}_{self.machine}"
        if not printed("rustc", "--print", "host-tuple").startswith(f"{self.machine}-"):
            self.sysroot = Path(f"/usr/{self.machine}-linux-gnu")
            self.command = [f"qemu-{self.machine}", "-L", self.sysroot, self.path]

    def read_macos_needs(self, content):
        self.libraries, (major, minor) = executable.macos_needs(content)
        self.refuse_rare([name for name in self.libraries if not name.startswith(("/usr/lib/", "/System/"))])
        self.needs = f"macOS {major}.{minor}"
        # From macOS 11 on, pip accepts only tags that end in 0.
        oldest = f"{major}_{minor}" if major < 11 else f"{major + (minor > 0)}_0"
        self.wheel_platform = f"macosx_{oldest}_{self.machine.replace('aarch64', 'arm64')}"

    def refuse_rare(self, rare):
        if rare:
            sys.exit(f"{self.path} needs {', '.join(rare)}, which not every system has: build it with scripts/package")

    def files(self):
        """The program and its completions, by their paths below a prefix such as /usr/local."""
        places = {
            "bash": "share/bash-completion/completions/oncesink",
            "fish": "share/fish/vendor_completions.d/oncesink.fish",
            "zsh": "share/zsh/site-functions/_oncesink",
        }
        scripts = {place: printed(*self.command, "completions", shell).encode() for shell, place in places.items()}
        return {"bin/oncesink": self.path.read_bytes(), **scripts}
