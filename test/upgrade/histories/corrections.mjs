/**
 * Each result of a release that a later one has corrected on purpose, and that docs/guide/upgrading.md lists. `corrected/` has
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
];
