/** Counts how often each of some named things has happened. */
export class Tally<Name extends string> {
  readonly counts = new Map<Name, number>();

  mark(name: Name, times = 1): void {
    if (times > 0) this.counts.set(name, (this.counts.get(name) ?? 0) + times);
  }

  add(other: Tally<Name>): void {
    for (const [name, times] of other.counts) this.mark(name, times);
  }
}
