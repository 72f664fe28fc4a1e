/**
 * Finds the time that most members' wall clocks agree on, so that a minority of wrong clocks has no effect (compare
 * Marzullo, 1984).
 */

/** One member's wall clock, as measured by another. */
export interface ClockReading {
  /**
   * The measured member's wall time minus the measuring member's monotonic time, in milliseconds. Apart from drift, it
   * stays constant until someone sets that wall clock.
   */
  readonly offsetMs: number;
  /**
   * How far the measured member's wall clock may have drifted from the measuring member's clock since the measurement.
   */
  readonly doubtMs: number;
}

/**
 * The median of the clocks' offsets. With an even number of readings, it is the earlier of the two middle ones.
 *
 * @throws RangeError if there are no readings
 */
export function middleOffset(readings: readonly ClockReading[]): number {
  const middle = readings.toSorted((a, b) => a.offsetMs - b.offsetMs)[(readings.length - 1) >> 1];
  if (middle === undefined) throw new RangeError("no clock was read");
  return middle.offsetMs;
}

/**
 * Finds the wall time on which more than half of all `members` agree. The result is an offset in milliseconds: adding
 * it to this node's monotonic clock gives that wall time. Each of `readings` has such an offset for one member's wall
 * clock.
 *
 * A clock agrees if it is within `apartMs` of the median, plus its possible drift since it was measured. Members
 * without a reading count as disagreeing. Undefined if there is no majority.
 */
export function agreedOffset(readings: readonly ClockReading[], members: number, apartMs: number): number | undefined {
  if (readings.length * 2 <= members) return undefined;
  const middle = middleOffset(readings);
  const agreeing = readings.filter(({ offsetMs, doubtMs }) => Math.abs(offsetMs - middle) <= apartMs + doubtMs);
  return agreeing.length * 2 > members ? middle : undefined;
}
