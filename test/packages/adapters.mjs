/** Uses each adapter with its library; started by packages.test.ts. The client is that of `kvorum`, which may be another copy than the adapters'. */
import assert from "node:assert/strict";
import { promisify } from "node:util";
import { openFake } from "kvorum/testing";
import { KvorumStore } from "@kvorum/client/express-session";
import { KeyvKvorum } from "@kvorum/client/keyv";
import { useEditor, useLive } from "@kvorum/client/react";
import { kvorumDriver } from "@kvorum/client/unstorage";
import { KvorumProvider, loadDoc } from "@kvorum/client/yjs";
import { Keyv } from "keyv";
import { createElement } from "react";
import { renderToString } from "react-dom/server";
import { createStorage } from "unstorage";
import * as Y from "yjs";

const client = await openFake({ timeout: 120_000 });

const cache = new Keyv({ store: new KeyvKvorum({ client }), namespace: "n" });
assert.deepEqual(await cache.setMany([{ key: "k", value: 1, ttl: 3_600_000 }]), [true]);
assert.deepEqual(await cache.getMany(["k", "none"]), [1, undefined]);

const storage = createStorage({ driver: kvorumDriver({ client }) });
assert.equal(await storage.getItem("k"), null);
// The adapter follows this only if it recognises the client's errors.
await client.configure("unstorage", { consistency: "consistent" });
await storage.setItem("k", 2);
assert.equal(await storage.getItem("k"), 2);

const store = new KvorumStore({ client });
await promisify(store.set.bind(store))("id", { cookie: {}, user: "ann" });
assert.equal((await promisify(store.get.bind(store))("id")).user, "ann");

const notes = client.documents("notes");
const Note = () => `${useLive(notes, () => notes.get("k")).isLoading} ${useEditor(notes, "k").status}`;
assert.equal(renderToString(createElement(Note)), "true loading");

const provider = new KvorumProvider(client, "texts", "k", new Y.Doc());
provider.doc.getText().insert(0, "typed");
await provider.flush();
assert.equal((await loadDoc(client, "texts", "k", new Y.Doc())).getText().toJSON(), "typed");

// The process ends only if the provider recognises the error of the closed client.
await client.close();
console.log("the adapters work");
