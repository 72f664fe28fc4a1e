/** A client that starts without a grant assumes the device's last user, until a grant says who is there (I2902). */
import { signGrant } from "@kvorum/client";
import { expect, test } from "vitest";
import { fake } from "../typed/support.js";
import { MemoryStore } from "./device.js";

const PATIENT = { timeout: 60_000, interval: 5 };

async function sharedDevice() {
  const cluster = await fake();
  const offline = new MemoryStore();
  const allow = ["diaries", "lists"].map((bucket) => ({ bucket, key: "ada", rights: ["read", "write"] }));
  await cluster.configure("lists", { ordered: true });
  await cluster.documents("diaries").put("ada", { text: "dear diary" });
  await cluster.documents("lists").collection("ada").put("1", { text: "a plan" });

  /** `page.user` is who is signed in: undefined while the request for a grant fails, and "" for nobody. */
  async function open(user) {
    const page = { user };
    const token = async () => {
      if (page.user === undefined) throw new Error("offline");
      return page.user && signGrant(cluster.grantKey, { user: page.user, ttl: "15m", allow });
    };
    const kv = await cluster.connect({ token, offline, timeout: 200 });
    const diary = kv.documents("diaries").edit("ada");
    return Object.assign(page, { kv, diary, list: kv.documents("lists").collection("ada").editAll() });
  }
  const shows = (page) =>
    expect.poll(() => [page.diary.value?.text, page.list.items.length], PATIENT).toEqual(["dear diary", 1]);
  const first = await open("ada");
  await shows(first);
  await first.kv.close();

  async function typeWithoutGrant() {
    const page = await open(undefined);
    await shows(page);
    page.diary.set({ text: "typed" });
    await expect.poll(() => page.diary.isKept, PATIENT).toBe(true);
    return page;
  }
  const stored = async () => (await cluster.documents("diaries").get("ada")).value.text;
  return { open, typeWithoutGrant, stored };
}

async function expectHeldBack({ open, stored }) {
  const ada = await open("ada");
  await expect.poll(() => ada.diary.error ?? (ada.diary.status === "saved" || undefined), PATIENT).toBeDefined();
  expect(ada.diary.error?.message).toMatch(/another user signed in/);
  expect([ada.diary.value, ada.diary.error.code, await stored()]).toEqual([
    { text: "typed" },
    "outcome-unknown",
    "dear diary",
  ]);
  ada.diary.saveAgain();
  await expect.poll(stored, PATIENT).toBe("typed");
}

test("I2902: another user's grant closes the data, and holds back what was typed", async () => {
  const device = await sharedDevice();
  const page = await device.typeWithoutGrant();
  page.user = "bob";
  await expect.poll(() => page.diary.value, PATIENT).toBeUndefined();
  expect([page.diary.stored, page.list.items, await page.kv.offline.pending()]).toEqual([undefined, [], []]);
  expect([page.diary.error.code, page.list.error.code]).toEqual(["unauthorized", "unauthorized"]);
  expect(() => page.diary.set({ text: "more" })).toThrow("connect again");
  await page.kv.close().catch(() => {});
  await expectHeldBack(device);
});

test("I2902: so it does if that grant comes only after a reload", async () => {
  const device = await sharedDevice();
  await (await device.typeWithoutGrant()).kv.close();
  const bob = await device.open("bob");
  await expect.poll(() => bob.diary.status, PATIENT).toBe("saved");
  await bob.kv.close();
  await expectHeldBack(device);
});

test.each([false, true])("the same user's grant sends what was typed (after a reload: %s)", async (reloads) => {
  const device = await sharedDevice();
  const page = await device.typeWithoutGrant();
  if (reloads) await page.kv.close().then(() => device.open("ada"));
  else page.user = "ada";
  await expect.poll(device.stored, PATIENT).toBe("typed");
});

test.each([
  ["the token function has said so", "", async () => {}],
  ["the next user has erased their data", "bob", (kv) => kv.offline.erase()],
])("I2902: a client without a grant opens no data after a sign-out, if %s", async (_, user, signOut) => {
  const device = await sharedDevice();
  const last = await device.open(user);
  await expect.poll(() => last.diary.error ?? last.diary.value, PATIENT).toBeDefined();
  await signOut(last.kv);
  await last.kv.close();
  const page = await device.open(undefined);
  await expect.poll(() => page.diary.error, PATIENT).toBeDefined();
  expect([page.diary.value, page.list.items]).toEqual([undefined, []]);
});
