/** What the clients and operators of all sites have done, for the checkers. */
import type { Excuse } from "../excuses.js";
import { Violations } from "../run/violations.js";
import type { Line } from "./line.js";
import type { Site } from "./site.js";

export interface SiteWrite {
  /** A put has it as its value, and an edit adds a field of this name. */
  readonly tag: string;
  readonly kind: "put" | "delete" | "edit";
  readonly site: Site;
  readonly key: string;
  /** The values that its client had read. */
  readonly replaces: readonly string[];
  outcome: "done" | "not-done" | "unknown";
  endMs: number;
  /** A link's status has said that it is at another site too. */
  isSynced: boolean;
  /** Its site has gone back to an earlier backup. Unless it was synced, its outcome is then unknown again. */
  isUndone?: boolean;
  /** It adds its tag to a paper's `patches`. */
  readonly isPatch: boolean;
  /** A majority of the key's owners has acknowledged it, so that a strict read must show it. */
  isStrict?: boolean;
}

export class Ledger extends Violations {
  readonly writes: SiteWrite[] = [];
  readonly sometimes: Record<string, number> = {};
  /** The links that have had a reason to diverge. */
  readonly upset = new Set<Line>();
  /** The links that have not caught up since `--merge`, and when the last one did. Values that were reaped before may return. */
  readonly merging = new Set<Line>();
  mergedAtMs = -Infinity;

  get keys(): string[] {
    return [...new Set(this.writes.map(({ key }) => key))];
  }

  mark(path: string): void {
    this.sometimes[path] = (this.sometimes[path] ?? 0) + 1;
  }

  /** For a value that returns, and whose tombstone was first reaped at this time. */
  ifMerged(reapedAtMs: number | undefined): Excuse {
    return reapedAtMs !== undefined && (this.merging.size > 0 || reapedAtMs <= this.mergedAtMs) && "merge-brings-back";
  }
}

export function described({ kind, tag, key, site, endMs }: SiteWrite): string {
  return `${kind} ${tag} of ${key} at ${site.name} (${(endMs / 1_000).toFixed(3)} s)`;
}

export function tagIn({ value }: { readonly value: Uint8Array }): string {
  return String.fromCharCode(...value.subarray(0, 8)).trimEnd();
}
