/**
 * The stream of server-sent events for one watcher. It asks the node for the next page of changes only when the HTTP
 * response has taken the previous one. So a slow client holds at most two pages in memory, one in the response and one
 * here, and these count toward the memory limit that all HTTP connections share (I427).
 */
import { Readable } from "node:stream";
import { cursorAfter, type ClientWatched, type Failure, type Outcome, type WatchScope } from "@kvorum/core";
import { NodeFailure } from "../../../base/node-failure.js";
import type { Exchange } from "../exchange.js";
import type { MergedForm } from "../parameters.js";
import { changeJson, mergedChangesJson, type ChangeJson } from "./change-json.js";

/**
 * How often a watch's stream checks that its token is still valid and the node is not about to stop, and charges its
 * unread bytes to the connection's memory budget.
 */
const LOOK_MS = 500;
const RETRY_MS = 250;
/**
 * How long a browser waits before it reconnects after a watch's stream has ended. It is sent as the stream's `retry`
 * field.
 */
const RECONNECT_MS = 1_000;

export class WatchStream extends Readable {
  #cursor = "";
  /**
   * True from the request for a page of changes until that page has been pushed to the stream. It keeps `_read` from
   * requesting a second page meanwhile. It starts as true, because the route fetches the first page.
   */
  #isBusy = true;
  #isOver = false;
  #countedBytes = 0;
  #cancelLook = (): void => {};

  constructor(
    readonly exchange: Exchange,
    readonly scope: WatchScope,
    readonly isAllowed: () => boolean,
    readonly form: MergedForm | undefined,
  ) {
    super({ highWaterMark: 1 });
  }

  /**
   * Starts the stream with the event `ready` and the first page of changes. `cursor` is the position from which the
   * client has asked to resume, or empty for a new watch.
   */
  begin(cursor: string, first: ClientWatched): void {
    if (!this.exchange.open) return;
    this.#cursor = cursor || first.cursor;
    this.push(`retry: ${RECONNECT_MS}\nevent: ready\nid: ${this.#cursor}\ndata: {}\n\n`);
    this.#look();
    if (first.isReset || first.changes.length > 0) return this.#show(first);
    this.#cursor = first.cursor;
    this.#ask();
  }

  override _read(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    // The next page is requested in a later turn of the event loop, so that all watchers get their events before any of
    // them asks for more.
    setImmediate(() => this.#ask());
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#isOver = true;
    this.#cancelLook();
    done(error);
  }

  #ask(): void {
    const { api, connection } = this.exchange;
    if (this.#isOver) return;
    const query = { ...this.scope, cursor: this.#cursor, waitMs: api.limits.watchWaitMs };
    api.node.watches.watch(query, (outcome) => this.#take(outcome), connection.hangup);
  }

  #take(outcome: Outcome<ClientWatched>): void {
    if (this.#isOver) return;
    if (!this.isAllowed()) return this.#end();
    if (outcome.ok) return this.#show(outcome.value);
    if (!isPassing(outcome.failure)) return this.#end();
    if (this.readableLength === 0) this.push(":\n\n");
    this.exchange.api.clock.after(RETRY_MS, () => this.#ask());
  }

  /**
   * Sends a page's changes, merged if the client asked for that. If the node is too busy to merge, the cursor does not
   * advance, and the page is requested again.
   */
  #show(page: ClientWatched): void {
    const { api } = this.exchange;
    if (this.form === undefined)
      return this.#send(
        page,
        page.changes.map((change) => changeJson(api.primitives, change)),
      );
    mergedChangesJson(api, this.scope.bucket, page.changes, this.form).then(
      (documents) => (this.#isOver ? undefined : this.#send(page, documents)),
      (error: unknown) =>
        error instanceof NodeFailure ? this.#take({ ok: false, failure: error.problem }) : this.destroy(error as Error),
    );
  }

  #send(page: ClientWatched, documents: readonly ChangeJson[]): void {
    const { isReset, changes, cursor } = page;
    const pieces: (string | Buffer)[] = [];
    let text = "";
    for (const [at, document] of documents.entries()) {
      text += `event: change\nid: ${cursorAfter(page, at, this.#cursor)}\ndata: `;
      if (typeof document === "string") text += document;
      else {
        pieces.push(text, ...[document].flat());
        text = "";
      }
      text += "\n\n";
    }
    if (isReset) text = `event: reset\nid: ${cursor}\ndata: {}\n\n`;
    // An empty page sends its cursor as an ID without data. That fires no event in the client, but a reconnect resumes
    // from it.
    else if (changes.length === 0) text = cursor === this.#cursor ? ":\n\n" : `id: ${cursor}\n\n`;
    this.#cursor = cursor;
    for (const piece of pieces) this.push(piece);
    this.#isBusy = false;
    this.push(text);
  }

  #look(): void {
    const { api, response, connection } = this.exchange;
    const { connections, clock } = api;
    const unreadBytes = this.readableLength + response.writableLength;
    connection.account.release(this.#countedBytes);
    this.#countedBytes = connection.account.take(unreadBytes, clock.monotonicMs()) ? unreadBytes : 0;
    const mustEnd = connections.isStopping || connections.isLeaving || !this.isAllowed();
    if (this.#countedBytes < unreadBytes || (mustEnd && unreadBytes > 0)) return void response.destroy();
    if (mustEnd) this.#end();
    this.#cancelLook = clock.after(LOOK_MS, () => this.#look());
  }

  /**
   * Ends the stream without an error event. The client then reconnects, and either learns the reason from the new
   * response's HTTP status, or reaches another node.
   */
  #end(): void {
    if (!this.#isOver) this.push(null);
    this.#isOver = true;
  }
}

export function isPassing({ code }: Failure): boolean {
  return code === "quorum-not-met" || code === "overloaded" || code === "clock-skew";
}
