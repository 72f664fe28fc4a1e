/** A head office and a till that share their products. Both run in this process; in real life the office is a cluster, far away. */
import { join } from "node:path";
import { open, type EmbeddedKvorum } from "kvorum";
import { Cable } from "./cable.js";

export interface Product {
  readonly label: string;
  readonly price: number;
  readonly stock: number;
}

export interface Sites {
  readonly office: EmbeddedKvorum;
  readonly till: EmbeddedKvorum;
  readonly cable: Cable;
}

const CATALOGUE: Record<string, Product> = {
  ink: { label: "Blue ink", price: 8, stock: 40 },
  lamp: { label: "Desk lamp", price: 59, stock: 5 },
  pen: { label: "Fountain pen", price: 24, stock: 100 },
};

export async function openSites(folder: string): Promise<Sites> {
  const office = await open({ data: join(folder, "office"), http: "127.0.0.1:0" });
  await office.configure("products", { merge: { "/stock": "sum" } });
  for (const [key, product] of Object.entries(CATALOGUE)) await office.documents("products").put(key, product);

  const url = new URL(`http://${office.http}`);
  const [token, cable] = [await invite(url), await Cable.to(url)];

  // The till opens no port, and gets the products and their rule over its link.
  const till = await open({
    data: join(folder, "till"),
    links: { office: { to: cable.url, token, buckets: ["products"] } },
  });
  await till.links.wait("office");
  return { office, till, cable };
}

/** The same as `kvorum link invite till --bucket products`. */
async function invite(office: URL): Promise<string> {
  const answer = await fetch(new URL("/v1/links/till", office), {
    method: "PUT",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ buckets: ["products"] }),
  });
  if (!answer.ok) throw new Error(await answer.text());
  return ((await answer.json()) as { token: string }).token;
}
