"""Root file systems, and commands that see nothing else of this machine."""

import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

TARGET = Path(os.environ["CARGO_TARGET_DIR"])
PACKAGES = TARGET / "packages"
# That of the tests' servers.
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or ("/var/cache" if os.geteuid() == 0 else Path.home() / ".cache"))
CACHE /= "oncesink-tests"


def printed(*command, timeout=600):
    """What a command prints that must succeed."""
    ended = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", timeout=timeout)
    assert ended.returncode == 0, f"{command} ended with {ended.returncode}:\n{ended.stdout}{ended.stderr}"
    return ended.stdout


def folder(test):
    return Path(test.enterContext(tempfile.TemporaryDirectory()))


def assert_exactly_once(test, demo):
    test.assertRegex(demo, r"(?m)^oncesink +60,000 +0 +0$")


def inside(root, *options):
    """The beginning of a command line; without a network unless the options have --share-net."""
    apart = ["--unshare-all", "--die-with-parent", "--cap-drop", "ALL", "--clearenv"]
    path = ["--setenv", "PATH", "/usr/local/bin:/usr/bin:/bin"]
    return ["bwrap", *apart, *path, "--bind", root, "/", "--proc", "/proc", "--dev", "/dev", *options]


def debian(test, *packages):
    """A fresh Debian of this machine's release, with only what is essential and these packages."""
    release = printed("sh", "-c", ". /etc/os-release && echo $VERSION_CODENAME").strip()
    archive = CACHE / f"{'-'.join([release, *packages])}.tar"
    root = folder(test)
    if not archive.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        half = CACHE / f"half-{os.getpid()}.tar"
        included = [f"--include={package}" for package in packages]
        printed("mmdebstrap", "--variant=essential", *included, release, half, timeout=1200)
        half.rename(archive)
    printed("tar", "-xf", archive, "-C", root, "--no-same-owner", "--exclude=./dev/*")
    return root


class Image:
    """A copy of the image's folder, run as the last stage of the Dockerfile says."""

    def __init__(self, test):
        stage = Path("Dockerfile").read_text().rsplit("\nFROM ", 1)[1].splitlines()
        test.assertEqual(stage[:2], ["scratch", "COPY --from=build /src/target/packages/root/ /"])
        self.says = dict(line.split(" ", 1) for line in stage[2:])
        # Any other instruction would make an image that is not the one tried here.
        test.assertEqual(set(self.says), {"LABEL", "USER", "WORKDIR", "EXPOSE", "ENTRYPOINT", "CMD"})
        self.root = shutil.copytree(PACKAGES / "root", folder(test) / "root", symlinks=True)

    def command(self, arguments, *options):
        user, group = self.says["USER"].split(":")
        container = ["--as-pid-1", "--uid", user, "--gid", group, "--chdir", self.says["WORKDIR"]]
        arguments = arguments or json.loads(self.says["CMD"])
        return [*inside(self.root, *container, *options), *json.loads(self.says["ENTRYPOINT"]), *arguments]
