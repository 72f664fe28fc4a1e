/** What an open page shows, again and again as it changes. Each part reads once at `ready` or `reset`, and then follows the changes. */
import { catalogue } from "./catalogue.js";
import type { Shop } from "./shop.js";

/** Gives the page the new state of one of its parts. */
export type Show = (part: string, state: unknown) => void;

export async function followStock({ stock }: Shop, show: Show, signal: AbortSignal): Promise<void> {
  const left: Record<string, number> = {};
  for await (const event of stock.watch({ signal })) {
    if (event.type === "change") left[event.key] = event.deleted ? 0 : event.value;
    else await Promise.all(catalogue.map(async ({ sku }) => (left[sku] = (await stock.get(sku))?.value ?? 0)));
    show("stock", left);
  }
}

export async function followCart({ carts }: Shop, name: string, show: Show, signal: AbortSignal): Promise<void> {
  for await (const event of carts.watch({ key: name, signal })) {
    const cart = event.type !== "change" ? await carts.get(name) : event.deleted ? undefined : event;
    show("cart", cart?.value ?? {});
  }
}

/** The page has only the last ten, so any event is a reason to read them again. */
export async function followOrders(shop: Shop, name: string, show: Show, signal: AbortSignal): Promise<void> {
  for await (const _ of shop.orders.watch({ key: name, signal })) show("orders", await shop.lastOrders(name));
}
