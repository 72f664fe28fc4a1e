/**
 * Keeps a user's input where a schema has only tidied it. An input that shows the stored form would lose each space that `trim`
 * finds at its end, just when the user is about to type the next word (SPEC, I1521).
 *
 *     input    { "title": "Buy ", "votes": 1 }
 *     output   { "title": "Buy",  "votes": 1 }   what the schema has made of it
 *     latest   { "title": "Buy",  "votes": 2 }   after another user's vote
 *     result   { "title": "Buy ", "votes": 2 }
 */
import { placesBeforeEdit, placesInInput } from "./elements.js";
import { withOriginOf } from "./origins.js";
import { fieldsFrom, hasFields, isList, member, namesIn, same } from "./trees.js";

/** `latest`, with the input at each path where it still has the output. */
export function withInput(input: unknown, output: unknown, latest: unknown): unknown {
  if (input === undefined || same(input, output)) return latest;
  if (isList(input) && isList(output) && isList(latest)) return listWithInput(input, output, latest);
  if (typeof input === "string" && typeof output === "string" && typeof latest === "string")
    return textWithInput(input, output, latest);
  if (!hasFields(input) || !hasFields(output) || !hasFields(latest)) return same(output, latest) ? input : latest;
  // A field that the schema drops, as it may drop an empty one, stays too.
  const fields = fieldsFrom(namesIn(latest, input), (name) =>
    withInput(member(input, name), member(output, name), member(latest, name)),
  );
  return withOriginOf(latest, fields);
}

/** What a schema has trimmed off a text stays while other users change only its other lines. */
function textWithInput(input: string, output: string, latest: string): string {
  const start = input.indexOf(output);
  if (output === latest || start < 0) return output === latest ? input : latest;
  const before = output.split("\n");
  const after = latest.split("\n");
  const head = before[0] === after[0] ? input.slice(0, start) : "";
  const tail = before.at(-1) === after.at(-1) ? input.slice(start + output.length) : "";
  return head + latest + tail;
}

function listWithInput(input: readonly unknown[], output: readonly unknown[], latest: readonly unknown[]): unknown[] {
  const sources = placesInInput(input, output);
  // The schema may have sorted the list, or have dropped a row that is still empty.
  if (same(output, latest)) {
    const shownAt = new Map(sources.map((place, at) => [place, at]));
    return input.map((element, place) => {
      const at = shownAt.get(place);
      return at === undefined ? element : withInput(element, output[at], latest[at]);
    });
  }
  const places = placesBeforeEdit(output, latest, Array.from({ length: latest.length }));
  return latest.map((element, now) => {
    const at = places[now] ?? -1;
    return withInput(input[sources[at] ?? -1], output[at], element);
  });
}
