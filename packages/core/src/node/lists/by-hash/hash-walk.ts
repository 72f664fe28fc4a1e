/**
 * Coordinates a key list that is sorted by hash, to continue a cursor of release 0.2. It sends that release's `list`
 * message, one for each partition, and converts the responses into the current format.
 */
import { hashOfId } from "../../../base/key-id.js";
import { spanOfPart } from "../../../ordering/item-positions.js";
import { PagePacker, type PageEntry } from "../../../ordering/owner-page.js";
import { cutBehind, within } from "../../../ordering/span.js";
import type { ListKeys, Message, PartSaid } from "../../../wire/messages.js";
import type { Asking, Send } from "../../ranges/page-calls.js";
import type { PageRead } from "../../ranges/page-read.js";
import type { WalkParts } from "../../ranges/walk.js";
import type { NoReply } from "../../rpc/calls.js";
import { NameWalk } from "../name-walk.js";
import { ID_AT, placeAt, positionByHash } from "./hash-cursor.js";
import type { HashLists } from "./hash-lists.js";
import type { NamedKeys } from "./named-keys.js";

export interface HashWalkParts extends WalkParts {
  readonly hashLists: HashLists;
}

const PASSED_AT_ONCE = 1_000;
const UNKNOWN: PartSaid = { status: "unknown" };

export class HashWalk extends NameWalk {
  protected override partitionsMax = 1;
  readonly #packer = new PagePacker();
  #rounds = 0;
  #wasCut = false;

  constructor(
    override readonly parts: HashWalkParts,
    read: PageRead,
    readonly named: NamedKeys | undefined,
  ) {
    super(parts, read, false);
  }

  protected override asking(): Asking {
    const { ask } = super.asking();
    // Each round asks for twice as many partitions as the last, but for just one after an owner's response was
    // truncated. The list cannot continue past a truncated partition, so the responses for all later partitions, each
    // up to a whole page, would be wasted.
    this.partitionsMax = this.#wasCut ? 1 : Math.min(32, 2 * this.partitionsMax);
    // After each truncated response, double the number of records that an owner may return, up to a maximum.
    // Tombstones, and further items of a key that is already listed, count toward that number, but add nothing to the
    // client's page.
    if (this.#wasCut) this.#rounds++;
    this.#wasCut = false;
    const limit = Math.max(ask.limit, Math.min(PASSED_AT_ONCE, ask.limit * 2 ** this.#rounds));
    return { ask: { ...ask, limit }, send: this.#send };
  }

  override idOf({ position }: PageEntry): Uint8Array {
    return position.subarray(ID_AT);
  }

  override isRepeat(entry: PageEntry): boolean {
    return this.named?.has(this.idOf(entry)) === true;
  }

  override taken(entry: PageEntry): void {
    this.named?.add(this.idOf(entry));
  }

  readonly #send: Send = (member, ask, hear) => {
    const { environment, peers, hashLists } = this.parts;
    const parts = ask.parts.map(() => UNKNOWN);
    let open = parts.length;
    ask.parts.forEach(({ partition, epoch }, at) => {
      const place = placeAt(within(ask, spanOfPart(partition, environment.identity.partitions)).from);
      const message: ListKeys = { kind: "list", partition, epoch, prefix: ask.prefix, limit: ask.limit, ...place };
      const take = (reply: Message | NoReply): void => {
        parts[at] = this.#translated(reply);
        if (--open === 0) hear({ kind: "range-said", parts });
      };
      if (member === environment.self) hashLists.handle(message, take);
      else peers.askWithin(member, message, this.read.leftMs, take);
    });
  };

  #translated(reply: Message | NoReply): PartSaid {
    if (reply.kind === "fenced") return { status: "fenced", records: reply.records };
    if (reply.kind !== "listed" || reply.status !== "ok" || (reply.more && reply.keys.length === 0)) return UNKNOWN;
    let last: Uint8Array | undefined;
    for (const { id, digest, live } of reply.keys) {
      last = positionByHash(hashOfId(this.parts.environment.primitives, id), id);
      this.#packer.add(last, digest === 0n ? "doubt" : live > 0 ? "value" : "tombstone", digest);
    }
    this.#wasCut ||= reply.more;
    return { status: "ok", ...this.#packer.take(reply.more ? last && cutBehind(this.read.span, last) : undefined) };
  }
}
