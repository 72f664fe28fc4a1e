/** A document that a person is editing: it saves the person's changes, and merges in those of others (docs/guide/live.md). */
import { randomUUID } from "#platform";
import { msOf, type Duration } from "../buckets/durations.js";
import { errorAt } from "../buckets/error-at.js";
import type { Written } from "../buckets/found.js";
import { beforeRetry, isTemporary, liveOf } from "../buckets/live.js";
import type { PutOptions } from "../buckets/options.js";
import { copyWithOrigins } from "../codecs/edits/origins.js";
import { schemaOf } from "../codecs/merge-aids.js";
import { ValidationError } from "../errors.js";
import { itemKeyOf, shownKey, type ItemKey, type Key } from "../base/key.js";
import { NO_RULES } from "../merging/rules.js";
import type { ReadResult } from "../results/read-result.js";
import { pause } from "../waits/aborts.js";
import { rebased } from "./drafts.js";
import type { Document } from "./options.js";
import type { DocumentSteps } from "./steps.js";
import type { View } from "./view.js";

export interface EditorOptions {
  /** Called when a property of the editor may have changed. Show a new `value` before the user's next input, which would otherwise undo it. */
  readonly onChange?: (() => void) | undefined;
  /** How long changes are collected before they are saved (default 300 ms). */
  readonly delay?: Duration | undefined;
}

/** What the person's unsaved changes start from: the last save, or the last read that the editor has shown. */
interface Base<T> {
  readonly value: T | undefined;
  /** Null if the document is missing. */
  readonly context: string | null;
  /** The conflicts of that read, each named by its path and the times of its values. */
  readonly conflicts: readonly string[];
}

/** The calls of `Documents` with which an editor saves. */
interface Writes<T> {
  put(key: Key, value: T, options: PutOptions): Promise<Written>;
  update(key: Key, change: (current: T | undefined) => T): Promise<unknown>;
}

const DELAY_MS = 300;

/** Create it with `documents.edit(key)`, and close it when the person leaves. */
export class Editor<T> {
  readonly #calls: Writes<T>;
  readonly #steps: DocumentSteps<T>;
  readonly #key: Key;
  readonly #onChange: (() => void) | undefined;
  readonly #delayMs: number;
  readonly #closing = new AbortController();
  #value: T | undefined;
  #base: Base<T> | undefined;
  #stored: Document<T> | undefined;
  /** The calls of `set` so far, and how many of them are saved. */
  #changes = 0;
  #saved = 0;
  #readError: Error | undefined;
  #saveError: Error | undefined;
  #saving: Promise<void> | undefined;
  /** Reads and saves run one at a time, so that each read includes the last save. */
  #queue: Promise<unknown> = Promise.resolve();

  /** @internal */
  constructor(calls: Writes<T>, steps: DocumentSteps<T>, key: Key, { onChange, delay = DELAY_MS }: EditorOptions) {
    this.#calls = calls;
    this.#steps = steps;
    this.#key = key;
    this.#onChange = onChange;
    this.#delayMs = msOf(delay, "delay");
    void this.#follow(itemKeyOf(key));
  }

  /** What to show: the document with this editor's changes. For a missing document it is `initial`. Undefined while loading. */
  get value(): T | undefined {
    return this.#value;
  }

  /** The document as it was last read. Pass its `context` to `decide` to resolve its `questions`. */
  get stored(): Document<T> | undefined {
    return this.#stored;
  }

  get status(): "loading" | "unsaved" | "saved" {
    return this.#base === undefined ? "loading" : this.#saved < this.#changes ? "unsaved" : "saved";
  }

  /** Why saving or reading fails. Temporary errors are retried. After any other, the next `set` saves again, but reading has ended. */
  get error(): Error | undefined {
    return this.#saveError ?? this.#readError;
  }

