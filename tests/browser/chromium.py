"""Drives headless Chromium through ChromeDriver's WebDriver protocol."""

import base64
import json
import os
import re
import shutil
import subprocess
import urllib.request
from contextlib import ExitStack
from pathlib import Path
from typing import Any

TAB = "\ue004"
ENTER = "\ue007"

FLAGS = [
    "--headless",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--hide-scrollbars",
]


class Chromium:
    def __init__(self, cleanup: ExitStack) -> None:
        driver = cleanup.enter_context(
            subprocess.Popen(["chromedriver", "--port=0"], stdout=subprocess.PIPE, text=True)
        )
        cleanup.callback(driver.terminate)
        assert driver.stdout is not None
        ports = (re.search(r"successfully on port (\d+)", line) for line in driver.stdout)
        self.url = f"http://127.0.0.1:{next(port[1] for port in ports if port)}/session"
        # Chromium does not start as root unless its sandbox is off.
        flags = FLAGS + (["--no-sandbox"] if os.geteuid() == 0 else [])
        capabilities = {
            "goog:chromeOptions": {"binary": shutil.which("chromium"), "args": flags},
            "goog:loggingPrefs": {"browser": "WARNING"},
        }
        self.url += "/" + self.request("", {"capabilities": {"alwaysMatch": capabilities}})["sessionId"]
        cleanup.callback(self.request, "", None, "DELETE")
        self.emulate(1200, "light")

    def request(self, path: str, body: object, method: str = "POST") -> Any:
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.url + path, data, {"Content-Type": "application/json"}, method=method)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=120) as response:
            return json.load(response)["value"]

    def devtools(self, command: str, **parameters: object) -> Any:
        return self.request("/goog/cdp/execute", {"cmd": command, "params": parameters})

    def open(self, url: str) -> None:
        self.request("/url", {"url": url})

    def evaluate(self, expression: str, *arguments: object) -> Any:
        """Returns the value of a JavaScript expression. A promise is awaited."""
        return self.request("/execute/sync", {"script": f"return {expression}", "args": arguments})

    def text(self, selector: str) -> str:
        """Returns the visible text of all matching elements."""
        texts = "[...document.querySelectorAll(arguments[0])].filter(e => e.checkVisibility()).map(e => e.innerText)"
        return "\n".join(self.evaluate(texts, selector))

    def press(self, keys: str) -> None:
        actions = [{"type": kind, "value": key} for key in keys for kind in ("keyDown", "keyUp")]
        self.request("/actions", {"actions": [{"type": "key", "id": "keyboard", "actions": actions}]})

    def console(self) -> list[str]:
        """Returns the warnings and errors since the last call, including violations of the security policy."""
        return [entry["message"] for entry in self.request("/se/log", {"type": "browser"})]

    def emulate(self, width: int, scheme: str) -> None:
        self.devtools(
            "Emulation.setDeviceMetricsOverride", width=width, height=800, deviceScaleFactor=1, mobile=width < 500
        )
        self.devtools("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def screenshot(self, path: Path, down_to: str | None = None) -> None:
        """Saves the whole page, or its top down to the end of the first element that matches a selector."""
        page = self.devtools("Page.getLayoutMetrics")["cssContentSize"]
        if down_to:
            bottom = "document.querySelector(arguments[0]).getBoundingClientRect().bottom + scrollY"
            page["height"] = round(self.evaluate(bottom, down_to)) + 11
        image = self.devtools("Page.captureScreenshot", captureBeyondViewport=True, clip={**page, "scale": 1})
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(base64.b64decode(image["data"]))
