/** Names the record of a transaction. The name decides which members hold it. */
import { Writer } from "../../base/bytes.js";
import { partitionOf } from "../../base/key-id.js";
import { TRANSACTION_NAME_BYTES } from "../../consensus/transactions/intent.js";
import { recordIdOf } from "../../consensus/transactions/record-id.js";
import { writeFlags } from "../../wire/codec-parts.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";

const NO_KEY = new Uint8Array();
const HEX = "0123456789abcdef";
/** Enough to hit a single one of 1,024 partitions. Small clusters need few tries, because many partitions have the same owners. */
const TRIES_MAX = 8_192;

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

/**
 * A new name whose record has the owners of the key `beside`, so that the transaction needs no further member (I553). Only for a
 * transaction without an idempotency key: with one, a request for other keys must find the same record (I373).
 */
export function recordNameBeside(
  environment: Environment,
  placements: Pick<Placements, "of" | "keyOf">,
  beside: Uint8Array,
): Uint8Array {
  const { primitives, identity } = environment;
  const wanted = placements.of(placements.keyOf(beside).partition).all;
  const name = recordNameOf(environment, undefined, "transaction");
  const id = recordIdOf(primitives, name);
  for (let count = 0; count < TRIES_MAX; count++) {
    const { all } = placements.of(partitionOf(primitives.hash64(id), identity.partitions));
    if (all.length === wanted.length && all.every((owner) => wanted.includes(owner))) break;
    // The name ends with the count. Making its id anew would cost far more than hashing it.
    name.set([count >> 8, count & 0xff], name.length - 2);
    for (let digit = 0; digit < 4; digit++) id[id.length - 1 - digit] = HEX.charCodeAt((count >> (4 * digit)) & 0xf);
  }
  return name;
}
