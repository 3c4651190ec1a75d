#!/usr/bin/env python3
"""examples/python/shop.py on three real nodes."""
import concurrent.futures
import runpy
import threading

from cluster import ClusterTest, main
from python_client import ROOT, ouro

EXAMPLE = runpy.run_path(str(ROOT / "examples" / "python" / "shop.py"))
Shop, ShopError = EXAMPLE["Shop"], EXAMPLE["ShopError"]


class ShopTest(ClusterTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.clients = [ouro.Client(f"127.0.0.1:{node.port}") for node in cls.cluster.nodes]
        for client in cls.clients:
            cls.addClassCleanup(client.close)
        with concurrent.futures.ThreadPoolExecutor(3) as pool:  # as three servers that start together
            cls.shops = list(pool.map(Shop, cls.clients))
        cls.shop = cls.shops[0]

    def at_once(self, call):
        """The result or the ShopError of call(shop, number), twice on each node."""
        start = threading.Barrier(6)

        def attempt(number):
            start.wait(60)
            try:
                return call(self.shops[number % 3], number)
            except ShopError as error:
                return error
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            return list(pool.map(attempt, range(6)))

    def cart(self, customer, items):
        cart = self.shop.open_cart(customer)
        for sku, quantity in items.items():
            self.shop.add_to_cart(cart, sku, quantity)
        return cart

    def stock(self, sku):
        return self.clients[0].bucket("shop").get_json(f"product/{sku}")["stock"]

    def order_ids(self, customer):
        return [order["id"] for order in self.shop.latest_orders(customer)[0]]

    def test_a_customer_is_found_by_address_on_any_node(self):
        self.shop.register("c-ann", "Ann@example.com", "Ann")
        self.shop.register("c-anna", "ann@example.com.au", "Anna")
        for shop in self.shops:
            self.assertEqual(shop.find_customer("ANN@example.com"),
                             {"id": "c-ann", "email": "Ann@example.com", "name": "Ann"})
        self.assertIsNone(self.shop.find_customer("ann@example"))

    def test_one_of_several_customers_gets_an_address_and_may_repeat_the_registration(self):
        results = self.at_once(lambda shop, number: shop.register(f"rival-{number}", "rival@example.com", "Rival"))
        self.assertEqual(results.count(None), 1, results)
        winner = f"rival-{results.index(None)}"
        self.shop.register(winner, "rival@example.com", "Rival")
        self.assertEqual([item.key.decode() for item in self.clients[0].bucket("shop").scan("customer/rival-")],
                         [f"customer/{winner}"])
        self.assertEqual(self.shop.find_customer("rival@example.com")["id"], winner)

    def test_repeated_clicks_make_one_order_and_take_the_stock_once(self):
        self.shop.restock("tea 0.5\\kg", 10)
        cart = self.cart("bob", {"tea 0.5\\kg": 2})
        self.shop.add_to_cart(cart, "tea 0.5\\kg")
        self.assertEqual(self.at_once(lambda shop, _: shop.check_out(cart)), [cart] * 6)
        self.assertEqual(self.shop.check_out(cart), cart)
        (order,), _ = self.shop.latest_orders("bob")
        self.assertEqual((order["items"], self.stock("tea 0.5\\kg")), ({"tea 0.5\\kg": 3}, 7))
        self.assertRaisesRegex(ShopError, "was ordered", self.shop.add_to_cart, cart, "figs")

    def test_the_last_item_is_sold_once_and_a_declined_checkout_changes_nothing(self):
        self.shop.restock("lamp", 1)
        self.shop.restock("bulb", 100)
        carts = [self.cart("cy", {"bulb": 1, "lamp": 1}) for _ in range(6)]
        results = self.at_once(lambda shop, number: shop.check_out(carts[number]))
        self.assertEqual([str(each) for each in results if each not in carts], ["out of stock: lamp"] * 5)
        self.assertEqual((self.stock("lamp"), self.stock("bulb"), len(self.order_ids("cy"))), (0, 99, 1))

    def test_an_empty_or_unknown_cart_is_declined(self):
        for cart in (self.cart("di", {}), "unknown"):
            self.assertRaisesRegex(ShopError, "empty or has expired", self.shop.check_out, cart)
        self.assertRaises(ShopError, self.shop.add_to_cart, "unknown", "figs")
        self.assertRaises(ShopError, self.shop.add_to_cart, self.cart("di", {}), "figs", -1)

    def test_the_latest_orders_come_first_in_pages(self):
        self.shop.restock("pen", 100)
        orders = [self.shop.check_out(self.cart(customer, {"pen": 1})) for customer in ["eve", "eva"] * 5]
        first, cursor = self.shops[1].latest_orders("eve", 3)
        second, end = self.shops[2].latest_orders("eve", 3, cursor)
        self.assertEqual(([order["id"] for order in first + second], len(first), end), (orders[::2][::-1], 3, ""))

    def test_an_address_is_taken_in_any_letter_case_until_its_customer_changes_it(self):
        self.shop.register("c-fay", "fay@example.com", "Fay")
        self.assertRaisesRegex(ShopError, "already registered", self.shop.register, "c-gus", "FAY@example.com", "Gus")
        self.shop.register("c-fay", "fay@example.org", "Fay")
        self.shop.register("c-gus", "FAY@example.com", "Gus")
        self.assertEqual(self.shop.find_customer("fay@example.com")["id"], "c-gus")


if __name__ == "__main__":
    main()
