/**
 * The per-key queue of updates in a client. If concurrent updates of a key ran independently, they would conflict with
 * each other. So the queued updates share a *round*: one read, their functions one after the other, and one write.
 *
 * For strongly consistent keys, and normally for documents, the write is conditional on the key being unchanged since
 * the read. If such updates from different clients compete, the member that serves their reads queues them (core's
 * key-lines.ts).
 */
import { equalBytes } from "@kvorum/core/client";
import { nextTurn } from "#platform";
import { ConditionFailedError, ValidationError } from "../../base/errors.js";
import { hasSort, nameOf } from "../../base/key.js";
import type { Base } from "./target.js";
import { UpdateBatch } from "./update-batch.js";
import { sharedBy, type Update } from "./update.js";

/**
 * The queued updates of one key, oldest first. Updates through different bucket objects may have different value types,
 * so they pass values to each other as bytes.
 */
type Line = Update<unknown>[];

export class UpdateLines {
  /** The queue of each key that has pending updates, by a string that identifies the key and its bucket. */
  readonly #lines = new Map<string, Line>();

  update<T, Result>(update: Update<T, Result>, name = nameOf(update.target.name, update.key)): Promise<Result> {
    const line = this.#lines.get(name);
    if (line === undefined) void this.#run(name, [update as Update<unknown>]);
    else line.push(update as Update<unknown>);
    return update.result;
  }

  /**
   * Runs one key's queued updates until the queue is empty. In each round, the updates at its front share one read, run
   * their functions one after the other, and share one write. Never rejects.
   */
  async #run(name: string, line: Line): Promise<void> {
    /**
     * How many of the next updates get a read and a write of their own. It is set after a request that several updates
     * shared was rejected as invalid, in order to find out which update caused that.
     */
    let alone = 0;
    for (let first = line[0]; first !== undefined; first = line[0]) {
      this.#lines.set(name, line);
      // Only the updates that are queued now share this read and write. An update that arrives later must see
      // everything that was written before its call, so it waits for the next read.
      const updates = alone-- > 0 ? [first] : sharersOf(first, line);
      try {
        await round(first, updates);
      } catch (error) {
        // If the read or the write was rejected as invalid, for example as too large, a retry can help in two cases.
        // The request may have been sent as a transaction, to hold off other writers, and have exceeded a transaction's
        // lower size limit. It is then retried as an ordinary request (`yields`). Or just one of several updates may be
        // the cause, so they are retried one by one. Updates whose function must not run a second time (`runsOnce`) are
        // never retried here.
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

/**
 * Returns the updates at the front of the queue that can share a read and a write with `first`, because they would send
 * the same requests.
 */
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
      // If this update's function is waiting for I/O or a timer, write the result of the earlier updates now. They must
      // not be delayed, because the function may be waiting for one of them to finish.
      if (isWaiting && !batch.isEmpty) {
        const { held } = batch;
        const next = (await batch.write())?.next;
        // Stop if the key's value is not the one that was just written. For example, during a network partition a
        // document's write may have been merged with concurrent ones, which this update's function has not seen. The
        // update then runs again after the next read.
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

/**
 * Handles the failure of a read or write that queued updates share. Updates that were not part of the request stay
 * queued. The others run again if their write was conditional and has failed because another client changed the key
 * first, and otherwise fail with `error`. An update whose function is still running was not part of the request, but
 * fails too if that function must not run a second time (`runsOnce`).
 */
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
