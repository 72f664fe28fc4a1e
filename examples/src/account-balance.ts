/**
 * An account for which the latest balance wins (last write wins by time stamp). The other write is lost although it was acknowledged. That is right
 * here, since each balance is complete in itself and a newer one replaces an older one.
 */
import { setTimeout as pause } from "node:timers/promises";
import { resolvers } from "@kvorum/client";
import { freshKey, twoShops } from "./two-shops.js";

interface Balance {
  readonly cents: number;
}

const options = { resolve: resolvers.lww() };

await twoShops(async (here, there) => {
  const key = freshKey("account");
  const east = here.bucket<Balance>("balances", options);
  const west = there.bucket<Balance>("balances", options);
  await east.put(key, { cents: 10_000 });
  // Clocks of two machines differ a little, so wait until the second write is later by any of them.
  await pause(50);
  await west.put(key, { cents: 7_500 });

  const balance = await east.get(key);
  console.log(`${balance?.siblings} balances, the latest: ${balance?.value.cents} cents`);
  const { siblings = [] } = (await east.getSiblings(key)) ?? {};
  console.log(
    `until the next write, the cluster keeps both: ${siblings
      .map(({ value }) => value.cents)
      .toSorted((a, b) => a - b)
      .join(", ")}`,
  );
});
