// tier: more
/** On real processes: a client of 0.3 works on beside a raced delete (I920), and a large merge travels over TCP (I922). */
import { pathToFileURL } from "node:url";
import * as today from "@kvorum/client";
import { expect, it, onTestFinished } from "vitest";
import { useCluster } from "../support/cluster.js";
import { useRelease } from "./releases.js";

const release03 = useRelease("e7eaa80e");
const cluster = useCluster({ count: 3 });

async function documentsOf(client, name) {
  const kv = await client.connect([cluster().node(0).peer], { name, timeout: 60_000 });
  onTestFinished(() => kv.close());
  return kv.documents("forms");
}

it("a client of 0.3 neither closes the question of a delete nor loses a change", async () => {
  const till = await documentsOf(await import(/* @vite-ignore */ pathToFileURL(release03.client).href), "till");
  const office = await documentsOf(today, "office");
  const read = await office.put("k", { n: 0 });
  await office.delete("k", read);
  await till.put("k", { n: 1 }, read);
  for (let n = 0; n < 5; n++) await till.update("k", (form) => ({ n: form.n + 1 }));
  await till.put("k", { n: 6, saved: true }, await till.touch("k", 0));
  expect(await till.patch("k", { patched: true })).toMatchObject({ questions: [] });

  const { value: found } = await office.conflicts().next();
  expect(found).toMatchObject({
    value: { n: 6, saved: true, patched: true },
    questions: [{ path: "", candidates: [{ value: undefined, writer: "office" }, { writer: "till" }] }],
  });
  expect(await office.decide("k", { "": undefined }, { context: found.context })).toBeUndefined();
  expect(await till.get("k")).toBeUndefined();
});

it("two saves of 600 kB are updated and decided", async () => {
  const forms = await documentsOf(today, "office");
  const { context } = await forms.put("large", { title: "" });
  for (const title of ["a", "b"])
    await forms.put("large", { title, [title]: "x".repeat(600_000) }, { context, idempotencyKey: title });
  const updated = await forms.update("large", (form) => ({ ...form, n: 1 }));
  await forms.put("large", { ...updated.value, n: 2 }, updated);
  await expect(forms.put("large", { a: "x".repeat(5_000_000) })).rejects.toMatchObject({ code: "too-large" });
  expect(await forms.decide("large", { "/title": "a" })).toMatchObject({ value: { title: "a", n: 2 }, questions: [] });
});
