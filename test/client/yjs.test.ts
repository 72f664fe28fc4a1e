// tier: more
/** Yjs documents at real members with the default limits, over WebSockets and TCP, with grants for one key (I1305, I1308, I1314, I1315). */
import { bytes, connect, signGrant, type GrantOptions, type Kvorum, type Token } from "@kvorum/client";
import { open } from "kvorum";
import { KvorumProvider, loadDoc } from "kvorum/yjs";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import * as Y from "yjs";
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
  const [provider, errors] = [new KvorumProvider(kv, BUCKET, key, new Y.Doc()), [] as Error[]];
  provider.on("error", (error) => errors.push(error));
  onTestFinished(() => kv.close());
  return { kv, provider, errors, text: provider.doc.getText() };
}

const itemsOf = (key: string) => admin.bucket(BUCKET, { codec: bytes() }).collection(key).range().toArray();
const loaded = async (key: string, kv = admin) => (await loadDoc(kv, BUCKET, key, new Y.Doc())).getText().toJSON();

it("a paste of 5 MB arrives, is compacted, and is loaded", async () => {
  const token = await grant("large", ["read", "write"]);
  const [ada, bob] = [await opened("large", token), await opened("large", token, cluster().node(2).peer)];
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

it("an embedded node holds a document", async () => {
  await using kv = await open({ data: `${cluster().folder}/embedded` });
  const provider = new KvorumProvider(kv, BUCKET, "embedded", new Y.Doc());
  provider.doc.getText().insert(0, "Hello");
  await provider.destroy();
  expect(await loaded("embedded", kv)).toBe("Hello");
});
