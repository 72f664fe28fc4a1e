/** Reads this node's records at sorted positions, and packs what it has of them into a page. */
import { isRegister, type KeyId } from "../../base/key-id.js";
import { repeat } from "../../base/repeat.js";
import { ballotIn, hasIntent } from "../../consensus/register.js";
import { keyAt } from "../../ordering/item-positions.js";
import { PagePacker, type PackedPage } from "../../ordering/owner-page.js";
import type { SortedSet } from "../../ordering/sorted-set.js";
import { cutBehind, restOf, type Span } from "../../ordering/span.js";
import { bodyIn, digestIn, votedIn } from "../../replication/record.js";
import type { Placement } from "../../ring/placement.js";
import type { Registers } from "../consensus/registers.js";
import type { Environment } from "../environment.js";
import type { Held } from "../replica/held.js";
import type { Replica } from "../replica/replica.js";
import { ONE_VALUE, type States } from "../replica/states.js";

export interface PageWriterParts {
  readonly environment: Environment;
  readonly replica: Pick<Replica, "glance" | "read">;
  readonly states: States;
  readonly registers: Pick<Registers, "isFlushed">;
}

/** What one answer may still take, over all its partitions. */
export class Room {
  /** Of records that are read in vain, such as tombstones. */
  others = 2_048;

  constructor(
    public items: number,
    public bytes: number,
  ) {}

  get isLeft(): boolean {
    return this.items > 0 && this.bytes > 0 && this.others > 0;
  }
}

export interface PageOrder {
  readonly positions: SortedSet;
  readonly span: Span;
  /** Where the page ends if it takes the whole span. */
  readonly cut: Uint8Array | undefined;
  readonly prefix: Uint8Array;
  readonly placement: Placement;
  readonly withStates: boolean;
  readonly room: Room;
}

const POSITIONS_AT_ONCE = { min: 32, max: 1_024 };
const READS_AT_ONCE = 32;
/** A packer with larger buffers is not kept for the next page. */
const PACKER_BYTES_MAX = 256 * 1024;

export class PageWriter {
  static #spare: PagePacker | undefined;
  readonly #packer = PageWriter.#spare ?? new PagePacker();
  readonly #areRegisters: boolean;
  #last: Uint8Array | undefined;

  constructor(
    readonly parts: PageWriterParts,
    readonly order: PageOrder,
  ) {
    PageWriter.#spare = undefined;
    this.#areRegisters = isRegister(order.prefix);
  }

  write(done: (page: PackedPage) => void): void {
    const { positions, span, room } = this.order;
    const end = (cut: Uint8Array | undefined): void => {
      const page = this.#packer.take(cut);
      if (this.#packer.capacity <= PACKER_BYTES_MAX) PageWriter.#spare = this.#packer;
      done(page);
    };
    repeat((again) => {
      const cut = this.#last && cutBehind(span, this.#last);
      // One more than fits, to tell whether the page is the last.
      const most = Math.min(POSITIONS_AT_ONCE.max, Math.max(POSITIONS_AT_ONCE.min, room.items + 1));
      const next = positions.take(cut === undefined ? span : restOf(span, cut), most);
      for (let at = 0; at < next.length; at++) {
        const position = next[at] as Uint8Array;
        if (!room.isLeft && this.#last !== undefined) return end(cutBehind(span, this.#last));
        if (!this.#addFromMemory(position)) return this.#addFromDisk(next.slice(at, at + READS_AT_ONCE), again);
      }
      if (next.length < most) end(this.order.cut);
      else again();
    });
  }

  #keyAt(position: Uint8Array): KeyId {
    const { primitives, identity } = this.parts.environment;
    return keyAt(primitives, identity.partitions, position);
  }

  #addFromMemory(position: Uint8Array): boolean {
    const key = this.#keyAt(position);
    const record = this.parts.replica.glance(key);
    if (record === undefined) return false;
    if (record === "absent") this.#pass(position);
    else this.#add(position, bodyIn(record), digestIn(record), votedIn(record) && this.parts.registers.isFlushed(key));
    return true;
  }

  #addFromDisk(positions: readonly Uint8Array[], done: () => void): void {
    const { replica, registers } = this.parts;
    const found = new Array<{ readonly held: Held; readonly isFlushed: boolean }>(positions.length);
    let open = positions.length;
    const addAll = (): void => {
      for (const [at, { held, isFlushed }] of found.entries()) {
        const position = positions[at] as Uint8Array;
        if (at > 0 && !this.order.room.isLeft) break;
        if (held.kind === "absent") this.#pass(position);
        else if (held.kind === "unknown") this.#addDoubt(position, held.record?.body.length ?? 0);
        else this.#add(position, held.record.body, held.record.digest, held.record.voted === true && isFlushed);
      }
      done();
    };
    positions.forEach((position, at) => {
      const key = this.#keyAt(position);
      // The disk returns the record of now. A vote may be flushed or undone until then.
      const wasFlushed = registers.isFlushed(key);
      replica.read(key, (held) => {
        found[at] = { held, isFlushed: wasFlushed && registers.isFlushed(key) };
        if (--open === 0) addAll();
      });
    });
  }

  /** `isVote`: of a register, whether it is this node's vote and on its disk. */
  #add(position: Uint8Array, body: Uint8Array, digest: bigint, isVote: boolean): void {
    const { environment, states } = this.parts;
    const { room, withStates } = this.order;
    const outline = states.outline(body);
    const isLive = outline === ONE_VALUE || states.liveCount(body, environment.clock.wallMs()) > 0;
    // As for a read of a register (I343). An intent, or a value that has expired, leaves the answer to such a read.
    const needsRound = (): boolean => outline !== ONE_VALUE && (hasIntent(body) || (outline.valued > 0 && !isLive));
    if (this.#areRegisters && (needsRound() || !this.#counts(body, isVote)))
      return this.#addDoubt(position, body.length);
    if (outline.valued === 0) this.#packer.add(position, "tombstone", digest);
    else this.#packer.add(position, "value", digest, withStates ? body : undefined);
    room.bytes -= position.length + (outline.valued === 0 ? 0 : body.length);
    if (isLive) room.items--;
    else room.others--;
    this.#last = position;
  }

  #counts(body: Uint8Array, isVote: boolean): boolean {
    const { phase, epoch } = this.order.placement;
    if (isVote && phase === 3 && ballotIn(body).epoch === epoch) return true;
    return this.parts.environment.injectedBugs.has("range-takes-copy-for-vote");
  }

  #addDoubt(position: Uint8Array, bytes: number): void {
    this.#packer.add(position, "doubt", 0n);
    this.order.room.items--;
    this.order.room.bytes -= position.length + bytes;
    this.#last = position;
  }

  #pass(position: Uint8Array): void {
    this.order.room.others--;
    this.#last = position;
  }
}
