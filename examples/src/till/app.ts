/** The page and its routes. Both sites run the same code, which never asks whether the link is up. */
import { fileURLToPath } from "node:url";
import express, { Router, type ErrorRequestHandler, type Express } from "express";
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
      response.end();
    })
    .use("/api/office", changesAt(office))
    .use("/api/till", changesAt(till))
    .use(refuse);
}

async function viewOf(kv: EmbeddedKvorum): Promise<object> {
  const products = [];
  for await (const { key, value, questions, context } of kv.documents<Item>("stock").entries()) {
    const price = await kv.documents<number>("prices").get(productOf(key));
    products.push({ key, value, questions, context, price: price?.value });
  }
  const [link] = await kv.links.list();
  return { link, products: products.sort((a, b) => a.key.localeCompare(b.key)) };
}

function changesAt(kv: EmbeddedKvorum): Router {
  const products = kv.documents<Item>("stock");
  return Router()
    .patch("/:key", async ({ params, body }, response) => {
      response.json(await products.patch(params.key, body));
    })
    .put("/:key/price", async ({ params, body }, response) => {
      response.json(await kv.documents<number>("prices").update(productOf(params.key), () => Number(body.price)));
    })
    .post("/:key/decision", async ({ params, body }, response) => {
      response.json(await products.decide(params.key, body.answers, { context: body.context }));
    })
    .delete("/:key", async ({ params }, response) => {
      response.json(await products.delete(params.key));
    });
}

function productOf(key: string): string {
  return key.slice(key.indexOf("/") + 1);
}

const refuse: ErrorRequestHandler = (error: Error, _request, response, _next) => {
  response.status(400).type("text").send(error.message);
};
