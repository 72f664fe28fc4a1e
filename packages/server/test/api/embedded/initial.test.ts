/** Sites that create one document while they are apart count from its initial value (I926). */
import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { EmbeddedKvorum } from "kvorum";
import { Sites } from "./sites.js";

const sites = new Sites();
/** Accepts connections, and never answers. */
const silent = createServer((socket) => socket.on("error", () => {}).resume());
beforeAll(() => Promise.all([sites.start(), once(silent.listen(0, "127.0.0.1"), "listening")]));
afterAll(() => sites.close().finally(() => silent.close()));

const initial = { seats: 100 };
const flightsAt = (kv: EmbeddedKvorum) => kv.documents("flights", { initial });

async function book(kv: EmbeddedKvorum): Promise<void> {
  const plain = kv.documents<typeof initial>("flights");
  for (const key of ["new", "deleted"]) await plain.update(key, ({ seats }) => ({ seats: seats - 1 }), { initial });
  await flightsAt(kv).patch("patched", { increment: { "/seats": -1 } });
  await Promise.all([1, 2, 3].map(() => flightsAt(kv).update("busy", ({ seats }) => ({ seats: seats - 1 }))));
}

test("each booking takes one seat", async () => {
  await sites.hq.configure("flights", { merge: { "/seats": "sum" } });
  await flightsAt(sites.hq).put("deleted", { seats: 3 });
  const hq = await sites.invite("flights");
  const till = await sites.open("till", { links: { hq } });
  await till.links.wait("hq");
  await flightsAt(till).delete("deleted");
  await till.links.wait("hq");
  await till.close();

  const offline = await sites.open("till", {
    links: { hq: { ...hq, to: `127.0.0.1:${(silent.address() as AddressInfo).port}` } },
  });
  await Promise.all([sites.hq, offline].map(book));
  await offline.close();

  const online = await sites.open("till", { links: { hq } });
  await online.links.wait("hq");
  for (const kv of [sites.hq, online])
    for (const [key, seats] of Object.entries({ new: 98, deleted: 98, patched: 98, busy: 94 }))
      expect(await flightsAt(kv).get(key), key).toMatchObject({ value: { seats }, questions: [] });
});
