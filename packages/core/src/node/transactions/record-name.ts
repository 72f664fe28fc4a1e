/** Names the record of a transaction. */
import { Writer } from "../../base/bytes.js";
import { TRANSACTION_NAME_BYTES } from "../../consensus/transactions/intent.js";
import { writeFlags } from "../../wire/codec-parts.js";
import type { Environment } from "../environment.js";

const NO_KEY = new Uint8Array();

/** The same idempotency key gives the same name at every node, and another one for each use. Without one, the name is new. */
export function recordNameOf(
  { primitives, identity, clock, rng }: Environment,
  idempotencyKey: string | undefined,
  use: "transaction" | "reservation" | "functions",
): Uint8Array {
  const writer = new Writer(primitives.text);
  writeFlags(writer, idempotencyKey !== undefined, use === "reservation", use === "functions");
  writer.string(idempotencyKey ?? `${identity.instance} ${clock.wallMs()} ${rng.u32()} ${rng.u32()}`);
  return primitives.keyedHash(NO_KEY, writer.view()).slice(0, TRANSACTION_NAME_BYTES);
}
