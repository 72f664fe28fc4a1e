/** A client of one site. It neither names nor repeats its writes, since their tombstones would then stay for ten minutes. */
import { decodeState, EMPTY_STATE, KVORUM_PATCH_TYPE, Reader, valued } from "@kvorum/core";
import type { GetCommand, Message, PutCommand, Rng, Sibling } from "@kvorum/core";
import { idOfName, prefixOf, type LinkedBucket } from "./buckets.js";
import { carries } from "./check/narrowing.js";
import { answerOf, type Routine } from "../workload/routines.js";
import { described, tagIn, type SiteWrite } from "./ledger.js";
import type { LinkedWorld } from "./linked-world.js";
import { amountOf, paperOf } from "./papers.js";
import type { Site } from "./site.js";

interface Read {
  readonly values: readonly Sibling[];
  readonly context: Uint8Array;
  readonly body: Uint8Array;
}

export interface Habits {
  readonly name?: string;
  /** The member that it asks. Default: an owner, because a member that forwards a write names it. */
  readonly via?: string;
  readonly sloppy?: boolean;
  readonly quorum?: "one";
}

const NOTHING = new Uint8Array();
const UNREAD: Read = { values: [], context: NOTHING, body: NOTHING };
export const REFUSED = "a narrow caller refused a write";
export const REQUEST_MS = 800;
/** More than a frame of a link. */
const LARGE_BYTES = 70_000;

export class SiteClient {
  constructor(
    readonly world: LinkedWorld,
    readonly site: Site,
    readonly habits: Habits = {},
  ) {}

  /** Most keys are used for a few seconds by all sites, and then left alone, so that their tombstones are reaped. */
  *step(rng: Rng, bucket: LinkedBucket): Routine {
    if (bucket === "papers") {
      const number = rng.below(4);
      return yield* this.edit(`papers/${prefixOf(number)}p${number}`, rng.chance(0.5));
    }
    const now = Math.floor(this.site.nowMs / 1_000);
    const choice = rng.float();
    const keyAt = (number: number): string =>
      bucket === "items" ? `items/${prefixOf(number)}c/${number}` : `${bucket}/${prefixOf(number)}k${number}`;
    const recent = (from: number, count: number): string => keyAt(Math.max(0, now - from - rng.below(count)));
    if (choice < 0.42) yield* this.delete(rng.chance(0.7) ? recent(1, 3) : recent(0, now + 1));
    else if (choice < 0.65) yield* this.put(recent(0, 2), {}, rng.chance(0.02) ? LARGE_BYTES : 0);
    else if (choice < 0.93) yield* this.update(rng.chance(0.7) ? recent(0, 2) : recent(0, now + 1));
    else yield* this.put(keyAt(10_000 + this.world.ledger.writes.length), { ttlSeconds: rng.pick([1, 1_800]) });
  }

  /** Without a context. */
  *put(key: string, more: Partial<PutCommand> = {}, bytes = 0): Routine {
    yield* this.#write("put", key, UNREAD, (tag) => ({ value: ascii(tag.padEnd(bytes)), ...more }));
  }

  *update(key: string): Routine {
    const read = yield* this.read(key);
    if (read !== undefined) yield* this.#write("put", key, read, (tag) => ({ value: ascii(tag) }));
  }

  *delete(key: string): Routine {
    const read = yield* this.read(key);
    if (read !== undefined && read.values.length > 0) yield* this.#write("delete", key, read, () => ({}));
  }

