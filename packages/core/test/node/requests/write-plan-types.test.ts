/** The plan of a write (I133). `npm run types` checks this file too. */
import { expect, expectTypeOf, it } from "vitest";
import type { Handled } from "../../../src/base/handled.js";
import type { BucketConfig } from "../../../src/node/api/api.js";
import { planWrite } from "../../../src/node/requests/write-plan.js";
import type { PutCommand } from "../../../src/wire/messages.js";

const bucket: BucketConfig = { n: 3, r: "quorum", w: "all", conflicts: "siblings", ttl: 60 };
const put: PutCommand = {
  kind: "put",
  id: Uint8Array.of(98, 47, 107),
  value: Uint8Array.of(1),
  contentType: "",
  context: new Uint8Array(),
  w: undefined,
  sloppy: true,
  ifAbsent: false,
  operation: undefined,
  hops: 0,
};

// A further field, even an optional one, leaves no command that the plan would take.
expectTypeOf<Handled<PutCommand & { ifVersion?: string }, keyof PutCommand>>().toBeNever();

it.each<[Partial<PutCommand>, object]>([
  [{}, { path: "fast", w: "all", ttlSeconds: 60, replacesFound: false }],
  [
    { w: 1, ttlSeconds: 0 },
    { path: "fast", w: 1, ttlSeconds: 0 },
  ],
  [{ expiresAtMs: 5 }, { path: "fast", ttlSeconds: undefined }],
  [{ ifAbsent: true }, { path: "quorum", replacesFound: true }],
  [{ value: undefined }, { path: "quorum", replacesFound: true, ttlSeconds: undefined }],
  [{ operation: { id: new Uint8Array(16), check: 1n, maybeRetry: true } }, { path: "quorum", replacesFound: false }],
  [{ value: new Uint8Array(11) }, { path: "refuse", failure: { code: "too-large" } }],
])("plans case %#", (fields, plan) => {
  expect(planWrite({ ...put, ...fields }, bucket, 10)).toMatchObject(plan);
});
