"""A small shop on FastAPI: products in pages, carts that merge, a checkout that sells each item once, and mails."""

import asyncio
import os
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from functools import partial
from typing import Annotated

from fastapi import FastAPI, HTTPException, Query, Request
from fastapi.responses import JSONResponse
from pydantic import BaseModel, Field, PositiveInt

import kvorum


class Product(BaseModel):
    title: Annotated[str, Field(min_length=1, max_length=80)]
    cents: Annotated[int, Field(ge=0)]
    stock: Annotated[int, Field(ge=0)] = 0


class Cart(BaseModel):
    items: dict[str, Annotated[int, Field(ge=0, le=99)]] = {}
    ordered: int = 0
    """The number of the last order whose items have been taken out."""


class Order(BaseModel):
    """A cart as its customer sees it. The page sends it back unchanged to buy it."""

    number: PositiveInt
    items: dict[str, PositiveInt]
    cents: int


class Page(BaseModel):
    products: dict[str, Product]
    cursor: str | None


def without(order: Order, cart: Cart) -> Cart:
    if cart.ordered >= order.number:
        return cart
    items = {sku: max(0, count - order.items.get(sku, 0)) for sku, count in cart.items.items()}
    return Cart(items=items, ordered=order.number)


async def print_mail(message_id: str, user: str, text: str) -> None:
    print(f"mail {message_id} to {user}: {text}")


def create_app(
    urls: list[str] | None = None,
    timeout: float = 5,
    send_mail: Callable[[str, str, str], Awaitable[None]] = print_mail,
) -> FastAPI:
    kv = kvorum.aio.connect(urls or os.environ.get("KVORUM_URL", "http://127.0.0.1:7400").split(","), timeout=timeout)
    # Two devices may fill one cart at once, so it is a document. Stock must not merge, so it is strongly consistent.
    carts = kv.documents("carts", model=Cart, initial=Cart(), merge={"/items/*": "sum", "/ordered": "max"})
    products = kv.consistent_bucket("products", model=Product, indexes={"byPrice": {"paths": ["/cents"]}})
    orders = kv.consistent_bucket("orders", model=Order, ordered=True)

    # An order is confirmed even if this process dies right after the checkout, or the mail service is down. A change
    # may come twice, so the mail has an ID by which that service drops the second.
    async def confirm(change: kvorum.Event[kvorum.Versioned]) -> None:
        if not change.deleted:
            text = f"Your order {change.sort} costs {change.value.cents / 100:.2f}."
            await send_mail(f"{change.key}/{change.sort}", change.key, text)

    @asynccontextmanager
    async def lifespan(_: FastAPI) -> AsyncIterator[None]:
        async with kv:
            for bucket, model in {"carts": Cart, "products": Product, "orders": Order}.items():
                await kv.configure(bucket, schema=model)
            stop = asyncio.Event()
            mailer = asyncio.create_task(orders.subscribe("mailer", confirm, stop=stop))
            yield
            stop.set()
            await mailer

    app = FastAPI(lifespan=lifespan)

    @app.exception_handler(kvorum.KvorumError)
    async def explain(_: Request, error: kvorum.KvorumError) -> JSONResponse:
        status = 422 if isinstance(error, kvorum.ValidationError) else 503
        return JSONResponse({"detail": error.message, "effect": error.effect}, status)

    @app.put("/products")
    async def load(catalog: dict[str, Product]) -> int:
        return await products.put_many(catalog)

    @app.get("/products")
    async def cheapest_first(cursor: str | None = None, limit: Annotated[int, Query(ge=1, le=100)] = 20) -> Page:
        in_stock = products.find(where={"stock": {"$gt": 0}}, order_by=["cents"], limit=limit, cursor=cursor)
        found = [each async for each in in_stock]
        following = found[-1].cursor if len(found) == limit else None
        return Page(products={each.key: each.value for each in found}, cursor=following)

    # Your shop takes the user from its session, and not from the path.
    @app.get("/users/{user}/cart")
    async def show_cart(user: str) -> Order:
        cart = found.value if (found := await carts.get(user)) else Cart()
        # A document cannot take part in a transaction. So an order's items leave the cart here, before the cart is
        # shown again, even if this process has died right after the checkout. What another device has added stays.
        while placed := await orders.collection(user).get(str(cart.ordered + 1)):
            cart = (await carts.update(user, partial(without, placed.value))).value
        skus = [sku for sku, count in cart.items.items() if count > 0]
        prices = {sku: product.value.cents for sku in skus if (product := await products.get(sku))}
        items = {sku: cart.items[sku] for sku in prices}
        return Order(number=cart.ordered + 1, items=items, cents=sum(prices[sku] * items[sku] for sku in items))

    @app.post("/users/{user}/cart/{sku}")
    async def add(user: str, sku: str, count: int = 1) -> Order:
        if await products.get(sku) is None:
            raise HTTPException(404, f"there is no product {sku}")

        def added(cart: Cart) -> Cart:
            cart.items[sku] = cart.items.get(sku, 0) + count
            return cart

        await carts.update(user, added)
        return await show_cart(user)

    # A second click, or another device that shows the same cart, sends the same number, and finds the first order.
    @app.post("/users/{user}/orders")
    async def checkout(user: str, order: Order) -> Order:
        own = orders.collection(user)
        if not order.items:
            raise HTTPException(409, "the cart is empty")

        async def buy(tx: kvorum.aio.Transaction) -> None:
            if earlier := await tx.get(own, str(order.number)):
                if earlier.value != order:
                    raise HTTPException(409, "another order has just been placed: look at the cart again")
                return
            cents = 0
            for sku, count in order.items.items():
                product = await tx.get(products, sku)
                if product is None or product.value.stock < count:
                    raise HTTPException(409, f"{sku} is sold out")
                product.value.stock -= count
                cents += count * product.value.cents
                tx.put(products, sku, product.value)
            if cents != order.cents:
                raise HTTPException(409, "a price has changed: look at the cart again")
            tx.put(own, str(order.number), order)

        await kv.transaction(buy)
        return order

    return app
