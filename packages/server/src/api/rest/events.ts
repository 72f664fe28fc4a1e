/**
 * Live data for the console, as server-sent events. Once a second, the server computes each event's data, and sends it
 * to all open console pages if it has changed. So ten open pages cost little more than one, and without a page there is
 * no cost.
 */
import { Readable } from "node:stream";
import { refusalOf, type Clock } from "@kvorum/core";
import { credentialOf } from "./credentials.js";
import type { Exchange } from "./exchange.js";
import { ProblemError } from "./problem.js";

/**
 * Computes the JSON data of one kind of server-sent event for the console. It is called once a second while a console
 * page is open, so it must be cheap. A source that asks other members returns a promise, and is not called again until
 * that has resolved. If the promise gives undefined, the previous data stays.
 */
export type EventSource = () => object | Promise<object | undefined>;

/** How often the data of the console's server-sent events is computed anew, and sent if it has changed. */
const TICK_MS = 1_000;
/**
 * How often a console page is sent a heartbeat, in ticks of one second. The heartbeat is an empty comment, and is left
 * out if the page gets an event in that tick. Without it, the page would consider a quiet node unreachable.
 */
const SIGN_OF_LIFE_TICKS = 2;
/**
 * How many bytes of server-sent events may be buffered for a console page that reads slowly. Further events are skipped
 * until it has read. This does no harm, because each event has its whole data, and the page later gets the latest.
 */
const WAITING_BYTES_MAX = 256 * 1024;

export const EVENT_HEADERS = {
  "Content-Type": "text/event-stream",
  "Cache-Control": "no-store",
  "X-Accel-Buffering": "no",
};

export class Events {
  readonly #listeners = new Set<Listener>();
  /** The latest data of each event as JSON, by the event's name. */
  readonly #texts = new Map<string, string>();
  /** The names of the events whose data is still being computed. No second computation starts for them meanwhile. */
  readonly #awaited = new Set<string>();
  #cancel: (() => void) | undefined;
  #ticks = 0;

  /**
   * `sources` has, for the name of each server-sent event, the function that computes its data. `listenersMax` is how
   * many console pages may receive the events at once.
   */
  constructor(
    readonly sources: Readonly<Record<string, EventSource>>,
    readonly clock: Clock,
    readonly listenersMax: number,
  ) {}

  /** Streams the events to a console page until it disconnects, its token loses access, or this node stops. */
  open(exchange: Exchange): void {
    if (exchange.request.method === "HEAD") return exchange.send(200, { ...EVENT_HEADERS }, undefined);
    if (this.#listeners.size >= this.listenersMax) {
      throw new ProblemError(
        "overloaded",
        `${this.listenersMax} console pages are already receiving live data from this node`,
      );
    }
    exchange.received(WAITING_BYTES_MAX);
    const { access } = exchange.api;
    // The token is checked again at each tick, once a second, because a console page stays open for days, and its token
    // may expire or be revoked meanwhile.
    const isAllowed = (): boolean =>
      refusalOf(access.identify(credentialOf(exchange.request)), "observe") === undefined;
    const listener = new Listener(isAllowed);
    this.#listeners.add(listener);
    exchange.stream(EVENT_HEADERS, listener.body, () => this.#listeners.delete(listener));
    if (this.#cancel === undefined) this.#tick();
    else listener.tell(this.#texts);
  }

  /** Ends the event streams of all open console pages. */
  close(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    for (const { body } of this.#listeners) body.push(null);
    this.#listeners.clear();
  }

  #tick(): void {
    this.#cancel = undefined;
    if (this.#listeners.size === 0) return this.#texts.clear();
    for (const [name, source] of Object.entries(this.sources)) this.#make(name, source);
    const isSignDue = ++this.#ticks % SIGN_OF_LIFE_TICKS === 0;
    for (const listener of this.#listeners) {
      if (!listener.isAllowed()) {
        listener.body.push(null);
        this.#listeners.delete(listener);
      } else if (!listener.tell(this.#texts) && isSignDue) listener.body.push(":\n\n");
    }
    this.#cancel = this.clock.after(TICK_MS, () => this.#tick());
  }

  #make(name: string, source: EventSource): void {
    if (this.#awaited.has(name)) return;
    const made = source();
    if (!(made instanceof Promise)) return void this.#texts.set(name, JSON.stringify(made));
    this.#awaited.add(name);
    void made.then((document: object | undefined) => {
      this.#awaited.delete(name);
      if (document === undefined || this.#listeners.size === 0) return;
      this.#texts.set(name, JSON.stringify(document));
      for (const listener of this.#listeners) listener.tell(this.#texts);
    });
  }
}

/** One open console page: its stream of server-sent events, and the data that it was last sent for each event. */
class Listener {
  readonly body = new Readable({ read() {} });
  readonly #sent = new Map<string, string>();

  constructor(readonly isAllowed: () => boolean) {}

  /**
   * Sends those of `texts`, the JSON of each event by name, that this console page does not have yet. An event is
   * skipped for now if too many bytes wait for the page. Returns whether any was sent.
   */
  tell(texts: ReadonlyMap<string, string>): boolean {
    let isNews = false;
    for (const [name, text] of texts) {
      if (this.#sent.get(name) === text) continue;
      if (this.body.readableLength + text.length > WAITING_BYTES_MAX && this.body.readableLength > 0) continue;
      this.#sent.set(name, text);
      this.body.push(`event: ${name}\ndata: ${text}\n\n`);
      isNews = true;
    }
    return isNews;
  }
}
