/** Times in words, such as "5 minutes ago". All times on a page are updated together, once a second. */
import { computed, signal } from "@preact/signals";
import { useMemo } from "preact/hooks";

export const now = signal(Date.now());
setInterval(() => {
  if (!document.hidden) now.value = Date.now();
}, 1_000);
const today = computed(() => new Date(now.value).toDateString());

const MINUTE = 60;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

/** `4 s`, `12 min`, `3 h`, `2 d`; "0 s" for less than a second. */
export function duration(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1_000));
  if (seconds < MINUTE) return `${seconds} s`;
  if (seconds < HOUR) return `${Math.round(seconds / MINUTE)} min`;
  if (seconds < 2 * DAY) return `${Math.round(seconds / HOUR)} h`;
  return `${Math.round(seconds / DAY)} d`;
}

/** Made once: a list has a time in each row, and making a format takes longer than drawing the row. */
const timeFormat = new Intl.DateTimeFormat(undefined, {
  hour: "2-digit",
  minute: "2-digit",
  second: "2-digit",
  hourCycle: "h23",
});
const minuteFormat = new Intl.DateTimeFormat(undefined, { hour: "2-digit", minute: "2-digit", hourCycle: "h23" });
const dateFormat = new Intl.DateTimeFormat(undefined, { day: "numeric", month: "short", year: "numeric" });

/** The time of day, and the date too where it was another day. */
export function clockTime(atMs: number): string {
  const at = new Date(atMs);
  const time = timeFormat.format(at);
  return at.toDateString() === today.value ? time : `${dateFormat.format(at)}, ${time}`;
}

/** `14:05`. */
export function minuteTime(atMs: number): string {
  return minuteFormat.format(atMs);
}

/** How long it is until something expires. Pointing at it shows the exact time. */
export function Until({ at }: { readonly at: number }) {
  const words = useMemo(() => computed(() => (at > now.value ? `in ${duration(at - now.value)}` : "expired")), [at]);
  return <span title={clockTime(at)}>{words}</span>;
}

/**
 * How long ago something happened. Pointing at it shows the exact time. `suffix`: the text after it, such as " ago".
 */
export function Ago({ at, suffix = "" }: { readonly at: number; readonly suffix?: string }) {
  // A signal as content: when the words change, only they are drawn again.
  const words = useMemo(() => computed(() => duration(now.value - at)), [at]);
  return (
    <time dateTime={new Date(at).toISOString()} title={clockTime(at)}>
      {words}
      {suffix}
    </time>
  );
}
