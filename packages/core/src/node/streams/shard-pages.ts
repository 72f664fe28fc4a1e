/**
 * Reads and writes one shard of a stream, from any node. A shard consists of registers (consensus/streams/shard.ts):
 * numbered *pages* of records, and an *anchor* that says which pages exist. All are items of one key in the system
 * bucket.
 */
import { ok, type Outcome } from "../../base/failure.js";
import { idOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { streamKey, SYSTEM_BUCKET } from "../../base/names.js";
import type { TextCodec } from "../../base/bytes.js";
import type { RegisterFunction, Seen } from "../../consensus/operation.js";
import { CREATE_PAGE, decodeAnchor, decodePage, RENEW_ANCHOR } from "../../consensus/streams/shard.js";
import type { Anchor, StreamChange, Page } from "../../consensus/streams/shard.js";
import type { Reply } from "../api/api.js";
import type { RegisterAccess } from "../consensus/api.js";
import type { Environment } from "../environment.js";

export interface PagesParts {
  readonly environment: Environment;
  readonly registers: Pick<RegisterAccess, "read" | "run">;
}

/**
 * The most pages that are read in parallel. A walk over pages doubles their number with each step, as long as they are
 * small.
 */
const PAGES_AT_ONCE_MAX = 32;
const SMALL_PAGE_BYTES = 64 * 1024;

export class ShardPages {
  readonly anchorId: Uint8Array;

  constructor(
    readonly parts: PagesParts,
    readonly shard: string,
  ) {
    this.anchorId = this.#idOf("");
  }

  anchor(done: Reply<Anchor | undefined>): void {
    this.parts.registers.read(this.anchorId, this.#deadlineAtMs, (read) => done(this.#decoded(read, decodeAnchor)));
  }

  renew(length: number, done: Reply<Anchor | undefined>): void {
    this.#run(this.anchorId, RENEW_ANCHOR, length, (seen) => done(this.#decoded(seen, decodeAnchor)));
  }

  page(number: number, done: Reply<Page | undefined>): void {
    this.parts.registers.read(this.#idOf(number), this.#deadlineAtMs, (read) => done(this.#decoded(read, decodePage)));
  }

  /** Writes a page unless it exists. `done` gets the page that was already there, if any. */
  create(number: number, entries: readonly StreamChange[], done: Reply<Page | undefined>): void {
    this.#run(this.#idOf(number), CREATE_PAGE, entries, (seen) => done(this.#decoded(seen, decodePage)));
  }

  /**
   * Visits consecutive pages, starting at `from`, forward or backward according to `step`, until a page is absent or
   * `visit` returns false. `done` gets the number of the page at which it stopped.
   */
  walk(
    from: number,
    step: 1 | -1,
    visit: (page: Page, number: number) => boolean,
    done: Reply<number>,
    count = 1,
  ): void {
    this.#several(from, step, count, (pages) => {
      let bytes = 0;
      for (const [at, read] of pages.entries()) {
        if (!read.ok) return done(read);
        if (read.value === undefined || !visit(read.value, from + at * step)) return done(ok(from + at * step));
        for (const { record } of read.value.entries) bytes += record.length;
      }
      const next = bytes > count * SMALL_PAGE_BYTES ? 1 : Math.min(2 * count, PAGES_AT_ONCE_MAX);
      const goOn = (): void => this.walk(from + count * step, step, visit, done, next);
      // The number of pages that are read at once doubles while they are small, so that a long walk needs few round
      // trips. Reads may complete synchronously, so calling `goOn` directly nests the calls. That is harmless for the
      // few doublings. All other steps begin from a timer, or reading many pages would overflow the stack, and hold up
      // other requests.
      if (next > count) goOn();
      else this.parts.environment.clock.after(0, goOn);
    });
  }

  #several(from: number, step: number, count: number, done: (pages: Outcome<Page | undefined>[]) => void): void {
    const pages: Outcome<Page | undefined>[] = [];
    let open = count;
    for (let at = 0; at < count; at++) {
      this.page(from + at * step, (read) => {
        pages[at] = read;
        if (--open === 0) done(pages);
      });
    }
  }

  #run<T>(id: Uint8Array, step: RegisterFunction<T>, argument: T, done: Reply<Seen | undefined>): void {
    this.parts.registers.run(id, { function: step, argument }, this.#deadlineAtMs, (outcome) => {
      if (!outcome.ok) return done(outcome);
      const answer = outcome.value;
      done(answer.kind === "refused" ? { ok: false, failure: answer.failure } : ok(answer.seen));
    });
  }

  #decoded<T>(
    seen: Outcome<Seen | undefined>,
    decode: (text: TextCodec, bytes: Uint8Array) => T,
  ): Outcome<T | undefined> {
    if (!seen.ok) return seen;
    const value = seen.value?.content.value;
    return ok(value && decode(this.parts.environment.primitives.text, value.bytes));
  }

  get #deadlineAtMs(): number {
    return this.parts.environment.clock.monotonicMs() + limits.requestTimeoutMs;
  }

  #idOf(page: number | ""): Uint8Array {
    const { primitives } = this.parts.environment;
    return idOf(primitives, SYSTEM_BUCKET, streamKey(this.shard), "ordered-consistent", String(page));
  }
}
