/** The releases whose readings `takeOutRacedDelete` corrects. */
export const BEFORE_04 = ["cddfcbf4", "e7eaa80e"];

/**
 * Each result of a release that a later one has corrected on purpose. `corrected/` has
 * what is read instead, so that this stays the same too.
 */
export const corrections = [
  {
    release: "cddfcbf4",
    what: "A list whose elements have a `uuid` was one value, so edits of different elements were a conflict.",
    applies: ({ bucket }, { merge }) => bucket.startsWith("uuids") && merge?.questions[0]?.path === "/f",
  },
  {
    release: "e7eaa80e",
    what: "An element that was appended to a list followed the last one when another writer moved that to the front.",
    applies: ({ bucket, key }) => bucket.startsWith("uuids") && key === "k10",
  },
  {
    release: "4c1a4222",
    what: "Of concurrent insertions at one place, the elements or lines that looked alike counted once.",
    applies: (_, { document: then }, { document: now }) => hasOnlyMoreItems(then, now),
  },
  {
    release: "cddfcbf4",
    what: "A move in a list was dropped beside a write without a context.",
    applies: ({ bucket, key }) => bucket === "by" && key === "k5",
  },
  ...[...BEFORE_04, "4c1a4222", "0.5.0", "0.6.0", "0.7.0"].map((release) => ({
    release,
    what: "A document that was created after a delete was merged with a concurrent change of the deleted one.",
    applies: ({ story }, then, now) => hasOneDelete(story) && hasNewWholeConflict(then, now),
  })),
  {
    release: "cddfcbf4",
    what:
      "Not wrong, only different: both sides have created the document again, but one record does not name its put " +
      "without a context. The conflict between the same two values is now one of whole documents.",
    applies: ({ bucket, key }, then, now) => bucket === "sum" && key === "k2" && hasNewWholeConflict(then, now),
  },
];

/**
 * Release 0.3 did not show a delete that had raced a change. Takes that candidate out of today's reading, so that all the rest is
 * still compared with the release's. Returns whether there was one.
 */
export function takeOutRacedDelete({ story }, { document }) {
  const [first] = document?.questions ?? [];
  if (first?.path !== "" || first.candidates[0] !== null || !story.some((step) => step.endsWith(": delete")))
    return false;
  first.candidates.shift();
  if (first.candidates.length === 1) document.questions.shift();
  return true;
}

/** Whether the document was deleted, but not by both sides. */
function hasOneDelete(story) {
  const isOnBothSides = story.includes("left: delete") && story.includes("right: delete");
  return story.some((step) => step.endsWith(": delete")) && !isOnBothSides;
}

/** Whether the merge now has a conflict between whole documents, and had none. */
function hasNewWholeConflict(then, now) {
  const wholesIn = ({ merge, document }) =>
    Math.max(
      0,
      ...[merge, document].map(
        (each) => each?.questions.find(({ path }) => path === "")?.candidates.filter(Boolean).length ?? 0,
      ),
    );
  return wholesIn(now) > Math.max(1, wholesIn(then));
}

/** Whether the document shows further elements or lines, and still has all that it had, its conflicts too. */
function hasOnlyMoreItems(then, now) {
  const itemsOf = (document) => {
    const { f } = document?.value ?? {};
    return typeof f === "string" ? f.split("\n") : Array.isArray(f) ? f.map((each) => JSON.stringify(each)) : [];
  };
  const rest = ({ value, questions }) => JSON.stringify([{ ...value, f: 0 }, questions.map(({ path }) => path)]);
  const before = itemsOf(then);
  const after = itemsOf(now);
  const count = (items, item) => items.filter((each) => each === item).length;
  const hasAll = before.every((item) => count(after, item) >= count(before, item));
  return after.length > before.length && hasAll && rest(then) === rest(now);
}
