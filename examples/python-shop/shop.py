"""A small shop on FastAPI: products in pages, carts that merge, a checkout that sells each item once, and mails."""

import asyncio
import os
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from typing import Annotated

from fastapi import FastAPI, HTTPException, Query, Request
from fastapi.responses import JSONResponse
from pydantic import BaseModel, Field

import kvorum


class Product(BaseModel):
    title: Annotated[str, Field(min_length=1, max_length=80)]
    cents: Annotated[int, Field(ge=0)]
    stock: Annotated[int, Field(ge=0)] = 0


class Cart(BaseModel):
    items: dict[str, Annotated[int, Field(ge=0, le=99)]] = {}
    ordered: list[str] = []
    """The latest orders whose items have been taken out."""


class Order(BaseModel):
    items: dict[str, int]
    cents: int


class Page(BaseModel):
    products: dict[str, Product]
    cursor: str | None


async def print_mail(message_id: str, user: str, text: str) -> None:
    print(f"mail {message_id} to {user}: {text}")


def create_app(
    urls: list[str] | None = None,
    timeout: float = 5,
    send_mail: Callable[[str, str, str], Awaitable[None]] = print_mail,
) -> FastAPI:
    kv = kvorum.aio.connect(urls or os.environ.get("KVORUM_URL", "http://127.0.0.1:7400").split(","), timeout=timeout)
    # Two devices may fill one cart at once, so it is a document. Stock must not merge, so it is strongly consistent.
    carts = kv.documents("carts", model=Cart, initial=Cart(), merge={"/items/*": "sum", "/ordered": "set"})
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
        found = [each async for each in products.find("byPrice", limit=limit, cursor=cursor)]
        following = found[-1].cursor if len(found) == limit else None
        return Page(products={each.key: each.value for each in found}, cursor=following)

    # Your shop takes the user from its session, and not from the path.
    @app.post("/users/{user}/cart/{sku}")
    async def add(user: str, sku: str, count: int = 1) -> Cart:
        if await products.get(sku) is None:
            raise HTTPException(404, f"there is no product {sku}")

        def added(cart: Cart) -> Cart:
            cart.items[sku] = cart.items.get(sku, 0) + count
            return cart

        return (await carts.update(user, added)).value

    # The page chooses the order's ID: one more than the highest in the `ordered` of the cart that it shows. So a second
    # click, or another device that shows the same cart, finds the order of the first.
    @app.put("/users/{user}/orders/{order_id}")
    async def checkout(user: str, order_id: str) -> Order:
        own = orders.collection(user)
        cart = await carts.get(user)
        items = {sku: count for sku, count in cart.value.items.items() if count > 0} if cart else {}

        async def buy(tx: kvorum.aio.Transaction) -> Order:
            if earlier := await tx.get(own, order_id):
                return earlier.value
            if not items:
                raise HTTPException(409, "the cart is empty")
            order = Order(items=items, cents=0)
            for sku, count in items.items():
                product = await tx.get(products, sku)
                if product is None or product.value.stock < count:
                    raise HTTPException(409, f"{sku} is sold out")
                product.value.stock -= count
                order.cents += count * product.value.cents
                tx.put(products, sku, product.value)
            tx.put(own, order_id, order)
            return order

        order = await kv.transaction(buy)

        # An earlier attempt may have ended right after its commit, so this runs for a repeated order too.
        def without_order(cart: Cart) -> Cart:
            if order_id not in cart.ordered:
                cart.items = {sku: max(0, count - order.items.get(sku, 0)) for sku, count in cart.items.items()}
                cart.ordered = [*cart.ordered[-19:], order_id]
            return cart

        await carts.update(user, without_order)
        return order

    return app
