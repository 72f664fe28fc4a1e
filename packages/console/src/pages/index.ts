/** The pages, in the order of the bar. To add one, write its component and name it here; see README.md. */
import type { ComponentType } from "preact";
import { waitingText } from "../data/live.js";
import { ClusterPage } from "./cluster/cluster-page.js";
import { ConflictsPage } from "./conflicts/conflicts-page.js";
import { DataPage } from "./data/data-page.js";
import { TrafficPage } from "./traffic/traffic-page.js";

export interface Page {
  /** The first word of its address: `#/cluster`. */
  readonly name: string;
  readonly title: string;
  /** `g` and then this letter go there. */
  readonly letter: string;
  readonly component: ComponentType;
  /** A number next to the title; undefined if there is nothing to count. */
  readonly count?: () => string | undefined;
}

export const pages: readonly Page[] = [
  {
    name: "conflicts",
    title: "Conflicts",
    letter: "c",
    component: ConflictsPage,
    count: () => waitingText.value,
  },
  { name: "data", title: "Data", letter: "d", component: DataPage },
  { name: "cluster", title: "Cluster", letter: "l", component: ClusterPage },
  { name: "traffic", title: "Traffic", letter: "t", component: TrafficPage },
];
