/**
 * Preloaded into a node: lets it find so many MiB of memory as `KVORUM_TEST_MEMORY_MIB` says. Nothing enforces that limit.
 * SIGURG makes the node use more than the limit, and the next one lets go of that. SIGWINCH fills its memory to 410 MiB, in
 * a thread, where it looks like memory that the allocator has kept. SIGALRM makes the allocator really keep 400 MiB, as a flood can.
 */
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { Worker } from "node:worker_threads";

const limitBytes = Number(process.env.KVORUM_TEST_MEMORY_MIB) * 1024 * 1024;
os.totalmem = () => limitBytes;
syncBuiltinESMExports();

let ballast;
process.on("SIGURG", () => {
  ballast = ballast === undefined ? Buffer.alloc(limitBytes, 1) : undefined;
});

const FILL = `const kept = Buffer.alloc(410 * 2 ** 20 - process.memoryUsage.rss(), 1); setInterval(() => kept, 60_000);`;
process.on("SIGWINCH", () => new Worker(FILL, { eval: true, env: {}, execArgv: [] }).unref());

// The C allocator shrinks its heap only from the end, so the few buffers that stay hold on to all that lies between them.
const staying = [];
process.on("SIGALRM", () => {
  const buffers = Array.from({ length: 6_400 }, () => Buffer.alloc(64 * 1024, 1));
  staying.push(...buffers.filter((_, at) => at % 100 === 99));
});
