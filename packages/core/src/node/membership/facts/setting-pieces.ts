/**
 * A bucket's schema and its indexes may be larger than a gossiped fact. So their text is cut into *pieces*, which are
 * settings with a slot each. A *head* setting counts the pieces that have its timestamp and its author.
 */
import type { Stamp } from "../../../base/hlc.js";
import type { Setting } from "./setting.js";

type Settings = ReadonlyMap<string, Setting>;

const HEADS = ["schema-text", "indexes-text"] as const;
type Head = (typeof HEADS)[number];

const PIECE_CHARS = 3_500;

export function isPiece(name: string): boolean {
  return HEADS.some((head) => name.startsWith(`${head} `));
}

/** The name has the timestamp, so that the old pieces stay until the head names the new ones. */
function namesOfPieces(name: Head, head: Setting | undefined): string[] {
  const length = Math.min(Number(head?.json) || 0, 1_000);
  return Array.from({ length }, (_, at) => `${name} ${head?.stamp}.${head?.by}.${at}`);
}

/** The settings that store this text, which must be ASCII. */
export function piecesOf(name: Head, text: string, stamp: Stamp, by: number): [string, Setting][] {
  const head = { stamp, by, json: String(Math.ceil(text.length / PIECE_CHARS)) };
  const pieces = namesOfPieces(name, head).map((piece, at): [string, Setting] => [
    piece,
    { stamp, by, json: text.slice(at * PIECE_CHARS, (at + 1) * PIECE_CHARS) },
  ]);
  return [[name, head], ...pieces];
}

/** Empty if the bucket has no such text, and undefined while gossip has not brought all its pieces. */
export function joinedPieces(name: Head, settings: Settings): string | undefined {
  const pieces = namesOfPieces(name, settings.get(name)).map((piece) => settings.get(piece)?.json);
  return pieces.includes(undefined) ? undefined : pieces.join("");
}

/** Separates the pieces of the present texts from the other settings. It drops the pieces of any other text. */
export function splitPieces(settings: Settings): Record<"pieces" | "others", Settings> {
  const names = HEADS.flatMap((head) => namesOfPieces(head, settings.get(head)));
  return {
    pieces: new Map([...settings].filter(([name]) => names.includes(name))),
    others: new Map([...settings].filter(([name]) => !isPiece(name))),
  };
}
