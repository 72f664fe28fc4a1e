/**
 * Generates the name of a transaction's record, the hidden register that stores its outcome. Like any key, the name
 * determines which members store the record.
 */
import { Writer } from "../../base/bytes.js";
import { partitionOf } from "../../base/key-id.js";
import { TRANSACTION_NAME_BYTES } from "../../consensus/transactions/intent.js";
import { recordIdOf } from "../../consensus/transactions/record-id.js";
import { writeFlags } from "../../wire/codec-parts.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";

const NO_KEY = new Uint8Array();
const HEX = "0123456789abcdef";
/**
 * A transaction's record should be stored on the same members as one of the transaction's keys, so that no further
 * member is involved. Random names for the record are tried until one hashes to a partition with those owners, but at
 * most this many. That is enough to hit one particular partition out of 1,024. Small clusters need few tries, because
 * many partitions have the same owners.
 */
const TRIES_MAX = 8_192;

/**
 * Returns the name of a transaction's record, the hidden register that stores its outcome. With an idempotency key,
 * every node derives the same name, so that a retry finds the record. The name also depends on `use`, the kind of
 * transaction, so different kinds do not share a record even if they have the same idempotency key. Without an
 * idempotency key, the name is random.
 */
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
 * Generates a random record name such that the record has the same owners as the key `beside`, so that the transaction
 * involves no additional member (I553). This is only for transactions without an idempotency key. With one, the name
 * must not depend on the keys, because a different request that reuses the idempotency key must find the same record
 * (I373).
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
    // This `name` for the transaction's record hashes to other owners than those of the key `beside`, so try another:
    // write the loop counter into the name's last two bytes. The record's key id (`id`) ends with the name in hex, so
    // patch its last four digits in place. Building the id from scratch would cost far more than hashing it.
    name.set([count >> 8, count & 0xff], name.length - 2);
    for (let digit = 0; digit < 4; digit++) id[id.length - 1 - digit] = HEX.charCodeAt((count >> (4 * digit)) & 0xf);
  }
  return name;
}
