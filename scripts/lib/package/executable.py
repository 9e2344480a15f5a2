"""Reads the headers of ELF and Mach-O executables."""

from __future__ import annotations

import struct

ELF = b"\x7fELF"
MACH_O = b"\xcf\xfa\xed\xfe"
# The Rust target for each file format and processor code.
TARGETS = {
    (ELF, 62): "x86_64-unknown-linux-gnu",
    (ELF, 183): "aarch64-unknown-linux-gnu",
    (MACH_O, 0x01000007): "x86_64-apple-darwin",
    (MACH_O, 0x0100000C): "aarch64-apple-darwin",
}

# Load commands, from <mach-o/loader.h>.
LOAD_DYLIB = 0x0C
VERSION_MIN_MACOSX = 0x24
BUILD_VERSION = 0x32


def number_at(content: bytes, offset: int) -> int:
    return int(struct.unpack_from("<I", content, offset)[0])


def target(content: bytes) -> str | None:
    """Returns the Rust target of an executable, or None if it is not one of TARGETS."""
    magic = content[:4]
    processor = content[18:20] if magic == ELF else content[4:8]
    return TARGETS.get((magic, int.from_bytes(processor, "little")))


def macos_needs(content: bytes) -> tuple[list[str], tuple[int, int]]:
    """Returns the libraries that a Mach-O executable loads, and the oldest macOS version on which it runs."""
    libraries, version, offset = [], 0, 32
    for _ in range(number_at(content, 16)):
        command, end = number_at(content, offset), offset + number_at(content, offset + 4)
        if command == LOAD_DYLIB:
            libraries.append(content[offset + number_at(content, offset + 8) : end].split(b"\0")[0].decode())
        elif command == VERSION_MIN_MACOSX:
            version = number_at(content, offset + 8)
        elif command == BUILD_VERSION:
            version = number_at(content, offset + 12)
        offset = end
    return libraries, (version >> 16, (version >> 8) & 0xFF)
