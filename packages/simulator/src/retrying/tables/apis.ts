/** Each process of a world serves tables as a real one does, with a catalog of its own. Only HTTP is left out. */
import { ampleMemory, limits, type Log, type Primitives } from "@kvorum/core";
import { activateIndexes, ask, Catalog, Expirer, ReadRoom, Registry, tableHooks, TableSizes } from "kvorum/internal";
import type { Answer, Attempt, VirtualApi } from "kvorum/internal";
import type { Extension } from "../../world/member.js";
import type { Process } from "../../world/process.js";

interface Served {
  readonly api: VirtualApi;
  readonly process: Process;
  /** Each breaks the connection of a client that waits. */
  readonly resets: Set<() => void>;
}

export class TableApis {
  readonly #served = new Map<string, Served>();
  readonly #stops: (() => void)[] = [];

  constructor(readonly primitives: Primitives) {}

  /** The members that a load balancer would choose from. */
  get open(): string[] {
    return [...this.#served].filter(([, { api }]) => api.node.ready()).map(([name]) => name);
  }

  readonly extend = (name: string, process: Process): Extension => {
    const { primitives } = this;
    const { clock } = process;
    const catalog = new Catalog();
    const resets = new Set<() => void>();
    const log: Log = (level, event, about) => {
      if (level === "error" && process.alive) process.onThrown(`${event} ${JSON.stringify(about)}`);
    };
    return {
      options: tableHooks(catalog),
      onNode: (node) => {
        catalog.follow(node.tableBuckets, log);
        const options = { node, primitives, catalog, log, clock, timeoutMs: limits.requestTimeoutMs };
        const registry = new Registry(options);
        const sizes = new TableSizes(node, clock, primitives);
        const reads = new ReadRoom(ampleMemory.httpReadsBytesMax, clock);
        const api = { node, primitives, clock, catalog, registry, sizes, reads };
        this.#served.set(name, { api, process, resets });
        const expirer = new Expirer(options);
        expirer.start();
        this.#stops.push(() => expirer.stop(), activateIndexes({ ...options, registry }));
      },
      onEnd: () => {
        this.#served.delete(name);
        for (const reset of resets) reset();
      },
    };
  };

  /** Undefined if the member is down, or dies before it answers. */
  ask(name: string, operation: string, request: object, attempt: Attempt): Promise<Answer | undefined> {
    return new Promise((resolve) => {
      const served = this.#served.get(name);
      if (served === undefined) return resolve(undefined);
      const { api, process, resets } = served;
      const reset = (): void => resolve(undefined);
      resets.add(reset);
      process.run(() => {
        void ask(api, operation, request, attempt)
          .then(resolve, (error: unknown) => process.alive && process.onThrown(error))
          .finally(() => resets.delete(reset));
      });
    });
  }

  /** Ends the work in the background, so that the checkers find the members at rest. */
  close(): void {
    for (const stop of this.#stops) stop();
  }
}
