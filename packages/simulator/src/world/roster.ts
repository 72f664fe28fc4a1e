/** The members of a world by name. Each has its own machine from its first start on. */
import type { Rng } from "@kvorum/core";
import { addressOf, Member, type Surroundings, type Weighting } from "./member.js";

/** Operators name only some members of a large cluster as seeds. */
export const SEEDS_MAX = 12;

export class Roster {
  readonly #members = new Map<string, Member>();
  readonly #departed = new Set<string>();
  readonly #leaving = new Set<string>();
  /** Members that are not started while they are listed here. */
  readonly absent = new Set<string>();

  constructor(
    readonly world: Surroundings,
    readonly rng: (meaning: string) => Rng,
  ) {}

  get names(): readonly string[] {
    return [...this.#members.keys()];
  }

  /** The {@link names} without members that have left or were removed. */
  get standing(): readonly string[] {
    return this.names.filter((name) => !this.#departed.has(name));
  }

  isUp(name: string): boolean {
    return this.member(name).node !== undefined;
  }

  haveAllStartedSince(sinceMs: number): boolean {
    return this.standing.every((name) => this.member(name).startedAtMs > sinceMs);
  }

  /** Marks a member as leaving, or no longer. The world is not settled while a member is leaving. */
  expectLeave(name: string, isExpected = true): void {
    if (isExpected) this.#leaving.add(name);
    else this.#leaving.delete(name);
  }

  isLeaving(name: string): boolean {
    return this.#leaving.has(name) && !this.#departed.has(name);
  }

  /** The member has left or was removed: it is neither waited for nor started again. */
  depart(name: string): void {
    this.#departed.add(name);
  }

  get all(): readonly Member[] {
    return [...this.#members.values()];
  }

  member(name: string): Member {
    const member = this.#members.get(name);
    if (member === undefined) throw new Error(`no member ${name}`);
    return member;
  }

  /** Whether every remaining member is up and all agree on a ring of exactly these. */
  get settled(): boolean {
    const { standing } = this;
    if (standing.some((name) => this.isLeaving(name))) return false;
    return standing.every((name) => {
      const node = this.#members.get(name)?.node;
      const members = node?.membership.memberTable.members() ?? [];
      return (
        members.length === standing.length && !members.some(({ leaving }) => leaving) && node?.membership.settled()
      );
    });
  }

  start(name: string, weighting?: Weighting): void {
    if (this.#departed.has(name) || this.absent.has(name)) return;
    const member = this.#members.get(name) ?? this.#add(name);
    if (weighting !== undefined) member.weighting = weighting;
    member.start();
  }

  /** The first member founds the cluster, or all elect a founder. Every later member with an empty disk joins through the others. */
  #add(name: string): Member {
    const place = this.#members.size;
    const { zones, clockErrorMs, clockDrift, wrongFromStart, nodes, sameSeeds } = this.world.shape;
    const founders = Array.from({ length: nodes }, (_, i) => addressOf(`n${i + 1}`));
    const rng = this.rng(`member/${name}`);
    const member = new Member(name, `z${(place % zones) + 1}`, this.world, rng, (isFirstStart, isEmpty) => {
      if (sameSeeds === true && nodes > 1 && isFirstStart && place < nodes) return founders;
      if (place === 0 && isFirstStart) return [];
      const others = this.names.filter((other) => other !== name).slice(0, SEEDS_MAX);
      // An empty disk knows no member: its operator looks up where they are now. Other lists stay as they were, however members moved.
      return others.map((other) => (isEmpty ? this.member(other).address : addressOf(other)));
    });
    member.wall.jump(Math.round((rng.float() * 2 - 1) * clockErrorMs));
    member.wall.drift(1 + (rng.float() * 2 - 1) * clockDrift);
    if (wrongFromStart?.place === place) member.wall.jump(wrongFromStart.byMs);
    this.#members.set(name, member);
    return member;
  }
}
