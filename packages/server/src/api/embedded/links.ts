/**
 * `kv.links`, with which a program sees and manages its embedded node's links to other clusters, as an operator does
 * with `kvorum link`.
 */
import type { Duration } from "@kvorum/client";
import { checkOptions, KvorumError, msOf, TimeoutError, ValidationError, refuseUnknown } from "@kvorum/client/internal";
import { quote, type LinkStatus, type LinkView } from "@kvorum/core";
import type { LinkAccess } from "./link-access.js";

export interface LinkWaitOptions {
  /** How long to wait: milliseconds, a duration such as `"30s"`, or `Infinity` (default: ten minutes). */
  readonly timeout?: Duration | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface LinkResyncOptions {
  /**
   * Repairs a link in the state `diverged`, in which it stops after one site has gone back to older data, as by a
   * restore. The data of both sites is kept. So a key that one site has deleted comes back from the other if its
   * tombstone has already been garbage-collected. A read-only link refuses this option.
   */
  readonly merge?: boolean | undefined;
}

const WAIT_MS = 10 * 60_000;
const LOOK_MS = 50;
/**
 * For how long a call of `kv.links.wait` tolerates a link that is `diverged`, which means stopped because one site has
 * gone back to older data. The other site may just have repaired the link, which this site learns only with the next
 * connection. After this time, or at its timeout if that comes first, the call fails.
 */
const DIVERGED_MS = 5_000;

/**
 * The methods of `kv.links`, for an embedded node's links to other clusters. If `open` was given a token, `list` and
 * `wait` need the permission `observe`, and the other methods `administer`. An unknown link name gives `not-found`.
 */
export class EmbeddedLinks {
  readonly #access: LinkAccess;

  /** @internal */
  constructor(access: LinkAccess) {
    this.#access = access;
  }

  /** The status of all links of this node's cluster, also of those that `open` was not given. It asks no other node. */
  async list(): Promise<LinkStatus[]> {
    return this.#access.views("observe").map((view) => this.#access.statusOf(view));
  }

  /**
   * Resolves when each write that either site acknowledged before this call is on both. It keeps waiting while the link
   * is `offline`, or `blocked` (as after a rejected token), and keeps the process alive meanwhile.
   * @throws TimeoutError with the link's state and reason, or KvorumError `link-refused` if the link is `diverged` (one
   * site has gone back to older data) after five seconds or at the timeout.
   */
  async wait(name: string, options: LinkWaitOptions = {}): Promise<LinkStatus> {
    checkCall("wait", name, options, ["timeout", "signal"]);
    const { timeout: given = WAIT_MS, signal } = options;
    const timeout = msOf(given);
    checkOptions({ signal });
    if (typeof timeout !== "number" || !(timeout > 0)) throw badCall("wait", "a timeout in milliseconds, above 0");
    const access = this.#access;
    const startMs = performance.now();
    for (;;) {
      signal?.throwIfAborted();
      const view = access.views("observe").find((each) => each.name === name);
      if (view === undefined) throw new KvorumError("not-found", `there is no link named ${quote(name)}`);
      // The wait is over when the link has synchronized all writes up to the start of this call, in the cluster's time.
      // That start is recomputed in each pass, as the current time minus the time waited. A machine often corrects its
      // wall clock when the network returns, which would make a stored start wrong.
      const status = access.statusOf(view);
      const waitedMs = performance.now() - startMs;
      if (view.syncedAtMs > access.node.links.nowMs() - waitedMs + 1) return status;
      if (view.state === "diverged" && waitedMs >= Math.min(timeout, DIVERGED_MS))
        throw new KvorumError("link-refused", stateText(status));
      if (waitedMs >= timeout) throw new TimeoutError(`after ${timeout} ms, ${stateText(status)}`, timeout);
      await access.pause(Math.min(LOOK_MS, timeout - waitedMs), signal);
    }
  }

  /**
   * Makes the two sites of a link compare all keys again. It resolves without waiting for the other site, even if that
   * is offline; {@link wait} tells when the comparison is done.
   * @throws KvorumError `link-refused` if, for example, the link is `diverged` (one site has gone back to older data)
   * and `merge` is not set.
   */
  async resync(name: string, options: LinkResyncOptions = {}): Promise<LinkStatus> {
    checkCall("resync", name, options, ["merge"]);
    const { merge = false } = options;
    if (typeof merge !== "boolean") throw badCall("resync", "merge as true or false");
    this.#requireRights(name);
    return this.#access.statusOf(await this.#access.ask<LinkView>((admin, reply) => admin.resync(name, merge, reply)));
  }

  /**
   * Removes the link at this site; the buckets keep their keys. Take it out of the options of `open` too, or the next
   * start creates it again. The other site must remove it separately.
   */
  async remove(name: string): Promise<void> {
    checkCall("remove", name, {}, []);
    this.#requireRights(name);
    await this.#access.ask<true>((admin, reply) => admin.remove(name, reply));
  }

  #requireRights(name: string): void {
    const named = this.#access.views("administer").filter((view) => view.name === name);
    if (named.length === 0) throw new KvorumError("not-found", `there is no link named ${quote(name)}`);
    for (const { buckets } of named) this.#access.require("administer", buckets);
  }
}

function stateText({ name, state, reason }: LinkStatus): string {
  return `the link ${name} is ${state}: ${reason ?? "not all writes are known to be on both sites yet"}`;
}

function checkCall(call: string, name: unknown, options: unknown, known: readonly string[]): void {
  if (typeof name !== "string") throw badCall(call, "the name of a link");
  if (typeof options !== "object" || options === null) throw badCall(call, `options as { ${known.join(", ")} }`);
  refuseUnknown(`links.${call}()`, options, known);
}

function badCall(call: string, what: string): ValidationError {
  return new ValidationError("bad-parameter", `links.${call}() takes ${what}`);
}
