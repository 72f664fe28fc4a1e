/**
 * A stock count for which the higher of two simultaneous counts wins. For a number that many programs increase and decrease, see likes.ts: there, no
 * step may be lost.
 */
import { resolvers } from "@kvorum/client";
import { freshKey, twoShops } from "./two-shops.js";

interface Stock {
  readonly count: number;
  readonly countedBy: string;
}

const options = { resolve: resolvers.max<Stock>(({ count }) => count) };

await twoShops(async (here, there) => {
  const key = freshKey("pens");
  const front = here.bucket<Stock>("stock", options);
  const back = there.bucket<Stock>("stock", options);

  // Writes without a context replace nothing, so both counts are kept.
  await front.put(key, { count: 11, countedBy: "front" });
  await back.put(key, { count: 12, countedBy: "back" });

  const stock = await front.get(key, { writeBack: true });
  console.log(`${stock?.siblings} counts, the higher stands: ${stock?.value.count}, by the ${stock?.value.countedBy}`);
  console.log(`${(await back.get(key))?.siblings} version after the write-back`);
});
