"""Shopping carts as sets of product IDs. If one device adds a product while another removes it, it stays.

For quantities, use a document with one field per product.
"""
from collections.abc import Callable

import ouro


class ShoppingCarts:
    def __init__(self, client: ouro.Client, lifetime: int = 30 * 86400) -> None:
        self._bucket = client.create_bucket("shopping-carts", type="set")
        self._lifetime = lifetime

    def add(self, user: str, product: str) -> None:
        """The product expires by itself, one lifetime after it was last added."""
        self._bucket.add_members(user, [product], ouro.WriteOptions(ttl=self._lifetime))

    def remove(self, user: str, product: str) -> None:
        self._bucket.remove_members(user, [product])

    def contains(self, user: str, product: str) -> bool:
        return self._bucket.has_member(user, product)

    def products(self, user: str) -> list[str]:
        return list(self._bucket.members(user))

    def check_out(self, user: str, order: Callable[[list[str]], object]) -> None:
        """Removes only what was ordered. Deleting the cart would also remove a product that was added meanwhile."""
        if products := self.products(user):
            order(products)
            self._bucket.remove_members(user, products)
