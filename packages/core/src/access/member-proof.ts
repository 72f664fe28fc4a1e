/**
 * The proof with which a member authenticates at the start of a connection: a keyed hash that only holders of the
 * cluster's member key can compute (I158). It covers both greetings of the connection, and each of those contains fresh
 * random bytes. So a recorded proof cannot be replayed on another connection, in the other direction, or to another
 * member (decision 50).
 */
import { Writer } from "../base/bytes.js";
import type { Primitives } from "../base/primitives.js";
import { hexOf, isSameSecret } from "./token.js";

export const MEMBER_KEY_BYTES = 32;
const PURPOSE = 0x63;
const OLD_PURPOSE = 0x6d;

export interface Greeting {
  readonly name: string;
  readonly instance: number;
  readonly process: number;
  readonly credential?: string | undefined;
  readonly challenge?: { readonly random: Uint8Array; readonly dialled: string } | undefined;
}

/** The greetings of both sides of a connection. `by` says which side is proving its identity. */
export interface Exchange {
  readonly opener: Greeting;
  readonly acceptor: Greeting;
  readonly by: "opener" | "acceptor";
}

export function memberProof(primitives: Primitives, key: Uint8Array, { opener, acceptor, by }: Exchange): string {
  const writer = new Writer(primitives.text);
  writer.u8(PURPOSE);
  writer.u8(by === "opener" ? 0 : 1);
  for (const greeting of [opener, acceptor]) {
    writeIdentity(writer, greeting);
    writer.blob(greeting.challenge?.random ?? new Uint8Array(0));
    writer.string(greeting.challenge?.dialled ?? "");
  }
  return hexOf(primitives.keyedHash(key, writer.take()));
}

/**
 * The keyed hash with which a member proves that it has the cluster's member key, if it has not heard yet that the other
 * side can check a *challenge*: the fresh random bytes that make a proof valid for one connection only. So this proof is
 * the same on every connection of a process, and whoever receives it can replay it.
 * It is therefore accepted only from members that have not announced that they support challenges.
 */
export function oldProof(primitives: Primitives, key: Uint8Array, greeting: Greeting): string {
  const writer = new Writer(primitives.text);
  writer.u8(OLD_PURPOSE);
  writeIdentity(writer, greeting);
  return hexOf(primitives.keyedHash(key, writer.take()));
}

export function isSameProof(proof: string, credential = ""): boolean {
  return isSameSecret(bytesOf(credential), bytesOf(proof));
}

/**
 * Derives the *member key*, the shared secret with which members authenticate to each other when they connect. Normally
 * a data directory stores that key. One from an older release does not, so the key is then computed from the cluster's
 * general `secret`, which all members have.
 */
export function derivedKey(primitives: Primitives, secret: Uint8Array): Uint8Array {
  return primitives.keyedHash(secret, Uint8Array.of(OLD_PURPOSE));
}

function writeIdentity(writer: Writer, { name, instance, process }: Greeting): void {
  writer.string(name);
  writer.u48(instance);
  writer.u48(process);
}

function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(text, (letter) => letter.charCodeAt(0));
}
