/** Reads all pages of a list, each through another member, and gives their items as a client would. */
import { showDocument, versionsOf, type BucketConfig, type MergeRules, type Node } from "@kvorum/core";
import type { Outcome, PageItem, Sibling } from "@kvorum/core";
import type { Row, Search } from "../../check/plain-find.js";
import type { SimulatedWorld } from "../../world/simulated-world.js";

export const PAGE_MS = 1_500;
export const PAGE_OPTIONS = { via: "embedded", timeoutMs: PAGE_MS } as const;

export interface Paging<Page> {
  ask(node: Node, cursor: string | undefined, done: (page: Outcome<Page>) => void): void;
  /** Returns true if the reader stops behind this page. */
  take(node: Node, page: Page): boolean;
}

/** `done` gets the reason if a page fails. */
export function readPages<Page extends { readonly cursor: string | null }>(
  world: SimulatedWorld,
  nodes: readonly string[],
  paging: Paging<Page>,
  done: (failure: string | undefined) => void,
): void {
  const page = (number: number, cursor: string | undefined): void => {
    const { node, process } = world.member(nodes[number % nodes.length] as string);
    if (node === undefined) return done("the member is down");
    let isOver = false;
    const end = (outcome: Outcome<Page> | undefined): void => {
      if (isOver) return;
      isOver = true;
      cancel();
      if (outcome?.ok !== true)
        return done(outcome === undefined ? "no answer" : `${outcome.failure.code}: ${outcome.failure.detail}`);
      const next = outcome.value.cursor;
      if (paging.take(node, outcome.value) || next === null) return done(undefined);
      world.after(0, () => page(number + 1, next));
    };
    const cancel = world.after(2 * PAGE_MS, () => end(undefined));
    process?.run(() => paging.ask(node, cursor, end));
  };
  page(0, undefined);
}

/** Without an index, all entries of the bucket. */
export interface Wanted extends Search {
  readonly bucket: string;
  readonly index?: string;
  readonly limit: number;
}

export interface Listed extends Row {
  readonly versions: readonly Sibling[];
  /** The rules that came with the versions, by which a client merges them. */
  readonly rules: MergeRules;
}

export interface Listing {
  readonly rows: readonly Listed[];
  /** The rules of the members that were asked, before and after each page. */
  readonly rules: readonly MergeRules[];
  readonly failure: string | undefined;
}

export function listDocuments(
  world: SimulatedWorld,
  nodes: readonly string[],
  { index, ...query }: Wanted,
  done: (listing: Listing) => void,
): void {
  const rows: Listed[] = [];
  const rules: MergeRules[] = [];
  const noteRules = (node: Node): void => void rules.push(node.bucketConfig(query.bucket).merge ?? {});
  const paging: Paging<{ readonly items: readonly PageItem[]; readonly cursor: string | null }> = {
    ask(node, cursor, answer) {
      noteRules(node);
      if (index === undefined) node.ranges.scan({ ...query, cursor }, PAGE_OPTIONS, answer);
      else node.find({ ...query, index, cursor }, PAGE_OPTIONS, answer);
    },
    take(node, { items }) {
      noteRules(node);
      rows.push(...items.map(({ key, sort, got }) => ({ key, sort, ...documentIn(node, got) })));
      return false;
    },
  };
  readPages(world, nodes, paging, (failure) => done({ rows, rules, failure }));
}

/** The answer to a read, merged as the client does it. */
export function documentIn({ states }: Pick<Node, "states">, got: PageItem["got"]): Omit<Listed, "key" | "sort"> {
  const versions = got.body.length === 0 ? [] : versionsOf(states.decode(got.body.slice()));
  const { merge: rules = {} } = JSON.parse(got.merging ?? "{}") as BucketConfig;
  const bytes = showDocument(versions, rules, states.primitives)?.bytes;
  const value: unknown = bytes && JSON.parse(states.primitives.text.decode(bytes, 0, bytes.length));
  return { value, versions, rules };
}
