/** The processes of a store that has a leader, and which of them a fault hits. */
import { Child, scratchFolder } from "../child.js";
import { until } from "../cluster.js";
import { freePorts } from "../ports.js";
import { isOpen } from "../systems/peer.js";
import { found } from "./requests.js";
import { POLL_MS, type Victim } from "./store.js";

const PORTS = 20;

type Args = (i: number, replicas: Replicas) => readonly string[] | Promise<readonly string[]>;

/** A node's name is its number. It listens for clients at `base` plus that number. */
export class Replicas {
  readonly folder = scratchFolder();
  readonly #processes = new Map<number, Child>();
  /** The numbers of the nodes that belong to the cluster. */
  members: readonly number[];

  private constructor(
    readonly program: string,
    readonly args: Args,
    readonly base: number,
    size: number,
  ) {
    this.members = Array.from({ length: size }, (_, i) => i);
  }

  static async start(program: string, args: Args, size: number): Promise<Replicas> {
    const replicas = new Replicas(program, args, await freePorts(PORTS), size);
    await Promise.all(replicas.members.map((i) => replicas.startNode(i)));
    return replicas;
  }

  async startNode(i: number): Promise<void> {
    const child = Child.run(`${this.program} ${i}`, this.program, await this.args(i, this));
    this.#processes.set(i, child);
    await until(`${child.name} listens`, async () => child.hasEnded || (await isOpen(this.base + i)), POLL_MS);
    if (child.hasEnded) throw new Error(`${child.name} has ended: ${child.lastWords}`);
  }

  processOf(node: string): Child {
    return found(this.#processes.get(Number(node)));
  }

  /**
   * A follower, and then the leader. The followers are alike, so the first stands for all of them. The leader then has the same share
   * in the percentiles as if each node had taken a turn.
   */
  nextVictim(earlier: readonly Victim[], leader: number): Victim | undefined {
    const followers = this.members.filter((i) => i !== leader);
    const victims: Victim[] = [
      { node: String(followers[0]), weight: followers.length, role: "follower" },
      { node: String(leader), weight: 1, role: "leader" },
    ];
    return victims[earlier.length];
  }

  async kill(): Promise<void> {
    await Promise.all([...this.#processes.values()].map((child) => child.stop("SIGKILL")));
  }
}
