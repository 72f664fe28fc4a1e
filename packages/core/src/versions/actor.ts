/**
 * Actors and dots. An actor is one chain of writes in one lifetime of one key; a dot is one event of an actor, and
 * names one write (Almeida et al., "Dotted version vectors", §3). Decision 4 says why an actor is not a node (known
 * disaster 1).
 */

/**
 * A time during which a node held a key's record without losing any of it. `boot` counts the node's starts and is
 * durable; `birth` counts lifetimes within one start. So no lifetime is ever repeated, without any extra write to disk.
 */
export interface Lifetime {
  readonly boot: number;
  readonly birth: number;
}

/**
 * `instance`: 48 random bits of the data folder. `chain`: counts from 0. Each event of a chain replaces all earlier
 * events of that chain.
 */
export interface Actor extends Lifetime {
  readonly instance: number;
  readonly chain: number;
}

/**
 * A class for speed. V8 lays out an object literal for small integers. After one such literal has held a larger number, it
 * converts each new one at its first use, and drops the code that it has optimized for them. Fields of a class take any number.
 */
export class ChainActor implements Actor {
  constructor(
    readonly instance: number,
    readonly boot: number,
    readonly birth: number,
    readonly chain: number,
  ) {}
}

/** Event number `n` (from 1) of an actor. A dot names one write and is never used again (I5). */
export interface Dot {
  readonly actor: Actor;
  readonly n: number;
}

/** Instances are 48 random bits; boots, births and events are limited to 48 bits too. */
export const INSTANCE_MAX = 2 ** 48 - 1;
export const COUNTER_MAX = INSTANCE_MAX;

/** No member's instance. Its events stand for the history that copied versions had elsewhere (decision 62). */
export const COPIED_INSTANCE = 0xc0c0c0c0c0c0;

/** Whether the actor's only event is the one with which such a history begins. */
export function isStartOfCopy({ instance, chain }: Actor): boolean {
  return instance === COPIED_INSTANCE && chain === 0;
}

/** Differences of 48-bit numbers are exact. They are computed here, because every write compares many lifetimes. */
export function compareLifetimes(a: Lifetime & { instance: number }, b: Lifetime & { instance: number }): number {
  return a.instance - b.instance || a.boot - b.boot || a.birth - b.birth;
}

/** For maps and sets of lifetimes. */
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
  // A page of items names the same few instances again and again, and 48 bits are slow to format.
  if (actor.instance !== last.instance)
    last = { instance: actor.instance, text: actor.instance.toString(16).padStart(12, "0") };
  const lifetime = `${last.text}.${actor.boot}.${actor.birth}`;
  return actor.chain === 0 ? lifetime : `${lifetime}.${actor.chain}`;
}

/** `actor:n`. */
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
