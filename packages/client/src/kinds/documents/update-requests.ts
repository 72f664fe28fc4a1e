/**
 * The two requests of a document's `update`: a read, and a write. The owner normally rejects the write if the key has a
 * version that the read did not return, and the update then runs again (I621, I634). In some cases the write is merged
 * with that version instead, as during a network partition, or if an earlier attempt of the write has an unknown
 * outcome.
 */
import { afterPatch } from "../plain/patch.js";
import { JSON_TYPE } from "../../values/codecs/json-codec.js";
import { contextText } from "../../base/results/context-text.js";
import type { Key } from "../../base/key.js";
import { NO_RULES } from "../../values/merging/rules.js";
import type { ReadResult } from "../../base/results/read-result.js";
import type { Base, Committed, Held, Leader, Requests } from "../../calls/updating/target.js";
import type { Deadline } from "../../base/waits/deadline.js";
import { draftContext } from "./drafts.js";
import type { Document, DocumentUpdateOptions } from "../../options/documents.js";
import type { DocumentSteps, Edit, Edited } from "./steps.js";
import { documentOf, type View } from "./view.js";

export class DocumentRequests implements Requests {
  readonly sharing: readonly unknown[];
  readonly merges = true;
  readonly #quorums: Pick<DocumentUpdateOptions, "r" | "w" | "sloppy">;
  readonly #ifExists: boolean;
  /**
   * The key and context of this update's last read, while the owner makes other updates of the key wait for this one's
   * write. The owner does so, until a timeout, if the read was a retry: of a failed request, or of the whole update
   * after a concurrent write has made it fail. If no write follows, `release` uses these values to end the wait.
   */
  #turn: { readonly key: Key; readonly context: string } | undefined;

  constructor(
    readonly steps: DocumentSteps<unknown>,
    options: DocumentUpdateOptions,
    readonly initial = steps.initial,
  ) {
    const own = steps.options;
    const { r = own.r, w = own.w, sloppy = own.sloppy } = options;
    this.#quorums = { r, w, sloppy };
    this.#ifExists = options.ifExists === true;
    // Queued updates of a key share one read and one write only if their `sharing` lists have equal elements. The list
    // includes the transport, because each session (`kv.session()`) has a transport of its own, which must see all of
    // the session's requests in order to guarantee read-your-writes.
    this.sharing = [steps.transport, r, w, sloppy, this.#ifExists];
  }

  async read({ key }: Leader, lostForMs: number, deadline: Deadline): Promise<Base> {
    let hasLost = lostForMs > 0;
    const read = await this.steps.read(key, this.#quorums, deadline, { lostForMs, onRetry: () => (hasLost = true) });
    if (hasLost) this.#turn = { key, context: read.contextText };
    return this.#baseOf(key, read, await this.steps.viewOf(read, deadline), hasLost);
  }

  /**
   * Tells the owner that no write will follow this update's last read, for example because every `change` function has
   * thrown. If that read was a retry, as after a concurrent write has made the update fail, the owner makes other
   * updates of the key wait for the write (`#turn` is then set). An empty update lets them proceed. If that request
   * fails, the owner stops waiting after a timeout.
   */
  release(): void {
    if (this.#turn === undefined) return;
    const { key, context } = this.#turn;
    this.#turn = undefined;
    const nothing = { action: "update", bytes: new Uint8Array(), contentType: JSON_TYPE } as const;
    this.steps.write(key, nothing, { ...this.#quorums, context }, this.steps.deadline({})).catch(() => {});
  }

  #baseOf(key: Key, read: ReadResult, view: View | undefined, hasLost: boolean): Base {
    return {
      held: view,
      // If the key has siblings, only updates with the same codec may share this read and its write. Another codec's
      // schema might reject the merged value, or accept it where this one does not, and so show another value.
      admits: read.siblings.length > 1 ? ({ target }) => target.codec === this.steps.codec : undefined,
      write: async (held, { ttl, expires, explain, isImmediate }, deadline) => {
        this.#turn = undefined;
        const { bytes, contentType, initial } = held;
        const { r, w, sloppy } = this.#quorums;
        const only = view?.only;
        const edit: Edit = {
          action: "update",
          bytes,
          contentType,
          initial,
          hasLost,
          isImmediate,
          only,
          read: read.body,
        };
        const writing = { ttl, expires, explain, r, w, sloppy, ifExists: this.#ifExists, context: read.contextText };
        return this.#committed(key, held, await this.steps.write(key, edit, writing, deadline), deadline);
      },
    };
  }

  async #committed(
    key: Key,
    held: Held,
    { context, expires, trace, after }: Edited,
    deadline: Deadline,
  ): Promise<Committed> {
    const view = await afterPatch(() => this.steps.viewOf(after, deadline));
    const written = { bytes: held.bytes, contentType: held.contentType, version: contextText(context), expires };
    const rules = after.merging.merge ?? NO_RULES;
    return {
      written,
      trace,
      next: this.#baseOf(key, after, view, false),
      resultOf(value, own, ownTrace, caller) {
        const { steps } = caller.requests as DocumentRequests;
        const isLast = own === written;
        const version = isLast
          ? own.version
          : draftContext(written.version, { seen: own.bytes, written: held.bytes, rules });
        const { bytes, contentType } = own;
        const alone = { bytes, contentType, version, expires: own.expires, questions: view?.questions ?? [] };
        // The fallback result: the value as this update has produced it. It is returned if the document after the write
        // cannot be decoded, as when the schema rejects a concurrent version of another writer. The write has
        // succeeded, so the call must not fail for that.
        const asWritten = (): Document<unknown> => documentOf(steps.codec, value, alone, ownTrace);
        try {
          // The last of the updates that share the write returns what a read would, including concurrent versions of
          // other writers (I923). The earlier ones return the value that their own function has produced, without the
          // changes of the later updates, as they would if each had a write of its own.
          const found =
            isLast && view !== undefined
              ? steps.foundOf(after, caller.deadline, ownTrace)
              : steps.documentOf(alone, caller.deadline, ownTrace);
          return found instanceof Promise ? found.catch(asWritten) : found;
        } catch {
          return asWritten();
        }
      },
    };
  }
}
