"""A session store. Its bucket is strong, so a logout is final and concurrent requests lose no change."""
import hashlib
import json
import secrets

import ouro

Session = dict[str, object]


def key_of(session_id: str) -> str:
    """Hashed, so that a listing or a backup reveals no session ID."""
    return hashlib.sha256(session_id.encode()).hexdigest()


class SessionStore:
    def __init__(self, client: ouro.Client, lifetime: int = 3600) -> None:
        self._bucket = client.create_bucket("logins", conflict="strong")
        self._lifetime = lifetime

    def create(self, session: Session) -> str:
        """Returns the session ID, for a cookie."""
        session_id = secrets.token_urlsafe(32)
        self._bucket.put(key_of(session_id), json.dumps(session),
                         ouro.WriteOptions(content_type="application/json", ttl=self._lifetime))
        return session_id

    def load(self, session_id: str) -> Session | None:
        """None after expiry or logout."""
        stored = self._bucket.get(key_of(session_id)).value
        return None if stored is None else dict(json.loads(stored))

    def change(self, session_id: str, fields: Session) -> bool:
        """Sets some fields and keeps the expiry. False if the session has ended."""
        return self._write(session_id, fields, ouro.WriteOptions(keep_ttl=True))

    def extend(self, session_id: str) -> bool:
        """Starts the lifetime again. False if the session has ended."""
        return self._write(session_id, {}, ouro.WriteOptions(ttl=self._lifetime))

    def destroy(self, session_id: str) -> None:
        self._bucket.delete(key_of(session_id))

    def _write(self, session_id: str, fields: Session, options: ouro.WriteOptions) -> bool:
        def merge(entry: ouro.Entry) -> str | ouro.Change:
            return ouro.KEEP if entry.value is None else json.dumps({**json.loads(entry.value), **fields})

        return self._bucket.update(key_of(session_id), merge, options).value is not None
