/** A worker process: computes what its node sends, and ends when the node has gone (decision 80). */
import { createPrimitives, mergeText, schemaValidator } from "@kvorum/client/internal";
import { computedHere, VersionVector, type Computation } from "@kvorum/core";
import { version } from "../../base/version.js";
import { computations } from "./computations.js";
import type { Order, Report } from "./messages.js";

const report = (message: Report): void => void process.send?.(message, () => {});

/** A message keeps the fields of a version vector, but not its class. Inputs have no objects that clients have named. */
function revived(input: unknown): unknown {
  if (typeof input !== "object" || input === null || input instanceof Uint8Array) return input;
  if ("lifetimes" in input && Array.isArray(input.lifetimes))
    return VersionVector.ofLifetimes((input as VersionVector).lifetimes);
  for (const [name, part] of Object.entries(input)) Reflect.set(input, name, revived(part));
  return input;
}

// A terminal and systemd signal all processes of a node, which still finishes its requests then.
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
