/**
 * One version of one key among six members, with the real notes, check and rule. The version is passed on, owners change,
 * members go away, leave or lose their notes, and checks end notes, all in any order. At some point the owners get the
 * tombstone and try to reap it.
 */
import type { Rng } from "../../src/base/rng.js";
import { CopyNotes, EVERYONE, type Participants } from "../../src/replication/copy-notes.js";
import { QuiescenceCheck } from "../../src/replication/quiescence-check.js";
import { awayHolders } from "../../src/replication/reaping.js";

export type Mistake =
  | "no note before sending"
  | "dropped owners are not noted"
  | "absent members are not taken over from other members' notes"
  | "actors are not asked"
  | "departures are ignored"
  | "lost notes are ignored";

/** The one partition. */
const P = 0;
const HOPS_MAX = 4;

class Member {
  notes: CopyNotes;
  epoch = 0;
  isAway = false;
  readonly handedOverUntilMs = 0;
  /** How many members have had its copy before it, since the last owner; undefined without a copy. */
  hops: number | undefined;

  constructor(
    readonly name: string,
    readonly instance: number,
    /** The assignment that it knows. */
    public view: Participants,
  ) {
    this.notes = new CopyNotes(name, [view], () => this.epoch);
  }

  get isOwner(): boolean {
    return this.view.all.includes(this.name);
  }
}

interface Running {
  readonly by: Member;
  readonly check: QuiescenceCheck;
  readonly since: number;
  readonly epoch: number;
  readonly isReaping: boolean;
}

export class CopyModel {
  #assignment: Participants = { epoch: 1, all: ["a", "b"] };
  #members = ["a", "b", "c", "d", "e", "f"].map((name, at) => new Member(name, at + 1, this.#assignment));
  #departures = 0;
  #running: Running[] = [];
  #isDeleted = false;
  readonly #actor: number;
  #end: "reaped" | "reaped without some" | "zombie" | undefined;

  constructor(
    readonly rng: Rng,
    readonly mistake?: Mistake,
  ) {
    const creator = this.#any(this.#members);
    this.#actor = creator.instance;
    this.#store(creator, 0);
  }

