/**
 * Keeps a user's input in an editor where a schema has only normalized it. If a text field showed the stored value
 * instead, `trim` would remove a trailing space just when the user is about to type the next word (I1521).
 *
 *     input    { "title": "Buy ", "votes": 1 }
 *     output   { "title": "Buy",  "votes": 1 }   what the schema has made of it
 *     latest   { "title": "Buy",  "votes": 2 }   after another user's vote
 *     result   { "title": "Buy ", "votes": 2 }
 */
import { placesBeforeEdit, placesInInput } from "./elements.js";
import { withOriginOf } from "./origins.js";
import { fieldsFrom, hasFields, isList, member, namesIn, same } from "./trees.js";

/**
 * Returns the document's `latest` value, with the user's `input` put back at each path where `latest` still equals
 * `output`. `output` is what the schema made of that input, for example by trimming a space. An editor shows the
 * result, so that the schema does not change a text while the user is typing it.
 */
export function withInput(input: unknown, output: unknown, latest: unknown): unknown {
  if (input === undefined || same(input, output)) return latest;
  if (isList(input) && isList(output) && isList(latest)) return listWithInput(input, output, latest);
  if (typeof input === "string" && typeof output === "string" && typeof latest === "string")
    return textWithInput(input, output, latest);
  if (!hasFields(input) || !hasFields(output) || !hasFields(latest)) return same(output, latest) ? input : latest;
  // Go through the field names of `input` as well as those of `latest`, to keep a field that the user has entered but
  // the schema drops, for example because it is empty.
  const fields = fieldsFrom(namesIn(latest, input), (name) =>
    withInput(member(input, name), member(output, name), member(latest, name)),
  );
  return withOriginOf(latest, fields);
}

/**
 * Returns the text `latest` with the characters put back that the schema has trimmed from the start or the end of the
 * user's `input` to give `output`, so that a space does not vanish while the user is typing. They are not put back
 * where other users have since changed that first or last line.
 */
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
  // If the `latest` list still equals the schema's `output`, nobody else has changed it, so keep the order and all
  // elements of the user's `input`. The schema may have sorted the list, or dropped a row that is still empty.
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
