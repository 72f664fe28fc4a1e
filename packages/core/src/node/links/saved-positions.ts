/**
 * Stores a link's position in the other site's change feeds as a key in the system bucket `_kvorum`, so that any member
 * can resume from there.
 */
import { Reader, Writer } from "../../base/bytes.js";
import { ok, type Outcome } from "../../base/failure.js";
import { unlessMalformed } from "../../base/json-shape.js";
import { idOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import type { Scope } from "../../base/scope.js";
import { waitFor, type Task } from "../../base/task.js";
import { cursorList, endingWithSpans } from "../../feeds/cursor-codec.js";
import { furthest } from "../../feeds/feed.js";
import type { SiteLink } from "../../links/link.js";
import { pairingText } from "../../links/pairing.js";
import { fields, u48, type ValueOf } from "../../wire/fields.js";
import type { Got } from "../../wire/messages.js";
import { NO_CHANGES, type PutCommand } from "../../wire/put-messages.js";
import type { NodeApi } from "../api/api.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import type { States } from "../replica/states.js";

const savedPosition = endingWithSpans(
  fields({
    cursors: cursorList,
    /**
     * When the sites were last in sync, and when this position was saved. The link's status shows these times after all
     * members have restarted.
     */
    syncedAtMs: u48,
    savedAtMs: u48,
  }),
);
export type SavedPosition = ValueOf<typeof savedPosition>;

/** Computes the new position from the saved one. Returning undefined deletes the position. */
type Change = (saved: SavedPosition) => SavedPosition | undefined;

/**
 * Which position is meant. `received` is this site's position in the other site's change feeds. `sent` is a local copy
 * of the other site's position in this site's feeds, which only the link's status uses.
 */
type Direction = "received" | "sent";

const VERSION = 1;
const BY_NODE = { via: "node", timeoutMs: limits.requestTimeoutMs } as const;

export class SavedPositions {
  constructor(
    readonly environment: Environment,
    /**
     * The group of tasks in which a link's position in the other site's change feeds is saved. These tasks are not
     * cancelled when a connection of the link ends, so a save that has begun is completed.
     */
    readonly scope: Scope,
    readonly states: States,
    readonly node: Pick<NodeApi, "request" | "get" | "put">,
    readonly placements: Placements,
  ) {}

  *read(
    link: SiteLink,
    direction: Direction = "received",
  ): Task<Outcome<SavedPosition & { readonly context: Uint8Array }>> {
    const { node, placements } = this;
    const id = this.#idOf(link, direction);
    const command = { kind: "get", id, r: "quorum", sloppy: false, local: false, hops: 0 } as const;
    const got = yield* waitFor<Outcome<Got>>("its saved position", (done) =>
      node.get(node.request(id, BY_NODE), command, done),
    );
    if (!got.ok) {
      // The link's position is stored as an ordinary key, which could not be read. If that key has a single owner and
      // its record is damaged, it stays unreadable until the next write. So write an empty position, without a causal
      // context. If the stored position is intact after all, the empty one only becomes its sibling, and does no harm:
      // a read takes the furthest cursors of all siblings.
      if (placements.of(placements.keyOf(id).partition).all.length <= 1)
        yield* this.#write(id, { cursors: [], syncedAtMs: 0, savedAtMs: 0 }, new Uint8Array());
      return got;
    }
    const { body, context } = got.value;
    const { siblings } = this.states.stateOf(body.length === 0 ? undefined : { body });
    const all = siblings.flatMap(({ value }) => unlessMalformed(() => this.#decode(value)) ?? []);
    const latest = (time: "syncedAtMs" | "savedAtMs"): number => Math.max(0, ...all.map((each) => each[time]));
    const cursors = furthest(all.flatMap((each) => each.cursors));
    return ok({ cursors, syncedAtMs: latest("syncedAtMs"), savedAtMs: latest("savedAtMs"), context: context.slice() });
  }

  /**
   * Reads the saved position, applies `change`, and writes the result. This runs as a separate task, so that the
   * progress is saved even if the connection ends meanwhile.
   */
  update(link: SiteLink, change: Change, direction: Direction = "received"): Task<Outcome<unknown>> {
    return waitFor(
      "a majority to save its position",
      (done) => void this.scope.start(this.#update(link, change, direction), done),
    );
  }

  /**
   * Deletes the link's saved position in the background. If that fails, only a small, unused key stays behind in the
   * system bucket.
   */
  forget(link: SiteLink): void {
    for (const direction of ["received", "sent"] as const)
      this.scope.start(this.#update(link, () => undefined, direction));
  }

  *#update(link: SiteLink, change: Change, direction: Direction): Task<Outcome<unknown>> {
    const read = yield* this.read(link, direction);
    return read.ok ? yield* this.#write(this.#idOf(link, direction), change(read.value), read.value.context) : read;
  }

  #write(id: Uint8Array, changed: SavedPosition | undefined, context: Uint8Array): Task<Outcome<unknown>> {
    const command: PutCommand = {
      kind: "put",
      id,
      value: changed && this.#encode(changed),
      contentType: "application/octet-stream",
      context,
      w: "quorum",
      sloppy: false,
      ifAbsent: false,
      operation: undefined,
      hops: 0,
      ...(changed && { ttlSeconds: 0, changes: NO_CHANGES }),
    };
    return waitFor("the write of a position", (done) => this.node.put(this.node.request(id, BY_NODE), command, done));
  }

  /**
   * The id of the key in the system bucket that stores the link's position. Each pairing has its own key, because a
   * connection of an earlier pairing may still be saving its position.
   */
  #idOf({ id, pairing }: SiteLink, direction: Direction): Uint8Array {
    const { primitives } = this.environment;
    const writer = new Writer(primitives.text);
    writer.string(pairing === undefined ? "" : pairingText(pairing));
    const key = `link/${id}/${primitives.hash64(writer.view()).toString(16)}`;
    return idOf(primitives, SYSTEM_BUCKET, direction === "sent" ? `${key}/sent` : key, "plain");
  }

  #encode(position: SavedPosition): Uint8Array {
    const writer = new Writer(this.environment.primitives.text);
    writer.u8(VERSION);
    savedPosition.write(writer, position);
    return writer.take();
  }

  #decode(value: Uint8Array): SavedPosition | undefined {
    const reader = new Reader(this.environment.primitives.text, value);
    return reader.u8() === VERSION ? savedPosition.read(reader) : undefined;
  }
}
