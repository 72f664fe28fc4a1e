/**
 * Routes the writes of one key that overlap in time to the same member, if possible. A write is often meant to replace
 * this client's earlier writes of the key, whose contexts it cannot have while they are in flight. If it went to
 * another coordinator, which may not have received those writes yet, it could become their sibling instead.
 */
import type { Member } from "./member.js";
import type { Waiter } from "./member-connection.js";

type Write = Pick<Waiter, "resume">;

interface KeyWrites {
  /** The number of the key's writes that are in flight, not counting those in `waiting`. */
  count: number;
  /**
   * The member that got the key's latest write. While any write is in flight, the router prefers this member for
   * further ones, so that they can replace the earlier writes instead of becoming their siblings.
   */
  member: Member | undefined;
  /**
   * Whether any of the key's writes has been sent. It is false while the client is holding them all back until `member`
   * has responded to a ping, so they can still move to another member.
   */
  isSent: boolean;
  /**
   * New writes of the key that wait in the client because `member` is slow. They start when the writes in flight have
   * ended, and can then choose another member. Otherwise a key whose writes always overlap could never leave a slow
   * member.
   */
  waiting: Set<Write> | undefined;
}

export class OverlappingWrites {
  /** The writes in flight, by the hash of their key. */
  readonly #keys = new Map<number, KeyWrites>();

  get isEmpty(): boolean {
    return this.#keys.size === 0;
  }

  has(key: number): boolean {
    return this.#keys.has(key);
  }

  /**
   * The member that has the key's pending writes. The key's next write should go there too, because at another
   * coordinator it could become their sibling. Undefined if no member has such writes. Also undefined if they are all
   * still held back in the client and that member responds late, because they can then move to another.
   */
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

  /**
   * Registers a write of `key`. Returns false if it must wait, because earlier writes of the key are pending at a slow
   * member: it should not follow them there, and at another member it could become their sibling. The write's `resume`
   * is called when those have ended, and it can then choose a member freely.
   */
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
