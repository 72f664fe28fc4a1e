/**
 * When a write is acknowledged, it must be flushed on the disks of W distinct owners; on W distinct members if the request was sloppy. The checker
 * looks at the flushed bytes at that very moment.
 */
import { formatDot, type Dot, type PutCommand } from "@kvorum/core";
import { nameOf, type Operation } from "../history.js";
import { newDots } from "../lens.js";
import { tagOf } from "../workload/values.js";
import type { WorldEvent } from "../world/world.js";
import { describe, type Bench, type Checker } from "./checker.js";
import { Losses } from "./losses.js";

export function acknowledgements(bench: Bench): Checker {
  const losses = new Losses();
  return {
    event: (event) => {
      losses.event(event, bench.world.nowMs);
      if (event.kind === "acknowledged") check(bench, losses, event);
    },
  };
}

function check(bench: Bench, losses: Losses, event: WorldEvent & { readonly kind: "acknowledged" }): void {
  const operation = operationOf(bench, event.message);
  if (operation === undefined) return;
  const dot = dotOf(bench, operation, event);
  if (dot === undefined) return bench.skip("dot-unknown");
  const { bucket, key } = operation;
  const { names, standing } = bench.world;
  // A member that was removed since may have been an owner when it confirmed the write.
  const departed = names.filter((name) => !standing.includes(name));
  // A fault that this answer has set off may have cut the power of all members, and then none tells the owners.
  const owners = bench.lens.owners(bucket, key);
  const members = operation.sloppy || owners.length === 0 ? names : new Set([...owners, ...departed]);
  const holders = [...members].filter((owner) => {
    const record = bench.lens.flushed(owner, bucket, key);
    return record !== undefined && bench.lens.state(record.body).vector.covers(dot);
  });
  if (holders.length >= event.needed) return;
  const where = holders.join(" and ") || "no disk";
  const what = `${event.node} acknowledged ${describe(operation)} as ${formatDot(dot)} with ${event.needed} needed: it is on ${where}`;
  const possible = [...members].filter(
    (owner) => holders.includes(owner) || losses.happened(owner, nameOf(operation), operation.startMs),
  );
  bench.report("acknowledged-is-durable", what, possible.length >= event.needed && "copy-lost-before-response");
}

/** A delete writes no value by which its operation could be identified. */
function operationOf(bench: Bench, { value }: PutCommand): Operation | undefined {
  const tag = value && tagOf(bench.world.primitives, value);
  return tag === undefined ? undefined : bench.history.writerOf(tag);
}

/**
 * The dot that the answer names. Do not take it from the coordinator's disk: a retried write may have two dots, and the disk may show the one of an
 * unacknowledged attempt. Undefined when the context covers more than the write, or was cut to its size limit.
 */
function dotOf(
  bench: Bench,
  { bucket, key }: Operation,
  { message, context }: { readonly message: PutCommand; readonly context: Uint8Array },
): Dot | undefined {
  const asked = bench.lens.context(bucket, key, message.context);
  const answered = bench.lens.context(bucket, key, context);
  if (asked === undefined || answered === undefined) return undefined;
  const dots = newDots(asked.vector, answered.vector);
  return dots.length === 1 ? dots[0] : undefined;
}
