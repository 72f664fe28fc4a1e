/** The cart on all disks at one moment, which no node and no client can see: who holds which version, and whether they agree. */
import { names } from "@kvorum/console";
import { formatDot, type Sibling } from "@kvorum/core";
import type { Cluster } from "./cluster.js";

export interface Copy {
  readonly node: string;
  /** If not, it is a fallback or a former replica. */
  readonly isReplica: boolean;
  readonly versions: readonly Sibling[];
}

export class Copies {
  /** Of the cart's replicas, and then of each other node that holds it. */
  readonly all: readonly Copy[];
  /** The versions that no other has replaced. If there are several, they are concurrent. */
  readonly latest: readonly Sibling[];

  constructor(readonly cluster: Cluster) {
    const { labels, world } = cluster;
    const replicas = cluster.owners()[cluster.cartKey.partition] ?? [];
    this.all = [...new Set([...replicas.toSorted(), ...world.names])]
      .map((node) => ({ node, isReplica: replicas.includes(node), versions: labels.inOrder(cluster.versionsOn(node)) }))
      .filter(({ isReplica, versions }) => isReplica || versions.length > 0);
    const distinct = [
      ...new Map(this.all.flatMap(({ versions }) => versions.map((v) => [formatDot(v.dot), v]))).values(),
    ];
    this.latest = labels.inOrder(distinct.filter((version) => !distinct.some((other) => replaces(other, version))));
  }

  /** A version on some disk that replaces this one wherever it arrives. */
  successorOf(version: Sibling): Sibling | undefined {
    return this.latest.find((other) => replaces(other, version));
  }

  /** The replicas that lack one of the latest versions. */
  get behind(): string[] {
    const lacks = ({ versions }: Copy): boolean =>
      this.latest.some((version) => !versions.some((held) => isSame(held, version)));
    return this.all.filter((copy) => copy.isReplica && lacks(copy)).map(({ node }) => node);
  }

  get text(): string {
    const { latest, behind } = this;
    const replicas = this.all.filter(({ isReplica }) => isReplica).length;
    const list = names(
      latest.map((version) => this.cluster.labels.of(version)),
      Infinity,
    );
    const lack = `${names(behind)} ${behind.length === 1 ? "is" : "are"} behind.`;
    if (latest.length === 0) return "No disk holds the cart.";
    if (latest.length === 1) {
      return behind.length === 0
        ? `All ${replicas} replicas hold ${list}, and no other version.`
        : `${list} has reached ${replicas - behind.length} of ${replicas} replicas. ${lack}`;
    }
    return behind.length === 0
      ? `All ${replicas} replicas keep ${list} as siblings, until a client reads and resolves them.`
      : `${list} are concurrent, and become siblings wherever they meet. ${lack}`;
  }
}

function isSame(a: Sibling, b: Sibling): boolean {
  return formatDot(a.dot) === formatDot(b.dot);
}

export function replaces(later: Sibling, earlier: Sibling): boolean {
  return later.clock.covers(earlier.dot) && !isSame(later, earlier);
}
