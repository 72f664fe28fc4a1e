/** The page and its routes. Both sites run the same code, which never asks whether the link is up. */
import { randomUUID } from "node:crypto";
import { fileURLToPath } from "node:url";
import express, { Router, type ErrorRequestHandler, type Express, type RequestHandler } from "express";
import type { EmbeddedKvorum } from "kvorum";
import type { Item, Sites } from "./sites.js";

export function tillApp({ office, till, cable }: Sites): Express {
  return express()
    .use(express.static(fileURLToPath(new URL("../../src/till/public", import.meta.url))), express.json())
    .get("/api", async (_request, response) => {
      response.json({ isCut: cable.isCut, office: await viewOf(office), till: await viewOf(till) });
    })
    .put("/api/cable", ({ body }, response) => {
      if (body?.isCut === true) cable.cut();
      else cable.restore();
      response.json({});
    })
    .use("/api/office", changesAt(office))
    .use("/api/till", changesAt(till))
    .use(refuse);
}

/** Each read goes to the page whole, so that a change can name what its user has seen. */
async function viewOf(kv: EmbeddedKvorum): Promise<object> {
  const products = [];
  for await (const item of kv.documents<Item>("stock").entries()) {
    const sku = item.key.slice(item.key.indexOf("/") + 1);
    products.push({ key: item.key, sku, item, price: await kv.documents<number>("prices").get(sku) });
  }
  const [link] = await kv.links.list();
  return { link, products: products.sort((a, b) => a.key.localeCompare(b.key)) };
}

function changesAt(kv: EmbeddedKvorum): Router {
  const stock = kv.documents<Item>("stock");
  // With its base, a save changes only the edited field, and overwrites nothing that its user has not seen.
  const save =
    (bucket: string): RequestHandler<{ key: string }> =>
    async ({ params, body: { value, base } }, response) => {
      response.json(await kv.documents(bucket).put(params.key, value, { base, idempotencyKey: randomUUID() }));
    };
  return Router()
    .put("/prices/:key", save("prices"))
    .put("/stock/:key", save("stock"))
    .post("/stock/:key/count", async ({ params, body }, response) => {
      // This check covers only this site. Both sites can still sell the last item, which the page then points out.
      await stock.update(params.key, (item) => {
        if (item === undefined) throw new Error("This product has been deleted.");
        if (body.by < 0 && item.stock + body.by < 0) throw new Error(`${item.label} is sold out.`);
        return { ...item, stock: item.stock + Number(body.by) };
      });
      response.json({});
    })
    .post("/stock/:key/decision", async ({ params, body: { path, value, context } }, response) => {
      await stock.decide(params.key, { [path]: value }, { context });
      response.json({});
    })
    .delete("/stock/:key", async ({ params, body: { context } }, response) => {
      response.json(await stock.delete(params.key, { context }));
    });
}

const refuse: ErrorRequestHandler = (error: Error, _request, response, _next) => {
  response.status(400).type("text").send(error.message);
};
