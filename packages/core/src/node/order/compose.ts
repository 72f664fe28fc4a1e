/** Creates the parts that maintain this node's sorted index, and provides the function that starts its builder. */
import type { Jobs } from "../jobs.js";
import type { States } from "../replica/states.js";
import { Builder, type BuilderOptions } from "./builder.js";
import { Builds, type BuildsOptions } from "./builds.js";
import { EntryWriter } from "./entry-writer.js";
import { OwnOrder, type OwnOrderOptions } from "./own-order.js";

type Given = Omit<BuildsOptions & OwnOrderOptions & BuilderOptions, "builds" | "entries" | "onBuilt"> & {
  readonly states: States;
  readonly jobs: Jobs;
};

export type OrderParts = OwnOrder & { readonly entries: EntryWriter; start(): void };

export function composeOrder(given: Given): OrderParts {
  const builds = new Builds(given);
  const entries = new EntryWriter(given.states, builds);
  const order = new OwnOrder({ ...given, builds, entries });
  const builder = new Builder({ ...given, builds, entries, onBuilt: () => order.buildsChanged() });
  const start = (): void => {
    order.buildsChanged();
    given.jobs.add("index builds", builder.run());
  };
  return Object.assign(order, { entries, start });
}
