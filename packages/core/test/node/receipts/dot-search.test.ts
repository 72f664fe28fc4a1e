/** Which deduplication records count as an earlier attempt of a write, after its bucket was deleted (I1145). */
import { expect, it } from "vitest";
import { stampAt } from "../../../src/base/hlc.js";
import { DotSearch, type DotSearchOptions } from "../../../src/node/receipts/dot-search.js";
import { ChainActor } from "../../../src/versions/actor.js";

const DELETED_MS = 1_700_000_000_000;
const WRITE = { id: new Uint8Array(16).fill(1), check: 5n };

/** Judges a retry of `WRITE`, given one record of it. `check` is that of the request which left the record. */
function judge({ atMs, isInState, check = WRITE.check }) {
  const search = new DotSearch({
    environment: { clock: { wallMs: () => DELETED_MS + 1_000 } },
    buckets: { recentDeletionOf: () => stampAt(DELETED_MS) },
    journal: { dot: { atHand: () => [] } },
  } as unknown as DotSearchOptions);
  const dot = { actor: new ChainActor(1, 1, 1, 1), n: 1 };
  const receipts = [{ operation: { ...WRITE, check }, dot, stamp: stampAt(atMs) }];
  const state = { siblings: [], vector: { covers: () => isInState } };
  return search.earlier({}, WRITE, state, { receipts, isComplete: true }).kind;
}

it("a write that the key's state still includes is not applied again, whatever its timestamp", () => {
  const kinds = [-1, 0, 1].map((ms) => judge({ atMs: DELETED_MS + ms, isInState: true }));
  expect(kinds).toEqual(["done", "done", "done"]);
});

it("another request may use the idempotency key of a write that was deleted with the bucket", () => {
  const kinds = [-1, 0, 1].map((ms) => judge({ atMs: DELETED_MS + ms, isInState: false, check: 6n }));
  expect(kinds).toEqual(["new", "new", "mismatch"]);
});
