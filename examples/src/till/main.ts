/** `npm run till [-- --port 3000]`: a head office and a till side by side, on a page that can cut their link. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { tillApp } from "./app.js";
import { openSites } from "./sites.js";

const { values } = parseArgs({ options: { port: { type: "string", default: "3000" } } });

console.error("Starting a head office and a till. Their data is deleted when you end them with Ctrl-C.");
const folder = mkdtempSync(join(tmpdir(), "kvorum-till-"));
process.on("exit", () => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(0));

try {
  const sites = await openSites(folder);
  const server = tillApp(sites).listen(Number(values.port), "127.0.0.1");
  await once(server, "listening");
  console.log(`The till is open: http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  console.log(`The office's console: http://${sites.office.http}`);
} catch (error) {
  const isTaken = (error as NodeJS.ErrnoException).code === "EADDRINUSE";
  console.error(isTaken ? `Port ${values.port} is taken. Try: npm run till -- --port 0` : (error as Error).message);
  process.exit(1);
}
