/**
 * The site's search: which terms go into the index, and how a query is answered. It runs in the build and in the browser, where
 * VitePress's search box loads it in place of MiniSearch.
 */
import MiniSearch, { type Query, type SearchOptions, type SearchResult } from "minisearch";
import { stemmer } from "stemmer";

/** The index has each section's heading, the headings above it, and its text. A page's first section also has its line in the contents. */
const FIELD_WEIGHTS = { title: 4, about: 4, titles: 1.5, text: 1 };

/** Most readers want to use Kvorum, and not to learn its formats. The first pattern that matches an address counts. */
const PAGE_WEIGHTS: readonly (readonly [RegExp, number])[] = [
  [/^\/docs\/(guide\/|performance)/, 1],
  [/^\/design\/(decisions|formats)\/|^\/(docs|design)\/#|^\/CHANGELOG/, 0.2],
  [/^\/docs\/(reference\/|glossary)|^\/#/, 0.6],
];
const OTHER_PAGES_WEIGHT = 0.4;
/** For a heading that has the query's words next to each other. */
const PHRASE_WEIGHT = 2;
/** The scenarios at the end of a guide have long headings, which name many topics in passing. */
const SCENARIOS = { below: "Edge cases", weight: 0.5 };
/** For each further section of a page, so that one page does not fill the list. */
const REPEAT_WEIGHT = 0.4;

/** Words that mean the same to a reader, but have different stems. */
const SYNONYMS = [
  ["auth", "authentication"],
  ["k8s", "kubernetes"],
  ["ssl", "tls", "mtls"],
  ["rbac", "acl", "permissions"],
  ["mock", "fake"],
  ["postgres", "postgresql"],
  ["expire", "expiry"],
  ["resolve", "resolution"],
  ["indices", "indexes"],
  ["config", "configuration"],
];
/** The words with which a query is made into a question. */
const FILLERS = new Set("a an and are can do does for how i in is my of on the to what when with".split(" "));

const wordsOf = (text: string): string[] => text.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? [];
const meaningfulIn = (text: string): string[] => wordsOf(text).filter((word) => !FILLERS.has(word));

const sharedStems = new Map(SYNONYMS.flatMap((words) => words.map((word) => [stemmer(word), words.join("/")])));

/** The mark keeps stems apart from words, so that the beginning of a word does not match them. */
function stemOf(word: string): string {
  const stem = stemmer(word);
  return `~${sharedStems.get(stem) ?? stem}`;
}

/** By its stem, "consistency" finds "consistent". The word itself is found while the reader is still typing it. */
export const indexing = {
  fields: Object.keys(FIELD_WEIGHTS),
  tokenize: wordsOf,
  processTerm: (word: string): string[] => [word, stemOf(word)],
};

/** Each is tried only if those before it find nothing: all words, all words with typos, and any word. */
const ATTEMPTS: readonly SearchOptions[] = [
  { combineWith: "AND" },
  { combineWith: "AND", fuzzy: (term) => (term.length > 4 && !term.startsWith("~") ? 0.2 : false) },
  { combineWith: "OR" },
];

function find(index: MiniSearch, words: readonly string[]): SearchResult[] {
  const queries = words.map((word): Query => ({ combineWith: "OR", queries: [word, stemOf(word)] }));
  for (const attempt of ATTEMPTS) {
    const results = index.search({ queries, ...attempt });
    if (results.length > 0) return results;
  }
  return [];
}

function search(index: MiniSearch, query: string): SearchResult[] {
  const words = meaningfulIn(query);
  const phrase = ` ${words.map(stemOf).join(" ")} `;
  const results = find(index, words);
  const byScore = (a: SearchResult, b: SearchResult): number => b.score - a.score;
  for (const result of results) {
    const heading = ` ${meaningfulIn(String(result["title"])).map(stemOf).join(" ")} `;
    result.score *= PAGE_WEIGHTS.find(([pattern]) => pattern.test(String(result.id)))?.[1] ?? OTHER_PAGES_WEIGHT;
    if ((result["titles"] as string[]).includes(SCENARIOS.below)) result.score *= SCENARIOS.weight;
    if (heading.includes(phrase)) result.score *= PHRASE_WEIGHT;
  }
  const listed = new Map<string, number>();
  for (const result of results.sort(byScore)) {
    const page = String(result.id).replace(/#.*/, "");
    const before = listed.get(page) ?? 0;
    result.score *= REPEAT_WEIGHT ** before;
    listed.set(page, before + 1);
  }
  return results.sort(byScore);
}

/** All that the search box uses of MiniSearch. */
// oxlint-disable-next-line import/no-default-export
export default {
  loadJSON(json: string): { search(query: string): SearchResult[] } {
    const index = MiniSearch.loadJSON(json, {
      fields: indexing.fields,
      searchOptions: {
        // The queries consist of finished terms.
        tokenize: (term) => [term],
        processTerm: (term) => term,
        prefix: (term) => !term.startsWith("~"),
        boost: FIELD_WEIGHTS,
        weights: { prefix: 0.15, fuzzy: 0.45 },
      },
    });
    return { search: (query) => search(index, query) };
  },
};
