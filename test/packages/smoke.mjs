/** Runs the packed packages in an empty project on every supported Node.js, with the given number of nodes; started by packages.test.ts. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { createRequire } from "node:module";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bytes, ConflictError, connect, json, msgpack, resolvers, text, union, ValidationError } from "@kvorum/client";
import { checkResolver, openFake } from "@kvorum/client/testing";
import { connect as same, open } from "kvorum";
import { startCluster, startDynamoDB } from "kvorum/testing";

assert.equal(connect, same, "kvorum gives the client that is installed, not another");
await checkResolver(resolvers.union(), [["a"], ["b"], []]);

const fake = await openFake();
const notes = fake.bucket("notes", { codec: text(), resolve: resolvers.manual() });
await fake.injectConflict(notes, "k", ["a", "b"]);
await assert.rejects(notes.get("k"), ConflictError);
await fake.close();

const data = mkdtempSync(join(tmpdir(), "kvorum-packed-"));
const node = await open({ data });
await node.bucket("blobs", { codec: bytes() }).put("k", new Uint8Array([1]));
await node.bucket("events", { codec: msgpack() }).put("k", { at: new Date(0) });
await assert.rejects(node.bucket("blobs", { codec: bytes() }).get(""), ValidationError);
await node.close();
rmSync(data, { recursive: true });

const lmdb = ["start", "--name", "n1", "--data", data, "--engine", "lmdb"];
const refused = spawnSync(process.execPath, ["node_modules/.bin/kvorum", ...lmdb], { encoding: "utf8" });
assert.equal(refused.status, 2, refused.stderr);
assert.match(
  refused.stderr,
  /npm install lmdb/,
  "an engine that is not installed is named, with the command that installs it",
);
assert.equal(existsSync(data), false, "and no data folder is created");

const local = await startDynamoDB();
assert.equal((await fetch(local.endpoint)).status, 200);
await local.close();

const cluster = await startCluster(Number(process.argv[2] ?? 3));
const kv = await cluster.connect();
const carts = kv.bucket("carts", {
  codec: json(),
  resolve: resolvers.merge((a, b) => ({ items: union(a.items, b.items) })),
});
await carts.update("alice", (cart) => ({ items: [...(cart?.items ?? []), "book"] }));
assert.deepEqual((await carts.get("alice"))?.value, { items: ["book"] });
const page = await (await fetch(cluster.urls[0])).text();
const script = await fetch(new URL(/<script[^>]* src="([^"]+)"/.exec(page)[1], cluster.urls[0]));
assert.match(script.headers.get("content-type"), /javascript/, "the console is in the package");
await script.arrayBuffer();
await kv.close();
await cluster.close();

assert.equal(typeof createRequire(import.meta.url)("@kvorum/client").connect, "function");
console.log(`works on Node ${process.version}`);
