/** The bugs that can be injected: those of the node and of its finds, and the mistakes of the log engine. */
import { injectedBugs, type InjectedBug } from "@kvorum/core";
import { storeMistakes, type StoreMistake } from "@kvorum/store";
import { indexBugs, type IndexBug } from "./index-bugs.js";

export type Plant = InjectedBug | IndexBug | StoreMistake;

const OF_THE_STORE = "a mistake of the log engine (store/src/mistakes.ts); use it with --ordering";

/** What each of them does. */
export const allPlants: Readonly<Record<string, string>> = {
  ...injectedBugs,
  ...indexBugs,
  ...Object.fromEntries(storeMistakes.map((mistake) => [mistake, OF_THE_STORE])),
};

export function bugsIn(plants: ReadonlySet<Plant>): ReadonlySet<InjectedBug> {
  return new Set([...plants].filter((plant): plant is InjectedBug => plant in injectedBugs));
}

export function mistakeIn(plants: ReadonlySet<Plant>): StoreMistake | undefined {
  return storeMistakes.find((mistake) => plants.has(mistake));
}
