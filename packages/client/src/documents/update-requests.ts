/** The requests of a document's updates: a read, and a write that the first owner refuses if it has a further version (SPEC, I634). */
import { afterPatch } from "../buckets/patch.js";
import { JSON_TYPE } from "../codecs/json-codec.js";
import { contextText } from "../context-text.js";
import type { Key } from "../key.js";
import { NO_RULES } from "../merging/rules.js";
import type { ReadResult } from "../read-result.js";
import type { Base, Committed, Held, Leader, Requests } from "../updating/target.js";
import type { Deadline } from "../waits/deadline.js";
import { draftContext } from "./drafts.js";
import type { DocumentUpdateOptions } from "./options.js";
import type { DocumentSteps, Edited } from "./steps.js";
import { documentOf, type View } from "./view.js";

export class DocumentRequests implements Requests {
  readonly sharing: readonly unknown[];
  readonly #quorums: Pick<DocumentUpdateOptions, "r" | "w" | "sloppy">;
  /** Set from a read that holds up other writers, until its write. */
  #turn: { readonly key: Key; readonly context: string } | undefined;

  constructor(
    readonly steps: DocumentSteps<unknown>,
    options: DocumentUpdateOptions,
  ) {
    const own = steps.options;
    const { r = own.r, w = own.w, sloppy = own.sloppy } = options;
    this.#quorums = { r, w, sloppy };
    // A session has its own transport, which must see its requests.
    this.sharing = [steps.transport, r, w, sloppy];
  }

  async read({ key }: Leader, lostForMs: number, deadline: Deadline): Promise<Base> {
    let hasLost = lostForMs > 0;
    const read = await this.steps.read(key, this.#quorums, deadline, { lostForMs, onRetry: () => (hasLost = true) });
    if (hasLost) this.#turn = { key, context: read.contextText };
    return this.#baseOf(key, read, await this.steps.viewOf(read, deadline), hasLost);
  }

  /** Ends a turn in which every change has thrown. If that fails, the turn lapses. */
  release(): void {
    if (this.#turn === undefined) return;
    const { key, context } = this.#turn;
    this.#turn = undefined;
    const nothing = { action: "update", bytes: new Uint8Array(), contentType: JSON_TYPE } as const;
    this.steps.write(key, nothing, { ...this.#quorums, context }, this.steps.deadline({})).catch(() => {});
  }

  #baseOf(key: Key, read: ReadResult, view: View | undefined, hasLost: boolean): Base {
    const { steps } = this;
    return {
      held: view,
      onlyFor: read.siblings.length > 1 ? steps.codec : undefined,
      write: async (held, options, deadline) => {
        this.#turn = undefined;
        const edit = { ...held, action: "update", read: read.body, hasLost, only: view?.only } as const;
        const done = await steps.write(
          key,
          edit,
          { ...options, ...this.#quorums, context: read.contextText },
          deadline,
        );
        return this.#committed(key, held, done, await afterPatch(() => steps.viewOf(done.after, deadline)));
      },
    };
  }

  #committed(key: Key, held: Held, { context, expires, trace, after }: Edited, view: View | undefined): Committed {
    const written = { ...held, version: contextText(context), expires };
    const rules = after.merging.merge ?? NO_RULES;
    return {
      written,
      trace,
      next: this.#baseOf(key, after, view, false),
      resultOf(value, own, ownTrace) {
        const version =
          own === written
            ? own.version
            : draftContext(written.version, { seen: own.bytes, written: held.bytes, rules });
        return documentOf(value, { ...own, version, questions: view?.questions ?? [] }, ownTrace);
      },
    };
  }
}
