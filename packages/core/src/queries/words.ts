/**
 * Splits texts into the words that a search finds. Case and accents are dropped. Scripts without spaces, such as
 * Chinese, are split into overlapping pairs of characters instead. `Intl.Segmenter` is not used, because its
 * dictionaries change with the runtime, and a write removes an index's entries by computing them again.
 */
import { isJsonList, type Json } from "../merging/values/json.js";
import { valuesAt, type Names } from "./paths.js";

const UNSPACED = String.raw`\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\u30fc\p{sc=Thai}\p{sc=Lao}\p{sc=Khmer}\p{sc=Myanmar}`;
const LETTER = String.raw`[\p{L}\p{N}\p{M}]`;
/** A run of letters in an unspaced script, which the group captures, or a word. */
const RUNS = /* @__PURE__ */ new RegExp(`((?:(?=${LETTER})[${UNSPACED}])+)|(?:(?![${UNSPACED}])${LETTER})+`, "gu");
/**
 * Accents, the vowel points of Hebrew and Arabic, and invisible characters. The marks of other scripts, such as
 * Devanagari, are parts of their letters.
 */
const DROPPED = /[\u0300-\u036f]|(?=\p{Mn})[\u0591-\u065f]|\p{Default_Ignorable_Code_Point}/gu;
/** Letters that Unicode does not decompose, but that people type without their strokes. */
const PLAIN: Readonly<Record<string, string>> = { ø: "o", ł: "l", đ: "d", æ: "ae", œ: "oe", ß: "ss", ς: "σ" };
const UNDECOMPOSED = /[øłđæœßς]/g;

function folded(text: string): string {
  return text
    .normalize("NFKD")
    .toUpperCase()
    .toLowerCase()
    .replace(DROPPED, "")
    .replace(UNDECOMPOSED, (letter) => PLAIN[letter] as string)
    .normalize("NFC");
}

/** `isStored` adds the last character of each unspaced run, so that every character begins a word. */
function addWords(words: Set<string>, text: string, isStored: boolean): Set<string> {
  for (const [run, unspaced] of folded(text).matchAll(RUNS)) {
    const characters = unspaced === undefined ? [run] : Array.from(unspaced);
    const starts = isStored || characters.length === 1 ? characters.length : characters.length - 1;
    for (let at = 0; at < starts; at++) words.add(characters.slice(at, at + 2).join(""));
  }
  return words;
}

/** The terms of a search. Each must begin a word. */
export function termsOf(search: string): string[] {
  return [...addWords(new Set(), search, false)];
}

/** The distinct words of the strings, and the arrays of strings, at these paths. */
export function wordsAt(json: Json, paths: readonly Names[]): Set<string> {
  const words = new Set<string>();
  for (const value of paths.flatMap((names) => valuesAt(json, names)))
    for (const text of isJsonList(value) ? value : [value]) if (typeof text === "string") addWords(words, text, true);
  return words;
}

let assigned: number | undefined;

/**
 * Identifies the runtime's version of Unicode, by the number of characters in the planes that have letters. A new
 * version can turn a separator into a letter, so an index of words is then built again.
 */
export function unicodeVersion(): number {
  if (assigned !== undefined) return assigned;
  assigned = 0;
  for (let point = 0; point < 0x4_0000; point++) if (/\p{Assigned}/u.test(String.fromCodePoint(point))) assigned++;
  return assigned;
}
