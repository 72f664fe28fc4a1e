/** The buckets of the recorded histories: one for each merge rule and setting, with the edits that its writers make. */

const WORDS = ["tea", "milk", "rice", "salt", "figs", "kale", "oats", "soap"];
const LINES = ["one", "two", "three", "four", "five", "six"].map((word) => `line ${word}\n`);

/** Each kind of value gives a first value, and an edit of one. `dice` is seeded. */
const kinds = {
  word: { first: (dice) => dice.pick(WORDS), edit: (_, dice) => dice.pick(WORDS) },
  number: { first: (dice) => dice.pick([1, 1, 2, 3, 10]), edit: (n, dice) => n + dice.pick([-3, -1, 1, 1, 5]) },
  words: {
    first: (dice) => WORDS.slice(0, 1 + dice.below(3)),
    edit: (words, dice) =>
      dice.below(3) === 0 ? words.toSpliced(dice.below(words.length), 1) : [...new Set([...words, dice.pick(WORDS)])],
  },
  object: {
    first: (dice) => ({ a: dice.below(2), b: { c: 1 } }),
    edit: (object, dice) =>
      dice.pick([
        { ...object, a: dice.below(9) },
        { ...object, b: { ...object.b, [dice.pick(["c", "d"])]: dice.below(9) } },
        { a: object.a },
      ]),
  },
  text: {
    first: () => LINES.join(""),
    edit: (text, dice) => {
      const lines = text.split(/(?<=\n)/);
      return lines
        .toSpliced(dice.below(lines.length), dice.below(2), `${dice.pick(WORDS)} ${dice.below(99)}\n`)
        .join("");
    },
  },
};

const listBy = (id) => ({
  first: (dice) => WORDS.slice(0, 2 + dice.below(2)).map((word) => ({ [id]: word, qty: 1 })),
  edit: (list, dice) => {
    const at = dice.below(list.length);
    const word = dice.pick(WORDS);
    if (list.length === 0) return [{ [id]: word, qty: 1 }];
    return dice.pick([
      list.some((each) => each[id] === word) ? list : [...list, { [id]: word, qty: 1 }],
      list.with(at, { ...list[at], qty: list[at].qty + 1 + dice.below(3) }),
      list.toSpliced(at, 1),
      [list[at], ...list.toSpliced(at, 1)],
    ]);
  },
});

const ruled = (rule, kind, more) => ({ settings: { merge: { "/f": rule }, ...more }, ...kind });
const increment = (dice) => ({ increment: { "/f": dice.pick([-1, 1, 4]) } });
const setChange = (dice) => ({ [dice.pick(["add", "add", "remove"])]: { "/f": [dice.pick(WORDS)] } });

/** A document is `{ f, note? }`, and `f` is what the bucket is about. `since`: the first release that has the setting. */
export const buckets = {
  ask: ruled("ask", kinds.word),
  nested: { settings: {}, ...kinds.object },
  "plain-list": { settings: {}, ...kinds.words },
  ids: { settings: {}, ...listBy("id") },
  uuids: { settings: {}, ...listBy("uuid") },
  by: ruled({ by: "name" }, listBy("name")),
  sum: { ...ruled("sum", kinds.number), operation: increment },
  "sum-values": { ...ruled("sum", kinds.number, { changes: "values" }), operation: increment },
  "sum-paths": { ...ruled("sum", kinds.number, { changes: "paths" }), operation: increment },
  "sum-off": ruled("sum", kinds.number, { changes: "off" }),
  "sum-in-list": { settings: { merge: { "/f/*/qty": "sum" } }, ...listBy("sku") },
  set: { ...ruled("set", kinds.words), operation: setChange },
  union: ruled("union", kinds.words),
  newest: ruled("newest", kinds.word),
  max: ruled("max", kinds.number),
  min: ruled("min", kinds.number),
  text: ruled("text", kinds.text),
  whole: { ...ruled("whole", kinds.object), since: "0.3.0" },
  "whole-newest": { ...ruled({ whole: "newest" }, kinds.object), since: "0.3.0" },
  lww: { settings: { conflicts: "lww" }, ...kinds.word },
  "bucket-ttl": { settings: { ttl: 3_600 }, ...kinds.object },
};

/** An available table, whose items merge by the rule `attributes`. */
export const TABLE = "Items";

/** Mulberry32. */
export function diceOf(seed) {
  const below = (count) => {
    seed = (seed + 0x6d2b79f5) | 0;
    let mixed = Math.imul(seed ^ (seed >>> 15), seed | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return Math.floor((((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32) * count);
  };
  return { below, pick: (list) => list[below(list.length)] };
}
