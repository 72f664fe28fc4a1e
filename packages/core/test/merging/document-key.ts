/** A key that is written as a document, by the function that its owners run. */
import type { DocumentAction } from "../../src/base/document-action.js";
import { copiesOf } from "../../src/merging/copies/copies.js";
import { historiesOf, type Exported } from "../../src/merging/copies/history.js";
import { EDIT_DOCUMENT } from "../../src/merging/write/document-edits.js";
import { showDocument, type ShownDocument } from "../../src/merging/read/document.js";
import { EMPTY_CONTEXT } from "../../src/versions/context.js";
import { EMPTY_STATE } from "../../src/versions/key-state.js";
import { compareAge } from "../../src/versions/sibling.js";
import { bytesOf, hashing, Key, type Read } from "./support.js";

export interface Editing {
  /** The read whose context the write has. */
  readonly read?: Read | undefined;
  /** Whether the owner cannot find the versions of that read. */
  readonly isForgotten?: boolean;
  /** The versions in the response that gave the context. */
  readonly sent?: Read["versions"];
  readonly contentType?: string;
  readonly node?: number;
  readonly writer?: string;
  /** Equal for the attempts of one write. */
  readonly receipt?: Uint8Array;
  /** The stored value and the shown one. */
  readonly start?: unknown;
  readonly attempt?: "first" | "retry" | "done";
  /** The document from which a creation has started. */
  readonly initial?: unknown;
  /** The document that was read, as an HTTP client sends it. */
  readonly base?: unknown;
  /** Whether all owners have responded. */
  readonly isSearchComplete?: boolean;
  readonly isFromQuorum?: boolean;
  readonly nowMs?: number;
}

export class DocumentKey extends Key {
  show({ versions }: Read = this.read()): ShownDocument {
    return showDocument(versions, this.rules, hashing) as ShownDocument;
  }

  exported(): Exported[] {
    const versions = this.state.siblings.toSorted(compareAge);
    const histories = historiesOf(versions, hashing);
    return versions.map(({ value, contentType }, at) => ({ value, contentType, history: histories[at] }));
  }

  /** Replaces the key's versions by exported ones, or by a document. */
  import(...all: (Exported | object)[]): void {
    const given = all.map((each) =>
      "contentType" in each
        ? (each as Exported)
        : { value: bytesOf(JSON.stringify(each)), contentType: "application/json" },
    );
    const { vector, siblings: versions } = this.state;
    for (const [at, { past, changes }] of copiesOf(given, { vector, versions, keepsOthers: false }, hashing).entries())
      this.store({ ...given[at]!, changes }, { ...EMPTY_CONTEXT, vector: vector.union(past) }, 1);
  }

  /** Exports the versions, and imports them into an empty key. */
  replaceByCopy(): void {
    const given = this.exported();
    this.state = EMPTY_STATE;
    this.import(...given);
  }

  /** Returns the versions that the context in the answer covers, or the code of the refusal. */
  edit(action: DocumentAction, value: unknown, how: Editing = {}): Read | string {
    const { read, isForgotten = false, contentType = "application/json", node = 1, attempt = "first", writer } = how;
    const held = this.read();
    const input = {
      argument: {
        action,
        value: bytesOf(JSON.stringify(value)),
        contentType,
        ifAbsent: false,
        operation: undefined,
        writer,
        base: how.base === undefined ? undefined : bytesOf(JSON.stringify(how.base)),
        start: how.start === undefined ? undefined : bytesOf(JSON.stringify(how.start)),
        initial: how.initial === undefined ? undefined : bytesOf(JSON.stringify(how.initial)),
      },
      seen: read && { context: read.context, versions: isForgotten ? undefined : read.versions, sent: how.sent },
      versions: held.versions,
      vector: this.state.vector,
      rules: this.rules,
      changes: this.changes,
      attempt,
      isFromQuorum: how.isFromQuorum ?? true,
      isSearchComplete: how.isSearchComplete,
      isPrepared: false,
      nowMs: how.nowMs ?? 0,
      operation: undefined,
      receipt: how.receipt,
      settled: undefined,
      valueBytesMax: 2 ** 20,
    };
    const made = EDIT_DOCUMENT.run(input, hashing);
    if (!made.ok) return made.failure.code;
    const { versions } = made.value;
    if (versions.length === 0) return held;
    return versions
      .map((version) => this.store(version, version.replaces ?? held.context, node))
      .filter((_, at) => versions[at]?.replaces === versions.at(-1)?.replaces)
      .reduce((all, { versions: own, context }) => ({
        versions: [...all.versions, ...own],
        context: { vector: all.context.vector.union(context.vector), stamp: context.stamp },
      }));
  }
}
