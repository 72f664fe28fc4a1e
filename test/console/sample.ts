/** What the console shows in its tests and pictures: a shop with conflicts, a history, a consistent bucket and a table. */
import { expect } from "vitest";
import type { KvorumNode } from "../support/node.js";
import { fillItems } from "./items.js";
import { race } from "./race.js";
import { fillShop } from "./shop.js";
import { fillTodos } from "./todos.js";

export async function fillSample(node: KvorumNode): Promise<void> {
  await fillShop(node);
  const { http } = node;
  await fillTodos(node);
  await fillConflicts(node);
  await fillItems(node);
  const put = async (key: string, value: string, type: string, writer: string): Promise<void> => {
    const answer = await http.put(`/v1/kv/${key}`, value, { "content-type": type, "kvorum-writer": writer });
    expect(answer.status).toBe(204);
  };
  const drawing = (colour: string): string =>
    `<svg xmlns="http://www.w3.org/2000/svg" width="120" height="80"><script>alert(1)</script><rect width="120" height="80" fill="${colour}"/></svg>`;
  expect((await http.put("/v1/buckets/prices", '{"conflicts":"lww"}')).status).toBe(200);
  await put("prices/2026-winter", '{\n  "bulb-e27": 4.5,\n  "lamp-brass": 119\n}\n', "application/json", "Mara Huber");
  await put("prices/2026-winter", '{\n  "bulb-e27": 0,\n  "lamp-brass": 0\n}\n', "application/json", "price-import");
  await put("prices/2026-winter", '{\n  "bulb-e27": 4.9,\n  "lamp-brass": 129\n}\n', "application/json", "Mara Huber");
  expect((await http.put("/v1/buckets/seats", '{"consistency":"consistent"}')).status).toBe(200);
  await put("seats/12a", '{"passenger":null}', "application/json", "timetable");
  for (const colour of ["#0a6871", "#c18a12"])
    await put("media/logo.svg", drawing(colour), "image/svg+xml", "designer");
}

async function fillConflicts(node: KvorumNode): Promise<void> {
  const policy = (days: number, contact: string): string =>
    `Changed your mind? You may return any item within ${days} days of delivery. Lamps must be unused.\n\n` +
    `Write to ${contact}, and we send you a label.\n\nWe pay the money back within a week.\n`;
  await race(node, "/v1/kv/pages/returns-policy", policy(14, "us"), {
    "Mara Huber": policy(14, "service@lumen.example"),
    "cms-sync": policy(30, "returns@lumen.example"),
  });
  const mara = { name: "Mara Huber", email: "mara@example.org", newsletter: false, address: { city: "Graz" } };
  await race(node, "/v1/kv/profiles/mara@example.org", mara, {
    accounts: { ...mara, email: "mara.huber@example.org" },
    mailings: { ...mara, newsletter: true },
    "support-desk": { ...mara, address: { city: "Linz" } },
  });
  const bulb = { sku: "bulb-e27", qty: 2, price: 4.9 };
  const shade = { sku: "shade-linen", qty: 1, price: 39 };
  const cart = { customer: "8812", lines: [bulb, shade], coupon: "WELCOME", delivery: "pickup" };
  await race(node, "/v1/kv/carts/customer-8812", cart, {
    "checkout-web": { ...cart, lines: [{ ...bulb, qty: 4 }, shade], coupon: "WINTER10" },
    "mobile-sync": { ...cart, lines: [bulb, shade, { sku: "lamp-brass", qty: 1, price: 129 }], coupon: "APP5" },
  });
}