  play(): string {
    const steps: [weight: number, step: (member: Member) => void][] = [
      [8, (member) => this.#send(member, this.#any(this.#members))],
      [10, (member) => (member.hops = member.isOwner ? member.hops : undefined)],
      [3, (member) => (member.isAway = !member.isAway && this.rng.float() < 0.7)],
      [4, (member) => this.#learn(member)],
      [2, (member) => this.#move(member)],
      [0.2, (member) => this.#depart(member)],
      [0.2, (member) => this.#loseNotes(member)],
      [4, (member) => this.#begin(member)],
      [20, () => this.#ask()],
    ];
    const total = steps.reduce((sum, [weight]) => sum + weight, 0);
    const deletedAt = this.rng.float() * 150;
    for (let at = 0; at < deletedAt + 100 && this.#end === undefined; at++) {
      if (at > deletedAt) this.#delete();
      let drawn = this.rng.float() * total;
      steps.find(([weight]) => (drawn -= weight) < 0)?.[1](this.#any(this.#members));
    }
    return this.#end ?? "waits";
  }

  #any<T>(items: readonly T[]): T {
    return items[Math.floor(this.rng.float() * items.length)] as T;
  }

  get #owners(): Member[] {
    return this.#members.filter(({ name }) => this.#assignment.all.includes(name));
  }

  #store(member: Member, hops: number): void {
    member.notes.use(P);
    const hasTombstone = this.#isDeleted && this.#owners.includes(member);
    if (!hasTombstone) member.hops = this.#owners.includes(member) ? 0 : Math.max(hops, member.hops ?? 0);
  }

  /** Members that are away may be running, and reach each other or some of the others. */
  #send(from: Member, to: Member): void {
    if (from.hops === undefined || from.hops >= HOPS_MAX || from === to) return;
    // A replica serves only its own epoch. A state without an epoch is a hint, or the answer to a reader.
    if (from.view.all.includes(to.name) && from.view !== to.view) return;
    if (this.mistake !== "no note before sending") from.notes.sending(P, to.name);
    this.#store(to, from.hops + 1);
  }

  #learn(member: Member): void {
    const { notes } = member;
    const before = notes.of(P);
    member.view = this.#assignment;
    notes.follow(P, member.view);
    if (this.mistake === "dropped owners are not noted") notes.end(P, Infinity, before, notes.provenFor(P));
  }

  /** The newcomer replaces an owner, which need not learn that it was dropped. */
  #move(newcomer: Member): void {
    const owners = this.#owners;
    const participants = [...owners, newcomer];
    if (this.#isDeleted || owners.includes(newcomer) || participants.some(({ isAway }) => isAway)) return;
    this.#assign(participants);
    if (owners.some(({ hops }) => hops !== undefined)) this.#store(newcomer, 0);
    const dropped = this.#any(owners);
    this.#assign(participants.filter((each) => each !== dropped));
  }

  #assign(owners: readonly Member[]): void {
    this.#assignment = { epoch: this.#assignment.epoch + 1, all: owners.map(({ name }) => name) };
    for (const owner of owners) this.#learn(owner);
  }

  #depart(member: Member): void {
    if (this.#owners.includes(member)) return;
    this.#members = this.#members.filter((each) => each !== member);
    if (this.mistake !== "departures are ignored") this.#departures++;
    this.#running = [];
  }

  #loseNotes(member: Member): void {
    const nothing = { epoch: member.view.epoch, provenFor: 0, names: [] };
    member.notes = new CopyNotes(member.name, [member.view], () => member.epoch);
    member.notes.restore(P, this.mistake === "lost notes are ignored" ? nothing : undefined);
    this.#running = this.#running.filter(({ by }) => by !== member);
  }

  #delete(): void {
    if (this.#isDeleted) return;
    this.#isDeleted = true;
    for (const owner of this.#owners) this.#store(owner, 0);
    for (const owner of this.#owners) owner.hops = undefined;
  }

  /** A check that only ends notes may ask any members. */
  #begin(by: Member): void {
    if (this.#running.length >= 2) return;
    const isReaping = this.#isDeleted && this.#owners.includes(by);
    const asked = this.#members.filter(
      (each) => each === by || (!each.isAway && (isReaping || this.rng.float() < 0.8)),
    );
    const names = asked.map(({ name }) => name);
    const check = new QuiescenceCheck(names, [P], this.#departures > 0);
    this.#running.push({ by, check, since: by.epoch++, epoch: by.view.epoch, isReaping });
  }

  /** Continues a check for a few questions. */
  #ask(): void {
    if (this.#running.length === 0) return;
    const running = this.#any(this.#running);
    const { by, check, epoch } = running;
    for (let left = this.rng.float() * 60; left > 0 && !check.isPassed; left--) {
      const name = this.#any(check.waitingFor);
      const member = this.#members.find((each) => each.name === name) as Member;
      const { notes, isOwner, view, hops } = member;
      const isHeld = isOwner ? view.epoch !== epoch : hops !== undefined;
      const isProven = this.#departures > 0 && notes.provenFor(P) === this.#departures;
      const partitions = [{ partition: P, isHeld, isProven, noted: notes.toldAt(P, epoch) }];
      if (member !== by && (member.isAway || (isHeld && this.rng.float() < 0.1))) check.skip(name, "");
      else check.take(name, { boot: 1, epoch: check.round, isDrained: true, waitsFor: "", partitions });
    }
    if (check.isPassed || by.view.epoch !== epoch) this.#running = this.#running.filter((each) => each !== running);
    if (check.isPassed && by.view.epoch === epoch) this.#passed(running);
  }

  #passed({ by, check, since, isReaping }: Running): void {
    const away = this.#members.filter(({ name }) => !check.members.has(name));
    const isHeeded = this.mistake !== "absent members are not taken over from other members' notes" || isReaping;
    const noted = isHeeded ? check.noted(P) : new Set([...by.notes.of(P), ...(this.#departures ? [EVERYONE] : [])]);
    if (!isReaping) {
      const left = away.map(({ name }) => name).filter((name) => noted.has(name) || noted.has(EVERYONE));
      return by.notes.end(P, since, left, this.#departures);
    }
    const actors = this.mistake === "actors are not asked" ? [] : [this.#actor];
    if (awayHolders({ actors, needsAll: false, retries: [] }, away, by.view.all, noted) !== undefined) return;
    const isZombie = this.#members.some(({ hops }) => hops !== undefined);
    this.#end = isZombie ? "zombie" : away.length > 0 ? "reaped without some" : "reaped";
  }
}
