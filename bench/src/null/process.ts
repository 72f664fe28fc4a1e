/** One process of the null Dynamo: `node process.js [--http PORT] VALUE_BYTES FOLDER|memory PORT OTHER OTHER...`. Prints `ready` when it can reach the others. */
import { once } from "node:events";
import { parseArgs } from "node:util";
import { NullNode } from "./node.js";
import { servePutItem } from "./put-item.js";
import { DurableStore, MemoryStore } from "./store.js";

const { values, positionals } = parseArgs({ options: { http: { type: "string" } }, allowPositionals: true });
const [valueBytes, folder, port, ...others] = positionals;
if (folder === undefined || others.length < 2)
  throw new Error("usage: process [--http PORT] VALUE_BYTES FOLDER|memory PORT OTHER OTHER...");

const bytes = Number(valueBytes);
const node = new NullNode(folder === "memory" ? new MemoryStore(bytes) : new DurableStore(folder, bytes));
await node.start(Number(port), others.map(Number));
if (values.http !== undefined) await once(servePutItem(node, Number(values.http)), "listening");
process.on("SIGTERM", () => process.exit(0));
// The parent holds the other end of stdin, so this process ends with it.
process.stdin.on("end", () => process.exit(0)).resume();
process.stdout.write("ready\n");
