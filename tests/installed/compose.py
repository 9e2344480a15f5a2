"""compose.yaml as Docker Compose reads it, and its pipeline between the servers of the tests."""

import json
import os
import tomllib
import unittest
import uuid
from pathlib import Path
from urllib.parse import urlsplit

import psycopg
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

from roots import CACHE, Image, printed

FILES = Path("deploy/compose")


def read_by_compose():
    home = CACHE / "conda/docker-compose"
    program = home / "bin/docker-compose"
    if not program.exists():
        printed("micromamba", "create", "-y", "-q", "-c", "conda-forge", "-p", home, "docker-compose>=2")
    return json.loads(printed(program, "--file", "compose.yaml", "config", "--format", "json"))


class Compose(unittest.TestCase):
    def setUp(self):
        self.services = read_by_compose()["services"]

    def all(self, key):
        found = [entry for service in self.services.values() for entry in service.get(key, [])]
        self.assertTrue(found, key)
        return found

    def test_what_is_mounted_is_there(self):
        for volume in self.all("volumes"):
            if volume["type"] == "bind":
                self.assertTrue(Path(volume["source"]).is_file(), volume)

    def test_no_port_is_open_to_other_hosts(self):
        self.assertEqual({port.get("host_ip") for port in self.all("ports")}, {"127.0.0.1"})

    def test_the_services_name_each_other(self):
        file = tomllib.loads((FILES / "oncesink.toml").read_text())
        kafka, postgres = (self.services[name]["environment"] for name in ("kafka", "postgres"))
        self.assertIn(f"INSIDE://{file['kafka']['brokers']},", kafka["KAFKA_ADVERTISED_LISTENERS"])
        url = "postgres://{POSTGRES_USER}@postgres/{POSTGRES_DB}".format(**postgres)
        self.assertEqual(file["sinks"]["orders"]["target"]["url"], url)
        self.assertIn(file["http"]["listen"].replace("0.0.0.0", "oncesink"), (FILES / "prometheus.yml").read_text())
        monitor = self.services["monitor"]["command"][-1]
        self.assertIn(monitor.replace("0.0.0.0", "monitor"), (FILES / "prometheus.yml").read_text())

    def test_its_orders_become_rows_in_every_compression(self):
        name = f"compose_{uuid.uuid4().hex}"
        produced, url = self.topic(name), self.database(name)
        settings = {
            "KAFKA__BROKERS": os.environ["ONCESINK_TEST_KAFKA"],
            "HTTP__LISTEN": "127.0.0.1:0",
            "SINKS__ORDERS__TOPICS": name,
            "SINKS__ORDERS__GROUP": name,
            f"SINKS__ORDERS__TABLES__{name.upper()}__TABLE": "orders",
            "SINKS__ORDERS__TARGET__URL": url,
        }
        options = [word for key, value in settings.items() for word in ("--setenv", f"ONCESINK_{key}", value)]
        file, temporary = self.services["oncesink"]["volumes"]
        self.assertEqual((temporary["type"], temporary["target"]), ("volume", "/tmp"))
        options += ["--share-net", "--ro-bind", file["source"], file["target"], "--remount-ro", "/"]
        image = Image(self)
        for arguments in (self.services["migrate"]["command"], ["run", "--until-end"]):
            printed(*image.command(arguments, *options), timeout=120)
        with psycopg.connect(url) as shop:
            counted = shop.execute("SELECT count(*), count(DISTINCT order_id) FROM orders").fetchone()
        self.assertEqual(counted, (produced, produced))

    def topic(self, name):
        """Makes and fills it; tells the number of records."""
        brokers = {"bootstrap.servers": os.environ["ONCESINK_TEST_KAFKA"]}
        admin = AdminClient(brokers)
        admin.create_topics([NewTopic(name, 1, 1)])[name].result()
        self.addCleanup(lambda: admin.delete_topics([name])[name].result())
        compressions = ("gzip", "lz4", "snappy", "zstd")
        for compression in compressions:
            producer = Producer({**brokers, "compression.type": compression, "enable.idempotence": True})
            for order in printed("sh", "-c", f"bash {FILES}/orders.sh | head -n 20").splitlines():
                producer.produce(name, order)
            self.assertEqual(producer.flush(60), 0)
        return 20 * len(compressions)

    def database(self, name):
        """Makes it with its table; tells its URL."""
        server = os.environ["ONCESINK_TEST_POSTGRES"]
        admin = self.enterContext(psycopg.connect(server, autocommit=True))
        admin.execute(f"CREATE DATABASE {name}")
        self.addCleanup(admin.execute, f"DROP DATABASE {name} WITH (FORCE)")
        url = urlsplit(server)._replace(path=name).geturl()
        with psycopg.connect(url) as shop:
            shop.execute((FILES / "shop.sql").read_text())
        return url
