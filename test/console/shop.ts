/** Fills a cluster with the data of a small shop: carts with lines, profiles, contracts, images and sessions. */
import { expect } from "vitest";
import type { KvorumNode } from "../support/node.js";

const people = [
  "alice",
  "bruno",
  "chiara",
  "dmitri",
  "elif",
  "femi",
  "greta",
  "hiro",
  "ines",
  "jonas",
  "kaveh",
  "lena",
];
const goods = { pen: 2.5, "lamp-brass": 129, "bulb-e27": 4.9, "shade-linen": 39, "cable-3m": 12.5 };
const JSON_TYPE = "application/json";

export async function fillShop({ http }: KvorumNode): Promise<void> {
  const put = async (key: string, value: string | object, type: string, more = {}): Promise<void> => {
    const body = typeof value === "string" ? value : JSON.stringify(value);
    const headers = { "content-type": type, "kvorum-writer": "checkout-web", ...more };
    expect((await http.put(`/v1/kv/${key}?w=all`, body, headers)).status).toBe(204);
  };
  const merge = { "/lines": { by: "sku" }, "/lines/*/qty": "max", "/tags": "set" };
  expect((await http.put("/v1/buckets/carts", JSON.stringify({ merge }))).status).toBe(200);
  await Promise.all(
    people.flatMap((name, at) => {
      const lines = Object.entries(goods)
        .slice(at % 3, 2 + (at % 4))
        .map(([sku, price], place) => ({ sku, qty: 1 + ((at + place) % 3), price }));
      const cart = { status: at % 4 === 1 ? "paid" : "open", lines, currency: "EUR" };
      const contract = `Delivery contract ${1_041 + at}\n\n${`Lumen delivers to ${name} within 14 days.\n`.repeat(20 * (at + 1))}`;
      const image = `<svg xmlns="http://www.w3.org/2000/svg" width="96" height="96"><circle cx="48" cy="48" r="${20 + at}" fill="#c18a12"/></svg>`;
      return [
        put(`carts/${name}`, cart, JSON_TYPE, at % 3 === 1 ? { "kvorum-ttl": String(86_400 * at) } : {}),
        put(`profiles/${name}@example.org`, { name, city: "Graz", newsletter: at % 2 === 0 }, JSON_TYPE),
        ...(at < 4 ? [put(`contracts/2026-${1_041 + at}`, contract, "text/plain")] : []),
        ...(at < 3 ? [put(`media/avatars%2F${name}.svg`, image, "image/svg+xml")] : []),
      ];
    }),
  );
}
