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

const traced = (dice) => `${dice.pick(WORDS)} ${dice.below(999)}`;
const some = (dice, most, draw) => Array.from({ length: 1 + dice.below(most) }, draw);
const moved = (list, dice) => {
  const at = dice.below(list.length);
  return list.toSpliced(at, 1).toSpliced(dice.below(list.length), 0, ...list.slice(at, at + 1));
};
/** Changes one element, and half of the time the last: others append behind that one. */
const withChanged = (list, dice, change) => {
  const at = dice.pick([list.length - 1, dice.below(list.length)]);
  return list.map((each, place) => (place === at ? change(each) : each));
};
const oneMore = (line) => ({ ...line, qty: line.qty + 1 });

/** Values whose parts have no ids, so that the merge has to tell from their content what a writer did. */
const unnamed = {
  todos: {
    first: () => WORDS.slice(0, 4).map((title) => ({ title, ticks: 0 })),
    edit: (list, dice) =>
      dice.pick([
        [...list, { title: traced(dice), ticks: 0 }],
        [...list, { title: traced(dice), ticks: 0 }],
        withChanged(list, dice, (todo) => ({ ...todo, ticks: todo.ticks + 1 })),
        withChanged(list, dice, (todo) => ({ ...todo, title: traced(dice) })),
        list.toSpliced(dice.below(list.length), 1),
        moved(list, dice),
      ]),
  },
  ranking: {
    first: () => WORDS.slice(0, 6),
    edit: (list, dice) =>
      dice.pick([
        moved(list, dice),
        moved(list, dice),
        withChanged(list, dice, () => traced(dice)),
        list.toSpliced(dice.below(list.length + 1), 0, traced(dice)),
        list.toSpliced(dice.below(list.length), 1),
      ]),
  },
  sales: {
    first: () => [{ sold: "tea" }],
    edit: (list, dice) => [...list, ...some(dice, 3, () => ({ sold: dice.pick(["tea", "milk"]) }))],
  },
  slots: {
    first: () => Array.from({ length: 8 }, () => "free"),
    edit: (list, dice) => {
      const places = some(dice, 2, () => dice.below(list.length));
      const name = traced(dice);
      return list.map((each, at) => (places.includes(at) ? name : each));
    },
  },
  point: {
    first: (dice) => [3, 4 + dice.below(2)],
    edit: (point, dice) =>
      dice.pick([withChanged(point, dice, (n) => n + 1 + dice.below(9)), point.map((n) => n + 1 + dice.below(9))]),
  },
  window: {
    first: (dice) => [11, 12, 13, 14, 15].slice(dice.pick([0, 0, 2])),
    edit: (list, dice) => [...list, 100 + dice.below(900)].slice(-5),
  },
  comments: {
    first: () => ({}),
    edit: (posts, dice) => {
      const post = dice.pick(["a", "a", "a", "b", "scores"]);
      const list = posts[post] ?? [];
      if (post === "scores") return { ...posts, scores: [...list, dice.below(99)] };
      const corrected = withChanged(list, dice, (comment) => `${comment}!`);
      return { ...posts, [post]: dice.below(3) === 0 ? corrected : [...list, traced(dice)] };
    },
  },
  repeatedSku: {
    first: () => WORDS.slice(0, 2).map((sku) => ({ sku, qty: 1 })),
    edit: (list, dice) =>
      dice.pick([
        [...list, { sku: dice.pick(WORDS.slice(0, 2)), qty: 1 + dice.below(3) }],
        [...list, { sku: traced(dice), qty: 1 }],
        withChanged(list, dice, oneMore),
      ]),
  },
  typing: {
    first: (dice) => dice.pick(["Minutes\n", "Minutes\n\nDecisions\n", "Minutes\nBudget"]),
    edit: (text, dice) => {
      const typed = dice.pick([` ${traced(dice)}`, ` ${traced(dice)}`, ".", `\n${traced(dice)}`]);
      return withChanged(text.split("\n"), dice, (line) => line + typed).join("\n");
    },
  },
  blocks: {
    first: () => "Orders\n",
    edit: (text, dice) => `${text}${dice.pick(["Ada", "Bob", "Cy"])}\npizza\n${dice.pick(["paid", "unpaid"])}\n\n`,
  },
};

