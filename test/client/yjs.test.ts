// tier: more
/** Yjs documents at real members with the default limits, over WebSockets and TCP, with grants for one key (I1305, I1308, I1314, I1315, I1500 to I1502, I1510). */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bytes, connect, signGrant, type GrantOptions, type Kvorum, type Token } from "@kvorum/client";
import { build } from "esbuild";
import { open } from "kvorum";
import { deleteDoc, KvorumProvider, loadDoc } from "kvorum/yjs";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import * as Y from "yjs";
import { root } from "../packages/manual/pages.js";
import { useCluster } from "../support/cluster.js";
import { kvorum } from "../support/program.js";
import { until } from "../support/until.js";

const BUCKET = "texts";
const timeout = 60_000;
const cluster = useCluster({ flags: ["--auth", "--join-token", `kvorum_${"1f".repeat(26)}`] });

let admin: Kvorum;
let grantKey: string;
beforeAll(async () => {
  const { peer, http } = cluster().node(0);
  admin = await connect(peer, { token: http.token, timeout });
  await admin.configure(BUCKET, { ordered: true });
  const args = ["token", "create", "app", "--grants", "--right", "read,write", "--bucket", BUCKET, "--json"];
  const { stdout } = await kvorum([...args, "--url", http.url], { env: { KVORUM_TOKEN: http.token as string } });
  ({ grantKey } = JSON.parse(stdout) as { grantKey: string });
});
afterAll(() => admin?.close());

function grant(key: string, rights: ("read" | "write")[], more: Partial<GrantOptions> = {}): Promise<string> {
  return signGrant(grantKey, { user: "ada", ttl: "1h", allow: [{ bucket: BUCKET, key, rights }], ...more });
}

async function opened(key: string, token: Token, seed = cluster().node(1).http.url) {
  const kv = await connect(seed, { token, timeout });
  const provider = new KvorumProvider(kv, BUCKET, key, new Y.Doc());
  const errors = [] as Error[];
  provider.on("error", (error) => errors.push(error));
  onTestFinished(() => kv.close());
  return { kv, provider, errors, text: provider.doc.getText() };
}

const itemsOf = (key: string) => admin.bucket(BUCKET, { codec: bytes() }).collection(key).range().toArray();
const loaded = async (key: string, kv = admin) => (await loadDoc(kv, BUCKET, key, new Y.Doc())).getText().toJSON();

// First, while the backup is small.
it.each(["restore --replace", "deleteDoc"])(
  "after %s, idle pages report it and write nothing, and the next edit is readable",
  async (how) => {
    const key = how.replaceAll(/\W/g, "");
    const token = await grant(key, ["read", "write"]);
    const ada = await opened(key, token);
    const bob = await opened(key, token, cluster().node(2).peer);
    const { url, token: adminToken } = cluster().node(0).http;
    const run = async (...args: string[]) =>
      expect(await kvorum([...args, "--url", url], { env: { KVORUM_TOKEN: adminToken as string } })).toMatchObject({
        code: 0,
      });
    const place = `${cluster().folder}/backups`;
    ada.text.insert(0, "old");
    await ada.provider.flush();
    if (how !== "deleteDoc") await run("backup", "--to", place);
    ada.text.insert(3, ", newer");
    await until("both have it", () => ada.provider.saved && bob.text.length === 10);
    bob.provider.disconnect();

    if (how === "deleteDoc") await deleteDoc(ada.kv, BUCKET, key);
    else await run("restore", "--from", place, "--bucket", BUCKET, "--replace", "--yes");
    bob.provider.connect();
    await until("both have reported it", () => ada.errors.length > 0 && bob.errors.length > 0);
    expect([...ada.errors, ...bob.errors]).toMatchObject([{ code: "not-found" }, { code: "not-found" }]);
    expect([ada.provider.saved, bob.provider.saved]).toEqual([false, false]);
    expect(await loaded(key)).toBe(how === "deleteDoc" ? "" : "old");

    ada.text.insert(10, ", newest");
    await ada.provider.flush();
    expect(await loaded(key)).toBe("old, newer, newest");
    await until("both are saved", () => ada.provider.saved && bob.provider.saved);
  },
);

