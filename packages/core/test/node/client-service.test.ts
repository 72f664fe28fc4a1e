/**
 * Requests of client programs over the peer protocol, other than GET, PUT and DELETE: they get the same answers as over
 * HTTP, and are checked.
 */
import { expect, test } from "vitest";
import { ok, type Outcome } from "../../src/base/failure.js";
import { limits } from "../../src/base/limits.js";
import type { NodeApi } from "../../src/node/api/api.js";
import { serveBucketChange, serveClient } from "../../src/node/client-service.js";
import type { ClientRequest } from "../../src/wire/client-messages.js";
import type { Message } from "../../src/wire/messages.js";

const config = { n: 3, r: "quorum", w: 2, conflicts: "siblings" } as const;

/** A node that records the calls that it gets. */
function fakeNode(): { readonly api: NodeApi; readonly asked: unknown[] } {
  const asked: unknown[] = [];
  const api: Partial<NodeApi> = {
    listKeys: (query, timeoutMs, reply) => {
      asked.push({ query, timeoutMs });
      reply(ok({ keys: ["a", "b"], cursor: query.cursor === undefined ? "next" : null }));
    },
    listConflicts: (query, timeoutMs, reply) => {
      asked.push({ query, timeoutMs });
      const view = { deleted: false, kind: "text", writers: ["ada"], reason: "no-read" } as const;
      reply(ok({ conflicts: [{ bucket: "b", key: "k", siblings: 2, since: 5, ...view }], cursor: null, total: 1 }));
    },
    bucketConfig: () => config,
    readBucketConfig: (_, __, reply) => reply(ok(config)),
    setBucketConfig: (bucket, change, reply) => {
      asked.push({ bucket, change });
      reply(ok({ ...config, ttl: 60 }));
    },
  };
  return { api: api as NodeApi, asked };
}

function ask(api: NodeApi, request: ClientRequest): Outcome<Message> {
  const outcomes: Outcome<Message>[] = [];
  const reply = (outcome: Outcome<Message>) => void outcomes.push(outcome);
  if (request.kind === "client-set-bucket" || request.kind === "client-delete-bucket")
    serveBucketChange(api, request, {}, reply);
  else serveClient(api, request, 700, reply);
  expect(outcomes).toHaveLength(1);
  return outcomes[0] as Outcome<Message>;
}

test('a client can list keys and conflicts, and an empty cursor or bucket means "none"', () => {
  const { api, asked } = fakeNode();
  const list = { kind: "client-list", bucket: "b", prefix: "p", limit: 2, cursor: "" } as const;
  expect(ask(api, list)).toEqual(ok({ kind: "client-listed", keys: ["a", "b"], cursor: "next" }));
  expect(ask(api, { ...list, cursor: "next" })).toEqual(ok({ kind: "client-listed", keys: ["a", "b"], cursor: "" }));
  const conflicts = { kind: "client-conflicts", bucket: "", limit: 5, cursor: "" } as const;
  expect(ask(api, conflicts)).toMatchObject({
    ok: true,
    value: { kind: "client-conflicts-listed", total: 1, cursor: "" },
  });
  ask(api, { ...conflicts, bucket: "b", cursor: "c" });
  expect(asked).toEqual([
    { query: { bucket: "b", prefix: "p", limit: 2 }, timeoutMs: 700 },
    { query: { bucket: "b", prefix: "p", limit: 2, cursor: "next" }, timeoutMs: 700 },
    { query: { limit: 5 }, timeoutMs: 700 },
    { query: { bucket: "b", limit: 5, cursor: "c" }, timeoutMs: 700 },
  ]);
});

test("a client's request for a bucket's configuration goes to readBucketConfig, with its timeout", () => {
  const { api } = fakeNode();
  api.readBucketConfig = (_, timeoutMs, reply) => reply(ok({ ...config, ttl: timeoutMs }));
  expect(ask(api, { kind: "client-bucket", bucket: "b" })).toMatchObject({ value: { ttl: 700 } });
});

test("a client reads and changes a bucket's configuration, and fields that it leaves out stay as they are", () => {
  const { api, asked } = fakeNode();
  expect(ask(api, { kind: "client-bucket", bucket: "b" })).toEqual(
    ok({ kind: "client-bucket-said", ...config, ttl: undefined, more: '{"indexes":null}' }),
  );
  const keep = { kind: "client-set-bucket", bucket: "b", r: undefined, w: undefined, conflicts: undefined } as const;
  expect(ask(api, { ...keep, ttl: 60 })).toMatchObject({ value: { ttl: 60 } });
  ask(api, { ...keep, r: "all", w: 3, conflicts: "lww", ttl: null });
  expect(asked).toEqual([
    { bucket: "b", change: { ttl: 60 } },
    { bucket: "b", change: { r: "all", w: 3, conflicts: "lww", ttl: null } },
  ]);
});

test.each<ClientRequest>([
  { kind: "client-list", bucket: "no/bucket", prefix: "", limit: 1, cursor: "" },
  { kind: "client-list", bucket: "", prefix: "", limit: 1, cursor: "" },
  { kind: "client-list", bucket: "b", prefix: "", limit: 0, cursor: "" },
  { kind: "client-list", bucket: "b", prefix: "", limit: limits.listLimitMax + 1, cursor: "" },
  { kind: "client-conflicts", bucket: "no/bucket", limit: 1, cursor: "" },
  { kind: "client-bucket", bucket: "" },
  { kind: "client-set-bucket", bucket: "b", r: 4, w: undefined, conflicts: undefined, ttl: undefined },
  { kind: "client-set-bucket", bucket: "b", r: undefined, w: undefined, conflicts: undefined, ttl: -1 },
  { kind: "client-set-bucket", bucket: "", r: 1, w: undefined, conflicts: undefined, ttl: undefined },
])("an invalid $kind is refused before it reaches the node", (request) => {
  const { api, asked } = fakeNode();
  expect(ask(api, request)).toMatchObject({ ok: false, failure: { code: "bad-parameter", effect: "none" } });
  expect(asked).toEqual([]);
});
