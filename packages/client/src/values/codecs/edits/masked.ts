/**
 * Refuses a write of an object that hides its content, such as a `Secret` with private fields whose JSON is `"***"`.
 * All such objects look alike, so the write would store the asterisks, or take a new secret for the old one (I2862).
 */
import { SchemaIssues } from "../schema-issues.js";
import type { Checked, Form } from "./form.js";
import { originOf, type Decoding, type Origin } from "./origins.js";
import { Part } from "./rebuild.js";
import { tried, type Steps } from "./steps.js";
import { fieldsFrom, hasFields, isInstance, isList, namesIn, partsIn, printOf, same, withValues } from "./trees.js";

/**
 * Checks the instances of classes in the program's value, for which the write would store `stored`. An object that
 * hides its content passes only if it comes from a read, and is stored as it was for that read.
 */
export function* refuseMasked(form: Form, { next, output }: Checked, stored: unknown): Steps<void> {
  const whole = new Part(stored, next);
  const isMasked = new Map<unknown, boolean>();
  const roots = new Map<Decoding, Part>();
  const partOf = ({ reading, parent, step }: Origin): Part => {
    if (parent !== undefined) return partOf(parent).below(step);
    if (!roots.has(reading)) roots.set(reading, new Part(form.decode(reading.bytes), reading.shown));
    return roots.get(reading) as Part;
  };
  for (const [path, value] of partsIn(next, isInstance)) {
    const { constructor } = value as object;
    const at = whole.storedPathOf(path);
    const own = path.reduce((part, step) => part.below(step), whole).stored;
    if (own === undefined) continue;
    if (!isMasked.has(constructor)) {
      const printsIn = (shown: unknown): string[] =>
        partsIn(shown, (part) => part?.constructor === constructor)
          .map(([, part]) => printOf(part))
          .sort();
      // The class hides its content if its instances look the same after the stored value has been altered.
      let read: unknown;
      const plain = own === value ? form.decode(form.encode(own)) : own;
      for (const place of [0, 0.5, 1]) {
        const other = altered(plain, place);
        if (!same(other, plain)) read ??= yield* tried(() => form.reread(withValues(stored, [[at, other]])));
      }
      const prints = printsIn(read);
      isMasked.set(constructor, prints.length > 0 && same(prints, printsIn(output)));
    }
    if (isMasked.get(constructor) === false) continue;
    const origin = originOf(value);
    if (origin !== undefined && same(partOf(origin).stored ?? own, own)) continue;
    const what = `the ${constructor.name} hides its content, which therefore cannot be stored`;
    throw SchemaIssues.at(path, `${what}: write the plain value that the schema makes it from, as with patch`);
  }
}

/**
 * Changes each number and string in a value slightly, so that a schema probably still accepts it. `place` says which
 * character of a string is changed: 0 for the first, and 1 for the last.
 */
function altered(value: unknown, place: number): unknown {
  if (isList(value)) return value.map((each) => altered(each, place));
  if (hasFields(value)) return fieldsFrom(namesIn(value), (name) => altered(value[name], place));
  if (typeof value !== "string") return typeof value === "number" ? 2 * value + 1 : value;
  const letters = [...value.matchAll(/[\w*•]/g)];
  const { 0: old = "", index = 0 } = letters[Math.round(place * (letters.length - 1))] ?? {};
  const other = /\d/.test(old) ? (old === "1" ? "2" : "1") : /a/i.test(old) ? "b" : "a";
  return value.slice(0, index) + other + value.slice(index + old.length);
}
