/**
 * An import or an undo stores copies of versions, in whose change records the real dots are replaced by made-up ones.
 * But a sealed value's digest is salted with its path and the dots of the writes that set it (record/sealing.ts). So
 * the value must be recovered from the siblings and sealed again, or a merge would no longer recognise it.
 *
 * For example, the write with the dot A1 has set an earlier value of `/email`, and the copies call that write X1:
 *
 *     in the original   the value is sealed with the salt "/email/" and A1
 *     in the copy       the value is sealed with the salt "/email/" and X1
 */
import { u32At } from "../../base/bytes.js";
import type { Json } from "../values/json.js";
import { carriedBy } from "../record/carried.js";
import { Cursor } from "../record/cursor.js";
import type { Marks } from "../record/marks.js";
import { fromDeltas, withSalt, type Share } from "../record/deltas.js";
import { eachEntry, sealedIn, withSealed } from "../record/record.js";
import type { ChangeNode, Earlier, PathEntry, Sealed } from "../record/record.js";
import { Successor } from "../record/successor.js";
import { digestOf, seal, unseal } from "../record/sealing.js";
import { ORDER, Trail } from "../record/trail.js";
import { RulesAt } from "../values/rules.js";
import { MergePath } from "../read/merge-path.js";
import type { Hashing, MergeVersion } from "../types.js";
import { contentOf, linesOf } from "../record/contents.js";

type Rename = (since: Marks) => Marks;

/**
 * Seals the earlier values in `roots`, the versions' change records, again after an import or an undo has renamed their
 * dots. That is needed because the digest and the secret share of a sealed value are salted with the dots of the writes
 * that set it.
 *
 * Each value must first be recovered from all versions together. If that fails, it keeps its old digest and loses its
 * secret share, so it stays unknown.
 */
export function sealAgain(
  versions: readonly MergeVersion[],
  roots: readonly ChangeNode[],
  rename: Rename,
  hashing: Hashing,
): void {
  if (!roots.some(hasSealed)) return;
  const sides = versions.map((version, index) => {
    const content = contentOf(version, hashing.text);
    const value = content.kind === "bytes" ? undefined : content.value;
    return { version, index, at: Cursor.root(value, roots[index] as ChangeNode) };
  });
  sealBelow(new MergePath(Trail.root(RulesAt.root({}), hashing), sides), roots, rename);
}

function sealBelow(path: MergePath, nodes: readonly ChangeNode[], rename: Rename): void {
  const revealed = new Revealed(path, nodes);
  for (const node of nodes) {
    const { entry } = node;
    if (entry === undefined || saltedIn(entry).length === 0) continue;
    node.entry = { ...entry, earlier: entry.earlier.map((each) => revealed.sealedSince(rename(each.since), each)) };
  }
  for (const shape of new Set(nodes.flatMap((node) => node.shape ?? []))) {
    const byToken = new Map<string, ChangeNode[]>();
    for (const [token, child] of nodes.flatMap((node) => (node.shape === shape ? [...(node.children ?? [])] : [])))
      if (hasSealed(child) && byToken.get(token)?.push(child) === undefined) byToken.set(token, [child]);
    for (const [token, children] of byToken)
      sealBelow(token === ORDER ? path.order(shape) : path.belowToken(shape, token), children, rename);
  }
}

/**
 * Recovers the sealed (unreadable) earlier values of one path. That is possible for a value that some version still
 * has, or of which two versions have secret shares.
 */
class Revealed {
  /**
   * The path's sealed earlier values that are known again. The map's key is the digest that the change record has in
   * place of the value. A value becomes known if some version's present value has that digest, or if two versions'
   * secret shares together reveal it.
   */
  readonly #values = new Map<string, Json>();

  constructor(
    private readonly path: MergePath,
    nodes: readonly ChangeNode[],
  ) {
    const { trail, sides } = path;
    const compared = new Set<string>();
    const shares = new Map<string, Share>();
    const all = nodes.flatMap((node) => {
      const successor = new Successor(sides.find(({ at }) => at.node === node)?.at.value);
      return (node.entry ? saltedIn(node.entry) : []).map((earlier) => ({ ...earlier, successor }));
    });
    for (const { since, kept, successor } of all) {
      const salt = trail.salt(since);
      if (compared.size < compared.add(kept.kind + salt).size) {
        const held = sides.flatMap(({ at: { value } }): Json[] =>
          kept.kind === "lines" && typeof value === "string" ? linesOf(value) : value === undefined ? [] : [value],
        );
        for (const value of new Set(held)) this.#values.set(digestOf(value, salt, trail.hashing).join(), value);
      }
      for (const sealed of sealedIn(kept)) {
        const digest = sealed.digest.join();
        if (sealed.share === undefined || this.#values.has(digest)) continue;
        const share = { sealed, successor };
        const other = shares.get(digest) ?? share;
        const value =
          unseal(sealed, other.sealed, salt, trail.hashing) ?? fromDeltas([share, other], salt, trail.hashing);
        if (value === undefined) shares.set(digest, share);
        else this.#values.set(digest, value);
      }
    }
  }

  sealedSince(since: Marks, earlier: Earlier): Earlier {
    const { trail } = this.path;
    const salt = trail.salt(since);
    const again = (sealed: Sealed): Sealed => {
      const { kind, digest, share } = sealed;
      const value = this.#values.get(digest.join());
      if (value === undefined) return { kind, digest, share: undefined };
      return (
        withSalt(sealed, value, salt, trail) ??
        seal(value, salt, trail.hashing, () => u32At(share as Uint8Array, 0) || 1, share?.length ?? -1)
      );
    };
    return { ...earlier, kept: withSealed(earlier.kept, again) };
  }
}

/**
 * The entry's sealed earlier values whose digests are salted with the dots of the writes that set them. They must be
 * sealed again when an import or an undo renames those dots.
 *
 * The result is empty for the entry of a carried conflicting value. That entry's sealed value is the one from before
 * the conflict, and is always sealed without dots, so a renaming does not affect it.
 */
function saltedIn(entry: PathEntry): Earlier[] {
  return carriedBy(entry) === undefined ? entry.earlier.filter(({ kept }) => sealedIn(kept).length > 0) : [];
}

function hasSealed(node: ChangeNode): boolean {
  let isFound = false;
  eachEntry(node, (entry) => (isFound ||= saltedIn(entry).length > 0));
  return isFound;
}