  /** Replaces `value` at once, and saves it after the delay. @throws ValidationError while the editor is loading, or if it is closed. */
  set(value: T): void {
    if (this.#base === undefined || this.#closing.signal.aborted)
      throw new ValidationError("bad-parameter", `the editor is ${this.#base ? "closed" : "still loading"}`);
    this.#value = value;
    this.#changes++;
    this.#saving ??= this.#saveAll();
    this.#tell();
  }

  /** Stops reading, and saves what is left at once. During an outage it waits. It rejects if the changes cannot be saved. */
  async close(): Promise<void> {
    this.#closing.abort();
    await (this.#saving ??= this.#saveAll());
    if (this.#saveError !== undefined) throw this.#saveError;
  }

  async #follow({ key, sort }: ItemKey): Promise<void> {
    const read = (): Promise<void> => this.#inTurn(() => this.#read(this.#closing.signal));
    try {
      for await (const { error } of liveOf(this.#steps, read, { key, prefix: sort, signal: this.#closing.signal })) {
        this.#readError = error;
        this.#tell();
      }
    } catch (error) {
      this.#readError = error as Error;
      this.#tell();
    }
  }

  async #read(signal?: AbortSignal): Promise<void> {
    const steps = this.#steps;
    const deadline = steps.deadline({ signal });
    try {
      const read = await steps.read(this.#key, {}, deadline);
      const initial = await steps.initial?.();
      this.#stored = await steps.foundOf(read, deadline);
      if (this.#stored !== undefined) return await this.#show(this.#stored, read);
      const value = initial && (await steps.decoded(initial, deadline));
      // Unsaved changes keep their context. If the document was deleted, their save makes that a conflict.
      if (this.#saved === this.#changes) this.#start(value, { value, context: null, conflicts: [] });
    } catch (error) {
      throw errorAt(shownKey(steps.name, this.#key), error);
    }
  }

  /** Goes on from `stored`, unless that would take away something that the person has entered. */
  async #show({ value, context, questions }: Document<T>, read: ReadResult): Promise<void> {
    const [base, changes] = [this.#base, this.#changes];
    const conflicts = questions.map(
      ({ path, candidates }) => `${path} ${candidates.map((each) => each.timestamp).join()}`,
    );
    // The merged value may have the other person's side of a conflict, and typing on in it would discard this one's.
    if (changes > 0 && conflicts.some((each) => !base?.conflicts.includes(each))) return;
    if (this.#saved === changes) return this.#start(copyWithOrigins(value), { value, context, conflicts });
    // After a failure here, the next save meets the same conflict or invalid value, and reports it.
    const merged = await this.#merged(read).catch(() => undefined);
    if (merged !== undefined && changes === this.#changes) this.#start(merged, { value, context, conflicts });
  }

  /** The value of `read` with the unsaved changes. It rejects if they conflict. */
  async #merged(read: ReadResult): Promise<T> {
    const steps = this.#steps;
    const deadline = steps.deadline({});
    const view = (await steps.viewOf(read, deadline)) as View;
    // All three in the form that the program sees, or a default or a migration would pass for a change.
    const [seen, edited, written] = await Promise.all([
      steps.encoded(this.#base?.value as T, undefined, deadline),
      steps.encoded(this.#value as T, undefined, deadline),
      schemaOf(steps.codec) ? steps.encoded(await steps.decoded(view, deadline), undefined, deadline) : view.bytes,
    ]);
    const bytes = rebased({ seen, written, rules: read.merging.merge ?? NO_RULES }, edited);
    return steps.decoded({ ...view, bytes }, deadline);
  }

  /** The program may modify `value` in place, so the base has a copy. */
  #start(value: T | undefined, base: Base<T>): void {
    this.#value = value;
    this.#base = { ...base, value: copyWithOrigins(base.value) };
    this.#tell();
  }

  async #saveAll(): Promise<void> {
    const ends = { signal: this.#closing.signal, closed: this.#steps.transport.closed };
    let tried: number;
    do {
      await pause(this.#delayMs, ends).catch(() => {});
      tried = await this.#inTurn(() => this.#save());
      this.#tell();
    } while (tried < this.#changes);
    this.#saving = undefined;
  }

  /** Returns how many changes it has tried to save. */
  async #save(): Promise<number> {
    let send: (() => Promise<void>) | undefined;
    let changes = this.#changes;
    while (this.#saved < changes) {
      try {
        if (send === undefined) {
          await this.#create();
          changes = this.#changes;
          send = this.#write();
        }
        await send();
        [this.#saved, this.#saveError] = [changes, undefined];
      } catch (error) {
        this.#saveError = error as Error;
        if (!isTemporary(error)) break;
        this.#tell();
        await beforeRetry({ closed: this.#steps.transport.closed });
      }
    }
    return changes;
  }

  /** Stores `initial` first, so that the changes of two people who begin at once are merged as edits of it. */
  async #create(): Promise<void> {
    if (this.#base?.context !== null || this.#steps.initial === undefined) return;
    await this.#calls.update(this.#key, (value) => value as T);
    await this.#read();
  }

  /** A failed attempt may have been stored, so each retry sends the same value under the same idempotency key. */
  #write(): () => Promise<void> {
    const [base, value] = [this.#base as Base<T>, copyWithOrigins(this.#value as T)];
    const options = { context: base.context, idempotencyKey: randomUUID() };
    return async () => {
      const { context } = await this.#calls.put(this.#key, value, options);
      this.#base = { ...base, value, context };
    };
  }

  #inTurn<R>(work: () => Promise<R>): Promise<R> {
    const done = this.#queue.then(work);
    this.#queue = done.catch(() => {});
    return done;
  }

  #tell(): void {
    if (this.#closing.signal.aborted) return;
    try {
      this.#onChange?.();
    } catch (error) {
      // The program's mistake must surface, but not stop the saving.
      queueMicrotask(() => {
        throw error;
      });
    }
  }
}
