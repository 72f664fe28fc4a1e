/** Carts whose items are plain strings. Users append, insert, remove an item that they see, and now and then order the cart, which deletes it. */
import type { Rng } from "@kvorum/core";
import { numberedIn, numbering, type Application } from "./application.js";

interface Cart {
  readonly items: readonly string[];
}

export function cart(): Application<Cart> {
  const next = numbering();
  const edited = ({ items }: Cart, item: string, rng: Rng): Cart => {
    if (items.length > 0 && rng.chance(items.length / 20))
      return { items: items.toSpliced(rng.below(items.length), 1) };
    return { items: items.toSpliced(rng.chance(0.6) ? items.length : rng.below(items.length + 1), 0, item) };
  };
  return {
    bucket: "cart",
    settings: {},
    keys: ["family", "guest"],
    showsInsertions: true,
    pauseMs: 1_100,
    tracesIn: numberedIn,
    // The guest's cart begins with the first addition, perhaps on both sides of a cut.
    create: async (user, key) => key === "family" && user.replace(key, { items: [next(), next()] }),
    async visit(user, key, rng) {
      const item = next();
      if (rng.chance(0.6)) return user.update(key, (value = { items: [] }) => edited(value, item, rng));
      const opened = await user.get(key, { items: [] });
      if (opened === undefined) return undefined;
      await user.think(rng.below(600));
      if (key === "guest" && opened.found !== undefined && rng.chance(0.15)) return user.delete(opened);
      return user.save(opened, edited(opened.value, item, rng));
    },
  };
}
