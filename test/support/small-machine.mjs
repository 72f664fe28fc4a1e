/**
 * Preloaded into a node: lets it find so many MiB of memory as `KVORUM_TEST_MEMORY_MIB` says. Nothing enforces that limit.
 * SIGURG makes the node use more than the limit, and the next one lets go of that.
 */
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";

const limitBytes = Number(process.env.KVORUM_TEST_MEMORY_MIB) * 1024 * 1024;
os.totalmem = () => limitBytes;
syncBuiltinESMExports();

let ballast;
process.on("SIGURG", () => {
  ballast = ballast === undefined ? Buffer.alloc(limitBytes, 1) : undefined;
});
