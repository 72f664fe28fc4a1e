/** Forms that expire by the bucket's TTL, by their own, or never. Users assign fields, and now and then renew a form. */
import type { Rng } from "@kvorum/core";
import { numberedIn, numbering, type Application } from "./application.js";

type Form = Readonly<Record<string, string>>;

const FIELDS = ["name", "street", "city", "phone", "mail", "paid"];

export function forms(chance: Rng): Application<Form> {
  const next = numbering();
  const bucketTtl = chance.pick([undefined, 20, 20]);
  // The short ones expire while users edit them, and the others after the healing.
  const ttls: Record<string, number | undefined> = { usual: undefined, permanent: 0, own: chance.pick([8, 18, 22]) };
  return {
    bucket: "forms",
    settings: bucketTtl === undefined ? {} : { ttl: bucketTtl },
    keys: Object.keys(ttls),
    showsInsertions: false,
    pauseMs: 1_100,
    tracesIn: numberedIn,
    create: (user, key) =>
      user.replace(key, Object.fromEntries(FIELDS.map((field) => [field, next(field)])), { ttl: ttls[key] }),
    async visit(user, key, rng) {
      const entry = (): Form => {
        const field = rng.pick(FIELDS);
        return { [field]: next(field) };
      };
      const ttl = (rng.chance(0.12) && (ttls[key] ?? bucketTtl)) || undefined;
      if (ttl !== undefined && rng.chance(0.3)) return user.touch(key, ttl);
      if (rng.chance(0.2)) {
        const entered = entry();
        return user.update(key, (form) => form && { ...form, ...entered }, { ttl });
      }
      let opened = await user.get(key);
      for (let saves = rng.pick([1, 1, 2]); opened !== undefined && saves > 0; saves--) {
        await user.think(rng.below(1_200));
        opened = await user.save(opened, { ...opened.value, ...entry(), ...(rng.chance(0.3) && entry()) }, { ttl });
      }
      return undefined;
    },
  };
}
