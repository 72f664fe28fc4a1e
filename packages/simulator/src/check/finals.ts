/** Reads what each owner of each key holds at the end of a run. Each is asked separately, because a quorum would hide a wrong replica. */
import { equalBytes, formatDot, isRegisterBody, operationsOf } from "@kvorum/core";
import type { GetCommand, KeyState, Message, Sibling } from "@kvorum/core";
import type { Operation, Returned } from "../history.js";
import type { Lens } from "../lens.js";
import type { World } from "../world/world.js";

/** What one owner holds of a key. */
export interface Holding {
  readonly body: Uint8Array;
  /** The state on its disk, including values that have expired by its clock. */
  readonly stored: Uint8Array | undefined;
  readonly state: KeyState;
  readonly versions: readonly Returned[];
}

export interface FinalKey {
  /** `bucket/key`. */
  readonly name: string;
  readonly bucket: string;
  readonly key: string;
  readonly lww: boolean;
  readonly operations: readonly Operation[];
  /** The state of each owner, by its name. */
  readonly holdings: ReadonlyMap<string, Holding>;
  /** The versions that remain if the states of all owners are merged, tombstones included. */
  readonly union: readonly Returned[];
}

/** An owner that did not tell its state, and why. */
export interface Silence {
  readonly owner: string;
  readonly bucket: string;
  readonly key: string;
  readonly why: string;
}

export interface Finals {
  readonly keys: readonly FinalKey[];
  readonly silent: readonly Silence[];
}

const ANSWER_MS = 2_000;
/**
 * Each owner is asked for at most this many keys at a time, because members refuse requests when they are overloaded.
 */
const KEYS_AT_ONCE = 4;

/** Reads each key from each of its owners, over the network like a client. Lets time pass. */
export function readFinals(world: World, lens: Lens, keys: ReadonlyMap<string, readonly Operation[]>): Finals {
  const silent: Silence[] = [];
  const finals: FinalKey[] = [];
  const questions = [...keys].flatMap(([name, operations]) =>
    operations[0] === undefined ? [] : [{ name, operations }],
  );
  for (let at = 0; at < questions.length; at += KEYS_AT_ONCE) {
    const asked = questions
      .slice(at, at + KEYS_AT_ONCE)
      .map((question) => new FinalRead(world, lens, question, silent));
    world.until(() => asked.every(({ waiting }) => waiting === 0), ANSWER_MS * 2);
    finals.push(...asked.map((read) => read.final));
  }
  return { keys: finals, silent };
}

interface KeyOperations {
  readonly name: string;
  readonly operations: readonly Operation[];
}

/** Reads one key from each of its owners. */
class FinalRead {
  readonly #holdings = new Map<string, Holding>();
  waiting: number;

  constructor(
    readonly world: World,
    readonly lens: Lens,
    readonly question: KeyOperations,
    readonly silent: Silence[],
  ) {
    const { bucket, key } = this.#first;
    const owners = lens.owners(bucket, key);
    this.waiting = owners.length;
    const { id } = world.keyOf(bucket, key);
    const command: GetCommand = { kind: "get", id, r: undefined, sloppy: false, local: true, hops: 0 };
    for (const owner of owners) world.request("reader", owner, command, ANSWER_MS, (reply) => this.#take(owner, reply));
  }

  get final(): FinalKey {
    const { bucket, key, lww } = this.#first;
    const { name, operations } = this.question;
    const holdings = new Map([...this.#holdings].sort(([a], [b]) => (a < b ? -1 : 1)));
    return { name, bucket, key, lww, operations, holdings, union: unionOf(this.lens, [...holdings.values()]) };
  }

  get #first(): Operation {
    return this.question.operations[0] as Operation;
  }

  #take(owner: string, reply: Message | undefined): void {
    this.waiting--;
    const { bucket, key } = this.#first;
    const { name } = this.question;
    if (reply?.kind !== "got") return void this.silent.push({ owner, bucket, key, why: wordOf(reply) });
    const stored = this.lens.stored(owner, bucket, key)?.body;
    this.#holdings.set(owner, holdingOf(this.lens, name, reply.body, stored));
  }
}

function holdingOf(lens: Lens, name: string, body: Uint8Array, stored: Uint8Array | undefined): Holding {
  const state = lens.state(body);
  return { body, stored, state, versions: lens.versions(name, state) };
}

/**
 * The versions that remain if all states are merged: those that no owner has seen without still having them. This does
 * not use core's own merge, so that it can find its mistakes.
 */
function unionOf(lens: Lens, holdings: readonly Holding[]): readonly Returned[] {
  const byName = new Map<string, Returned>();
  for (const { state, versions } of holdings) {
    for (const sibling of state.siblings) {
      const { dot } = sibling;
      const name = formatDot(dot);
      const version = versions.find((each) => each.dot === name);
      const isReplaced = holdings.some(
        ({ state: other, stored }) =>
          (other.vector.covers(dot) && !other.siblings.some((each) => formatDot(each.dot) === name)) ||
          // Only the stored state has the receipts of replaced writes.
          isReplacedTwin(stored === undefined || isRegisterBody(stored) ? other : lens.state(stored), sibling),
      );
      if (version !== undefined && !isReplaced) byName.set(`${name} ${version.tag}`, version);
    }
  }
  return [...byName.values()];
}

/**
 * A write may have two versions if it was repeated. A write that replaced one of them has also replaced the other, once
 * the two meet.
 */
function isReplacedTwin(state: KeyState, { operation, dot }: Sibling): boolean {
  if (operation === undefined) return false;
  const standing = new Set([formatDot(dot), ...state.siblings.map((sibling) => formatDot(sibling.dot))]);
  const twins = [...operationsOf(state)].filter(
    (past) => equalBytes(past.operation.id, operation.id) && !standing.has(formatDot(past.dot)),
  );
  return twins.some((twin) => state.siblings.some(({ clock }) => clock.covers(twin.dot)));
}

function wordOf(reply: Message | undefined): string {
  if (reply === undefined) return "no answer";
  return reply.kind === "failed" ? reply.failure.code : reply.kind;
}
