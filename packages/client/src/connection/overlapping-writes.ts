/**
 * Keeps the writes of one key that overlap in time at the same member, where each replaces the one before. At two
 * coordinators they would become siblings, although one program has written them.
 */
import type { Member } from "./member.js";
import type { Waiter } from "./member-connection.js";

type Write = Pick<Waiter, "resume">;

interface KeyWrites {
  /** How many have begun and not ended, without those that wait. */
  count: number;
  /** The member that got the last one. */
  member: Member | undefined;
  /** False while that member holds them all back, so that they may still go to another. */
  isSent: boolean;
  /** If that member is slow, further writes wait until it has answered. Otherwise a busy key would never leave it. */
  waiting: Set<Write> | undefined;
}

export class OverlappingWrites {
  /** By the hash of the key. */
  readonly #keys = new Map<number, KeyWrites>();

  get isEmpty(): boolean {
    return this.#keys.size === 0;
  }

  has(key: number): boolean {
    return this.#keys.has(key);
  }

  /** The member that the key's next write should go to, if there is one. */
  memberOf(key: number): Member | undefined {
    const writes = this.#keys.get(key);
    return writes?.isSent === true || writes?.member?.promptness.rank === 0 ? writes.member : undefined;
  }

  taken(key: number, member: Member): void {
    const writes = this.#keys.get(key);
    if (writes === undefined) return;
    writes.member = member;
    writes.isSent ||= !member.isHolding;
  }

  /** Returns false if the write must wait until it is resumed. */
  begin(key: number, write: Write): boolean {
    const writes = this.#keys.get(key);
    if (writes === undefined) this.#keys.set(key, { count: 1, member: undefined, isSent: false, waiting: undefined });
    else if (writes.waiting === undefined && !writes.member?.promptness.isSlow) writes.count++;
    else {
      (writes.waiting ??= new Set()).add(write);
      return false;
    }
    return true;
  }

  end(key: number, write: Write): void {
    const writes = this.#keys.get(key);
    if (writes === undefined || writes.waiting?.delete(write) === true || --writes.count > 0) return;
    const waiting = writes.waiting ?? NONE;
    if (waiting.size === 0) return void this.#keys.delete(key);
    this.#keys.set(key, { count: waiting.size, member: undefined, isSent: false, waiting: undefined });
    for (const each of waiting) each.resume();
  }
}

const NONE: ReadonlySet<Write> = new Set();
