/**
 * A person resolves the conflict: the read throws an error that carries both versions, the key waits in the conflict inbox, and the chosen version
 * replaces both.
 */
import { setTimeout as pause } from "node:timers/promises";
import { ConflictError, resolvers, text, type Bucket, type Kvorum } from "@kvorum/client";
import { freshKey, twoShops } from "./two-shops.js";

const options = { codec: text(), resolve: resolvers.manual() };

await twoShops(async (here, there) => {
  const key = freshKey("contract");
  const ours = here.bucket("contracts", options);
  const theirs = there.bucket("contracts", options);
  await ours.put(key, "delivery in May");
  await theirs.put(key, "delivery in June");

  try {
    await ours.get(key);
  } catch (error) {
    if (!(error instanceof ConflictError)) throw error;
    console.log(`${error.code}: ${error.siblings.length} versions`);
  }
  console.log(`waiting in the inbox: ${await isWaiting(here, key)}`);
  await decide(ours, key);
  console.log(`decided: ${(await theirs.get(key))?.value}`);
});

/** In a real program, a page would show each version with its writer, place and time. This one takes the first in alphabetical order. */
async function decide(contracts: Bucket<string>, key: string): Promise<void> {
  const found = await contracts.getSiblings(key);
  if (found === undefined) return;
  const choices = found.siblings.map(({ value }) => value).toSorted();
  await contracts.put(key, choices[0] as string, { context: found.context });
}

/** Owners report conflicts to each other, so the key appears in the inbox a moment after the write. */
async function isWaiting(kv: Kvorum, key: string): Promise<boolean> {
  for (let tries = 0; tries < 100; tries++) {
    for await (const conflict of kv.conflicts()) if (conflict.key === key) return true;
    await pause(50);
  }
  return false;
}
