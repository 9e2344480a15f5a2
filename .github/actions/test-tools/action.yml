name: Test tools
description: Prepares a job in the Rust container for the test scripts, which install everything else themselves.
runs:
  using: composite
  steps:
    # The checkout belongs to the runner's user, but the container runs as root.
    - run: git config --global --add safe.directory '*'
      shell: bash
    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none
