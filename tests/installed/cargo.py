"""`cargo install --git` finds the program without being told its package."""

import shutil
import unittest
from pathlib import Path

from roots import TARGET, assert_exactly_once, folder, printed


class Cargo(unittest.TestCase):
    def test_it_installs_the_command_alone_which_tells_its_commit(self):
        home = folder(self)
        # Not the folder of this tree's builds: cargo would take those of the checkout for them.
        quick = ["--debug", "--target-dir", TARGET / "installed"]
        # Cargo does not see that a checkout of its own has changed, and would keep what it built of an earlier commit.
        for built in (TARGET / "installed/debug/.fingerprint").glob("oncesink*"):
            shutil.rmtree(built)
        printed("cargo", "install", "--locked", "--git", Path.cwd().as_uri(), "--root", home, *quick, timeout=1800)
        program = home / "bin/oncesink"
        self.assertEqual(list(program.parent.iterdir()), [program])
        self.assertIn(f"({printed('git', 'rev-parse', 'HEAD')[:12]})", printed(program, "--version"))
        assert_exactly_once(self, printed("env", "--chdir", home, program, "demo"))
