/**
 * Decodes a stored change record lazily (decision 97). The record is a tree, and each child of a tree node is decoded
 * only when a write asks for it. The encoder copies the bytes of the other children. So a write that changes one
 * element of a long list does not pay for the entries of all elements.
 *
 * `StoredChildren` supports all methods of a `Map`. Code that iterates over it decodes all children, which is slower
 * but never wrong.
 */
import type { Actor } from "../../versions/actor.js";
import type { ChangeNode, PathEntry } from "./record.js";

/**
 * The byte range of an undecoded child node in an encoded change record (skimming.ts). The range begins with the
 * child's name (its token).
 */
export interface StoredChild {
  readonly from: number;
  readonly end: number;
  /**
   * With `spotsEnd`, the range of {@link StoredRecord.spots} that belongs to this undecoded node of a change record. It
   * lists the node's fields whose encoding depends on the rest of the record, such as relative timestamps. When a write
   * copies the node's bytes into its new record, it may have to encode those fields again.
   */
  readonly spotsFrom: number;
  readonly spotsEnd: number;
  /**
   * Whether a write may copy this child node's bytes into its new change record without decoding them.
   *
   * Invariant: neither such a child nor any node below it has any of the following, which a write may have to update
   * even if it does not change that path:
   * - a counter's tally, a conflict, or the entry for a list's order;
   * - more marks than an entry may keep;
   * - a dot that the version's vector clock no longer covers, because old actors were dropped from the clock.
   */
  readonly isPlain: boolean;
  readonly below: readonly StoredChild[] | undefined;
}

/**
 * The byte range of a field in an encoded change record, if the field's encoding depends on the rest of that record.
 * For example, a timestamp is stored as a difference, and an actor as its number among the actors that the record has
 * named so far. When a write copies the surrounding bytes into a new record, it may have to encode this field again.
 */
export interface Spot {
  readonly from: number;
  readonly end: number;
  /**
   * What this field of the encoded change record holds. `own` and `own stamp` are placeholders for the version's dot
   * and timestamp, and `stamp` is any other timestamp. `new actor` is the full definition of an actor, and `actor` a
   * later reference to it by number.
   */
  readonly kind: "own" | "actor" | "new actor" | "stamp" | "own stamp";
  /**
   * The timestamp or the actor that the bytes from `from` to `end` of an encoded change record stand for. `kind` says
   * which. An actor is given as the number by which that record refers to it.
   */
  readonly value: number;
}

export interface StoredRecord {
  readonly bytes: Uint8Array;
  readonly spots: readonly Spot[];
  readonly actors: readonly Actor[];
  readonly own: PathEntry["marks"];
  readonly newest: number;
  tokenOf(child: StoredChild): string;
  nodeOf(child: StoredChild): ChangeNode;
}

export class StoredChildren extends Map<string, ChangeNode> {
  /**
   * This class holds the children of one node in a change record's tree, and decodes each only when it is needed. This
   * field has the children that are still encoded, by name. The decoded ones are in the `Map` that the class extends.
   */
  readonly #closed = new Map<string, StoredChild>();
  /**
   * The names (tokens) of all children of this node of a change record, decoded or not, in their order. Undefined once
   * all children are decoded and in the inherited `Map`.
   */
  #tokens: string[] | undefined = [];

  constructor(
    readonly record: StoredRecord,
    children: readonly StoredChild[],
  ) {
    super();
    for (const child of children) {
      const token = record.tokenOf(child);
      if (this.has(token)) this.#closed.delete(token);
      else this.#tokens?.push(token);
      if (child.isPlain) this.#closed.set(token, child);
      else super.set(token, record.nodeOf(child));
    }
  }

  /**
   * Visits all children in their order, without decoding any. It calls `opened` for those that are decoded already, and
   * `closed` for the others.
   */
  visit(opened: (child: ChangeNode, token: string) => void, closed: (child: StoredChild) => void): void {
    if (this.#tokens === undefined) return super.forEach(opened);
    for (const token of this.#tokens) {
      const child = this.#closed.get(token);
      if (child === undefined) opened(super.get(token) as ChangeNode, token);
      else closed(child);
    }
  }

  override get size(): number {
    return this.#tokens?.length ?? super.size;
  }

  override has(token: string): boolean {
    return this.#closed.has(token) || super.has(token);
  }

  override get(token: string): ChangeNode | undefined {
    const child = this.#closed.get(token);
    if (child !== undefined) this.set(token, this.record.nodeOf(child));
    return super.get(token);
  }

  override set(token: string, node: ChangeNode): this {
    if (!this.#closed.delete(token) && !super.has(token)) this.#tokens?.push(token);
    return super.set(token, node);
  }

  override delete(token: string): boolean {
    return (this.#open(), super.delete(token));
  }

  override forEach(visit: (child: ChangeNode, token: string, all: Map<string, ChangeNode>) => void): void {
    return (this.#open(), super.forEach(visit));
  }

  override keys(): MapIterator<string> {
    return (this.#open(), super.keys());
  }

  override values(): MapIterator<ChangeNode> {
    return (this.#open(), super.values());
  }

  override entries(): MapIterator<[string, ChangeNode]> {
    return (this.#open(), super.entries());
  }

  override [Symbol.iterator](): MapIterator<[string, ChangeNode]> {
    return this.entries();
  }

  #open(): void {
    const all = this.#tokens?.map((token) => [token, this.get(token) as ChangeNode] as const);
    if (all === undefined) return;
    this.#tokens = undefined;
    super.clear();
    for (const [token, child] of all) super.set(token, child);
  }
}

/**
 * Like `children.forEach(opened)`, but it does not decode children lazily. A child that is not decoded yet is passed to
 * `closed`, or skipped if there is no such callback.
 */
export function eachDecodedChild(
  { children }: ChangeNode,
  opened: (child: ChangeNode, token: string) => void,
  closed?: (child: StoredChild, record: StoredRecord) => void,
): void {
  // Test for `StoredChildren` by its method `visit`. With `instanceof`, the class would end up in the client's bundle.
  if (children === undefined || !("visit" in children)) return children?.forEach(opened);
  const stored = children as StoredChildren;
  stored.visit(opened, (child) => closed?.(child, stored.record));
}

/**
 * Calls `visit` for the entries of a change record that are decoded already, and decodes no others. Each subtree that
 * is still undecoded is passed to the callback `closed`, or skipped if there is none. Skipping is safe for a caller
 * that only looks for tallies, conflicts and the like, because a subtree with one of those is always decoded (see
 * {@link StoredChild.isPlain}).
 */
export function eachDecodedEntry(
  root: ChangeNode,
  visit: (entry: PathEntry) => void,
  closed?: (child: StoredChild, record: StoredRecord) => void,
): void {
  const visitNode = (node: ChangeNode): void => {
    if (node.entry !== undefined) visit(node.entry);
    eachDecodedChild(node, visitNode, closed);
  };
  visitNode(root);
}
