/** Lists the keys of a bucket in the whole cluster: a scan without values, from a majority of each partition's owners (I22). */
import { fail, ok } from "../../base/failure.js";
import { idPrefixOf, isOrderedKind } from "../../base/key-id.js";
import { spanOfPart } from "../../ordering/item-positions.js";
import { KEY_CURSOR_MARK } from "../../ordering/list-cursor.js";
import { PlainState } from "../../versions/plain/plain-state.js";
import type { KeyPage, Reply } from "../api/api.js";
import type { ItemPage, PageItem } from "../api/ranges.js";
import type { Membership } from "../membership/membership.js";
import { withBoundCursors } from "../ranges/bound-cursors.js";
import { Item } from "../ranges/item.js";
import { beginPage, type PageIntakeParts } from "../ranges/page-intake.js";
import { Walk, type WalkParts } from "../ranges/walk.js";
import { NameWalk } from "./name-walk.js";

export interface KeyQuery {
  readonly bucket: string;
  readonly prefix: string;
  readonly limit: number;
  readonly cursor?: string;
  /**
   * For an ordered bucket: if true, the page lists every item, instead of each key once. A page with states always
   * lists every item.
   */
  readonly items?: boolean;
  /** Whether the page contains the states of its keys. */
  readonly withStates?: boolean;
  /** Returns false once the client has disconnected, which cancels the listing. */
  readonly isWanted?: () => boolean;
  /** After this time the page ends with the keys that were found, even if there are fewer than `limit`. */
  readonly withinMs?: number;
}

type KeyListerParts = WalkParts & PageIntakeParts & { readonly membership: Pick<Membership, "memberTable"> };

const BAD_CURSOR = fail("bad-parameter", "the cursor is not one that a list of keys gave; start again without it");
/** The largest state that a page includes. The client reads a key with a larger state separately. */
const STATE_BYTES_MAX = 16 * 1024;
const NOTHING = new Uint8Array();

export class KeyLister {
  readonly #plain = new PlainState();

  constructor(readonly parts: KeyListerParts) {}

  list(query: KeyQuery, timeoutMs: number, reply: Reply<KeyPage>): void {
    const list = [query.items === true ? "items" : "keys", query.bucket, query.prefix] as const;
    withBoundCursors(list, query.cursor, reply, (cursor, answer) =>
      this.#list(cursor === undefined ? query : { ...query, cursor }, timeoutMs, answer),
    );
  }

  #list(query: KeyQuery, timeoutMs: number, reply: Reply<KeyPage>): void {
    const { parts } = this;
    const { environment, buckets } = parts;
    const { bucket, limit, withStates = false, withinMs, isWanted } = query;
    const kind = buckets.kindOf(bucket);
    const hasSorts = isOrderedKind(kind) && (query.items === true || withStates);
    const isOfKeys = isOrderedKind(kind) && !hasSorts;
    if (query.cursor?.startsWith(KEY_CURSOR_MARK) === false) return reply(BAD_CURSOR);
    const pageOf = ({ items, cursor }: ItemPage): KeyPage => ({
      keys: items.map(({ key }) => key),
      ...(hasSorts && { sorts: items.map(({ sort = "" }) => sort) }),
      ...(withStates && { states: items.map((item) => this.#stateOf(item)) }),
      cursor: cursor && KEY_CURSOR_MARK + cursor,
    });
    const hangup = {
      get hasHappened(): boolean {
        return isWanted?.() === false;
      },
    };
    const cursor = query.cursor?.slice(KEY_CURSOR_MARK.length);
    const prefix = idPrefixOf(environment.primitives, bucket, query.prefix, kind);
    const asked = { bucket, limit, cursor, r: "quorum", withinMs, isList: true } as const;
    beginPage(parts, asked, { timeoutMs, hangup }, (page) => reply(page.ok ? ok(pageOf(page.value)) : page), {
      plan: () => ok({ prefix, head: NOTHING, span: spanOfPart(0, 1), after: undefined }),
      run(read) {
        if (withStates) new Walk(parts, read).run();
        else new NameWalk(parts, read, isOfKeys).run();
      },
    });
  }

  /**
   * Finds out whether the bucket has any key. A page can be empty although more follow, so it reads pages until it
   * finds a key or reaches the end.
   */
  hasKeys(bucket: string, timeoutMs: number, reply: Reply<boolean>, cursor?: string): void {
    const { clock } = this.parts.environment;
    const untilMs = clock.monotonicMs() + timeoutMs;
    this.list({ bucket, prefix: "", limit: 1, ...(cursor !== undefined && { cursor }) }, timeoutMs, (page) => {
      if (!page.ok) return reply(page);
      const { keys, cursor: next } = page.value;
      const leftMs = untilMs - clock.monotonicMs();
      if (keys.length > 0 || next === null) reply(ok(keys.length > 0));
      else if (leftMs > timeoutMs / 4) clock.after(0, () => this.hasKeys(bucket, leftMs, reply, next));
      else reply(fail("overloaded", `the replicas did not report in time whether ${bucket} has keys; try again`));
    });
  }

  #stateOf(item: PageItem): Uint8Array {
    const body = item instanceof Item ? item.body : NOTHING;
    const isSmall = body.length > 0 && body.length <= STATE_BYTES_MAX;
    return isSmall && this.#plain.read(body) && this.#plain.isLasting ? body : NOTHING;
  }
}
