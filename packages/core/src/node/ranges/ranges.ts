/**
 * Coordinates range queries and scans, on any node. It turns a query into a span of positions in the sorted index,
 * which `Walk` then reads.
 */
import { fail, ok } from "../../base/failure.js";
import { hashOfId, idOf, idPrefixOf, isOrderedKind } from "../../base/key-id.js";
import { keyProblem, notOrderedText } from "../../base/names.js";
import { positionOf, spanOfPart } from "../../ordering/item-positions.js";
import { concat, spanOf } from "../../ordering/span.js";
import type { Reply } from "../api/api.js";
import type { ItemPage, RangeQuery, RangeReads, ScanQuery } from "../api/ranges.js";
import type { RequestOptions } from "../api/request.js";
import { unconfirmed } from "../plans/unconfirmed-refusals.js";
import { withBoundCursors } from "./bound-cursors.js";
import { boundsOf, takePage, type PageIntakeParts } from "./page-intake.js";
import { Walk, type WalkParts } from "./walk.js";

const NOTHING = new Uint8Array();

export class Ranges implements RangeReads {
  constructor(readonly parts: WalkParts & PageIntakeParts) {}

  range(query: RangeQuery, options: RequestOptions, reply: Reply<ItemPage>): void {
    const list = ["range", query.bucket, query.key, query.prefix ?? "", query.reverse === true] as const;
    withBoundCursors(list, query.cursor, reply, (cursor, answer) => this.#range({ ...query, cursor }, options, answer));
  }

  scan(query: ScanQuery, options: RequestOptions, reply: Reply<ItemPage>): void {
    withBoundCursors(["entries", query.bucket, query.prefix ?? ""], query.cursor, reply, (cursor, answer) =>
      this.#scan({ ...query, cursor }, options, answer),
    );
  }

  #range(query: RangeQuery, options: RequestOptions, reply: Reply<ItemPage>): void {
    const { parts } = this;
    const { primitives } = parts.environment;
    const { bucket, key, after } = query;
    const utf8 = (text: string): Uint8Array => {
      const room = new Uint8Array(text.length * 3);
      return room.subarray(0, primitives.text.encodeInto(text, room, 0));
    };
    takePage(parts, query, options, reply, {
      plan(kind) {
        if (!isOrderedKind(kind))
          return unconfirmed(fail(options.via === "http" ? "bad-parameter" : "kind-fixed", notOrderedText(bucket)));
        const problem = keyProblem(key, true);
        if (problem !== undefined) return fail("bad-parameter", problem);
        const prefix = idOf(primitives, bucket, key, kind);
        const head = positionOf(hashOfId(primitives, prefix), prefix);
        const span = spanOf(head, boundsOf(query, utf8), query.reverse === true);
        return ok({ prefix, head, span, after: after === undefined ? undefined : concat(head, utf8(after)) });
      },
      run: (read) => new Walk(parts, read).run(),
    });
  }

  #scan(query: ScanQuery, options: RequestOptions, reply: Reply<ItemPage>): void {
    const { parts } = this;
    const { primitives } = parts.environment;
    const { bucket, prefix = "", segment, after } = query;
    takePage(parts, query, options, reply, {
      plan(kind) {
        const id = after && idOf(primitives, bucket, after.key, kind, after.sort);
        return ok({
          prefix: idPrefixOf(primitives, bucket, prefix, kind),
          head: NOTHING,
          span: spanOfPart(segment?.index ?? 0, segment?.total ?? 1),
          after: id && positionOf(hashOfId(primitives, id), id),
        });
      },
      run: (read) => new Walk(parts, read).run(),
    });
  }
}
