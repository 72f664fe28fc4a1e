/**
 * The queue of a key's updates. If each ran on its own, they would only conflict with each other. So those that wait share a round: one read,
 * their changes one after the other, and one write. For registers and documents, that has the condition that the key still has the version
 * of the read, and between clients the member that answers the reads keeps the order (core's key-lines.ts).
 */
import { equalBytes } from "@kvorum/core/client";
import { nextTurn } from "#platform";
import { ConditionFailedError, ValidationError } from "../errors.js";
import { hasSort, nameOf } from "../base/key.js";
import type { Base } from "./target.js";
import { UpdateBatch } from "./update-batch.js";
import { sharedBy, type Update } from "./update.js";

/** Updates through different bucket objects may have different types. They hand each other bytes. */
type Line = Update<unknown>[];

export class UpdateLines {
  /** By the key's name, in the order of the calls. */
  readonly #lines = new Map<string, Line>();

  update<T, Result>(update: Update<T, Result>, name = nameOf(update.target.name, update.key)): Promise<Result> {
    const line = this.#lines.get(name);
    if (line === undefined) void this.#run(name, [update as Update<unknown>]);
    else line.push(update as Update<unknown>);
    return update.result;
  }

  /** Never rejects. */
  async #run(name: string, line: Line): Promise<void> {
    /** How many of the next rounds have one update each. */
    let alone = 0;
    for (let first = line[0]; first !== undefined; first = line[0]) {
      this.#lines.set(name, line);
      // Updates that come during the round must see what was written before their call, so they wait for the next read.
      const updates = alone-- > 0 ? [first] : sharersOf(first, line);
      try {
        await round(first, updates);
      } catch (error) {
        // A refusal, such as that of a value which is too large, may be the fault of a reservation or of one of the updates.
        const isRefusal = error instanceof ValidationError && error.effect === "none" && !first.requests.runsOnce;
        const yields = isRefusal && first.requests.yields?.() === true;
        if (yields || (isRefusal && updates.length > 1)) {
          if (!yields) alone = updates.length;
          for (const update of updates) update.waitsFor = "turn";
        } else recover(line, error);
      }
      first.requests.release?.();
      line = line.filter(({ isOver }) => !isOver);
    }
    this.#lines.delete(name);
  }
}

/** The updates at the head of the line that would send the same requests as the first. */
function sharersOf(first: Update<unknown>, line: Line): Line {
  const end = line.findIndex(
    ({ key, requests }) =>
      hasSort(key) !== hasSort(first.key) || requests.sharing.some((each, at) => each !== first.requests.sharing[at]),
  );
  return line.slice(0, end < 0 ? undefined : end);
}

async function round(first: Update<unknown>, updates: Line): Promise<void> {
  const { requests, losses, begunMs } = first;
  const readers = requests.runsOnce ? [first] : updates;
  for (const update of readers) update.waitsFor = "read";
  const lostForMs = losses === 0 ? 0 : Math.ceil(performance.now() - begunMs);
  await change(await requests.read(first, lostForMs, sharedBy(readers)), updates);
}

async function change(base: Base, updates: Line): Promise<void> {
  let batch = new UpdateBatch(base, true);
  for (const update of updates) update.waitsFor = "turn";
  for (const update of updates) {
    if (update.isOver) continue;
    if (batch.base.admits?.(update, batch.isEmpty) === false) break;
    let tried = update.try(batch.held);
    if (tried instanceof Promise) {
      const isWaiting = (await Promise.race([tried, new Promise<void>(nextTurn)])) === undefined;
      // A change that waits for something must not hold up the earlier ones: it may be waiting for their result.
      if (isWaiting && !batch.isEmpty) {
        const { held } = batch;
        const next = (await batch.write())?.next;
        // In a fault, the write was merged with others, which this change has not seen.
        if (!held || !next?.held || !equalBytes(held.bytes, next.held.bytes)) return;
        batch = new UpdateBatch(next);
      }
      if (isWaiting) batch.isImmediate = false;
      tried = await tried;
    }
    if (!update.isOver) batch.add(update, tried);
  }
  await batch.write();
}

/** After a failed condition the updates run again. After any other error, the updates that waited for the request end with it. */
function recover(line: Line, error: unknown): void {
  for (const update of line) {
    if (update.isOver) continue;
    const { waitsFor, requests } = update;
    update.waitsFor = "turn";
    if (waitsFor === "turn" || (waitsFor === "change" && !requests.runsOnce)) continue;
    if (error instanceof ConditionFailedError && !requests.runsOnce) update.losses++;
    else update.fail(error);
  }
}
