"""scripts/release, in a small workspace and with stand-ins for the programs that publish."""

import hashlib
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PLATFORMS = {
    "x86_64-unknown-linux-gnu": "x86_64-linux",
    "aarch64-unknown-linux-gnu": "aarch64-linux",
    "aarch64-apple-darwin": "aarch64-macos",
}
# The alphabetical order would be wrong, and the development dependency without a version forms a cycle.
CRATES = {
    "app": '[dependencies]\nmiddle = { path = "../middle", version = "1" }',
    "middle": '[dev-dependencies]\nroot = { path = "../root", version = "1" }',
    "root": '[dev-dependencies]\napp = { path = "../app" }\nprivate = { path = "../private" }',
    "private": "publish = false",
}
CHANGELOG = "# Changelog\n\n## 1.2.3 - 2027-01-31\n\n### Added\n\nNew.\n\n## 1.2.2\n\nOld.\n"
RECORD = 'echo "${0##*/} $*" >>calls'
CARGO = f"""case $1 in
    info) grep -qsx "${{*: -1}}" published ;;
    publish) [ "${{*: -1}}" != "${{REFUSED:-}}" ] && echo "${{*: -1}}@1.2.3" >>published ;;
    metadata) exec {shutil.which("cargo")} "$@" ;;
    *) exit 1 ;;
esac"""


class Release(unittest.TestCase):
    def setUp(self):
        self.tree = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("scripts/release", "scripts/lib/crate_order.py", "rust-toolchain.toml"):
            self.write(name, (ROOT / name).read_text())
        self.write("Cargo.toml", f'[workspace]\nmembers = {list(CRATES)}\n\n[workspace.package]\nversion = "1.2.3"\n')
        self.write("CHANGELOG.md", CHANGELOG)
        for name, rest in CRATES.items():
            self.write(f"{name}/Cargo.toml", f'[package]\nname = "{name}"\nversion.workspace = true\n{rest}\n')
            self.write(f"{name}/src/lib.rs", "")
        for name, script in {"gh": RECORD, "docker": RECORD, "cargo": CARGO}.items():
            self.write(f"bin/{name}", f"#!/usr/bin/env bash\n{script}\n")
        for triple, name in PLATFORMS.items():
            archive = f"oncesink-1.2.3-{name}.tar.gz"
            self.write(f"target/publish/{triple}/{archive}", name)
            self.write(f"target/publish/{triple}/SHA256SUMS", f"{hashlib.sha256(name.encode()).hexdigest()}  {archive}\n")

    def write(self, name, text):
        path = self.tree / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)

    def lines(self, name):
        path = self.tree / name
        return path.read_text().splitlines() if path.exists() else []

    def release(self, *arguments, status=0, **variables):
        variables = {**os.environ, **variables, "PATH": f"{self.tree}/bin:{os.environ['PATH']}"}
        command = [self.tree / "scripts/release", *arguments]
        ended = subprocess.run(command, env=variables, capture_output=True, text=True, check=False)
        self.assertEqual(ended.returncode, status, ended.stderr)
        return ended.stdout + ended.stderr

    def test_the_notes_are_the_section_of_this_version(self):
        self.assertEqual(self.release("check", "v1.2.3").strip(), "### Added\n\nNew.")

    def test_a_tag_needs_its_version_and_its_notes(self):
        self.assertIn("needs the tag v1.2.3", self.release("check", "v1.2.4", status=2))
        self.write("CHANGELOG.md", CHANGELOG.replace("1.2.3", "Unreleased"))
        self.assertIn("'## 1.2.3'", self.release("check", "v1.2.3", status=2))

    def test_the_packages_and_the_image_are_built_with_the_profile_dist(self):
        self.write("bin/tar", '#!/usr/bin/env bash\nmkdir "$4/bin" && cp bin/docker "$4/bin/oncesink"\n')
        self.release("build")
        builds = [call for call in self.lines("calls") if call.startswith("docker build ")]
        self.assertEqual(["--build-arg PROFILE=dist" in call for call in builds], [True, True])
        dockerfile = (ROOT / "Dockerfile").read_text()
        self.assertIn('ARG PROFILE=release\nRUN scripts/package --profile "$PROFILE"', dockerfile)

    def test_the_release_has_every_package_and_one_list_of_checksums(self):
        self.release("github")
        [call] = self.lines("calls")
        self.assertRegex(call, r"^gh release create v1\.2\.3 .* target/publish/SHA256SUMS$")
        listed = [line.split()[1] for line in self.lines("target/publish/SHA256SUMS")]
        self.assertEqual(len(listed), len(PLATFORMS))
        self.assertEqual(re.findall(r"oncesink-\S+", call), listed)

    def test_nothing_is_published_with_a_damaged_or_missing_package(self):
        folder = "target/publish/aarch64-apple-darwin"
        self.write(f"{folder}/oncesink-1.2.3-aarch64-macos.tar.gz", "damaged")
        self.assertIn("FAILED", self.release("github", status=1))
        shutil.rmtree(self.tree / folder)
        self.assertIn(folder, self.release("image", "example/sink", status=2))
        self.assertEqual(self.lines("calls"), [])

    def test_the_image_combines_both_processors(self):
        self.release("image", "Example/Sink")
        parts = ["example/sink:1.2.3-x86_64", "example/sink:1.2.3-aarch64"]
        *before, last = self.lines("calls")
        self.assertEqual([call.split()[2] for call in before if call.startswith("docker push")], parts)
        tags = "--tag example/sink:1.2.3 --tag example/sink:latest"
        self.assertEqual(last, f"docker buildx imagetools create {tags} {' '.join(parts)}")

    def test_crates_are_published_in_order_and_a_second_run_continues(self):
        self.release("crates", status=1, REFUSED="middle")
        self.assertEqual(self.lines("published"), ["root@1.2.3"])
        self.release("crates")
        self.assertEqual(self.lines("published"), ["root@1.2.3", "middle@1.2.3", "app@1.2.3"])

    def test_no_crate_is_published_if_one_needs_a_private_crate(self):
        manifest = (self.tree / "app/Cargo.toml").read_text()
        self.write("app/Cargo.toml", manifest + 'private = { path = "../private" }\n')
        self.assertIn("the unpublished private", self.release("crates", status=1))
        self.assertEqual(self.lines("published"), [])


class Toolchain(unittest.TestCase):
    def test_the_containers_have_the_pinned_rust(self):
        pinned = re.search(r'channel = "(.*)"', (ROOT / "rust-toolchain.toml").read_text())[1]
        files = [ROOT / "Dockerfile", *ROOT.glob(".github/workflows/*.yml")]
        self.assertEqual({found for file in files for found in re.findall(r"rust:([\d.]+)", file.read_text())}, {pinned})
