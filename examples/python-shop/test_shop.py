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
    users = ["ada", "bob", "cy"]
    for user in users:
        shop.post(f"/users/{user}/cart/lamp")
    with ThreadPoolExecutor() as pool:
        statuses = pool.map(lambda user: shop.put(f"/users/{user}/orders/1").status_code, users)
    assert sorted(statuses) == [200, 409, 409]


def test_a_second_click_buys_nothing_more(shop, kv):
    shop.post("/users/ada/cart/pen", params={"count": 2})
    assert [shop.put("/users/ada/orders/1").json() for _ in range(2)] == [{"items": {"pen": 2}, "cents": 400}] * 2
    assert kv.consistent_bucket("products").get("pen").value["stock"] == 48
    assert shop.put("/users/ada/orders/2").status_code == 409


def test_a_retry_empties_the_cart_that_its_first_attempt_has_left(shop, kv):
    shop.post("/users/ada/cart/pen", params={"count": 3})
    kv.consistent_bucket("orders", ordered=True).collection("ada").put("1", {"items": {"pen": 2}, "cents": 400})
    for _ in range(2):
        assert shop.put("/users/ada/orders/1").status_code == 200
    assert kv.documents("carts").get("ada").value["items"] == {"pen": 1}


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
        shop.post("/users/ada/cart/ink")
        shop.put("/users/ada/orders/7")
        assert mails.get(timeout=60) == ("ada/7", "ada", "Your order 7 costs 5.00.")
