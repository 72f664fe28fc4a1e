/** One key with the real dots and clocks, and writers that make records or don't. */
import type { Stamp } from "../../src/base/hlc.js";
import { mergeVersions, recordChanges } from "../../src/checks.js";
import type { ChangesSetting, Merge, MergeOptions, MergeRules } from "../../src/checks.js";
import { changesOfWrite } from "../../src/merging/record/earlier-values.js";
import type { NewVersion } from "../../src/merging/write/versions-function.js";
import { EMPTY_CONTEXT, contextOf, type CausalContext } from "../../src/versions/context.js";
import { EMPTY_STATE, type KeyState } from "../../src/versions/key-state.js";
import type { Sibling } from "../../src/versions/sibling.js";
import { write } from "../../src/versions/write.js";
import { testPrimitives } from "../primitives.js";

export const hashing = testPrimitives;

export interface Read {
  readonly versions: readonly Sibling[];
  readonly context: CausalContext;
}

export const NOTHING_READ: Read = { versions: [], context: EMPTY_CONTEXT };
export const bytesOf = (source: string): Uint8Array => new TextEncoder().encode(source);
export const textOf = (bytes: Uint8Array | undefined): string => new TextDecoder().decode(bytes);

/** A value that is written as it stands. */
export class Raw {
  constructor(
    readonly source: string,
    readonly contentType = "application/json",
  ) {}
}

export const plainText = (source: string): Raw => new Raw(source, "text/plain");

export interface How {
  /** Whether the write has no record. */
  readonly plain?: boolean;
  /** If given, even a first write has a record: that of a document's put, or of an update. */
  readonly isBlind?: boolean;
  /** The coordinator. */
  readonly node?: number;
}

/** Merges texts whose lines stay in their places. */
export function mergeText(ancestor: string, texts: readonly string[]): string | undefined {
  const lines = ancestor.split("\n").map((line, at) => {
    const [only = line, other] = new Set(texts.map((each) => each.split("\n")[at]).filter((each) => each !== line));
    return other === undefined ? only : undefined;
  });
  return lines.includes(undefined) ? undefined : lines.join("\n");
}

export class Key {
  state: KeyState = EMPTY_STATE;
  /** Of the next write's coordinator. */
  lifetime = { boot: 1, birth: 1 };

  constructor(
    public rules: MergeRules = {},
    public changes?: ChangesSetting,
    /** Replicas of one key share it. */
    private readonly clock = { stamp: 1_800_000_000_000 * 1024 },
  ) {}

  read(): Read {
    return { versions: this.state.siblings, context: contextOf(this.state) };
  }

  /** Undefined deletes. Returns what the writer knows afterwards. */
  put(value: unknown, read: Read = this.read(), { plain = false, node = 1, isBlind }: How = {}): Read {
    const { source, contentType } = value instanceof Raw ? value : new Raw(JSON.stringify(value) ?? "");
    const written = { value: bytesOf(source), contentType };
    const hasRead = !read.context.vector.isEmpty;
    const isConcurrent = this.state.siblings.some(({ dot }) => !read.context.vector.covers(dot));
    const options = { ...hashing, mergeText, changes: changesOfWrite(this.changes, isConcurrent), isBlind };
    const changes =
      plain || (!hasRead && isBlind === undefined) || value === undefined
        ? undefined
        : recordChanges(read.versions, written, this.rules, options);
    return this.store(
      { value: value === undefined ? undefined : written.value, contentType, changes },
      read.context,
      node,
    );
  }

  store({ value, contentType = "", changes, writer }: NewVersion, context: CausalContext, node: number): Read {
    const done = write(this.state, {
      value: value ?? new Uint8Array(),
      contentType,
      ...(changes && { changes }),
      mode: "siblings",
      instance: 0xabcdef0000 + node,
      lifetime: this.lifetime,
      fresh: { boot: 2, birth: this.clock.stamp % 2 ** 30 },
      context,
      stamp: (this.clock.stamp += 5_000) as Stamp,
      deleted: value === undefined,
      origin: { node: `n${node}`, fallback: false, context: !context.vector.isEmpty, ...(writer && { writer }) },
    });
    this.state = done.state;
    return { versions: done.state.siblings.filter(({ dot }) => dot === done.dot), context: done.context };
  }

  /** Each value replaces what stands now, without knowing of the others. With `plain`, only the first has a record, as over HTTP. */
  race(values: readonly unknown[], { plain = false }: How = {}): Read[] {
    const read = this.read();
    return values.map((value, at) => this.put(value, read, { plain: plain && at > 0 }));
  }

  /** Writes that each know only of the one before. */
  series(from: Read, times: number, value: (n: number) => unknown, how?: How): Read {
    let read = from;
    for (let n = 1; n <= times; n++) read = this.put(value(n), read, how);
    return read;
  }

  merge(options: Partial<MergeOptions> = {}): Merge {
    return mergeVersions(this.state.siblings, this.rules, { ...hashing, mergeText, ...options });
  }

  /** The merged value, or the kinds of the open paths. */
  result(): unknown {
    const { open, value } = this.merge();
    return open.length === 0 ? value : { open: Object.fromEntries(open.map(({ path, kind }) => [path, kind])) };
  }
}

export function forked(base: unknown, sides: readonly unknown[], how: How & { rules?: MergeRules } = {}): Key {
  // Only the first side's earlier values can tell what a side without a record has changed.
  const key = new Key(how.rules, how.plain === true ? "values" : undefined);
  key.put(base);
  key.race(sides, how);
  return key;
}
