"""Prints the crates of the workspace that are published, each after the crates that it depends on."""

import json
import subprocess
from graphlib import TopologicalSorter

metadata = json.loads(subprocess.check_output(["cargo", "metadata", "--format-version=1", "--no-deps"]))
members = {crate["name"] for crate in metadata["packages"]}
# `cargo publish` drops a development dependency that has no version. All others must be in the registry first.
needs = {
    crate["name"]: sorted(
        dependency["name"]
        for dependency in crate["dependencies"]
        if dependency["name"] in members and (dependency["kind"], dependency["req"]) != ("dev", "*")
    )
    for crate in metadata["packages"]
    if crate["publish"] != []
}
for name, dependencies in needs.items():
    for dependency in dependencies:
        if dependency not in needs:
            raise SystemExit(f"{name} cannot be published, because it depends on the unpublished {dependency}")
print("\n".join(TopologicalSorter(needs).static_order()))
