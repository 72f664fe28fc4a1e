/** The conflict inbox over HTTP (docs/guide/console.md), as `kvorum resolve` uses it. */
import type { ContentKind } from "@kvorum/core";
import { writeBack, type Choice, type MergeView, type ShownVersion } from "@kvorum/core/checks";
import type { Change } from "../../conflicts/raced-edits.js";
import type { KvorumApi } from "../../rest-client/api.js";
import type { SiblingView } from "../../rest-client/envelope.js";
import { CliError } from "../../terminal/exit.js";
import { query, segment } from "../../rest-client/paths.js";
import type { Name } from "../../rest-client/table-names.js";
import type { LeftOut } from "./waiting-list.js";

export interface Version extends SiblingView {
  /** This version deletes the key. */
  readonly deleted: boolean;
  readonly bytes: number;
  /** The writers who set its conflicting values. */
  readonly setBy?: readonly string[];
  /** Only beside a delete. */
  readonly edits?: readonly Change[];
}

export interface Conflict extends Name {
  /** The context that covers all shown versions. */
  readonly context: string | null;
  /** The oldest first. */
  readonly siblings: readonly Version[];
  readonly kind: ContentKind;
  readonly state?: string;
  readonly carried?: boolean;
  /** Only where a delete has raced several values. */
  readonly reading?: { readonly value?: string; readonly isDocument: boolean };
  /** Null if only whole versions can be chosen. */
  readonly merge: MergeView | null;
  readonly reason: { readonly summary: string; readonly detail: string };
  readonly assigned: { readonly to: string; readonly note: string } | null;
  /** The decisions about this key, the newest first. */
  readonly history: readonly PastDecision[];
}

export interface PastDecision {
  readonly id: string;
  /** Milliseconds since the epoch. */
  readonly at: number;
  readonly by: string | null;
  readonly how: string;
  readonly undone: object | null;
}

export interface ConflictList extends LeftOut {
  readonly conflicts: readonly Name[];
  readonly cursor: string | null;
  readonly total: number;
}

export interface Decision {
  /** The key has changed since `context` was read, so `shown` may lack versions that the person saw. */
  readonly isLate?: boolean;
  /** The versions among which the person chose, and the context that covers them. */
  readonly shown: readonly ShownVersion[];
  readonly context: string;
  readonly state?: string | undefined;
  readonly choice: Choice;
  /** Instead of the type that follows from the choice. */
  readonly contentType?: string | undefined;
  /** For the history: `took version B`. */
  readonly how: string;
}

export interface Decided {
  /** The id by which the decision can be undone. */
  readonly id: string;
  /** False if it was concurrent with another write. */
  readonly undoable: boolean;
  /** The number of versions that were written in the meantime, and remain. */
  readonly newer: number;
  /** 0 if the key's versions merge now. */
  readonly questions?: number;
  /** The context of the write, and the number of versions now. */
  readonly context: string;
  readonly siblings: number;
}

export interface Unmerged {
  readonly why: string;
  readonly open: readonly { readonly path: string; readonly kind: string }[];
}

/** An undo takes a write for each version, and the node limits the time of each. */
const UNDO_MS = 300_000;

export class InboxApi {
  constructor(readonly api: KvorumApi) {}

  /** Conflicts that are not postponed, newest first, as in the console. */
  list(bucket: string | undefined, cursor: string | null, all: boolean): Promise<ConflictList> {
    const asked = { bucket, state: "open", order: "newest", deletes: true, cursor: cursor ?? undefined };
    return this.api.json(`/v1/conflicts${query({ ...asked, merges: all ? undefined : false })}`);
  }

  show(name: Name): Promise<Conflict> {
    return this.api.json(pathOf(name));
  }

  async decide(name: Name, { shown, context, state, choice, contentType, how, isLate }: Decision): Promise<Decided> {
    const result = writeBack(shown, choice);
    const typed = "delete" in result ? {} : { contentType: contentType ?? (result.contentType || undefined) };
    // Only the node knows the versions that have expired since.
    const expiry = choice.kind === "value" && isLate === true && { expires: undefined };
    return await this.#resolve(name, { context, state, ...result, ...typed, ...expiry, how });
  }

  /** Merges the versions that were shown. Returns why, if that leaves questions. */
  async merge(
    name: Name,
    { context, state }: Pick<Conflict, "context" | "state">,
    prefer?: "newest",
  ): Promise<Decided | Unmerged> {
    const how = prefer === undefined ? "merged the changes" : "merged, and preferred the newest changes";
    try {
      return await this.#resolve(name, {
        context,
        state,
        merge: prefer === undefined ? "exact" : "prefer-newest",
        how,
      });
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      const { type, detail, paths } = error.problem;
      if (type === "urn:kvorum:siblings") return { why: detail, open: paths as Unmerged["open"] };
      throw error;
    }
  }

  async #resolve(name: Name, order: object): Promise<Decided> {
    const { resolution, ...written } = await this.api.submit<
      Omit<Decided, "id" | "undoable"> & { readonly resolution: Pick<Decided, "id" | "undoable"> }
    >("POST", pathOf(name, "/resolve"), order);
    return { id: resolution.id, undoable: resolution.undoable, ...written };
  }

  /** Returns the number of values that are back. */
  async undo(name: Name, id: string): Promise<number> {
    const path = pathOf(name, "/undo");
    const undone = await this.api.submit<{ readonly siblings: number }>("POST", path, { resolution: id }, 200, UNDO_MS);
    return undone.siblings;
  }

  async postpone(conflict: Conflict, untilMs: number): Promise<void> {
    await this.api.submit("PUT", pathOf(conflict, "/note"), { postponed: untilMs, assigned: conflict.assigned });
  }
}

function pathOf({ bucket, key, sort }: Name, below = ""): string {
  return `/v1/conflicts/${segment(bucket)}/${segment(key)}${below}${query({ sort })}`;
}