  *edit(key: string, isPatch: boolean): Routine {
    const read = isPatch ? undefined : yield* this.read(key);
    if (read === undefined || read.values.length === 0)
      return yield* this.#write("edit", key, UNREAD, (tag) => ({
        value: ascii(JSON.stringify({ increment: { "/sum": amountOf(tag) }, add: { "/patches": [tag] } })),
        contentType: KVORUM_PATCH_TYPE,
        document: { action: "patch" },
      }));
    const paper = paperOf(this.world.ledger, this.site, key, read.values);
    yield* this.#write("edit", key, { ...read, values: [] }, (tag) => ({
      value: ascii(JSON.stringify({ ...paper, sum: (paper.sum ?? 0) + amountOf(tag), [tag]: true })),
      contentType: "application/json",
      document: { action: "put", read: read.body },
    }));
  }

  *read(key: string): Routine<Read | undefined> {
    const { primitives } = this.site;
    const { sloppy = false, quorum: r } = this.habits;
    const reply = yield* this.#ask(this.#via(key), {
      kind: "get",
      id: idOfName(primitives, key),
      r,
      sloppy,
      local: false,
      hops: 0,
    });
    if (reply?.kind !== "got") return undefined;
    const { body, context } = reply;
    return {
      body,
      context,
      values: valued(body.length === 0 ? EMPTY_STATE : decodeState(new Reader(primitives.text, body))),
    };
  }

  *#write(kind: SiteWrite["kind"], key: string, read: Read, fieldsOf: (tag: string) => Partial<PutCommand>): Routine {
    const { world, site } = this;
    const { sloppy = false, quorum: w } = this.habits;
    const via = this.#via(key);
    const line = world.lines.find(({ caller }) => caller === site);
    const isBarred = (): boolean =>
      line !== undefined && !carries(line, site, key) && site.viewsOf(line.host).some(({ node }) => node.self === via);
    const wasBarred = isBarred();
    // A read-only link needs buckets that are not written to while it is added.
    if (line?.narrowing.readOnly === true && !wasBarred) return;
    const tag = `w${world.ledger.writes.length + 1}`;
    const replaces = read.values.map(tagIn);
    const fields = fieldsOf(tag);
    const isPatch = fields.document?.action === "patch";
    const write: SiteWrite = {
      tag,
      kind,
      site,
      key,
      replaces,
      isPatch,
      outcome: "unknown",
      endMs: Infinity,
      isSynced: false,
    };
    world.ledger.writes.push(write);
    const reply = yield* this.#ask(via, {
      kind: "put",
      id: idOfName(site.primitives, key),
      value: undefined,
      contentType: "text/plain",
      context: read.context,
      w,
      sloppy,
      ifAbsent: false,
      operation: undefined,
      hops: 0,
      ...fields,
    });
    const failure = reply?.kind === "failed" ? reply.failure : undefined;
    write.endMs = site.nowMs;
    write.outcome = reply?.kind === "put-done" ? "done" : failure?.effect === "none" ? "not-done" : "unknown";
    write.isStrict = reply?.kind === "put-done" && reply.fallbacks === 0 && w === undefined;
    const isRefused = failure?.code === "bucket-linked";
    if (isRefused) world.ledger.mark(REFUSED);
    if (
      isRefused ? line !== undefined && carries(line, site, key) : write.outcome === "done" && wasBarred && isBarred()
    )
      world.ledger.report("narrow-callers-refuse", `${described(write)} is ${write.outcome} at ${via}`);
    if (reply?.kind === "put-done" && reply.fallbacks > 0) world.ledger.mark("a fallback took a linked write");
    world.tell(`${described(write)}, after [${replaces.join(", ")}]: ${write.outcome} ${failure?.detail ?? ""}`);
  }

  #via(key: string): string {
    return this.habits.via ?? this.site.anyMember(this.site.ownersOf(key)) ?? this.site.anyMember() ?? "n1";
  }

  *#ask(via: string, command: GetCommand | PutCommand): Routine<Message | undefined> {
    const { name = "c1" } = this.habits;
    return yield* answerOf<Message | undefined>((done) => this.site.request(name, via, command, REQUEST_MS, done));
  }
}

function ascii(text: string): Uint8Array {
  return Uint8Array.from(text, (char) => char.charCodeAt(0));
}
