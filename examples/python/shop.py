"""A shop: customers with unique e-mail addresses, carts, a checkout that happens once, and the latest orders.

Everything is in one strong bucket, so a transaction can change any of it together with its indexes.
"""
import uuid
from datetime import datetime, timezone
from typing import Any

import ouro
from ouro import Compare, Op, WriteOptions

Document = dict[str, Any]
CART_LIFETIME = 30 * 86400


class ShopError(Exception):
    """A request that the shop declines. The message is for the customer."""


class Shop:
    def __init__(self, client: ouro.Client) -> None:
        # Its keys are customer/ID, product/SKU, cart/ID and order/ID.
        self._store = client.create_bucket("shop", conflict="strong")
        self._store.create_index("by-email", ["email"], prefix="customer/", unique=True, ignore_case=["email"])
        self._store.create_index("recent", ["customer", "-at"], prefix="order/")

    def register(self, customer: str, email: str, name: str) -> None:
        """`customer` is a new random ID. After an error, call again with the same one."""
        try:
            self._store.put_json(f"customer/{customer}", {"id": customer, "email": email, "name": name})
        except ouro.NotApplied as error:
            if error.code == "unique_violation":
                raise ShopError(f"{email} is already registered") from error
            raise

    def find_customer(self, email: str) -> Document | None:
        match = next(self._store.query("by-email", {"email": email}, limit=1), None)
        return match.document if match else None

    def restock(self, sku: str, quantity: int) -> int:
        """Returns the new stock."""
        return self._store.add(f"product/{sku}", quantity, field="stock")

    def open_cart(self, customer: str) -> str:
        cart = uuid.uuid4().hex
        self._store.put_json(f"cart/{cart}", {"customer": customer, "status": "open", "items": {}},
                             WriteOptions(ttl=CART_LIFETIME))
        return cart

    def add_to_cart(self, cart: str, sku: str, quantity: int = 1) -> None:
        """Also restarts the cart's lifetime."""
        if quantity < 1:
            raise ShopError("the quantity must be at least 1")
        key = f"cart/{cart}"
        added = self._store.transact(
            compare=[Compare.field_value(key, "status", "==", "open")],
            then=[Op.add(key, quantity, field=ouro.path("items", sku)),
                  Op.patch(key, {}, WriteOptions(ttl=CART_LIFETIME, renew=True))])
        if not added.succeeded:
            raise ShopError("this cart was ordered or has expired")

    def check_out(self, cart: str) -> str:
        """Orders the cart and returns the order's ID. Further calls, also concurrent ones, only return that ID."""
        while True:
            entry = self._store.get(f"cart/{cart}")
            contents = entry.json()
            if not contents or not contents["items"]:
                raise ShopError("this cart is empty or has expired")
            if contents["status"] == "ordered" or self._place_order(cart, contents, entry.values[0].etag):
                return cart

    def _place_order(self, cart: str, contents: Document, etag: str) -> bool:
        """Takes the stock, closes the cart and records the order, all or nothing. False if the cart has changed."""
        key, items = f"cart/{cart}", contents["items"]
        order = {"id": cart, "customer": contents["customer"], "items": items,
                 "at": datetime.now(timezone.utc).isoformat(timespec="microseconds")}
        placed = self._store.transact(
            compare=[Compare.etag(key, "==", etag),
                     *(Compare.field_number(f"product/{sku}", "stock", ">=", count) for sku, count in items.items())],
            then=[*(Op.add(f"product/{sku}", -count, field="stock") for sku, count in items.items()),
                  Op.patch(key, {"status": "ordered"}, WriteOptions(ttl=CART_LIFETIME, renew=True)),
                  Op.put_json(f"order/{cart}", order)])
        unchanged, *in_stock = placed.compared
        if unchanged and not placed.succeeded:
            raise ShopError("out of stock: " + ", ".join(sku for sku, enough in zip(items, in_stock) if not enough))
        return placed.succeeded

    def latest_orders(self, customer: str, count: int = 20, cursor: str = "") -> tuple[list[Document], str]:
        """A page of orders, newest first, and the cursor of the next page, which is empty after the last."""
        page = self._store.query("recent", {"customer": customer}, limit=count, cursor=cursor)
        return [match.document for match in page], page.cursor
