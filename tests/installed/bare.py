"""From each package to the end of the demo, where there is no compiler and no network."""

import stat
import time
import unittest
from pathlib import Path

from roots import PACKAGES, Image, assert_exactly_once, debian, inside, printed

SECONDS = 60


def documented(beginning):
    """The one command of docs/start/install.md that begins so."""
    lines = Path("docs/start/install.md").read_text().splitlines()
    (line,) = (line for line in lines if line.startswith(f"$ {beginning}"))
    return line.removeprefix("$ ").removeprefix("sudo ")


def shell(root, *lines):
    return [*inside(root, "--ro-bind", PACKAGES, "/mnt", "--chdir", "/mnt"), "sh", "-ec", "\n".join(lines)]


class Bare(unittest.TestCase):
    def assert_none(self, root, *names):
        self.assertEqual([path for name in names for path in root.rglob(name) if path.is_file()], [])

    def assert_demo(self, command):
        begin = time.monotonic()
        assert_exactly_once(self, printed(*command, timeout=SECONDS))
        print(f"{time.monotonic() - begin:.0f} s", end=" ", flush=True)

    def assert_licensed(self, root):
        (notices,) = root.rglob("LICENSE-THIRD-PARTY")
        self.assertEqual(notices.with_name("LICENSE").read_text(), Path("LICENSE").read_text())
        for library in ("librdkafka", "openssl", "src/zlib", "zstd"):
            self.assertTrue(f": {library}/LICENSE" in notices.read_text(), library)

    def test_the_archive_needs_nothing_but_glibc(self):
        root = debian(self)
        self.assert_none(root, "cc", "gcc", "rustc", "libssl.so*")
        self.assert_demo(shell(root, documented("sha256sum"), documented("sudo tar"), "cd /tmp", "oncesink demo"))
        self.assert_licensed(root)
        local = root / "usr/local"
        self.assertIn("ExecStart=/usr/local/bin/oncesink ", (local / "lib/systemd/system/oncesink.service").read_text())
        documents = ("doc/oncesink/README.md", "doc/oncesink/examples/README.md", "doc/oncesink/html/index.html")
        for name in ("zsh/site-functions/_oncesink", *documents):
            self.assertIn("oncesink", (local / "share" / name).read_text())

    def test_pip_installs_the_wheel_and_removes_it(self):
        root = debian(self, "python3-venv")
        self.assert_none(root, "cc", "gcc", "rustc")
        printed(*shell(root, "python3 -m venv /opt/venv"))
        active = ". /opt/venv/bin/activate"
        self.assert_demo(shell(root, active, documented("pip install"), "cd /tmp", "oncesink demo"))
        self.assert_licensed(root)
        printed(*shell(root, active, "pip uninstall --yes oncesink"))
        self.assert_none(root / "opt", "*oncesink*")

    def test_the_image_needs_no_shell(self):
        image = Image(self)
        self.assert_none(image.root, "sh")
        self.assert_demo(image.command(["demo"]))
        self.assert_licensed(image.root)

    def test_the_image_is_for_a_user_who_owns_nothing(self):
        # By the modes: under bubblewrap every user owns the files.
        image = Image(self)
        self.assertRegex(image.says["USER"], r"^[1-9]\d*:[1-9]\d*$")
        for path in image.root.rglob("*"):
            name, mode = f"/{path.relative_to(image.root)}", stat.S_IMODE(path.stat().st_mode)
            self.assertIn(mode, [0o1777] if name in ("/tmp", image.says["WORKDIR"]) else [0o644, 0o755], name)
