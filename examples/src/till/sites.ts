/** A head office and the till of one shop. Both run in this process; in real life the office is a cluster, far away. */
import { join } from "node:path";
import { open, type EmbeddedKvorum, type LinkOptions } from "kvorum";
import { Cable } from "./cable.js";

/** In the bucket `stock`, under `SHOP/PRODUCT`. The bucket `prices` has a number under `PRODUCT`. */
export interface Item {
  readonly label: string;
  readonly shelf: string;
  readonly stock: number;
}

export interface Sites {
  readonly office: EmbeddedKvorum;
  readonly till: EmbeddedKvorum;
  readonly cable: Cable;
}

const PRICES = { ink: 8, lamp: 59, pen: 24 };
const STOCK: Record<string, Item> = {
  "shop7/ink": { label: "Blue ink", shelf: "A1", stock: 40 },
  "shop7/lamp": { label: "Desk lamp", shelf: "C2", stock: 5 },
  "shop7/pen": { label: "Fountain pen", shelf: "A2", stock: 100 },
  "shop8/pen": { label: "Fountain pen", shelf: "F4", stock: 60 },
};

export async function openSites(folder: string): Promise<Sites> {
  const office = await open({ data: join(folder, "office"), http: "127.0.0.1:0" });
  const stock = office.documents("stock", { merge: { "/stock": "sum" } });
  for (const [key, item] of Object.entries(STOCK)) await stock.put(key, item);
  for (const [key, price] of Object.entries(PRICES)) await office.documents("prices").put(key, price);

  const url = new URL(`http://${office.http}`);
  const cable = await Cable.to(url);
  const ownStock = { buckets: ["stock"], prefix: "shop7/" };
  const prices = { buckets: ["prices"], readOnly: true };

  // The till opens no port, and gets the data and their rules over its links.
  const till = await open({
    data: join(folder, "till"),
    links: {
      office: { ...ownStock, to: cable.url, token: await invite(url, "shop7", ownStock) },
      "office-prices": { ...prices, to: cable.url, token: await invite(url, "shop7-prices", prices) },
    },
  });
  await Promise.all([till.links.wait("office"), till.links.wait("office-prices")]);
  return { office, till, cable };
}

/** The same as `kvorum link invite NAME --bucket …`, with `--prefix` or `--read-only`. */
async function invite(office: URL, name: string, invitation: Omit<LinkOptions, "to" | "token">): Promise<string> {
  const answer = await fetch(new URL(`/v1/links/${name}`, office), {
    method: "PUT",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(invitation),
  });
  if (!answer.ok) throw new Error(await answer.text());
  return ((await answer.json()) as { token: string }).token;
}
