"""The status page in a browser. The page is opened once, so every change must arrive by itself."""

import os
import random
import re
import signal
import time
import unittest
from contextlib import ExitStack
from pathlib import Path

from chromium import ENTER, TAB, Chromium
from shop import Shop, eventually

LAYOUTS = {"light": (1200, "light"), "dark": (1200, "dark"), "phone": (390, "light")}
MARKUP = "<img src=x onerror=document.title='attacked'>"
CONTENT = "content-of-a-record"


class StatusPage(unittest.TestCase):
    def setUp(self) -> None:
        self.cleanup = self.enterContext(ExitStack())
        self.browser = Chromium(self.cleanup)

    def shows(self, selector: str, text: str) -> None:
        eventually(lambda: self.browser.text(selector), lambda shown: text in shown)

    def inspect(self, situation: str) -> None:
        """Saves the screenshots, and checks what must hold in every situation."""
        backgrounds = {}
        for layout, (width, scheme) in LAYOUTS.items():
            self.browser.emulate(width, scheme)
            self.browser.screenshot(Path(os.environ["ONCESINK_TEST_SCREENSHOTS"], f"{situation}-{layout}.png"))
            self.assertLessEqual(self.browser.evaluate("document.documentElement.scrollWidth"), width, layout)
            backgrounds[layout] = self.browser.evaluate("getComputedStyle(document.body).backgroundColor")
        self.browser.emulate(*LAYOUTS["light"])
        self.assertNotEqual(backgrounds["light"], backgrounds["dark"])
        self.assertEqual(self.browser.console(), [])
        self.assertNotIn(CONTENT, self.browser.evaluate("document.documentElement.outerHTML"))
        origins = self.browser.evaluate("performance.getEntriesByType('resource').map(r => new URL(r.name).origin)")
        self.assertEqual(set(origins), {self.browser.evaluate("location.origin")})

    def wait_for_updates(self, count: int) -> None:
        seen: set[str] = set()

        def look() -> int:
            seen.add(self.browser.evaluate("document.querySelector('main').dataset.collected"))
            return len(seen)

        eventually(look, lambda snapshots: snapshots > count)

    def watch(self, selector: str, updates: int) -> set[str]:
        """Returns the texts that appear during this number of updates."""
        texts = set()
        for _ in range(updates):
            self.wait_for_updates(1)
            texts.add(self.browser.text(selector))
        return texts

    def tab_to(self, selector: str) -> None:
        for _ in range(30):
            self.browser.press(TAB)
            if self.browser.evaluate("document.activeElement.matches(arguments[0])", selector):
                return
        self.fail(f"{selector} cannot be reached by keyboard")

    def test_a_sink_through_a_backlog_a_bad_record_and_an_outage(self) -> None:
        shop = Shop(self.cleanup, {"orders": 4, "payments": 2})
        process, url = shop.start("run")
        self.browser.open(url)
        self.shows("h1", "Everything is flowing")
        self.wait_for_updates(2)
        self.assertEqual((self.browser.text("#lag"), self.browser.text("#freshness")), ("0 records", "Live"))
        self.inspect("idle")

        shop.slow_down("orders")
        shop.fill("orders", 120_000)
        shop.fill("payments", 2_000)
        self.shows("h1", "Catching up")
        self.wait_for_updates(8)
        eventually(lambda: self.browser.text("#catch-up"), re.compile(r"in \d+ (s|min)").match)
        self.assertGreater(self.browser.evaluate("document.querySelector('.chart.lag .line').getBBox().height"), 20)
        self.inspect("catching-up")
        shop.database.execute("DROP TRIGGER slow ON orders")
        self.shows("h1", "Everything is flowing")

        shop.command("pause", "payments", "shop.payments", "--reason", "adding an index")
        self.shows("h1", "2 partitions are paused")
        self.shows("#problems", "adding an index")
        self.inspect("paused")
        shop.command(*self.browser.text(".fix code").split()[1:], "--reason", "the index is built")
        self.shows("h1", "Everything is flowing")

        shop.send("payments", 0, *[CONTENT] * 12, *[f'{{"id": 1, "amount": "{CONTENT}"}}'] * 5)
        shop.send("orders", 2, f'{{"id": 1, "amount": "{CONTENT}"}}')
        shop.fill("orders", 8_000)
        self.shows("h1", "1 partition is stopped")
        self.shows("#dead-letters", "invalid_json")
        self.shows("#problems", "oncesink resume orders shop.orders/2")
        self.shows("#events", "resumed shop.payments")
        self.wait_for_updates(2)
        self.inspect("stopped")
        # This is the picture in docs/images.
        self.browser.screenshot(Path(os.environ["ONCESINK_TEST_SCREENSHOTS"], "status-page.png"), down_to=".sink")

        # The suggested command works as it is shown, and the operator's reason stays text.
        self.tab_to("button.copy")
        self.browser.press(ENTER)
        self.assertIn("oncesink resume", self.browser.evaluate("getSelection().toString()"))
        (skip,) = (line for line in self.browser.text(".fix code").splitlines() if " skip " in line)
        shop.command(*skip.split()[1:-1], MARKUP)
        self.shows("#events", MARKUP)
        self.assertEqual(self.browser.evaluate("document.querySelectorAll('main img').length"), 0)
        self.shows("h1", "Everything is flowing")

        shop.proxy.is_up = False
        self.shows("h1", "The database is unavailable")
        self.wait_for_updates(3)
        self.assertEqual(self.browser.text("#lag"), "\N{EN DASH} records")
        self.inspect("database-down")
        shop.proxy.is_up = True
        self.shows("h1", "Everything is flowing")

        process.kill()
        self.shows("#stale", "This data is stale")
        self.browser.screenshot(Path(os.environ["ONCESINK_TEST_SCREENSHOTS"], "stale-light.png"))

    def test_a_selection_and_the_focus_stay_with_their_partition(self) -> None:
        long_name = "orders_" + "x" * 50
        shop = Shop(self.cleanup, {"orders": 4, long_name: 1})
        _, url = shop.start("run")
        self.browser.open(url)
        shop.send("orders", 3, CONTENT)
        self.shows("#problems", "skip orders shop.orders/3")
        self.browser.evaluate(
            "(code => (code.nextElementSibling.focus(), getSelection().selectAllChildren(code)))"
            "(document.querySelector('.fix[data-key*=\" skip \"] code'))"
        )

        # Partition 2 shares the card, because it stops for the same reason. Partition 0 gets its own.
        for partition, value in ((2, CONTENT), (0, f'{{"id": 1, "amount": "{CONTENT}"}}')):
            shop.send("orders", partition, value)
            self.shows("#problems", f"skip orders shop.orders/{partition}")
            self.assertIn("skip orders shop.orders/3", self.browser.evaluate("getSelection().toString()"))
            focused = "document.activeElement.previousElementSibling.textContent"
            self.assertIn("skip orders shop.orders/3", self.browser.evaluate(focused))
        self.inspect("shared-card")

        status = shop.command("status")
        for partition in (0, 2, 3):
            self.assertIn(f"skip orders shop.orders/{partition} --expect 0", status)

        # The other sink moves to the top.
        self.browser.evaluate("document.getElementById(arguments[0]).firstElementChild.focus()", f"partitions-webshop-{long_name}")
        shop.send(long_name, 0, CONTENT)
        for partition in (0, 2, 3):
            shop.command("skip", "orders", f"shop.orders/{partition}", "--expect", "0", "--reason", "a test")
        eventually(lambda: self.browser.text(".sink h3").split(), lambda names: names == [long_name, "orders"])
        self.assertIn(long_name, self.browser.evaluate("document.activeElement.parentElement.id"))
        self.shows("h1", "1 partition is stopped")
        self.shows("#lag", "1 record")
        self.assertEqual(self.browser.text("#lag"), "1 record")

        self.browser.emulate(*LAYOUTS["phone"])
        self.assertLess(self.browser.evaluate("document.querySelector('td.n').getBoundingClientRect().right"), 390)

        shop.command("pause", "orders", "--reason", "a test")
        self.shows("#events", "paused orders")

        self.browser.press("/stopped")
        self.shows("#filter-result", "1 partition matches. 4 are hidden.")
        self.browser.press("x")
        self.shows("#filter-result", "No partition matches. 5 are hidden.")

    def test_a_selected_command_stays_while_its_partition_needs_it(self) -> None:
        shop = Shop(self.cleanup, {"orders": 5})
        _, url = shop.start("run")
        self.browser.open(url)
        shop.send("orders", 4, CONTENT)
        selected = "oncesink resume orders shop.orders/4 --dead-letter"
        self.shows("#problems", selected)
        self.browser.evaluate(
            "(code => (code.nextElementSibling.focus(), getSelection().selectAllChildren(code)))"
            "([...document.querySelectorAll('.fix code')].find(code => code.textContent === arguments[0]))",
            selected,
        )

        for count, partition in enumerate((2, 0), start=2):
            shop.send("orders", partition, CONTENT)
            self.shows("h1", f"{count} partitions are stopped")
            self.wait_for_updates(1)
            self.assertIn("oncesink resume orders shop.orders --dead-letter", self.browser.text(".fix code"))
            self.assertEqual(self.browser.evaluate("getSelection().toString()"), selected)
            focused = "document.activeElement.previousElementSibling.textContent"
            self.assertEqual(self.browser.evaluate(focused), selected)

        shop.command(*selected.split()[1:])
        self.shows("h1", "2 partitions are stopped")
        self.assertNotIn("shop.orders/4", self.browser.text(".fix code"))

    def test_a_pause_does_not_hide_a_stopped_partition(self) -> None:
        shop = Shop(self.cleanup, {"orders": 3})
        _, url = shop.start("run")
        self.browser.open(url)
        shop.send("orders", 1, CONTENT)
        self.shows("h1", "1 partition is stopped")

        shop.command("pause", "--reason", "a test")
        self.shows("h1", "shop.orders/1 is paused, and also stopped")
        self.shows("#problems", "2 partitions are paused")
        self.shows(".problem.critical", "a test; it had already stopped at offset 0")
        self.assertEqual(self.browser.text("tbody .state").splitlines(), ["paused, stopped", "paused", "paused"])
        self.inspect("paused-and-stopped")

        shop.command(*self.browser.text(".problem.critical code").split()[1:])
        self.shows("#problems", "skip orders shop.orders/1")
        self.shows("h1", "1 partition is stopped")

    def test_a_lagging_partition_is_found_on_a_phone_and_gets_no_all_clear(self) -> None:
        shop = Shop(self.cleanup, {"orders": 200})
        _, url = shop.start("run")
        self.browser.open(url)
        self.shows("h1", "Everything is flowing")

        shop.slow_down("orders", seconds=25)
        shop.send("orders", 137, *['{"id": 1}'] * 400)
        self.shows("h1", "Records are waiting")
        self.assertNotIn("Up to date", self.browser.text("main"))

        shop.send("orders", 137, *['{"id": 1}'] * 4000)
        self.browser.emulate(*LAYOUTS["phone"])
        self.shows(".furthest", "shop.orders/137")
        self.browser.press("/behind")
        self.shows("#filter-result", "1 partition matches. 199 are hidden.")
        self.assertEqual(self.browser.evaluate("document.querySelector('tbody th').textContent"), "shop.orders/137")
        self.inspect("behind")

    def test_a_background_tab_does_not_call_a_healthy_sink_stale(self) -> None:
        shop = Shop(self.cleanup, {"orders": 1})
        _, url = shop.start("run")
        self.browser.open(url)
        self.shows("h1", "Everything is flowing")

        hide = "void Object.defineProperty(document, 'hidden', { value: arguments[0], configurable: true })"
        self.browser.evaluate(hide, True)
        title = eventually(lambda: self.browser.evaluate("document.title"), lambda title: "flowing" not in title)
        self.assertEqual(title, "oncesink")

        self.browser.evaluate(hide, False)
        self.browser.evaluate("document.dispatchEvent(new Event('visibilitychange'))")
        eventually(lambda: self.browser.evaluate("document.title"), lambda title: "flowing" in title)

    def test_a_reset_is_no_throughput_even_if_nobody_views_the_page(self) -> None:
        shop = Shop(self.cleanup, {"orders": 1})
        shop.send("orders", 0, CONTENT)
        shop.fill("orders", 50_000)
        _, url = shop.start("run")
        states = "SELECT state FROM kafka_offsets"
        eventually(lambda: shop.database.execute(states).fetchall(), lambda rows: rows == [("stopped",)])

        # Only a request for the page could show that it has taken its readings, and that would be a view.
        time.sleep(5)
        shop.command("reset", "shop.orders/0", "--to", "latest", "--reason", "a test")
        eventually(lambda: shop.database.execute(states).fetchall(), lambda rows: rows == [("running",)])
        time.sleep(5)

        self.browser.open(url)
        self.shows("h1", "Everything is flowing")
        history = self.browser.evaluate("fetch('status').then(r => r.json()).then(status => status.flow.history)")
        self.assertLessEqual({50_001, 0}, {point["lag_records"] for point in history})
        self.assertEqual({point["records_per_second"] for point in history} - {None}, {0})

    def test_a_frozen_or_killed_process_gets_no_all_clear(self) -> None:
        shop = Shop(self.cleanup, {"orders": 1})
        process, url = shop.start("run")
        self.browser.open(url)

        for stop in (signal.SIGSTOP, signal.SIGKILL):
            self.shows("h1", "Everything is flowing")
            process.send_signal(stop)
            began = time.monotonic()
            self.shows("#stale", "This data is stale")

            self.assertLess(time.monotonic() - began, 5)
            self.assertEqual(self.browser.text("h1"), "The current state is unknown")
            self.assertNotIn("Up to date", self.browser.text("main"))
            process.send_signal(signal.SIGCONT)

    def test_a_database_that_hangs_gets_no_all_clear_and_is_unavailable_only_later(self) -> None:
        shop = Shop(self.cleanup, {"orders": 1})
        _, url = shop.start("run")
        self.browser.open(url)
        self.shows("h1", "Everything is flowing")

        for is_short in (True, False):
            self.wait_for_updates(1)
            shop.proxy.is_moving.clear()
            began = time.monotonic()
            self.shows("h1", "The current state is unknown")

            print(f"the all-clear was dropped after {time.monotonic() - began:.1f} s")
            self.assertNotRegex(self.browser.text("main"), "Up to date|connected|unavailable")
            self.shows("#stale", "The database or Kafka is slow to answer.")
            if is_short:
                shop.proxy.is_moving.set()
                headline = eventually(lambda: self.browser.text("h1"), lambda text: "unknown" not in text)
                self.assertEqual((headline, self.browser.text("#stale")), ("Everything is flowing", ""))

        # Each further snapshot waits for a timeout, which must not hide the outage again.
        self.shows("h1", "The database is unavailable")
        last = self.browser.evaluate("document.querySelector('main').dataset.collected")
        state = "[document.querySelector('main').dataset.collected, document.querySelector('h1').textContent]"
        outage = [last, "The database is unavailable"]
        self.assertEqual(eventually(lambda: self.browser.evaluate(state), lambda now: now != outage)[1], outage[1])

    def test_bursts_that_the_sink_cannot_keep_up_with_get_one_verdict(self) -> None:
        shop = Shop(self.cleanup, {"orders": 1})
        shop.slow_down("orders", seconds=2.5)
        shop.fill("orders", 3_000)
        _, url = shop.start("run")
        self.browser.open(url)
        shop.every(25, lambda: shop.fill("orders", 6_000))

        self.shows("h1", "The lag is not falling")
        self.assertEqual(self.watch("#catch-up", updates=28), {"Not at this rate"})

    def test_a_replay_of_old_records_is_not_behind_and_its_rows_keep_their_order(self) -> None:
        shop = Shop(self.cleanup, {"orders": 6})
        _, url = shop.start("run")
        shop.every(0.02, lambda: shop.send("orders", random.randrange(6), '{"id": 1}', age=3600))
        self.browser.open(url)
        self.shows("tbody", "running")
        self.wait_for_updates(2)
        self.shows("h1", "Everything is flowing")

        rows = "\n".join(f"shop.orders/{partition}\nrunning" for partition in range(6))
        self.assertEqual(self.watch("tbody th, tbody .state", updates=6), {rows})

    def test_the_monitor_with_a_thousand_partitions(self) -> None:
        shop = Shop(self.cleanup, {"clicks": 1000})
        shop.fill("clicks", 5_000)
        sinks = [shop.start("run")[0] for _ in range(2)]
        _, url = shop.start("monitor", "--interval", "2")
        self.browser.open(url)
        self.shows(".legend", "1,000 running")
        for partition in (41, 318, 777):
            shop.send("clicks", partition, CONTENT)
        self.shows("h1", "3 partitions are stopped")
        self.inspect("1000-partitions")

        self.tab_to(".sink summary")
        self.browser.press(ENTER)
        self.wait_for_updates(2)
        self.assertTrue(self.browser.evaluate("document.activeElement.matches('details[open] > summary')"))
        self.assertEqual(len(self.browser.text("tbody th").splitlines()), 1000)
        owners = set(self.browser.text("tbody td:nth-child(6)").splitlines())
        self.assertEqual({owner.rpartition("/")[2] for owner in owners}, {str(sink.pid) for sink in sinks})
        self.browser.press("/stopped")
        self.wait_for_updates(2)
        self.assertEqual(self.browser.text("tbody th").split(), [f"shop.clicks/{n}" for n in (41, 318, 777)])

        began = time.monotonic()
        self.browser.open(url)
        seconds = time.monotonic() - began
        print(f"loading the page with 1,000 partitions took {seconds:.2f} s")
        self.assertLess(seconds, 5)

        for sink in sinks:
            sink.kill()
        self.shows("h1", "997 partitions have no process")
        shop.fill("clicks", 3_000)
        self.shows("#lag", "3,003")
        self.wait_for_updates(2)
        self.inspect("no-process")
