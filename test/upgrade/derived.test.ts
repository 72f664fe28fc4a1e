// tier: more
/** Release 0.5.0 knows neither defaults that vary nor ids that a migration gives. Its clients and members lose nothing beside today's (I1191, I1522). */
import { randomUUID } from "node:crypto";
import { pathToFileURL } from "node:url";
import * as today from "@kvorum/client";
import { expect, it, onTestFinished } from "vitest";
import { z } from "zod";
import { useCluster } from "../support/cluster.js";
import { useRelease } from "./releases.js";

const release = useRelease("0.5.0");
const current = useCluster({ count: 1 });
const older = useCluster({ count: 1, prefix: "older", program: release.program });

async function clientAt(client: typeof today, peer: string): Promise<today.Kvorum> {
  const kv = await client.connect([peer], { timeout: 60_000 });
  onTestFinished(() => kv.close());
  return kv;
}

it("its member takes the creation of a document whose initial value has a random default", async () => {
  const schema = z.object({ credits: z.number(), code: z.string().default(() => randomUUID()) });
  const kv = await clientAt(today, older().node(0).peer);
  const users = kv.documents("users", { schema, initial: { credits: 100 }, merge: { "/credits": "sum" } });
  const { value } = await users.update("ada", (user) => ({ ...user, credits: user.credits - 1 }));
  expect([value.credits, (await users.get("ada"))?.value]).toEqual([99, value]);
});

it("its client reads both votes for an option that has just got its id", async () => {
  const earlier = (await import(/* @vite-ignore */ pathToFileURL(release.client).href)) as typeof today;
  const { peer } = current().node(0);
  const old = (await clientAt(earlier, peer)).documents("polls");
  const polls = (await clientAt(today, peer)).documents("polls", {
    schema: z.object({ options: z.array(z.object({ id: z.string(), votes: z.number() })) }),
    migrate: () => ({ options: [{ id: "soup", votes: 0 }] }),
    merge: { "/options/*/votes": "sum" },
  });
  await old.put("lunch", { options: [{ votes: 0 }] });
  const voted = { options: [{ id: "soup", votes: 1 }] };
  for (const form of [await polls.get("lunch"), await polls.get("lunch")])
    await polls.put("lunch", voted, { context: form?.context, idempotencyKey: randomUUID() });
  expect(await old.get("lunch")).toMatchObject({ value: { options: [{ id: "soup", votes: 2 }] }, questions: [] });
});
