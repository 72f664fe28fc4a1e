/** What members say to each other on behalf of a link. */
import * as fc from "fast-check";
import { replicaStatuses } from "../../../src/wire/shared/statuses.js";
import { bytes, kind, list, natural, state, text, u32, u48, u64 } from "./fields.js";

export const number = fc.bigInt({ min: 0n, max: 2n ** 80n - 1n });
export const cursor = fc.record({
  instance: u48,
  bucket: text,
  pass: u32,
  reached: number,
  end: number,
  mark: u48,
  count: u32,
});
const entry = fc.record({ number, id: bytes(), digest: u64, bytes: u32 });
export const page = fc.record({ entries: list(entry), hasMore: fc.boolean(), keys: u32 });
const of = { link: text, shape: u64 };

export const linkMessages = {
  "link-feed": fc.record({
    kind: kind("link-feed"),
    ...of,
    feeds: list(fc.record({ saved: cursor, after: number })),
    limit: natural,
    keepDeletesMs: natural,
    otherMs: natural,
  }),
  "link-feed-said": fc.record({
    kind: kind("link-feed-said"),
    verdict: fc.constantFrom("fits", "ahead", "behind"),
    pages: list(page),
    end: number,
    mark: u48,
    waitedMs: u48,
    steadyMs: u48,
  }),
  "link-copies": fc.record({
    kind: kind("link-copies"),
    ...of,
    bytesMax: natural,
    keys: list(fc.record({ id: bytes(), epoch: u32, unless: u64 })),
  }),
  "link-copies-said": fc.record({
    kind: kind("link-copies-said"),
    copies: list(fc.record({ status: fc.constantFrom(...replicaStatuses), digest: u64, bytes: u32, body: bytes() })),
  }),
  "link-store": fc.record({ kind: kind("link-store"), ...of, states: list(fc.record({ ...state, epoch: u32 })) }),
  "link-stored": fc.record({ kind: kind("link-stored"), problems: list(text) }),
};
