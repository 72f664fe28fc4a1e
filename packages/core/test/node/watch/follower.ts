/** A watcher of the bucket `b` in a test cluster, which asks for pages when the test says so. */
import type { Outcome } from "../../../src/base/failure.js";
import { valued } from "../../../src/versions/key-state.js";
import type { ClientWatched, WatchScope } from "../../../src/wire/watch-messages.js";
import type { TestCluster } from "../cluster.js";
import { valueOf } from "../consensus/register-cluster.js";

export class Follower {
  cursor = "";
  readonly scope: WatchScope;

  constructor(
    readonly cluster: TestCluster,
    public at: string,
    scope: Partial<WatchScope> = {},
  ) {
    this.scope = { bucket: "b", key: "", prefix: "", ...scope };
    this.page();
  }

  ask(waitMs: number, done: (outcome: Outcome<ClientWatched>) => void): void {
    this.cluster.node(this.at).watches.watch({ ...this.scope, cursor: this.cursor, waitMs }, (outcome) => {
      if (outcome.ok) this.cursor = outcome.value.cursor;
      done(outcome);
    });
  }

  page(waitMs = 1_000): ClientWatched {
    return valueOf(this.cluster.wait<Outcome<ClientWatched>>((done) => this.ask(waitMs, done)));
  }

  /** All events until a page stays empty: `reset`, `key=value`, and `key=` for a delete. */
  drain(waitMs = 1_000): string[] {
    const events: string[] = [];
    for (let page = this.page(waitMs); page.isReset || page.changes.length > 0; page = this.page(waitMs)) {
      if (page.isReset) events.push("reset");
      for (const { key, sort, got } of page.changes) {
        const values = valued(this.cluster.stateOf({ ok: true, value: got })).map(({ value }) =>
          this.cluster.text(value),
        );
        events.push(`${key}${sort === undefined ? "" : `:${sort}`}=${values.sort().join("|")}`);
      }
    }
    return events;
  }
}
