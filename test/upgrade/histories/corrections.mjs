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
];
