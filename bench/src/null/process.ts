/** One process of the null Dynamo: `node process.js VALUE_BYTES FOLDER|memory PORT OTHER OTHER...`. Prints `ready` when it can reach the others. */
import { NullNode } from "./node.js";
import { DurableStore, MemoryStore } from "./store.js";

const [valueBytes, folder, port, ...others] = process.argv.slice(2);
if (folder === undefined || others.length < 2)
  throw new Error("usage: process VALUE_BYTES FOLDER|memory PORT OTHER OTHER...");

const bytes = Number(valueBytes);
const node = new NullNode(folder === "memory" ? new MemoryStore(bytes) : new DurableStore(folder, bytes));
await node.start(Number(port), others.map(Number));
process.on("SIGTERM", () => process.exit(0));
// The parent holds the other end of stdin, so this process ends with it.
process.stdin.on("end", () => process.exit(0)).resume();
process.stdout.write("ready\n");
