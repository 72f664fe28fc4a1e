/** A board's notes, in which several people type at once. The client's editor saves and merges; this file keeps the caret. */
import type { Editor, Kvorum } from "@kvorum/client";
import { diffLines } from "diff";
import { useEffect, useRef, useState } from "preact/hooks";
import { openNotes, type Notes } from "../model.js";
import { Conflicts, Problem } from "./parts.js";

const STATUS = { loading: "Loading…", unsaved: "Saving…", saved: "Saved" };

export function NotePad({ kv, board }: { kv: Kvorum; board: string }) {
  const notes = openNotes(kv);
  const area = useRef<HTMLTextAreaElement>(null);
  const [{ editor }, redraw] = useState<{ editor?: Editor<Notes> }>({});

  useEffect(() => {
    const editor = notes.edit(board, {
      onChange() {
        if (area.current && editor.value) showText(area.current, editor.value.text);
        redraw({ editor });
      },
    });
    const warn = (event: Event) => editor.status === "unsaved" && event.preventDefault();
    addEventListener("beforeunload", warn);
    return () =>
      void editor
        .close()
        .catch((error: Error) => alert(`Your last changes to the notes were not saved: ${error.message}`))
        .finally(() => removeEventListener("beforeunload", warn));
  }, []);

  const { status = "loading", error, stored } = editor ?? {};
  return (
    <section class="notes">
      <div class="heading">
        <h2>Notes</h2>
        <span class={`status ${status}`}>{error ? status === "unsaved" && "Not saved yet" : STATUS[status]}</span>
      </div>
      <Problem error={error} />
      <textarea
        ref={area}
        aria-label="Notes"
        hidden={status === "loading"}
        onInput={(event) => editor?.set({ text: event.currentTarget.value })}
      />
      {stored && <Conflicts document={stored} decide={(answers) => notes.decide(board, answers, stored)} />}
    </section>
  );
}

function showText(area: HTMLTextAreaElement, text: string): void {
  const { value: old, selectionStart, selectionEnd, selectionDirection } = area;
  if (text === old) return;
  const changes = diffLines(`${old}\n`, `${text}\n`);
  /** Where a position is after the lines above it have changed. */
  const moved = (position: number): number => {
    let [passed, shift] = [0, 0];
    for (const { value, added, removed } of changes) {
      if (added) shift += value.length;
      else if ((passed += value.length) > position) break;
      else if (removed) shift -= value.length;
    }
    return position + shift;
  };
  area.value = text;
  area.setSelectionRange(moved(selectionStart), moved(selectionEnd), selectionDirection);
}
