/** `npm run shop [-- --port 3000] [SEED…]`: the shop, on three nodes of its own unless it is given the peer addresses of a cluster. */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { parseArgs } from "node:util";
import { connect } from "@kvorum/client";
import { Router } from "express";
import { startCluster } from "kvorum/testing";
import { shopApp } from "./app.js";
import { Shop } from "./shop.js";

const { values, positionals: seeds } = parseArgs({
  options: { port: { type: "string", default: "3000" } },
  allowPositionals: true,
});

if (seeds.length === 0) console.error("Starting three nodes. Their data is deleted when the shop ends.");
const cluster = seeds.length === 0 ? await startCluster(3) : undefined;
const end = (code: number): void => void Promise.resolve(cluster?.close()).finally(() => process.exit(code));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => end(0));

/** Lets the page kill and start the shop's own nodes. */
const nodes = cluster?.nodes ?? [];
const switches = Router()
  .get("/api/nodes", (_request, response) => {
    response.json(nodes.map(({ name, running, http }) => ({ name, running, url: `http://${http}` })));
  })
  .put("/api/nodes/:name", async ({ params, body }, response) => {
    const node = nodes.find(({ name }) => name === params.name);
    if (node?.running === true && body?.running === false) await node.kill();
    else if (node?.running === false && body?.running === true) await node.start();
    response.status(node === undefined ? 404 : 200).json({});
  });

try {
  const shop = await Shop.open(await connect(cluster?.seeds ?? seeds, { name: "shop" }));
  const server = shopApp(shop, process.env["SHOP_SECRET"] ?? randomUUID(), switches).listen(
    Number(values.port),
    "127.0.0.1",
  );
  await once(server, "listening");
  console.log(`The shop is open: http://127.0.0.1:${(server.address() as AddressInfo).port}`);
} catch (error) {
  const isTaken = (error as NodeJS.ErrnoException).code === "EADDRINUSE";
  console.error(isTaken ? `Port ${values.port} is taken. Try: npm run shop -- --port 0` : (error as Error).message);
  end(1);
}
