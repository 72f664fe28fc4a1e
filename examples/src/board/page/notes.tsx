/** The editor of a project's notes, in which several people type at once. */
import { standardKeymap } from "@codemirror/commands";
import { EditorView, keymap, placeholder } from "@codemirror/view";
import { useEffect, useRef } from "react";
import { yCollab, yUndoManagerKeymap } from "y-codemirror.next";
import { USERS } from "../model.js";
import type { Notebook, NotesState } from "./notebook.js";
import { isOutage, Problem, Status } from "./parts.js";
import { user } from "./session.js";

/** As those of the avatars. */
const COLORS = ["#b03a7e", "#0b7285", "#5f6b00"];

export function Notes({ notebook, state, isOffline }: { notebook: Notebook; state: NotesState; isOffline: boolean }) {
  const parent = useRef<HTMLDivElement>(null);

  // The editor needs no connection, so the user can type before the page has one.
  useEffect(() => {
    const { doc, awareness } = notebook;
    const color = COLORS[USERS.indexOf(user)];
    awareness.setLocalState({ user: { name: user, color, colorLight: `${color}55` } });
    const view = new EditorView({
      doc: doc.getText().toJSON(),
      parent: parent.current as Element,
      extensions: [
        yCollab(doc.getText(), awareness),
        keymap.of([...yUndoManagerKeymap, ...standardKeymap]),
        placeholder("Write something…"),
        EditorView.lineWrapping,
        EditorView.contentAttributes.of({ "aria-label": "Notes" }),
      ],
    });
    return () => {
      view.destroy();
      awareness.setLocalState(null);
    };
  }, [notebook]);

  const { isConnected, isLoaded, isKept, error, copyError } = state;
  const offline = isKept ? "Offline, kept on this device" : "Offline, not kept yet";
  return (
    <section className="notes">
      <div className="heading">
        <h2>Notes</h2>
        <Status text={isConnected ? "Live" : isOffline ? offline : "Connecting…"} isGood={isConnected} />
      </div>
      {!isOutage(error) && <Problem error={error} />}
      <Problem error={copyError} headline="This browser cannot keep a copy of the notes." />
      {!isLoaded && isOffline && (
        <p className="empty">This device has no copy of the notes yet. What you type is added to them later.</p>
      )}
      <div className="editor" ref={parent} />
    </section>
  );
}
