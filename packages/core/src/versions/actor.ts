/**
 * Actors and dots. An *actor* has one counter in a version vector. A *dot* is an actor with a value of that counter (an
 * *event*), and identifies one write (Almeida et al., "Dotted version vectors", §3).
 *
 * An actor is not a node, but one chain of writes in one lifetime of one key on one node. If it were a node, then a
 * node that had lost a key would count from 1 again, and other replicas would drop its new writes as old (decision 4,
 * known disaster 1).
 */

/**
 * A period during which a node held a key's record without losing any of it. `boot` counts the node's starts, and is
 * durable. `birth` counts the lifetimes within one start. So the pair is never repeated, and starting a lifetime needs
 * no extra write to disk.
 */
export interface Lifetime {
  readonly boot: number;
  readonly birth: number;
}

/**
 * What a version vector has a counter for: one chain of writes in one lifetime of a key on a node.
 *
 * `instance` is the random 48-bit ID of the node's data directory. `chain` numbers the lifetime's chains from 0. A
 * *chain* is a series of writes in which each replaces all earlier ones, so concurrent writes through one node are in
 * different chains.
 */
export interface Actor extends Lifetime {
  readonly instance: number;
  readonly chain: number;
}

/**
 * An {@link Actor} as a class, for speed. V8 lays out object literals on the assumption that their numbers are small
 * integers. After one literal of this shape has held a larger number, such as an instance ID, V8 converts each new one
 * at its first use, and discards the code that it has optimized for them. The fields of a class hold any number without
 * that cost.
 */
export class ChainActor implements Actor {
  constructor(
    readonly instance: number,
    readonly boot: number,
    readonly birth: number,
    readonly chain: number,
  ) {}
}

/** Identifies one write, as write number `n` (from 1) of an actor. A dot is never used for another write (I5). */
export interface Dot {
  readonly actor: Actor;
  readonly n: number;
}

/**
 * The largest instance ID, which has 48 random bits. An actor's `boot` and `birth`, and its event counter, are limited
 * to 48 bits too.
 */
export const INSTANCE_MAX = 2 ** 48 - 1;
export const COUNTER_MAX = INSTANCE_MAX;

/**
 * A reserved instance ID that no member has. When siblings are copied to a new key, as by an import, their clocks get
 * made-up writes of this instance. These stand for the history that the siblings had at their source, so that the
 * copies merge in the same way as the originals (decision 62).
 */
export const COPIED_INSTANCE = 0xc0c0c0c0c0c0;

/**
 * Whether the actor is chain 0 of the reserved {@link COPIED_INSTANCE}. Copied siblings, as from an import, get a
 * made-up history in their clocks, and this actor's only write marks the beginning of that history.
 */
export function isStartOfCopy({ instance, chain }: Actor): boolean {
  return instance === COPIED_INSTANCE && chain === 0;
}

/**
 * Orders lifetimes by instance, boot and birth. It subtracts the fields directly, for speed, because every write
 * compares many lifetimes. Differences of 48-bit numbers are exact.
 */
export function compareLifetimes(a: Lifetime & { instance: number }, b: Lifetime & { instance: number }): number {
  return a.instance - b.instance || a.boot - b.boot || a.birth - b.birth;
}

/** A string that identifies a lifetime, for use as a key in maps and sets. */
export function lifetimeKey({ instance, boot, birth }: Lifetime & { instance: number }): string {
  return `${instance}.${boot}.${birth}`;
}

export function compareActors(a: Actor, b: Actor): number {
  return compareLifetimes(a, b) || a.chain - b.chain;
}

/** The canonical order of dots. It does not tell which write came first. */
export function compareDots(a: Dot, b: Dot): number {
  return a === b ? 0 : compareActors(a.actor, b.actor) || a.n - b.n;
}

let last = { instance: -1, text: "" };

/** `<instance as 12 hex>.<boot>.<birth>`, and `.<chain>` when the chain is not the first. */
export function formatActor(actor: Actor): string {
  // Cache the last instance's hex text. A page of items names the same few instances again and again, and 48-bit
  // numbers are slow to format.
  if (actor.instance !== last.instance)
    last = { instance: actor.instance, text: actor.instance.toString(16).padStart(12, "0") };
  const lifetime = `${last.text}.${actor.boot}.${actor.birth}`;
  return actor.chain === 0 ? lifetime : `${lifetime}.${actor.chain}`;
}

/** Formats a dot as text: its actor, a colon, and its counter. */
export function formatDot(dot: Dot): string {
  return `${formatActor(dot.actor)}:${dot.n}`;
}

const ACTOR = /^([0-9a-f]{12})\.(0|[1-9]\d{0,15})\.(0|[1-9]\d{0,15})(?:\.([1-9]\d{0,15}))?$/;
const COUNTER = /^[1-9]\d{0,15}$/;

/** Parses the result of {@link formatActor}; undefined for any other text. */
export function parseActor(text: string): Actor | undefined {
  const parts = ACTOR.exec(text);
  if (parts === null) return undefined;
  const instance = Number.parseInt(parts[1] as string, 16);
  const boot = Number(parts[2]);
  const birth = Number(parts[3]);
  const chain = Number(parts[4] ?? 0);
  const safe = Number.isSafeInteger(boot) && Number.isSafeInteger(birth) && Number.isSafeInteger(chain);
  return safe ? { instance, boot, birth, chain } : undefined;
}

/** Parses the result of {@link formatDot}; undefined for any other text. */
export function parseDot(text: string): Dot | undefined {
  const colon = text.indexOf(":");
  const counter = text.slice(colon + 1);
  const actor = colon < 0 ? undefined : parseActor(text.slice(0, colon));
  if (actor === undefined || !COUNTER.test(counter)) return undefined;
  const n = Number(counter);
  return Number.isSafeInteger(n) ? { actor, n } : undefined;
}