/** Values with one part that most edits replace, so that the two sides often leave a conflict. */
const contested = {
  list: {
    first: () => [{ title: "tea" }, { title: "milk" }],
    edit: (list, dice, phase) =>
      phase === "after" && dice.below(3) > 0
        ? dice.pick([[...list, { title: traced(dice) }], list.slice(0, -1), moved(list, dice)])
        : [{ title: traced(dice) }, ...list.slice(1)],
  },
  text: {
    first: () => "Title\nBody\n",
    edit: (text, dice, phase) =>
      phase === "after" ? unnamed.typing.edit(text, dice) : text.replace(/$/m, ` ${traced(dice)}`),
  },
  object: {
    first: () => ({ title: "tea", tags: ["new"] }),
    edit: (object, dice, phase) =>
      phase === "after" && dice.below(3) > 0
        ? { ...object, tags: [...(object.tags ?? []), traced(dice)] }
        : dice.pick([{ ...object, title: traced(dice) }, { ...object, title: traced(dice) }, { title: object.title }]),
  },
};

/** Makes the first value so long that the record of an edit has a delta in the place of the earlier value. */
const lengthened = (kind, first) => ({ ...kind, first: () => first, since: "0.5.0" });
const LONG_LIST = Array.from({ length: 16 }, (_, at) => ({ title: `${WORDS[at % WORDS.length]} ${at}`, ticks: 0 }));
const LONG_LINE = LONG_LIST.map(({ title }) => `buy some ${title}`).join(", ");

const UPDATES = ["update", "update", "update", "update", "update", "form"];
/** Most of these histories have a common ancestor, and end with the siblings of the two sides. */
const edited = {
  since: "0.4.0",
  steps: { before: [0, 1, 1, 1, 1, 1], after: [0, 0, 0, 1] },
  ways: () => UPDATES,
  usesDocuments: true,
};
/** These go on after the sides have met, with writers who do not look at the conflicts. */
const editedOn = { ...edited, steps: { before: [1], after: [1, 2, 3] }, ways: () => [...UPDATES, "form", "patch"] };

const ruled = (rule, kind, more) => ({ settings: { merge: { "/f": rule }, ...more }, ...kind });
const increment = (dice) => ({ increment: { "/f": dice.pick([-1, 1, 4]) } });
const setChange = (dice) => ({ [dice.pick(["add", "add", "remove"])]: { "/f": [dice.pick(WORDS)] } });

/**
 * A document is `{ f, note? }`, and `f` is what the bucket is about. `since`: the first release that writes the bucket.
 * `steps`, `ways` and `usesDocuments` replace choices of writes.mjs. A bucket's place decides its seeds, so add new ones at the end.
 */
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
  todos: { settings: {}, ...unnamed.todos, ...edited },
  ranking: { settings: {}, ...unnamed.ranking, ...edited },
  sales: { settings: {}, ...unnamed.sales, ...edited },
  slots: { settings: {}, ...unnamed.slots, ...edited },
  point: { settings: {}, ...unnamed.point, ...edited },
  window: { settings: {}, ...unnamed.window, ...edited },
  "first-use": { settings: {}, ...unnamed.comments, ...edited },
  "repeated-sku": { settings: {}, ...unnamed.repeatedSku, ...edited },
  typing: { ...ruled("text", unnamed.typing), ...edited },
  "text-blocks": { ...ruled("text", unnamed.blocks), ...edited },
  "open-list": { settings: {}, ...contested.list, ...editedOn },
  "open-text": { ...ruled("text", contested.text), ...editedOn },
  "open-object": { settings: {}, ...contested.object, ...editedOn },
  "open-sum": {
    ...ruled("sum", kinds.number),
    ...editedOn,
    operation: increment,
    // Only a put without a context sets a counter, and so can conflict.
    ways: (phase) => (phase === "after" ? editedOn.ways() : ["put", "put", "update"]),
  },
  "long-list": { settings: {}, ...edited, ...lengthened(unnamed.todos, LONG_LIST) },
  "long-line": { ...edited, ...ruled("text", lengthened(unnamed.typing, `Minutes\n${LONG_LINE}`)) },
  "open-long-list": { settings: {}, ...editedOn, ...lengthened(contested.list, LONG_LIST) },
  "open-long-string": { settings: {}, ...editedOn, ...lengthened(contested.text, LONG_LINE) },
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
