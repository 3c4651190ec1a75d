"""Keeps a copy of a watched bucket in SQLite, across crashes of either side and outages of any length.

    python3 sqlite_mirror.py 127.0.0.1:7070 products products.db
    sqlite3 products.db 'SELECT key, value FROM live'

Changes and their cursor are committed together. If the cursor becomes too old, the bucket is copied again over the old
rows, which stay readable, and those that the new copy did not touch are then deleted.
"""
import json
import sqlite3
import sys
import threading

import ouro

SCHEMA = """
PRAGMA journal_mode = WAL;
CREATE TABLE IF NOT EXISTS items (
    key BLOB, member TEXT, value BLOB, meta TEXT, expires REAL, copy INTEGER, PRIMARY KEY (key, member));
CREATE INDEX IF NOT EXISTS expiring ON items (expires) WHERE expires IS NOT NULL;
CREATE VIEW IF NOT EXISTS live AS
    SELECT key, member, value, meta FROM items WHERE expires IS NULL OR expires > strftime('%s', 'now');
CREATE TABLE IF NOT EXISTS progress (cursor TEXT, copy INTEGER);
INSERT INTO progress SELECT '0', 1 WHERE NOT EXISTS (SELECT * FROM progress);
"""


class SqliteMirror:
    """Of siblings, it keeps the newest. Each member of a set is a row."""

    def __init__(self, bucket: ouro.Bucket, path: str) -> None:
        self._bucket = bucket
        self._db = sqlite3.connect(path)
        self._db.executescript(SCHEMA)

    def run(self, stop: threading.Event) -> None:
        """Follows the bucket until `stop` is set, and closes the database. Raises if it cannot open a watch."""
        try:
            while not stop.is_set():
                try:
                    self._follow(stop)
                except ouro.NotApplied as error:
                    if error.code not in ("cursor_too_old", "watch_ended"):
                        raise
                    self._start_over()
        finally:
            self._db.close()

    def _follow(self, stop: threading.Event) -> None:
        cursor, copy = self._db.execute("SELECT cursor, copy FROM progress").fetchone()
        with self._bucket.watch(since=cursor, values=True, marks=True, reconnect=True) as watch:
            while not stop.is_set():
                event = watch.next(1)
                if event and event.kind == "resync":
                    return self._start_over()
                if event:
                    self._apply(event, copy)
                if watch.cursor != cursor:  # after the last event of a response, and also while the bucket is idle
                    cursor = watch.cursor
                    self._commit(cursor)

    def _apply(self, event: ouro.Event, copy: int) -> None:
        name = event.key, event.member or ""
        if event.kind == "put":
            data, meta = (event.values[0].data, event.values[0].meta) if event.values else (None, {})
            expires = event.expires.timestamp() if event.expires else None
            self._db.execute("REPLACE INTO items VALUES (?, ?, ?, ?, ?, ?)",
                             (*name, data, json.dumps(meta), expires, copy))
        elif event.kind == "delete":
            self._db.execute("DELETE FROM items WHERE key = ? AND member = ?", name)
        elif event.kind == "listed":
            self._db.execute("DELETE FROM items WHERE copy < ?", (copy,))
            self._db.commit()

    def _commit(self, cursor: str) -> None:
        # An eventual bucket sends no event when a key expires.
        self._db.execute("DELETE FROM items WHERE expires <= strftime('%s', 'now')")
        self._db.execute("UPDATE progress SET cursor = ?", (cursor,))
        self._db.commit()

    def _start_over(self) -> None:
        self._db.execute("UPDATE progress SET cursor = '0', copy = copy + 1")
        self._db.commit()


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit("usage: sqlite_mirror.py NODES BUCKET FILE")
    with ouro.Client(sys.argv[1]) as client:
        SqliteMirror(client.bucket(sys.argv[2]), sys.argv[3]).run(threading.Event())
