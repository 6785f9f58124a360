"""Serves ClickHouse's HTTP interface over the chdb that this Python has, as far as the trail's tests ask for it.

    python server.py FOLDER

It prints the address, and ends with its standard input. chDB is ClickHouse as a library: each of its releases brings the parser, the
planner and the tables of one ClickHouse version, which is what the tests are after. One statement runs at a time.
"""

import http.server
import os
import re
import sys
import tempfile
import threading
import unittest.mock
import urllib.parse

for unused in ("pyarrow", "pandas"):  # chdb wants them at its import, for answers of other kinds
    sys.modules[unused] = unittest.mock.MagicMock()

import chdb  # noqa: E402

# Parameters of the HTTP interface that are no settings of the engine.
RESERVED = {"query", "database", "default_format", "client_protocol_version", "query_id", "wait_end_of_query", "compress", "decompress"}

HELLO = b"SELECT displayName(), version(), revision(), serverTimezone(), toUInt8(getSetting('readonly'))"
SHORT_HELLO = b"SELECT displayName(), version(), revision(), timezone()"  # from a store that has a dial function
FIRST_WITH_SERIALIZATION = 54454  # protocol revision whose blocks have a flag in each column's header

CLUSTERS = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../engine/enginetest/clusters.xml"))

ONE_AT_A_TIME = threading.Lock()


def quote(text):
    return "'" + text.replace("\\", "\\\\").replace("'", "\\'") + "'"


def number(n):
    out = bytearray()
    while n > 127:
        out.append(n & 127 | 128)
        n >>= 7
    out.append(n)
    return bytes(out)


def text(s):
    return number(len(s.encode())) + s.encode()


def hello(query: bytes, version: str, timezone: str, revision: int) -> bytes:
    """The block that a client reads first, in its own revision. It says revision 0: all others are written in that form."""
    columns = [("displayName()", "String", text("chdb")), ("version()", "String", text(version)),
               ("revision()", "UInt32", bytes(4)), ("serverTimezone()", "String", text(timezone))]
    if query == HELLO:
        columns.append(("readonly", "UInt8", bytes(1)))
    block = b"\x01\x00\x02\xff\xff\xff\xff\x00" + number(len(columns)) + number(1)
    for name, kind, value in columns:
        block += text(name) + text(kind) + (b"\x00" if revision >= FIRST_WITH_SERIALIZATION else b"") + value
    return block


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    connection_to_engine = None
    version: str = ""
    timezone: str = ""

    def log_message(self, *_):
        pass

    def do_POST(self):
        url = urllib.parse.urlsplit(self.path)
        values = dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
        body = self.body()
        revision = int(values.get("client_protocol_version", 0))
        try:
            if revision > 0 and body in (HELLO, SHORT_HELLO):
                # A client that connects waits only briefly for this, so it must not queue behind the running statements.
                status, answer = 200, hello(body, self.version, self.timezone, revision)
            else:
                with ONE_AT_A_TIME:
                    status, answer = 200, self.run(values, body)
        except Exception as err:  # chdb's errors have no type of their own
            found = re.search(r"Code: (\d+)\..*", str(err), re.DOTALL)
            status, answer = 500, (found.group(0) if found else str(err)).encode()
            self.code = found.group(1) if found else "1001"
        try:
            self.answer(status, answer)
        except ConnectionError:  # the client did not wait: some tests are about that
            self.close_connection = True

    def answer(self, status, answer):
        self.send_response(status)
        if status != 200:
            self.send_header("X-ClickHouse-Exception-Code", self.code)
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    do_GET = do_POST

    def body(self):
        if self.headers.get("Transfer-Encoding", "") != "chunked":
            return self.rfile.read(int(self.headers.get("Content-Length", 0)))
        out = bytearray()
        while size := int(self.rfile.readline(), 16):
            out += self.rfile.read(size)
            self.rfile.readline()
        self.rfile.readline()
        return bytes(out)

    def run(self, values, body):
        engine = self.connection_to_engine
        sql = values.get("query") or body.decode()
        engine.query("USE " + values.get("database", "default"))
        settings = {k: v for k, v in values.items() if k not in RESERVED and not k.startswith("param_")}
        for name, value in values.items():
            if name.startswith("param_"):
                engine.query(f"SET {name} = {quote(value)}")
        if "query" in values and body:
            return self.insert(engine, sql, settings, body)
        try:
            for name, value in settings.items():
                engine.query(f"SET {name} = {quote(value)}")
            return engine.query(sql, values.get("default_format", "TabSeparated")).bytes()
        finally:
            for name in settings:
                try:
                    engine.query(f"SET {name} = DEFAULT")
                except Exception:  # the one that was refused
                    pass

    def insert(self, engine, sql, settings, body):
        into, _, form = sql.rpartition(" FORMAT ")
        assigned = ", ".join(f"{k} = {quote(v)}" for k, v in settings.items())
        with tempfile.NamedTemporaryFile() as rows:
            rows.write(body)
            rows.flush()
            engine.query(f"{into} FROM INFILE '{rows.name}' COMPRESSION 'none' SETTINGS {assigned} FORMAT {form}")
        return b""


def main():
    parent = os.dup(0)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)  # some versions look there for an INSERT's rows
    Handler.connection_to_engine = chdb.connect(f"{sys.argv[1]}?config-file={CLUSTERS}")
    identity = Handler.connection_to_engine.query("SELECT version(), timezone()", "TSVRaw")
    Handler.version, Handler.timezone = str(identity).strip().split("\t")
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    print("%s:%d" % server.server_address, flush=True)
    os.read(parent, 1)
    os._exit(0)  # the engine has nothing to save, and its threads may outlive an orderly end


if __name__ == "__main__":
    main()
