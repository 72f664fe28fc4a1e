/** The documents of the conflict inbox; docs/guide/console.md describes the requests. */
import { letterOf, type Choice, type MergeView } from "@kvorum/core/checks";
import type { ComponentChildren } from "preact";
import type { Resolution } from "../../data/decisions.js";
import type { KeyName } from "../../data/names.js";
import type { Draft } from "./draft.js";

export type Kind = "json" | "text" | "image" | "binary" | "mixed";

export interface Assigned {
  readonly to: string;
  readonly note: string;
}

export interface ListedConflict extends KeyName {
  readonly siblings: number;
  readonly deleted: boolean;
  /** Milliseconds since the epoch. */
  readonly since: number;
  readonly kind: Kind;
  readonly writers: readonly string[];
  /** What the merge leaves to a person. Null if only whole versions can be chosen, or if it was not counted. */
  readonly questions?: number | null;
  readonly postponed: number | null;
  readonly assigned: Assigned | null;
}

/** Which conflicts the list shows, as the address has it. An empty field does not filter; an empty state means "open". Keys that merge are listed only with `merges`. */
export type Filter = Readonly<Record<"bucket" | "age" | "state" | "merges", string>>;

export interface InboxPage {
  readonly conflicts: readonly ListedConflict[];
  readonly cursor: string | null;
  readonly total: number;
  readonly postponed: number;
  /** The keys that `merges` has left out, and those that no owner has merged yet. */
  readonly others?: number;
  readonly unchecked?: number;
  readonly partial?: true;
}

export interface Version {
  readonly value: string;
  readonly encoding: "utf8" | "base64";
  readonly contentType: string;
  readonly dot: string;
  readonly timestamp: number;
  readonly expires?: number | undefined;
  readonly clock: Readonly<Record<string, number>>;
  readonly origin: {
    readonly node: string;
    readonly site?: string;
    readonly fallback: boolean;
    readonly writer?: string;
  };
  readonly deleted: boolean;
  readonly kind: Kind;
  readonly bytes: number;
  /** Its place in `bases`. */
  readonly base: number;
  /** The writers who set its conflicting values. */
  readonly setBy?: readonly string[];
  /** Only beside a delete. Values are JSON, and null where nothing stands; `before` is missing if it is not known. */
  readonly edits?: readonly {
    readonly path: string;
    readonly value: string | null;
    readonly before?: string | null;
  }[];
}

export interface Conflict extends KeyName {
  /** Null for a key that was never written. */
  readonly context: string | null;
  readonly state?: string;
  readonly siblings: readonly Version[];
  /** Later writes have made these versions, so their times and writers are not those of the candidates. */
  readonly carried: boolean;
  /** Only where a delete has raced several values. */
  readonly reading?: { readonly value?: string; readonly isDocument: boolean };
  readonly mayConfigure: boolean;
  readonly kind: Kind;
  /** Null if only whole versions can be chosen. */
  readonly merge: MergeView | null;
  readonly reason: { readonly code: string; readonly summary: string; readonly detail: string };
  readonly bases: readonly { readonly versions: readonly number[]; readonly blind: boolean }[];
  readonly postponed: number | null;
  readonly assigned: (Assigned & { readonly by: string | null }) | null;
  readonly history: readonly Resolution[];
}

/** The versions A to D have a key of the keyboard; E opens the editor. */
export const LETTER_KEYS = 4;

/** The name of a version's writer; its letter if that name does not tell it from the others. */
export function writerOf(versions: readonly Version[], at: number): string {
  const writer = versions[at]?.origin.writer;
  const isOnlyOne = versions.filter(({ origin }) => origin.writer === writer).length === 1;
  return writer !== undefined && isOnlyOne ? writer : `version ${letterOf(at)}`;
}

/** What each way to choose among versions is given. */
export interface ChoiceProps {
  readonly shown: Conflict;
  readonly isSaving: boolean;
  /** What the person must see next to the button: a failure, or that versions have arrived. */
  readonly notes: ComponentChildren;
  readonly draft: Draft;
  readonly setDraft: (draft: Draft) => void;
  /** `how`: for the history, unless the choice is one of the versions. */
  readonly decide: (choice: Choice, how?: string) => Promise<void>;
  /** Loads the merge again, because the bucket's rules have changed. */
  readonly ruled: () => Promise<void>;
}
