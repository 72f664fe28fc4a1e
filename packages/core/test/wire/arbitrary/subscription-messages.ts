/** What workers say about their subscription, and what its leader says to the members. */
import * as fc from "fast-check";
import { got } from "./client-messages.js";
import { ballot, bytes, byte, kind, list, natural, optional, text, u32, u48, u64 } from "./fields.js";
import { cursor, number, page } from "./link-messages.js";

const named = { bucket: text, name: text, hops: natural, lacksList: fc.boolean() };
const inPass = { bucket: text, name: text, pass: natural };
const failures = fc.record({
  count: natural,
  keys: list(fc.record({ key: text, sort: optional(text), failures: natural, problem: text })),
});
const place = fc.record({
  digest: u64,
  number: optional(number),
  expiredAtMs: natural,
  isOld: fc.boolean(),
  hasValue: fc.boolean(),
  version: optional(ballot),
});

export const subscriptionMessages = {
  "open-subscription": fc.record({
    kind: kind("open-subscription"),
    ...named,
    key: text,
    prefix: text,
    isFromNow: fc.boolean(),
    keepMs: optional(natural),
  }),
  "work-on-subscription": fc.record({
    kind: kind("work-on-subscription"),
    ...named,
    done: list(text),
    failed: list(fc.record({ ticket: text, problem: text })),
    working: list(text),
    returned: list(text),
    limit: natural,
    waitMs: natural,
  }),
  "delete-subscription": fc.record({ kind: kind("delete-subscription"), ...named }),
  "subscription-said": fc.record({
    kind: kind("subscription-said"),
    changes: list(fc.record({ ticket: text, key: text, sort: optional(text), got })),
    restart: optional(fc.record({ ticket: text, reason: text })),
  }),
  lead: fc.record({
    kind: kind("lead"),
    ...inPass,
    run: u32,
    step: fc.constantFrom("read", "save", "resign"),
    mark: u48,
    after: number,
    limit: byte,
    cursors: list(cursor),
    failures,
    idleMs: natural,
    graceMs: natural,
  }),
  led: fc.record({
    kind: kind("led"),
    other: optional(text),
    mark: u48,
    since: optional(number),
    cursors: list(cursor),
    page: optional(page),
  }),
  "feed-places": fc.record({
    kind: kind("feed-places"),
    ...inPass,
    keys: list(fc.record({ id: bytes(), repeatUnless: optional(u64) })),
  }),
  "feed-places-said": fc.record({ kind: kind("feed-places-said"), places: list(place) }),
  "subscription-status": fc.record({ kind: kind("subscription-status"), bucket: text }),
  "subscription-status-said": fc.record({
    kind: kind("subscription-status-said"),
    statuses: list(
      fc.record({
        ...inPass,
        backlog: natural,
        ageMs: natural,
        idleMs: natural,
        isAbandoned: fc.boolean(),
        failures,
        waiting: optional(fc.record({ end: number, keys: list(fc.record({ id: bytes(), number })) })),
      }),
    ),
  }),
};
