/**
 * Before a receipt is dropped, every owner puts it into its memory of operations. So an owner that has missed a patch
 * recognises a late retry of it too (decision 64).
 */
import { Writer } from "../../base/bytes.js";
import { NO_STAMP } from "../../base/hlc.js";
import type { Primitives } from "../../base/primitives.js";
import { decodeRecord } from "../../merging/record/codec.js";
import { namedDotsIn } from "../../merging/record/receipts.js";
import type { KeyState } from "../../versions/key-state.js";
import type { OperationMemory } from "../../versions/operation-memory.js";
import { OPERATION_ID_BYTES, type Operation } from "../../versions/operation.js";
import { encodePast } from "../../versions/past-operation.js";

/** The name in the receipts of a patch. */
export function receiptOf(primitives: Primitives, { id, check }: Operation): Uint8Array {
  const writer = new Writer(primitives.text, 8);
  writer.u64(primitives.hash64(id, check));
  return writer.take();
}

/** What stands for a receipt in the memory of operations. */
export function operationOfReceipt(name: Uint8Array): Operation {
  const id = new Uint8Array(OPERATION_ID_BYTES);
  // The memory's index uses the last bytes.
  id.set(name, id.length - name.length);
  return { id, check: 0n };
}

export function rememberReceipts(
  { text }: Primitives,
  memory: OperationMemory,
  keyHash: bigint,
  state: KeyState,
): void {
  for (const sibling of state.siblings) {
    // A record comes from a client, so it may name dots that never were.
    const known = namedDotsIn(decodeRecord(sibling, text)).filter(({ dot }) => dot.n > 0 && state.vector.covers(dot));
    const past = known.map(({ name, dot }) => ({ operation: operationOfReceipt(name), dot, stamp: NO_STAMP }));
    memory.remember(keyHash, encodePast(past));
  }
}
