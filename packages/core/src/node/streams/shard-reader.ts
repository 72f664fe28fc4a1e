/**
 * Reads a shard of a stream, from any node. Its pages are registers, whose reads are linearizable, so a reader sees
 * every record that was appended before the read began.
 */
import { fail, ok } from "../../base/failure.js";
import type { Page } from "../../consensus/streams/shard.js";
import type { Reply } from "../api/api.js";
import type { StreamPosition, StreamQuery, StreamRead, StreamRecord } from "../api/streams.js";
import type { ShardPages } from "./shard-pages.js";

/** A position before all pages of any shard, even one that has no page yet. */
const BEGINNING: StreamPosition = { page: 0, offset: 0 };

export function readShard(pages: ShardPages, { from, limit, bytesMax }: StreamQuery, reply: Reply<StreamRead>): void {
  pages.anchor((read) => {
    if (!read.ok) return reply(read);
    const anchor = read.value;
    if (anchor === undefined) return reply(ok({ records: [], next: from }));
    const records: StreamRecord[] = [];
    let next = from.page > anchor.start ? from : { page: anchor.start + 1, offset: 0 };
    let bytes = 0;
    const first = next.page;
    const visit = ({ atMs, entries }: Page, page: number): boolean => {
      for (const { record } of entries.slice(next.offset)) {
        bytes += record.length;
        if (records.length === limit || (records.length > 0 && bytes > bytesMax)) return false;
        records.push({ position: next, atMs, bytes: record });
        next = { page, offset: next.offset + 1 };
      }
      next = { page: page + 1, offset: 0 };
      return records.length < limit;
    };
    pages.walk(first, 1, visit, (walked) => {
      if (records.length > 0) return reply(ok({ records, next }));
      if (!walked.ok) return reply(walked);
      const isGone = walked.value === first && next.page === first && first <= anchor.length;
      reply(isGone ? fail("not-found", "these records of the stream have expired") : ok({ records, next }));
    });
  });
}

export function seekInShard(pages: ShardPages, atMs: number, reply: Reply<StreamPosition>): void {
  const isEarlier = (page: Page): boolean => page.atMs < atMs;
  const walkFrom = (first: number): void =>
    pages.walk(first, 1, isEarlier, (walked) => reply(walked.ok ? ok({ page: walked.value, offset: 0 }) : walked));
  /**
   * Binary search for the shard's first page that was written at or after `atMs`. The pages up to the number `earlier`
   * are known to be older than that, or have expired. The page `later` is recent enough, or lies beyond the last page
   * that the shard's anchor register records.
   */
  const bisect = (earlier: number, later: number, probe = earlier + Math.floor((later - earlier) / 2)): void => {
    if (later - earlier <= 1) return walkFrom(later);
    pages.page(probe, (read) => {
      if (!read.ok) reply(read);
      else if (read.value === undefined || isEarlier(read.value)) bisect(probe, later);
      else bisect(earlier, probe);
    });
  };
  pages.anchor((read) => {
    if (!read.ok) return reply(read);
    if (read.value === undefined) return reply(ok(BEGINNING));
    const { start, length } = read.value;
    // Search for the first page that was written at or after `atMs`. Most readers want either the end of the stream or
    // all of it. For the end, `atMs` is Infinity, and no binary search is needed. Otherwise the binary search tries the
    // oldest page first, instead of the middle one. That single read is enough for a reader of the whole stream, unless
    // that page has expired.
    bisect(atMs === Infinity ? length : start, length + 1, start + 1);
  });
}