it("a paste of 5 MB arrives, is compacted, and is loaded", async () => {
  const token = await grant("large", ["read", "write"]);
  const ada = await opened("large", token);
  const bob = await opened("large", token, cluster().node(2).peer);
  await ada.provider.whenSynced;
  ada.text.insert(0, Array.from({ length: 1_000_000 }, (_, at) => String(at % 9_973).padEnd(5)).join(""));
  await until("the paste has arrived", () => bob.text.length === 5_000_000);
  bob.text.insert(0, "x".repeat(2_000_000));
  await bob.provider.flush();
  bob.text.delete(0, 1_999_999);
  const isCompacted = ({ sort }: { sort: string }): boolean => !sort.startsWith("u1/0000000000/");
  await until("it is compacted", async () => (await itemsOf("large")).every(isCompacted));
  await until("the deletion has arrived", () => ada.text.length === 5_000_001);
  expect((await loaded("large", ada.kv)) === bob.text.toJSON()).toBe(true);
  expect([...ada.errors, ...bob.errors]).toEqual([]);
});

it("a reader without `write` sees text and cursors, stores nothing, and gets no error", async () => {
  const reader = await opened("shared", await grant("shared", ["read"]));
  reader.provider.awareness.setLocalState({ name: "Reader" });
  const ada = await opened("shared", await grant("shared", ["read", "write"]));
  ada.provider.awareness.setLocalState({ name: "Ada" });
  ada.text.insert(0, "Hello");
  await until("the text has arrived", () => reader.text.length === 5);
  await until("the cursor has arrived", () => reader.provider.awareness.getStates().has(ada.provider.doc.clientID));
  await reader.provider.destroy();
  expect([await loaded("shared", reader.kv), reader.errors]).toEqual(["Hello", []]);
  expect(await itemsOf("shared")).toHaveLength(2);

  const stranger = await opened("shared", await grant("other", ["read", "write"]));
  await expect(stranger.provider.whenSynced).rejects.toMatchObject({ code: "forbidden" });
});

it("a grant's limit of a value only makes the pieces smaller", async () => {
  const ada = await opened("small", await grant("small", ["read", "write"], { limits: { valueBytes: 10_000 } }));
  ada.text.insert(0, "x".repeat(50_000));
  await ada.provider.flush();
  expect(await loaded("small")).toHaveLength(50_000);
});

it("what is typed while the user is signed out is stored after the next sign-in", async () => {
  let token = await grant("session", ["read", "write"], { ttl: 3 });
  // On a slow machine, the first grant may expire before the provider has loaded.
  let isLoaded = false;
  const ada = await opened("session", () => (isLoaded ? token : grant("session", ["read", "write"], { ttl: 3 })));
  await until("it has loaded", () => ada.provider.synced);
  isLoaded = true;
  await until("the grant has expired", () => !ada.provider.synced);
  ada.text.insert(0, "signed out");
  await expect(ada.provider.flush()).rejects.toMatchObject({ code: "unauthorized" });
  token = await grant("session", ["read", "write"]);
  await until("it is stored", async () => ada.provider.synced && (await loaded("session")) === "signed out");
  expect(ada.errors.length).toBeLessThan(4);
});

it("I1510: a Yjs without mergeDeleteSets, as before 13.6.16, is reported, and the text is still stored", async () => {
  // Inside the checkout, where the bundle finds its packages.
  const folder = mkdtempSync(join(root, "node_modules/.kvorum-yjs-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const oldYjs = join(folder, "old-yjs.mjs");
  const outfile = join(folder, "provider.mjs");
  writeFileSync(oldYjs, 'export * from "../yjs/dist/yjs.mjs"; export const mergeDeleteSets = undefined;');
  await build({
    entryPoints: [join(root, "packages/client/dist/yjs.js")],
    outfile,
    bundle: true,
    format: "esm",
    platform: "node",
    alias: { yjs: oldYjs },
    external: ["@kvorum/client", "y-protocols", "*/yjs.mjs"],
  });
  const old = (await import(outfile)) as { KvorumProvider: typeof KvorumProvider; loadDoc: typeof loadDoc };
  const provider = new old.KvorumProvider(admin, BUCKET, "old", new Y.Doc());
  const errors = [] as Error[];
  provider.on("error", (error) => errors.push(error));
  provider.doc.getText().insert(0, "Hello");
  await provider.destroy();
  const doc = await old.loadDoc(admin, BUCKET, "old", new Y.Doc(), { onError: (error) => errors.push(error) });
  const told = { code: "bad-parameter", message: expect.stringContaining("yjs 13.6.16") };
  expect([doc.getText().toJSON(), errors]).toMatchObject(["Hello", [told, told]]);
});

it("an embedded node holds a document", async () => {
  await using kv = await open({ data: `${cluster().folder}/embedded` });
  const provider = new KvorumProvider(kv, BUCKET, "embedded", new Y.Doc());
  provider.doc.getText().insert(0, "Hello");
  await provider.destroy();
  expect(await loaded("embedded", kv)).toBe("Hello");
});
