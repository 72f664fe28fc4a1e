/** /v1/openapi.json is valid OpenAPI 3.1 and describes every route of the server. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { z } from "zod";
import { operations } from "../../../src/api/rest/operations.js";
import { openApiDocument } from "../../../src/api/rest/openapi/document.js";
import { serveRest } from "./harness.js";
import type { Harness } from "./harness.js";

const schema = z.record(z.string(), z.unknown());
const content = z.record(z.string(), z.strictObject({ schema }));
const header = z.strictObject({ description: z.string(), required: z.boolean().optional(), schema });
const parameter = z.strictObject({
  name: z.string(),
  in: z.enum(["path", "query", "header"]),
  description: z.string().min(3),
  required: z.boolean().optional(),
  schema,
});
const operation = z.strictObject({
  operationId: z.string().regex(/^[a-z][A-Za-z]+$/),
  tags: z.array(z.string()).length(1),
  summary: z.string().min(3),
  parameters: z.array(parameter).optional(),
  requestBody: z.strictObject({ description: z.string().optional(), required: z.boolean(), content }).optional(),
  responses: z.record(
    z.string().regex(/^(101|[2-5]\d\d)$/),
    z.strictObject({
      description: z.string().min(3),
      headers: z.record(z.string(), header).optional(),
      content: content.optional(),
    }),
  ),
});
const document = z.strictObject({
  openapi: z.literal("3.1.0"),
  info: z.looseObject({
    title: z.string(),
    version: z.string(),
    license: z.strictObject({ name: z.string(), identifier: z.string() }),
  }),
  servers: z.array(z.strictObject({ url: z.string() })),
  tags: z.array(z.strictObject({ name: z.string(), description: z.string() })),
  paths: z.record(
    z.string().startsWith("/"),
    z.partialRecord(z.enum(["get", "head", "put", "patch", "delete", "post"]), operation),
  ),
  security: z.array(z.record(z.string(), z.array(z.string()))).min(1),
  components: z.strictObject({
    securitySchemes: z.record(
      z.string(),
      z.strictObject({ type: z.literal("http"), scheme: z.string(), description: z.string() }),
    ),
    schemas: z.record(z.string().regex(/^[A-Z][A-Za-z]+$/), schema),
  }),
});

let rest: Harness;
let api: z.infer<typeof document>;

beforeAll(async () => {
  rest = await serveRest();
  api = document.parse((await rest.ask("GET", "/v1/openapi.json")).json());
});
afterAll(() => rest.api.close());

function operationsOf(): { method: string; path: string; it: z.infer<typeof operation> }[] {
  return Object.entries(api.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, it]) => ({ method, path, it: it as z.infer<typeof operation> })),
  );
}

test("the served description is the generated one", () => {
  expect(api).toEqual(JSON.parse(JSON.stringify(openApiDocument(operations))));
});

test("an operation refuses exactly the query parameters that it does not describe", async () => {
  for (const { method, path, parameters = [], ignoresQuery } of operations) {
    if (ignoresQuery) continue;
    const described = parameters.filter((each) => each.in === "query").map(({ name }) => name);
    const refusal = (await rest.ask(method, `${path.replaceAll(":", "")}?unknown=1`)).json();
    const taken = described.length === 0 ? "none is taken here" : `taken here: ${described.join(", ")}`;
    expect(refusal, `${method} ${path}`).toMatchObject({ detail: `unknown parameter "unknown"; ${taken}` });
  }
});

test("every name in a path is a required parameter, and the other way round", () => {
  for (const { path, it } of operationsOf()) {
    const inPath = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => name);
    const described = (it.parameters ?? []).filter((one) => one.in === "path");
    expect(described.map(({ name }) => name)).toEqual(inPath);
    expect(described.every(({ required }) => required === true)).toBe(true);
  }
});

test("every operation has its own name, known tags, unique parameters and a successful answer", () => {
  const all = operationsOf();
  expect(new Set(all.map(({ it }) => it.operationId)).size).toBe(all.length);
  const tags = new Set(api.tags.map(({ name }) => name));
  for (const { method, it } of all) {
    expect(it.tags.every((tag) => tags.has(tag))).toBe(true);
    const names = (it.parameters ?? []).map((one) => `${one.in} ${one.name}`);
    expect(new Set(names).size).toBe(names.length);
    expect(Object.keys(it.responses).some((status) => status.startsWith("2") || status === "101")).toBe(true);
    if (method === "head") expect(Object.values(it.responses).every((one) => one.content === undefined)).toBe(true);
  }
});

test("every reference leads to a schema, and every schema is used", () => {
  const references = [...JSON.stringify(api).matchAll(/"\$ref":"([^"]+)"/g)].map(
    ([, reference]) => reference as string,
  );
  const places = Object.keys(api.components.schemas).map((name) => `#/components/schemas/${name}`);
  expect([...new Set(references)].sort()).toEqual(places.sort());
});

test("no schema has an id that points elsewhere", () => {
  for (const one of Object.values(api.components.schemas)) {
    expect(one).not.toHaveProperty("$schema");
    expect(one).not.toHaveProperty("$id");
    expect(one["type"] === "object" || "allOf" in one).toBe(true);
  }
});

// test/packages/generated-client.test.ts runs a real generator.
test("parameters and bodies have forms that generated clients can send", () => {
  for (const { it } of operationsOf()) {
    for (const { name, in: place, schema } of it.parameters ?? []) {
      expect(schema, name).not.toHaveProperty("default");
      if (place === "header") expect(schema["type"], name).toBeTypeOf("string");
    }
    for (const type of Object.keys(it.requestBody?.content ?? {})) expect(type).toMatch(/json$|octet-stream$/);
  }
});

test("described parameters are accepted, and others are refused", async () => {
  for (const { method, path, it } of operationsOf()) {
    const at = path.replace("{bucket}", "b").replace("{key}", "k").replace("{name}", "n1").replace("{index}", "i");
    // Some documents cannot be empty: resolving a conflict needs a context, restoring a value its dot, previews their keys, a trial its schema, and a transaction its operations.
    const isBare =
      it.requestBody === undefined ||
      !(it.tags.includes("conflicts") || /\/(restore|previews|try-schema|transactions|batch)$/.test(path));
    // The fake node's buckets are not ordered, and it serves no ranges, indexes, queries, watchers or subscriptions.
    const isServed = (name: string): boolean =>
      !/\/(ranges|indexes|queries|watch|subscriptions)\b/.test(path) && !["sort", "values", "sizes"].includes(name);
    for (const { name, schema } of (it.parameters ?? []).filter(
      (one) => one.in === "query" && isBare && isServed(one.name),
    )) {
      const { type, enum: words } = schema as { readonly type?: string; readonly enum?: readonly string[] };
      const value = type === "boolean" ? "true" : (words?.at(-1) ?? (name === "only" ? "0123456789ab.1.1:1" : "1"));
      const required = { "/v1/ring": "bucket=1&key=1", "/v1/cluster/plan": "change=join&name=n9&zone=z&weight=1" }[
        path
      ];
      const pair = required ?? `${name}=${value}${["rebase", "only"].includes(name) ? "&siblings=document" : ""}`;
      // A touch needs more than this fake has. clients/python/tests/test_backend.py uses it.
      if (name === "touch") continue;
      const headers = method === "patch" ? { "content-type": "application/merge-patch+json" } : {};
      const { status } = await rest.ask(method.toUpperCase(), `${at}?${pair}`, { body: "{}", headers });
      expect(status, `${method} ${at}?${pair}`).toBeLessThan(405);
      expect(status).not.toBe(400);
    }
    // test/network/links/transport.test.ts has the token that /v1/link needs.
    if (!at.startsWith("/v1/") || at.endsWith(".json") || at === "/v1/link") continue;
    expect((await rest.ask(method.toUpperCase(), `${at}?nonsense=1`, { body: "{}" })).status).toBe(400);
  }
});
