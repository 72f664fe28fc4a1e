/**
 * The main module of a worker process: it runs the computations that its node sends, and ends when the node has gone
 * (decision 80).
 */
import { createPrimitives, mergeText, schemaValidator } from "@kvorum/client/internal";
import { computedHere, VersionVector, type Computation } from "@kvorum/core";
import { version } from "../../base/version.js";
import { computations } from "./computations.js";
import type { Order, Report } from "./messages.js";

const report = (message: Report): void => void process.send?.(message, () => {});

/**
 * Restores the `VersionVector` instances in a computation's input, because IPC keeps their fields but not their class.
 * They are recognized by their field `lifetimes`. A user's data cannot be mistaken for one: values are not passed as
 * objects, and the field names that users choose for merge rules are JSON Pointers, which begin with a slash.
 */
function revived(input: unknown): unknown {
  if (typeof input !== "object" || input === null || input instanceof Uint8Array) return input;
  if ("lifetimes" in input && Array.isArray(input.lifetimes))
    return VersionVector.ofLifetimes((input as VersionVector).lifetimes);
  for (const [name, part] of Object.entries(input)) Reflect.set(input, name, revived(part));
  return input;
}

// Ignore these signals. A terminal and systemd send them to all processes of a node, and the node still needs its
// worker to finish its requests.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => {});

void createPrimitives().then((plain) => {
  const primitives = {
    ...plain,
    mergeText,
    schemas: schemaValidator,
    onMistake: (name: string, mistake: unknown) => report({ name, mistake }),
  };
  process.on("message", ({ name, input }: Order) => {
    const computation = computations.find((each) => each.name === name) as Computation<unknown, unknown>;
    const outcome = computedHere(primitives, computation, revived(input));
    report({ outcome, residentBytes: process.memoryUsage.rss() });
  });
  report({ version });
});
