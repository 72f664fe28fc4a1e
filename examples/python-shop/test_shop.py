"""The shop against a real node. `kvorum_url` and `kv` are fixtures of the package kvorum."""

from concurrent.futures import ThreadPoolExecutor
from queue import Queue

import pytest
from fastapi.testclient import TestClient
from shop import create_app

import kvorum

CATALOG = {
    "lamp": {"title": "Lamp", "cents": 3000, "stock": 1},
    "pen": {"title": "Pen", "cents": 200, "stock": 50},
    "ink": {"title": "Ink", "cents": 500, "stock": 50},
}


@pytest.fixture
def shop(kvorum_url):
    with TestClient(create_app([kvorum_url], timeout=60)) as client:
        assert client.put("/products", json=CATALOG).json() == 3
        yield client


def test_products_come_in_pages_by_price(shop):
    first = shop.get("/products", params={"limit": 2}).json()
    second = shop.get("/products", params={"limit": 2, "cursor": first["cursor"]}).json()
    assert (list(first["products"]), list(second["products"]), second["cursor"]) == (["pen", "ink"], ["lamp"], None)


def test_the_last_lamp_is_sold_once(shop):
    carts = {user: shop.post(f"/users/{user}/cart/lamp").json() for user in ["ada", "bob", "cy"]}
    with ThreadPoolExecutor() as pool:
        statuses = pool.map(lambda user: shop.post(f"/users/{user}/orders", json=carts[user]).status_code, carts)
    assert sorted(statuses) == [200, 409, 409]
    assert list(shop.get("/products").json()["products"]) == ["pen", "ink"]


def test_a_second_click_buys_nothing_more(shop, kv):
    seen = shop.post("/users/ada/cart/pen", params={"count": 2}).json()
    with ThreadPoolExecutor() as pool:
        assert list(pool.map(lambda _: shop.post("/users/ada/orders", json=seen).json(), range(2))) == [seen] * 2
    assert kv.consistent_bucket("products").get("pen").value["stock"] == 48
    assert shop.get("/users/ada/cart").json() == {"number": 2, "items": {}, "cents": 0}


def test_an_order_is_for_the_cart_that_was_seen(shop):
    on_phone = shop.post("/users/ada/cart/pen").json()
    on_laptop = shop.post("/users/ada/cart/ink").json()
    assert shop.post("/users/ada/orders", json=on_phone).json() == {"number": 1, "items": {"pen": 1}, "cents": 200}
    assert shop.post("/users/ada/orders", json=on_laptop).status_code == 409
    assert shop.get("/users/ada/cart").json() == {"number": 2, "items": {"ink": 1}, "cents": 500}


def test_an_order_is_for_the_price_that_was_seen(shop, kv):
    seen = shop.post("/users/ada/cart/pen").json()
    kv.consistent_bucket("products").patch("pen", {"cents": 300})
    assert shop.post("/users/ada/orders", json=seen).status_code == 409
    assert kv.consistent_bucket("products").get("pen").value["stock"] == 50


def test_no_client_can_store_a_broken_cart(shop, kv):
    assert shop.post("/users/ada/cart/pen", params={"count": 100}).status_code == 422
    with pytest.raises(kvorum.ValidationError, match="/items/pen"):
        kv.documents("carts").put("ada", {"items": {"pen": -1}})


def test_an_order_is_confirmed_although_the_first_mail_fails(kvorum_url):
    mails, failures = Queue(), [ConnectionError("the mail service is down")]

    async def send_mail(*mail):
        if failures:
            raise failures.pop()
        mails.put(mail)

    with TestClient(create_app([kvorum_url], 60, send_mail)) as shop, pytest.warns(kvorum.KvorumWarning):
        shop.put("/products", json=CATALOG)
        shop.post("/users/ada/orders", json=shop.post("/users/ada/cart/ink").json())
        assert mails.get(timeout=60) == ("ada/1", "ada", "Your order 1 costs 5.00.")
