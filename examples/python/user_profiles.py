"""User profiles as documents. Devices that change different fields keep both changes, also during a partition."""
import json
from collections.abc import Mapping

import ouro


class UserProfiles:
    def __init__(self, client: ouro.Client) -> None:
        self._bucket = client.create_bucket("profiles", type="document")

    def load(self, user: str) -> dict[str, object] | None:
        stored = self._bucket.get(user).value
        return None if stored is None else dict(json.loads(stored))

    def change(self, user: str, fields: Mapping[str, object]) -> None:
        """Sets the given fields, also nested ones, and removes those that are None. Creates the profile if needed.

        Pass only what the user changed: writing back a whole profile would undo the changes of other devices.
        """
        self._bucket.patch(user, fields)

    def delete(self, user: str) -> None:
        self._bucket.delete(user)
