/** The plan of a write (I133). `npm run types` checks this file too. */
import { expect, expectTypeOf, it } from "vitest";
import type { Handled } from "../../../src/base/handled.js";
import type { BucketConfig } from "../../../src/node/api/api.js";
import { planWrite } from "../../../src/node/plans/write-plan.js";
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

const patch = { patch: { r: undefined }, contentType: "application/merge-patch+json" };

it.each<[Partial<PutCommand>, object]>([
  [{}, { kind: "put", readsFirst: false, w: "all", ttlSeconds: 60, replacesFound: false }],
  [
    { w: 1, ttlSeconds: 0 },
    { readsFirst: false, w: 1, ttlSeconds: 0 },
  ],
  [{ expiresAtMs: 5 }, { readsFirst: false, ttlSeconds: undefined }],
  [{ ifAbsent: true }, { readsFirst: true, replacesFound: true }],
  [{ value: undefined }, { readsFirst: true, replacesFound: true, ttlSeconds: undefined }],
  [{ operation: { id: new Uint8Array(16), check: 1n, maybeRetry: true } }, { readsFirst: true, replacesFound: false }],
  [patch, { kind: "patch", r: "quorum", w: "all", patch: { type: patch.contentType } }],
  [{ document: { action: "update", isImmediate: true } }, { kind: "document", isImmediate: true }],
  [{ document: { action: "put", isImmediate: true } }, { kind: "document", isImmediate: false }],
])("plans case %#", (fields, plan) => {
  expect(planWrite({ ...put, ...fields }, bucket, 10)).toMatchObject({ ok: true, value: plan });
});

it.each<[Partial<PutCommand>, string]>([
  [{ value: new Uint8Array(11) }, "too-large"],
  [{ ...patch, ifAbsent: true }, "bad-parameter"],
  [{ ...patch, contentType: "text/plain" }, "bad-parameter"],
  [{ ...patch, document: { action: "patch" } }, "bad-parameter"],
  [{ document: { action: "put" }, ifMatch: "any" }, "bad-parameter"],
])("refuses fields that exclude each other, case %#", (fields, code) => {
  expect(planWrite({ ...put, ...fields }, bucket, 10)).toMatchObject({ ok: false, failure: { code } });
});
