/** `npm run board [-- --port 3000]`: three nodes that require authentication, and the board's server. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { parseArgs } from "node:util";
import { startCluster, type LocalCluster } from "kvorum/testing";
import { boardApp } from "./server.js";
import { setUp } from "./setup.js";

const { port } = parseArgs({ options: { port: { type: "string", default: "3000" } } }).values;

let starting: Promise<LocalCluster> | undefined;
const end = (code: number): void =>
  void Promise.resolve(starting)
    .then((cluster) => cluster?.close())
    .finally(() => process.exit(code));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => end(0));

try {
  // The port comes first, because the nodes must be told from which origins pages may connect.
  const server = createServer().listen(Number(port), "127.0.0.1");
  await once(server, "listening");
  const origins = ["127.0.0.1", "localhost"].map((host) => `http://${host}:${(server.address() as AddressInfo).port}`);

  console.error("Starting three nodes. Their data is deleted when you end the board with Ctrl-C.");
  starting = startCluster(3, { flags: ["--auth", "--cors-origin", origins.join(",")] });
  const app = starting.then(async (cluster) => boardApp({ urls: cluster.urls, ...(await setUp(cluster)) }));
  server.on(
    "request",
    (request, response) =>
      void app.then(
        (serve) => serve(request, response),
        () => response.destroy(),
      ),
  );
  await app;
  const pids = (await starting).nodes.map(({ pid }) => pid).join(" ");
  console.error(`To see an outage: kill -STOP ${pids}. To end it: kill -CONT ${pids}`);
  console.log(`The board is open: ${origins[0]}`);
} catch (error) {
  const isTaken = (error as NodeJS.ErrnoException).code === "EADDRINUSE";
  console.error(isTaken ? `Port ${port} is taken. Try: npm run board -- --port 0` : (error as Error).message);
  end(1);
}
