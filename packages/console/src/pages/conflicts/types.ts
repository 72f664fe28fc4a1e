/** The documents of the conflict inbox; docs/guide/inbox.md describes the requests. */
import type { Choice } from "@kvorum/core/checks";
import type { Resolution } from "../../data/decisions.js";

export type Kind = "json" | "text" | "image" | "binary" | "mixed";

export interface Assigned {
  readonly to: string;
  readonly note: string;
}

export interface ListedConflict {
  readonly bucket: string;
  readonly key: string;
  readonly siblings: number;
  readonly deleted: boolean;
  /** Milliseconds since the epoch. */
  readonly since: number;
  readonly kind: Kind;
  readonly writers: readonly string[];
  readonly postponed: number | null;
  readonly assigned: Assigned | null;
}

export interface InboxPage {
  readonly conflicts: readonly ListedConflict[];
  readonly cursor: string | null;
  readonly total: number;
  readonly postponed: number;
}

export interface Version {
  readonly value: string;
  readonly encoding: "utf8" | "base64";
  readonly contentType: string;
  readonly dot: string;
  readonly timestamp: number;
  readonly expires?: number | undefined;
  readonly clock: Readonly<Record<string, number>>;
  readonly origin: { readonly node: string; readonly fallback: boolean; readonly writer?: string };
  readonly deleted: boolean;
  readonly kind: Kind;
  readonly bytes: number;
  /** Its place in `bases`. */
  readonly base: number;
}

export interface Conflict {
  readonly bucket: string;
  readonly key: string;
  /** Null for a key that was never written. */
  readonly context: string | null;
  readonly siblings: readonly Version[];
  readonly kind: Kind;
  readonly reason: { readonly code: string; readonly summary: string; readonly detail: string };
  readonly bases: readonly { readonly versions: readonly number[]; readonly blind: boolean }[];
  readonly postponed: number | null;
  readonly assigned: (Assigned & { readonly by: string | null }) | null;
  readonly history: readonly Resolution[];
}

/** Names a conflict in a list. */
export function idOf({ bucket, key }: Pick<ListedConflict, "bucket" | "key">): string {
  return `${bucket}/${key}`;
}

/** A, B, …, Z, AA. */
export function letter(at: number): string {
  const last = String.fromCharCode(65 + (at % 26));
  return at < 26 ? last : letter(Math.floor(at / 26) - 1) + last;
}

/** What each way to choose among versions is given. */
export interface ChoiceProps {
  readonly shown: Conflict;
  readonly isSaving: boolean;
  readonly decide: (choice: Choice) => Promise<void>;
}
