/**
 * A shopping cart that two devices change at the same time. All changes stay. In Dynamo (section 4.4) a removed item would come back; here each version
 * says what it changed, so it stays removed.
 */
import { resolvers } from "@kvorum/client";
import { freshKey, twoShops } from "./two-shops.js";

interface Cart {
  /** The merge matches lines by their `sku`. */
  readonly lines: readonly { readonly sku: string; readonly qty: number }[];
}

const options = { resolve: resolvers.threeWay() };
const line = (sku: string, qty = 1) => ({ sku, qty });
const shown = (cart?: Cart) => cart?.lines.map(({ sku, qty }) => `${qty} ${sku}`).join(", ");

await twoShops(async (here, there) => {
  const key = freshKey("alice");
  const phone = here.bucket<Cart>("carts", options);
  const laptop = there.bucket<Cart>("carts", options);
  await phone.put(key, { lines: [line("book"), line("pen")] });

  // Both read the same cart. The phone removes the book and wants three pens, and the laptop adds a lamp.
  const onPhone = await phone.get(key);
  const onLaptop = await laptop.get(key);
  await phone.put(key, { lines: [line("pen", 3)] }, { context: onPhone?.context ?? null });
  await laptop.put(key, { lines: [line("book"), line("pen"), line("lamp")] }, { context: onLaptop?.context ?? null });

  const merged = await phone.get(key);
  console.log(`${merged?.siblings} versions, merged: ${shown(merged?.value)}`);

  // An update writes the merged cart back, so that one version remains.
  await laptop.update(key, (cart) => ({ lines: [...(cart?.lines ?? []), line("ink")] }));
  const healed = await phone.get(key);
  console.log(`${healed?.siblings} version: ${shown(healed?.value)}`);
});
