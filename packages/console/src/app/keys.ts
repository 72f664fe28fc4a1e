/** Keyboard commands. They rest while the user types, and single letters can be switched off (WCAG 2.1.4), since speech input may trigger them. */
import { computed, signal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";

export interface KeyCommand {
  /** `j`, `Enter`, `Ctrl+Enter`, or two keys in a row: `g c`. Letters are lower case. */
  readonly keys: string;
  /** What the command does, in one or two words. */
  readonly label: string;
  /** Also shown at the foot of the page, not only in the list of all keys. */
  readonly shown?: boolean;
  /** Also runs while the user types in the page, but not in the bar above it. */
  readonly always?: boolean;
  run(): void;
}

const LETTERS_OFF = "kvorum-letters-off";
/** The longest pause between the two keys of a command. */
const PAIR_MS = 1_500;

const groups = signal<readonly (readonly KeyCommand[])[]>([]);

/** All commands of the current page. If two have the same keys, the later one is used. */
export const commands = computed(() => groups.value.flat());

export const lettersOn = signal(localStorage.getItem(LETTERS_OFF) === null);

export function setLetters(on: boolean): void {
  lettersOn.value = on;
  if (on) localStorage.removeItem(LETTERS_OFF);
  else localStorage.setItem(LETTERS_OFF, "yes");
}

/** Offers commands while the calling component is on the screen. */
export function useKeys(offered: readonly KeyCommand[]): void {
  const latest = useRef(offered);
  latest.current = offered;
  const names = offered.map(({ keys, label }) => `${keys} ${label}`).join("\n");
  useEffect(() => {
    // Runs the function from the last rendering, which knows the newest state.
    const group = latest.current.map((command, at) => ({ ...command, run: () => latest.current[at]?.run() }));
    groups.value = [...groups.peek(), group];
    return () => {
      groups.value = groups.peek().filter((each) => each !== group);
    };
  }, [names]);
}

let first: { readonly key: string; readonly atMs: number } | undefined;

/** The control that had the focus last, or what the person has clicked since. */
let focused: Element | undefined;
let typedAtMs = 0;
addEventListener("focusin", ({ target }) => (focused = target instanceof Element ? target : undefined));
addEventListener("pointerdown", ({ target }) => (focused = target instanceof Element ? target : undefined));

/**
 * Whether the field in which the person was typing has left the page, so that the rest of their word must not run
 * commands. They have closed a dialog themselves, so its fields count only until they pause.
 */
function hasLostField(key: string, atMs: number): boolean {
  if (key === "Escape" && document.activeElement === document.body) focused = undefined;
  if (focused === undefined || !takesKey(focused, key) || (focused.isConnected && !focused.matches(":disabled")))
    return false;
  return focused.closest("dialog") === null || atMs - typedAtMs < PAIR_MS;
}

addEventListener("keydown", (event) => {
  const key = nameOf(event);
  if (key === undefined) return;
  const isTyping = takesKey(event.target, key) || hasLostField(key, event.timeStamp);
  if (isTyping) typedAtMs = event.timeStamp;
  // The page behind a dialog must not act, and Esc is the dialog's.
  if (document.querySelector("dialog[open]") !== null) return;
  if (isTyping && (event.target as Element).closest(".bar") !== null) return;
  const pair = first !== undefined && event.timeStamp - first.atMs < PAIR_MS ? `${first.key} ${key}` : undefined;
  first = undefined;
  const usable = commands.value.filter(
    (command) => (!isTyping || command.always === true) && (lettersOn.value || !isLetter(command.keys)),
  );
  const command = usable.findLast(({ keys }) => keys === pair) ?? usable.findLast(({ keys }) => keys === key);
  if (command !== undefined) {
    event.preventDefault();
    // A key that is held down must not save one conflict after the other.
    if (!event.repeat || command.always !== true) command.run();
  } else if (usable.some(({ keys }) => keys.startsWith(`${key} `))) {
    first = { key, atMs: event.timeStamp };
  }
});

function nameOf(event: KeyboardEvent): string | undefined {
  if (event.altKey || event.isComposing || event.defaultPrevented) return undefined;
  const isCtrl = event.ctrlKey || event.metaKey;
  const key = event.key.length === 1 ? event.key.toLowerCase() : event.key;
  // A control that has the focus answers these itself.
  if (!isCtrl && ["Enter", " "].includes(key) && (event.target as Element).closest("a, button, summary") !== null)
    return undefined;
  return isCtrl ? `Ctrl+${key}` : key;
}

function isLetter(keys: string): boolean {
  return keys.split(" ").some((key) => key.length === 1);
}

/** Whether the control that has the focus needs this key itself. */
function takesKey(target: EventTarget | null, key: string): boolean {
  if (!(target instanceof Element)) return false;
  if (target.matches("[type=radio], [type=checkbox]")) return key === " " || key.startsWith("Arrow");
  return target.closest("input, textarea, select, [contenteditable]") !== null;
}
