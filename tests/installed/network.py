"""What a program with libraries of its own must still take from the system: names, and whom to trust.

The servers are stand-ins that go no further than the handshake.
"""

import queue
import shutil
import socket
import socketserver
import ssl
import struct
import subprocess
import threading
import unittest

from roots import Image, folder, printed

NAME = "server.test"
FILE = """
[kafka]
brokers = "{name}:{kafka}"
security.protocol = "SSL"

[sinks.orders]
topics = ["orders"]
target = {{ kind = "postgres", url = "postgres://app@{name}:{postgres}/shop?sslmode=verify-full" }}
"""


class Dns(socketserver.BaseRequestHandler):
    """Every name is 127.0.0.1."""

    def handle(self):
        query, answers = self.request
        question = query[12 : query.index(0, 12) + 5]
        is_ipv4 = question[-4:-2] == b"\0\1"
        head = query[:2] + struct.pack("!5H", 0x8180, 1, is_ipv4, 0, 0)
        address = struct.pack("!3HIH", 0xC00C, 1, 1, 60, 4) + socket.inet_aton("127.0.0.1")
        answers.sendto(head + question + (address if is_ipv4 else b""), self.client_address)


class Kafka(socketserver.BaseRequestHandler):
    """Notes what each client makes of the certificate."""

    def handle(self):
        try:
            self.server.tls.wrap_socket(self.request, server_side=True).close()
            self.server.verdicts.put("trusted")
        except ssl.SSLError as error:
            self.server.verdicts.put(error.reason)


class Postgres(Kafka):
    def setup(self):
        # Its clients ask for TLS first.
        self.request.recv(8)
        self.request.sendall(b"S")


class Network(unittest.TestCase):
    def setUp(self):
        self.image = Image(self)
        self.etc = self.image.root / "etc"
        (self.etc / "resolv.conf").write_text("nameserver 127.0.0.1\n")
        self.serve(socketserver.UDPServer(("127.0.0.1", 53), Dns))

        self.certificate, key = self.etc / "own.pem", folder(self) / "key"
        names = ["-subj", f"/CN={NAME}", "-addext", f"subjectAltName=DNS:{NAME}"]
        printed("openssl", "req", "-x509", "-nodes", *names, "-keyout", key, "-out", self.certificate)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.certificate, key)
        self.kafka, self.postgres = (socketserver.TCPServer(("127.0.0.1", 0), kind) for kind in (Kafka, Postgres))
        for server in (self.kafka, self.postgres):
            server.tls, server.verdicts = tls, queue.Queue()
            self.serve(server)
        file = FILE.format(name=NAME, kafka=self.kafka.server_address[1], postgres=self.postgres.server_address[1])
        (self.image.root / "data/oncesink.toml").write_text(file)

    def serve(self, server):
        threading.Thread(target=self.enterContext(server).serve_forever).start()
        self.addCleanup(server.shutdown)

    def assert_verdict(self, expected, *options):
        for verb, server in (("check", self.kafka), ("migrate", self.postgres)):
            with subprocess.Popen(self.image.command([verb], "--share-net", *options)) as process:
                try:
                    self.assertEqual(server.verdicts.get(timeout=60), expected, server.RequestHandlerClass)
                finally:
                    process.kill()

    def test_an_unknown_authority_is_refused(self):
        self.assert_verdict("TLSV1_ALERT_UNKNOWN_CA")

    def test_the_bundle_of_the_image_is_trusted(self):
        with open(self.etc / "ssl/certs/ca-certificates.crt", "a") as bundle:
            bundle.write(self.certificate.read_text())
        self.assert_verdict("trusted")

    def test_a_folder_as_debian_keeps_it_is_trusted(self):
        (self.etc / "ssl/cert.pem").unlink()
        shutil.copy(self.certificate, self.etc / "ssl/certs")
        printed("openssl", "rehash", self.etc / "ssl/certs")
        self.assert_verdict("trusted")

    def test_the_environment_names_an_authority(self):
        self.assert_verdict("trusted", "--setenv", "SSL_CERT_FILE", "/etc/own.pem")

    def test_the_settings_of_another_openssl_are_left_alone(self):
        settings = "config_diagnostics = 1\nopenssl_conf = init\n[init]\nalg_section = own\n[own]\nof-a-vendor = yes\n"
        (self.etc / "ssl/openssl.cnf").write_text(settings)
        self.test_the_bundle_of_the_image_is_trusted()
