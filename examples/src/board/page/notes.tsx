/** A project's notes, in which several people type at once. Yjs merges the text, IndexedDB keeps it in this browser, and Kvorum shares it. */
import { standardKeymap } from "@codemirror/commands";
import { EditorView, keymap, placeholder } from "@codemirror/view";
import { KvorumProvider } from "@kvorum/client/yjs";
import { useEffect, useRef, useState, useSyncExternalStore } from "react";
import { yCollab, yUndoManagerKeymap } from "y-codemirror.next";
import { Awareness } from "y-protocols/awareness";
import * as Y from "yjs";
import { USERS } from "../model.js";
import { LocalCopy } from "./local-copy.js";
import { isOutage, Problem, Status } from "./parts.js";
import { kv, user } from "./session.js";

/** As those of the avatars. */
const COLORS = ["#b03a7e", "#0b7285", "#5f6b00"];
const OFFLINE = "Offline";
const CONNECTING = "Connecting…";

export function Notes({ project, isOffline }: { project: string; isOffline: boolean }) {
  const parent = useRef<HTMLDivElement>(null);
  const [awareness, setAwareness] = useState<Awareness>();
  const [copy, setCopy] = useState<LocalCopy>();

  // The editor needs no connection, so the user can type before the page has one.
  useEffect(() => {
    const doc = new Y.Doc();
    const awareness = new Awareness(doc);
    const color = COLORS[USERS.indexOf(user)];
    awareness.setLocalStateField("user", { name: user, color, colorLight: `${color}55` });
    // The name has the user in it, so that the next user of this browser neither sees nor uploads this copy.
    setCopy(new LocalCopy(`${user}/notes/${project}`, doc));
    const view = new EditorView({
      parent: parent.current as Element,
      extensions: [
        yCollab(doc.getText(), awareness),
        keymap.of([...yUndoManagerKeymap, ...standardKeymap]),
        placeholder("Write something…"),
        EditorView.lineWrapping,
        EditorView.contentAttributes.of({ "aria-label": "Notes" }),
      ],
    });
    setAwareness(awareness);
    return () => {
      view.destroy();
      // This also ends the awareness, the local copy and the provider, which first saves what is left.
      doc.destroy();
    };
  }, [project]);

  const { status, error } = useProvider(project, awareness);
  const subscribe = copy?.subscribe ?? noChanges;
  const isKept = useSyncExternalStore(subscribe, () => copy?.isComplete ?? true);
  const copyError = useSyncExternalStore(subscribe, () => copy?.error);
  useAskBeforeLeaving(!isKept && status !== "Saved");
  const isAway = status === OFFLINE || (isOffline && status === CONNECTING);
  const offline = isKept ? "Offline, kept on this device" : "Offline, not saved yet";
  return (
    <section className="notes">
      <div className="heading">
        <h2>Notes</h2>
        <Status text={isAway ? offline : status} isGood={status === "Saved"} />
      </div>
      {!isOutage(error) && <Problem error={error} />}
      <Problem error={copyError} headline="This browser cannot keep a copy of the notes." />
      <div className="editor" ref={parent} />
    </section>
  );
}

const noChanges = () => () => {};

function useAskBeforeLeaving(isNeeded: boolean): void {
  useEffect(() => {
    if (!isNeeded) return;
    const ask = (event: Event): void => event.preventDefault();
    addEventListener("beforeunload", ask);
    return () => removeEventListener("beforeunload", ask);
  }, [isNeeded]);
}

/** Connects the document to Kvorum, which also uploads what was typed offline. */
function useProvider(project: string, awareness: Awareness | undefined) {
  const [state, setState] = useState<{ status: string; error?: Error | undefined }>({ status: CONNECTING });
  useEffect(() => {
    if (awareness === undefined) return;
    const provider = new KvorumProvider(kv, "notes", project, awareness.doc, { awareness });
    const show = (): void => {
      const status = !provider.synced ? OFFLINE : provider.saved ? "Saved" : "Saving…";
      setState(({ error }) => ({ status, error: provider.saved ? undefined : error }));
    };
    provider.on("sync", show);
    provider.on("saved", show);
    provider.on("error", (error) => setState((state) => ({ ...state, error })));
    return () => void provider.destroy();
  }, [project, awareness]);
  return state;
}
