/**
 * A bucket's schema among its gossiped settings. It may be larger than a fact, so its text is cut into *pieces*, which are
 * settings with a slot each. The setting `schema-text` counts the pieces that have its timestamp and its author.
 */
import type { Stamp } from "../../../base/hlc.js";
import type { Setting } from "./setting.js";

type Settings = ReadonlyMap<string, Setting>;

const HEAD = "schema-text";
const PIECE_CHARS = 3_500;

export function isPiece(name: string): boolean {
  return name.startsWith(`${HEAD} `);
}

/** The name has the timestamp, so that the old pieces stay until the head names the new ones. */
function namesOfPieces(head: Setting | undefined): string[] {
  const length = Math.min(Number(head?.json) || 0, 1_000);
  return Array.from({ length }, (_, at) => `${HEAD} ${head?.stamp}.${head?.by}.${at}`);
}

/** The settings that give a bucket the schema with this text, or remove its schema if the text is empty. */
export function piecesOf(text: string, stamp: Stamp, by: number): [string, Setting][] {
  const head = { stamp, by, json: String(Math.ceil(text.length / PIECE_CHARS)) };
  const pieces = namesOfPieces(head).map((name, at): [string, Setting] => [
    name,
    { stamp, by, json: text.slice(at * PIECE_CHARS, (at + 1) * PIECE_CHARS) },
  ]);
  return [[HEAD, head], ...pieces];
}

/** Empty if the bucket has no schema, and undefined while gossip has not brought all its pieces. */
export function joinedPieces(settings: Settings): string | undefined {
  const pieces = namesOfPieces(settings.get(HEAD)).map((name) => settings.get(name)?.json);
  return pieces.includes(undefined) ? undefined : pieces.join("");
}

/** Separates the pieces of the present schema from the other settings. It drops the pieces of any other schema. */
export function splitPieces(settings: Settings): Record<"pieces" | "others", Settings> {
  const names = namesOfPieces(settings.get(HEAD));
  return {
    pieces: new Map([...settings].filter(([name]) => names.includes(name))),
    others: new Map([...settings].filter(([name]) => !isPiece(name))),
  };
}
