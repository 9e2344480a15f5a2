"""A small shop: topics, a database that can be made unreachable, and oncesink processes between them."""

import json
import os
import re
import selectors
import socket
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import TypeVar
from urllib.parse import urlsplit

import psycopg
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic  # type: ignore[attr-defined]

PATIENCE = 180
T = TypeVar("T")


def eventually(look: Callable[[], T], is_reached: Callable[[T], object]) -> T:
    deadline = time.monotonic() + PATIENCE
    while not is_reached(seen := look()):
        assert time.monotonic() < deadline, f"still {seen!r} after {PATIENCE} s"
        time.sleep(0.3)
    return seen


class Proxy:
    """Forwards TCP connections to the database while `is_up` is true, and closes them otherwise.

    While `is_moving` is cleared, the connections stay open but carry nothing, like those of a frozen server.
    """

    def __init__(self, server: tuple[str, int], cleanup: ExitStack) -> None:
        self.is_up = True
        self.is_moving = threading.Event()
        self.is_moving.set()
        self.server = server
        self.listener = cleanup.enter_context(socket.create_server(("127.0.0.1", 0)))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        with suppress(OSError):
            while True:
                threading.Thread(target=self.forward, args=(self.listener.accept()[0],), daemon=True).start()

    def forward(self, client: socket.socket) -> None:
        with (
            suppress(OSError),
            client,
            socket.create_connection(self.server) as server,
            selectors.DefaultSelector() as selector,
        ):
            for source, destination in ((client, server), (server, client)):
                source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                selector.register(source, selectors.EVENT_READ, (source, destination))
            while self.is_up:
                for key, _ in selector.select(0.2):
                    source, destination = key.data
                    if not (data := source.recv(1 << 16)):
                        return
                    self.is_moving.wait()
                    destination.sendall(data)


class Shop:
    def __init__(self, cleanup: ExitStack, topics: dict[str, int]) -> None:
        """Creates a topic, a table and a sink for each name, with that number of partitions."""
        self.cleanup = cleanup
        self.folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        brokers = os.environ["ONCESINK_TEST_KAFKA"]
        admin = AdminClient({"bootstrap.servers": brokers})
        for name, partitions in topics.items():
            admin.create_topics([NewTopic(f"shop.{name}", partitions, 1)], operation_timeout=60)[
                f"shop.{name}"
            ].result()
            cleanup.callback(lambda topic: admin.delete_topics([topic])[topic].result(), f"shop.{name}")
        self.producer = Producer({"bootstrap.servers": brokers, "queue.buffering.max.messages": 1_000_000})
        self.partitions = topics
        self.produced = 0

        url = urlsplit(os.environ["ONCESINK_TEST_POSTGRES"])
        server = cleanup.enter_context(psycopg.connect(url.geturl(), autocommit=True))
        server.execute("CREATE DATABASE webshop")
        cleanup.callback(server.execute, "DROP DATABASE webshop WITH (FORCE)")
        self.database = cleanup.enter_context(psycopg.connect(url._replace(path="webshop").geturl(), autocommit=True))
        self.proxy = Proxy((url.hostname or "localhost", url.port or 5432), cleanup)
        cleanup.callback(self.proxy.is_moving.set)
        login, port = url.netloc.rpartition("@")[0], self.proxy.listener.getsockname()[1]
        target = f'{{ kind = "postgres", url = "postgres://{login}@localhost:{port}/webshop" }}'

        config = f'kafka = {{ brokers = "{brokers}", "session.timeout.ms" = 6000 }}\nhttp.listen = "127.0.0.1:0"\n'
        for name in topics:
            self.database.execute(f"CREATE TABLE {name} (id bigint, amount numeric(12, 2))")
            policy = "dead-letter" if name == "payments" else "stop"
            config += (
                f'[sinks.{name}]\ntopics = ["shop.{name}"]\ngroup = "webshop-{name}"\ntarget = {target}\n'
                f'on_bad_record = "{policy}"\nbatch.rows = 500\ntables."shop.{name}".table = "{name}"\n'
            )
        (self.folder / "oncesink.toml").write_text(config)
        self.command("migrate")

    def command(self, *arguments: str) -> str:
        return subprocess.check_output([os.environ["ONCESINK_TEST_COMMAND"], *arguments], cwd=self.folder, text=True)

    def start(self, *arguments: str) -> tuple[subprocess.Popen[bytes], str]:
        """Returns the process and the URL of its status page."""
        log = self.folder / f"{time.monotonic_ns()}.log"
        with log.open("wb") as output:
            process = subprocess.Popen(
                [os.environ["ONCESINK_TEST_COMMAND"], *arguments], cwd=self.folder, stderr=output
            )
        self.cleanup.enter_context(process)
        self.cleanup.callback(process.kill)
        address = re.compile(r"health at (http://[\d.:]+)")
        return process, address.findall(eventually(log.read_text, address.search))[0] + "/"

    def send(self, name: str, partition: int, *values: str, age: float = 0) -> None:
        """Sends records whose timestamps are `age` seconds old."""
        timestamp = int((time.time() - age) * 1000)
        for value in values:
            self.producer.produce(f"shop.{name}", value.encode(), partition=partition, timestamp=timestamp)
        assert self.producer.flush(PATIENCE) == 0

    def fill(self, name: str, count: int) -> None:
        """Spreads good records evenly over the partitions."""
        for number in range(self.produced, self.produced + count):
            value = json.dumps({"id": number, "amount": "19.90"}).encode()
            self.producer.produce(f"shop.{name}", value, partition=number % self.partitions[name])
        self.produced += count
        assert self.producer.flush(PATIENCE) == 0

    def every(self, seconds: float, action: Callable[[], object]) -> None:
        """Runs an action now and then at this interval, until the test ends."""
        has_ended = threading.Event()

        def repeat() -> None:
            due = time.monotonic()
            while not has_ended.wait(due - time.monotonic()):
                action()
                due += seconds

        thread = threading.Thread(target=repeat)
        thread.start()
        self.cleanup.callback(thread.join)
        self.cleanup.callback(has_ended.set)

    def slow_down(self, name: str, seconds: float = 0.5) -> None:
        """Makes each batch for this table take this long."""
        self.database.execute(
            "CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql "
            f"AS 'BEGIN PERFORM pg_sleep({seconds}); RETURN NULL; END';"
            f"CREATE TRIGGER slow AFTER INSERT ON {name} EXECUTE FUNCTION slow()"
        )
