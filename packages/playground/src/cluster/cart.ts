/** The shopping cart that the clients share: its key, its value, and both as text. */
import type { MergeRules } from "@kvorum/core";

export const BUCKET = "carts";
export const CART_KEY = "family";

export const ITEMS = ["milk", "bread", "eggs"] as const;
export type Item = (typeof ITEMS)[number];
export type Cart = Readonly<Partial<Record<Item, number>>>;

/** Where two versions changed a quantity, both changes count. */
export const SUMS: MergeRules = Object.fromEntries(ITEMS.map((item) => [`/${item}`, "sum"]));

export function withQuantity(cart: Cart, item: Item, quantity: number): Cart {
  const { [item]: _before, ...others } = cart;
  return quantity > 0 ? { ...others, [item]: quantity } : others;
}

export function bytesOfCart(cart: Cart): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(cart));
}

export function cartOfBytes(bytes: Uint8Array): Cart {
  return JSON.parse(new TextDecoder().decode(bytes)) as Cart;
}

/** `2 milk, 6 eggs`. */
export function cartText(cart: Cart): string {
  const lines = ITEMS.filter((item) => (cart[item] ?? 0) > 0).map(
    (item) => `${cart[item]} ${item === "eggs" && cart[item] === 1 ? "egg" : item}`,
  );
  return lines.join(", ") || "empty";
}
