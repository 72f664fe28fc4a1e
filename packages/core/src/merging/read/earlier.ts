/**
 * Reads what a path held at some point in the past, from the earlier values in its entry of a change record.
 *
 * For example, three successive writes with the dots A1, A2 and A3 have set a path to "new", "paid" and "sent". The
 * entry names A3 as the last change, and keeps two earlier values: "paid" since A2, and "new" since A1. So for a clock
 * that has seen only A1, the path held "new", and for one that has seen A2 but not A3, it held "paid".
 *
 * A sealed value needs the help of another version (record/sealing.ts): either that version still has the value, which
 * the digest recognises, or it has replaced the value too, and holds a second share.
 */
import { equalBytes } from "../../base/bytes.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { parseJson, type Json } from "../values/json.js";
import type { Carried } from "../record/carried.js";
import { coversAll, NO_MARKS } from "../record/marks.js";
import { fromDeltas, type Share } from "../record/deltas.js";
import { sealedIn, type Copy, type Earlier, type KeptValue, type Sealed } from "../record/record.js";
import { Successor } from "../record/successor.js";
import { digestOf, unseal } from "../record/sealing.js";
import type { Side, MergePath } from "./merge-path.js";
import type { Held } from "../types.js";
import { linesOf } from "../record/contents.js";

/**
 * What a path held in the past:
 * - a `Held`: the value is known, or the path is known to have been absent.
 * - `other`: the record has only a digest of the value, which differs from the present values of all versions.
 * - `open`: the path had an unresolved conflict.
 * - undefined: nothing is known.
 */
export type Old = Held | "other" | "open" | undefined;

/**
 * A change record stores an earlier text partly as instructions to copy lines from the text that replaced it. When the
 * earlier text is reconstructed, the copied lines may add up to about this many times the length of that newer text. A
 * faulty record could otherwise repeat lines until memory runs out.
 */
const GROWTH_MAX = 16;

/**
 * What the path held after exactly the writes in the clock `cut`, according to the earlier values in the side's entry.
 * Undefined if `cut` already includes the entry's last change, or if the earlier values do not reach back that far.
 */
export function earlierAt(path: MergePath, { at }: Side, cut: VersionVector): Old {
  const entry = at.node?.entry;
  if (entry === undefined || coversAll(cut, entry.marks)) return undefined;
  const found = entry.earlier.findIndex(({ since }) => coversAll(cut, since));
  const [first, second] = entry.earlier;
  if (found < 0) return undefined;
  if (found === 0 || first?.kept.kind === "open") return decodeEarlier(path, first as Earlier, at.value);
  const between = second?.kept.kind === "lines" ? decodeEarlier(path, first as Earlier, at.value) : undefined;
  return decodeEarlier(path, second as Earlier, typeof between === "object" ? between.value : undefined);
}

/**
 * The value that a path had before its conflict began. A write that keeps a conflict open stores this value with each
 * conflicting value, and this decodes the first that can be recovered.
 */
export function carriedAncestor(path: MergePath, carried: readonly Carried[]): Held | undefined {
  for (const { ancestor: kept } of carried) {
    const old = decodeEarlier(path, { kept, since: NO_MARKS, at: undefined }, undefined);
    if (typeof old === "object") return old;
  }
  return undefined;
}

/**
 * Decodes one earlier value. `next` is the value that replaced it. It is needed for a text, which is stored as the lines
 * in which it differs from `next`.
 */
function decodeEarlier(path: MergePath, { kept, since }: Earlier, next: Json | undefined): Old {
  if (kept.kind === "absent") return { value: undefined };
  if (kept.kind === "open") return "open";
  if (kept.kind === "plain") return plain(kept);
  const salt = path.trail.salt(since);
  if (kept.kind === "lines") return typeof next === "string" ? textOf(path, kept.lines, salt, next) : undefined;
  const { hashing } = path.trail;
  const held = path.sides.find(
    ({ at: { value } }) => value !== undefined && equalBytes(digestOf(value, salt, hashing), kept.digest),
  );
  const value =
    held === undefined
      ? fromShares(
          path,
          kept,
          sharesAt(path).filter(({ sealed }) => equalBytes(sealed.digest, kept.digest)),
          salt,
        )
      : held.at.value;
  return value === undefined ? "other" : { value };
}

function plain({ json }: KeptValue & { kind: "plain" }): Held | undefined {
  const parsed = parseJson(json);
  return parsed.ok ? { value: parsed.value } : undefined;
}

function sharesAt({ sides }: MergePath): Share[] {
  return sides.flatMap(({ at }) => {
    const successor = new Successor(at.value);
    return (at.node?.entry?.earlier ?? []).flatMap(({ kept }) =>
      sealedIn(kept).map((sealed) => ({ sealed, successor })),
    );
  });
}

/**
 * Recovers a sealed earlier value by combining its secret share with that of another version. `shares` has all shares
 * at this path with the same digest. Undefined if they are not enough.
 */
function fromShares({ trail }: MergePath, sealed: Sealed, shares: readonly Share[], salt: string): Json | undefined {
  for (const other of shares) {
    const value = unseal(sealed, other.sealed, salt, trail.hashing);
    if (value !== undefined) return value;
  }
  return fromDeltas(shares, salt, trail.hashing);
}

/**
 * Reconstructs an earlier text from the lines that a record has kept of it. Unchanged lines are copied from `next`, the
 * text that replaced it. A line that is sealed (stored unreadably) is found by its digest in another version, or is
 * recovered from the secret shares of two versions.
 */
function textOf(path: MergePath, kept: readonly (KeptValue | Copy)[], salt: string, next: string): Old {
  const lines = linesOf(next);
  const own = new Set(lines);
  const everywhere = new Set(path.sides.flatMap(({ at }) => (typeof at.value === "string" ? linesOf(at.value) : [])));
  const held = new Map<string, string>();
  for (const line of everywhere) if (!own.has(line)) held.set(digestOf(line, salt, path.trail.hashing).join(), line);
  const shares = new Map<string, Share[]>();
  for (const each of sharesAt(path)) {
    const digest = each.sealed.digest.join();
    const same = shares.get(digest) ?? [];
    if (same.length < path.sides.length * 2) shares.set(digest, [...same, each]);
  }
  let text = "";
  let copies = GROWTH_MAX * (next.length + kept.length);
  for (const part of kept) {
    let line: Json | undefined;
    if (part.kind === "copy") copies -= (line = lines.slice(part.from, part.from + part.count).join("")).length;
    else if (part.kind === "plain") line = plain(part)?.value;
    else line = held.get(part.digest.join()) ?? fromShares(path, part, shares.get(part.digest.join()) ?? [], salt);
    if (copies < 0) return undefined;
    if (typeof line !== "string") return part.kind === "sealed" ? "other" : undefined;
    text += line;
  }
  return { value: text };
}
