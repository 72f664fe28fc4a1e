/** The text of a value. When the text changes from outside, the caret and the selection stay at their characters. */
import { diffChars } from "diff";
import { useLayoutEffect, useRef } from "preact/hooks";

/** Comparing texts that differ more would hold the page up. The caret then keeps its offset. */
const DIFFERENCES_MAX = 500;

interface Props {
  readonly text: string;
  /** The ID of the element that says what is wrong with the text. */
  readonly issuesId: string | undefined;
  readonly takesFocus: () => boolean;
  readonly edit: (text: string) => void;
}

export function ValueField({ text, issuesId, takesFocus, edit }: Props) {
  const ref = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => {
    const field = ref.current;
    const next = text.replace(/\r\n?/g, "\n");
    if (field === null || field.value === next) return;
    const { value, selectionStart, selectionEnd, selectionDirection } = field;
    field.value = next;
    if (document.activeElement !== field) return;
    const changes = diffChars(value, next, { maxEditLength: DIFFERENCES_MAX }) ?? [];
    field.setSelectionRange(moved(selectionStart, changes), moved(selectionEnd, changes), selectionDirection);
  });
  useLayoutEffect(() => void (takesFocus() && ref.current?.focus()), []);
  return (
    <textarea
      ref={ref}
      aria-label="Value"
      aria-invalid={issuesId !== undefined}
      aria-describedby={issuesId}
      spellcheck={false}
      rows={Math.max(4, Math.min(24, text.split("\n").length + 1))}
      onInput={(event) => edit(event.currentTarget.value)}
    />
  );
}

/** Where an offset of the old text is in the new one. */
function moved(offset: number, changes: readonly { value: string; added: boolean; removed: boolean }[]): number {
  let left = offset;
  let at = 0;
  for (const { value, added, removed } of changes) {
    if (left === 0) break;
    const passed = added ? value.length : Math.min(left, value.length);
    if (!added) left -= passed;
    if (!removed) at += passed;
  }
  return at + left;
}
