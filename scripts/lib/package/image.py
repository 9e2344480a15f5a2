"""The whole file system of the image: the program, with this system's glibc and certificate authorities."""

import re
import sys
from pathlib import Path

from program import printed

AUTHORITIES = ["etc/ssl/certs/ca-certificates.crt", "etc/pki/tls/certs/ca-bundle.crt", "etc/ssl/ca-bundle.pem"]
# Of what is taken from this system, where Debian and where the others keep them.
LICENCES = [
    *(f"usr/share/doc/{package}/copyright" for package in ("libc6", "libgcc-s1", "ca-certificates")),
    *(f"usr/share/common-licenses/{name}" for name in ("LGPL-2.1", "GPL-3", "MPL-2.0")),
    *(f"usr/share/licenses/{package}/*" for package in ("glibc", "libgcc*", "gcc-libs", "ca-certificates*")),
]


def write(root, program, papers):
    programs = {"usr/local/bin/oncesink": program.path.read_bytes(), **libraries(program)}
    authorities, *_ = of_the_system(AUTHORITIES, "certificate authorities", "ca-certificates").values()
    files = {
        "etc/passwd": b"oncesink:x:65532:65532::/data:/sbin/nologin\n",
        "etc/group": b"oncesink:x:65532:\n",
        "etc/nsswitch.conf": b"passwd: files\ngroup: files\nhosts: files dns\n",
        "etc/ssl/certs/ca-certificates.crt": authorities,
        **{f"usr/local/share/doc/oncesink/{name}": content for name, content in papers.items()},
        **of_the_system(LICENCES, "licence of glibc", "glibc with its documentation"),
        **programs,
    }
    for name, content in files.items():
        path = root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
        path.chmod(0o755 if name in programs else 0o644)
    # The name that OpenSSL looks for.
    (root / "etc/ssl/cert.pem").symlink_to("certs/ca-certificates.crt")
    # For whichever user the container is run as.
    for name in ("data", "tmp"):
        (root / name).mkdir()
        (root / name).chmod(0o1777)


def libraries(program):
    if program.sysroot:
        return cross_libraries(program)
    linked = re.findall(r"\s/(\S+)", printed("ldd", program.path))
    libc = next(Path(path) for path in linked if "/libc.so" in path)
    # A glibc before 2.34 loads these when it resolves a name.
    loaded = [str(libc.with_name(f"lib{name}.so.2")) for name in ("nss_dns", "nss_files", "resolv")]
    return of_the_system(linked + loaded, "libraries", "glibc")


def cross_libraries(program):
    """ldd cannot read a program for another processor. Its libraries are those that came with the cross compiler."""
    loader = re.search(r"interpreter: /(\S+)\]", printed("readelf", "--program-headers", program.path))[1]
    names = [*program.libraries, *(f"lib{name}.so.2" for name in ("nss_dns", "nss_files", "resolv"))]
    places = [loader, *(f"lib/{name}" for name in names)]
    return {place: (program.sysroot / place).read_bytes() for place in places}


def of_the_system(patterns, what, package):
    paths = [path for pattern in patterns for path in Path("/").glob(pattern) if path.is_file()]
    if not paths:
        sys.exit(f"found no {what} for the image in /{', /'.join(patterns)}: install {package}")
    return {str(path.relative_to("/")): path.read_bytes() for path in paths}
