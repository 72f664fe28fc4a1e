/** A project's notes, in which several people type at once. */
import { standardKeymap } from "@codemirror/commands";
import { EditorView, keymap, placeholder } from "@codemirror/view";
import { KvorumProvider, type ProviderState } from "@kvorum/client/yjs";
import { useEffect, useRef, useState } from "react";
import { flushSync } from "react-dom";
import { yCollab, yUndoManagerKeymap } from "y-codemirror.next";
import * as Y from "yjs";
import { USERS } from "../model.js";
import { isOutage, Problem, Status } from "./parts.js";
import { kv, user } from "./session.js";

export interface NotesState extends ProviderState {
  readonly provider?: KvorumProvider;
  readonly isLive: boolean;
}

/** Opens a project's notes. The client's option `offline` keeps them on this device. */
export function useNotes(project: string): NotesState {
  const [notes, setNotes] = useState<NotesState>({ status: "loading", isKept: true, error: undefined, isLive: false });
  const [discards, setDiscards] = useState(0);
  useEffect(() => {
    const provider = new KvorumProvider(kv, "notes", project, new Y.Doc());
    const show = (): void => setNotes({ ...provider.state, provider, isLive: provider.synced });
    // Before the page is painted, so that it never shows new text beside "saved".
    const showAtOnce = (): void => queueMicrotask(() => isOpen && flushSync(show));
    let isOpen = true;
    // Others see the user's cursor only while the notes are shown.
    provider.awareness.setLocalState(null);
    for (const event of ["state", "sync", "error"] as const) provider.on(event, showAtOnce);
    provider.on("discarded", () => setDiscards((count) => count + 1));
    show();
    return () => {
      isOpen = false;
      void provider.destroy();
    };
  }, [project, discards]);
  return notes;
}

/** As those of the avatars. */
const COLORS = ["#b03a7e", "#0b7285", "#5f6b00"];

export function Notes({ provider, status, isKept, isLive, error }: NotesState) {
  const parent = useRef<HTMLDivElement>(null);

  // The editor needs no connection, so the user can type before the page has one.
  useEffect(() => {
    if (provider === undefined) return undefined;
    const { doc, awareness } = provider;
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
  }, [provider]);

  const offline = isKept ? "Offline, kept on this device" : "Offline, not kept yet";
  return (
    <section className="notes">
      <div className="heading">
        <h2>Notes</h2>
        <Status text={isLive ? "Live" : error ? offline : "Connecting…"} isGood={isLive} />
      </div>
      {!isOutage(error) && <Problem error={error} />}
      {status === "loading" && error && (
        <p className="empty">This device has no copy of the notes yet. What you type is added to them later.</p>
      )}
      <div className="editor" ref={parent} />
    </section>
  );
}
