/** A till that restarts daily fills a key's clock, and then its counter's totals (I660). */
import { expect, test } from "vitest";
import { Key, type Read } from "./support.js";

test.each([1, 3])(
  "with %i such tills, sums stay exact and old fields merge, after weeks offline",
  (tills) => {
    const key = new Key({ "/sold": "sum" });
    let starts = 0;
    let value = { sold: 0, name: "pen", price: 1 };
    const put = (node: number, next: typeof value, read: Read): Read => {
      key.lifetime = node === 0 ? { boot: 1, birth: 1 } : { boot: 200 + ++starts, birth: 2 ** 46 };
      return key.put(next, read, { node });
    };
    put(1, value, key.read());
    for (let week = 0; week < 85; week++) {
      let office = key.read();
      let till = key.read();
      const isEdited = week === 84;
      for (let day = 1; day <= 7; day++) {
        if (day > 4) office = put(0, { ...value, sold: value.sold + 10 * day, ...(isEdited && { price: 2 }) }, office);
        till = put(1 + (week % tills), { ...value, sold: value.sold + day, ...(isEdited && { name: "ink" }) }, till);
      }
      value = { ...value, sold: value.sold + 77, ...(isEdited && { name: "ink", price: 2 }) };
      expect(key.result(), `week ${week}`).toEqual(value);
      put(0, value, key.read());
    }
  },
  60_000,
);
