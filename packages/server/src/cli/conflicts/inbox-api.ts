/**
 * The HTTP API that lists, shows and resolves conflicts, as `kvorum resolve` uses it. The console presents the same API
 * as its conflict inbox (docs/guide/console.md).
 */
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
  /**
   * The names of the clients that set this version's conflicting values, to show whose changes conflict. If there are
   * no conflicts at single paths, as for a delete or binary data, it names the version's own writer. Missing if there
   * is only one version, or if the versions are too large to merge.
   */
  readonly setBy?: readonly string[];
  /**
   * If this version was written concurrently with a delete of the key: its changes that the delete had not seen, which
   * the user would lose by accepting the delete. Missing for the delete itself, and if the changes are too large.
   */
  readonly edits?: readonly Change[];
}

export interface Conflict extends Name {
  /** The causal context that covers all versions in `siblings`. It may be null if the key has no version. */
  readonly context: string | null;
  /** The key's values, and the deletes that conflict with them, the oldest first. */
  readonly siblings: readonly Version[];
  readonly kind: ContentKind;
  readonly state?: string;
  readonly carried?: boolean;
  /**
   * The value that applications get when they read the key. If it is a document, `kvorum resolve` offers to keep it as
   * the resolution. For that command's requests, the node includes it only if a delete is concurrent with several
   * values.
   */
  readonly reading?: { readonly value?: string; readonly isDocument: boolean };
  /**
   * The three-way merge of the versions. Null if only a whole version can be chosen, as when one of them is a delete or
   * binary data, or they are too large.
   */
  readonly merge: MergeView | null;
  readonly reason: { readonly summary: string; readonly detail: string };
  readonly assigned: { readonly to: string; readonly note: string } | null;
  /** The most recent resolutions of this key's earlier conflicts, the newest first. */
  readonly history: readonly PastDecision[];
}

export interface PastDecision {
  readonly id: string;
  /** When the conflict was resolved, in milliseconds since the epoch. */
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
  /**
   * Whether the key has changed since `context` was read, so that `shown` may lack versions that the user saw. A value
   * that the user has typed normally expires with the last of the versions in `shown`. If this is set, the node
   * determines its expiry instead.
   */
  readonly isLate?: boolean;
  /** The key's versions that were shown to the user, and among which the user chose. `context` covers them. */
  readonly shown: readonly ShownVersion[];
  readonly context: string;
  readonly state?: string | undefined;
  readonly choice: Choice;
  /**
   * The content type of the value that is stored as the resolution. By default it is derived from `choice` and from the
   * content types of the versions in `shown`.
   */
  readonly contentType?: string | undefined;
  /** A description of the choice for the key's history, such as `took version B`. */
  readonly how: string;
}

export interface Decided {
  /** The id by which the resolution can be undone. */
  readonly id: string;
  /**
   * False if the resolution was concurrent with another write, which an undo would lose. Even if this is true, the undo
   * is refused once the key has changed again.
   */
  readonly undoable: boolean;
  /**
   * The number of values that the key has besides the resolution's own. They come from writes that the user had not
   * seen, and remain as siblings.
   */
  readonly newer: number;
  /**
   * The number of conflicts that the key still has. It is 0 if the key has one version now, or if its versions merge
   * automatically. Missing if the node could not compute it.
   */
  readonly questions?: number;
  /** The causal context that covers the resolution and the versions that it has replaced, for a later write. */
  readonly context: string;
  /** The number of values that the key has now, without deletes. */
  readonly siblings: number;
}

export interface Unmerged {
  readonly why: string;
  readonly open: readonly { readonly path: string; readonly kind: string }[];
}

/**
 * How long to wait for the response when a conflict's resolution is undone. It is long, because an undo takes several
 * reads and writes, and more of them for large versions, while the node's timeout applies only to each single one.
 */
const UNDO_MS = 300_000;

export class InboxApi {
  constructor(readonly api: KvorumApi) {}

  /**
   * Lists one page of the keys with conflicts, except those that someone has postponed, newest first, as in the
   * console. With `all`, it includes the keys that merge automatically.
   */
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
    // A value that the user has typed normally expires with the last of the versions that it replaces. If the key has
    // changed since the user saw them (`isLate`), send no expiry and let the node determine it, because `shown` lacks
    // the versions that have expired in the meantime.
    const expiry = choice.kind === "value" && isLate === true && { expires: undefined };
    return await this.#resolve(name, { context, state, ...result, ...typed, ...expiry, how });
  }

  /**
   * Stores the merge of the versions that were shown. With `prefer`, the newest change wins where changes conflict. If
   * conflicts remain, nothing is stored, and it returns the reason and the conflicting paths instead.
   */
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

  /** Undoes a resolution. Returns the number of values that it has brought back, which does not include deletes. */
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
