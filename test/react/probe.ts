/** The page of react.test.ts: components that use the hooks as carelessly as programs do, and record what each render has shown. */
import { connect, json, type Kvorum } from "@kvorum/client";
import { useEditor, useLive, type EditorState } from "@kvorum/client/react";
import { createElement, StrictMode, type ReactNode } from "react";
import { flushSync } from "react-dom";
import { createRoot } from "react-dom/client";

interface Note {
  readonly text: string;
}

export interface Props {
  readonly bucket: string;
  readonly id: string;
  /** `read` uses it. Only with `inDeps` is it among the dependencies. */
  readonly suffix?: string;
  readonly inDeps?: boolean;
  readonly client?: "first" | "second" | "none";
  readonly hearsOfUnsaved?: boolean;
  readonly keepPrevious?: boolean;
  /** `read` also reads the note `a` of this bucket. Only with `follows` is that in the option `also`. */
  readonly second?: string;
  readonly follows?: boolean;
}

const schema = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate: (value: unknown) =>
      (value as Note).text === "invalid" ? { issues: [{ message: "is invalid" }] } : { value: value as Note },
  },
} as const;

class Probe {
  readonly #root = createRoot(document.body.appendChild(document.createElement("div")));
  readonly #clients: Record<string, Kvorum> = {};
  /** For each render: the id, then what the editor and each kind of source have shown. */
  renders: string[] = [];
  readonly unsaved: string[] = [];
  editor!: EditorState<Note>;

  async connect(url: string): Promise<void> {
    for (const name of ["first", "second"]) this.#clients[name] = await connect(url);
  }

  async close(name: string): Promise<void> {
    await this.#clients[name]?.close();
  }

  show(props?: Props): void {
    flushSync(() => this.#root.render(createElement(StrictMode, null, props && createElement(this.#Hooks, props))));
  }

  readonly #Hooks = (props: Props): ReactNode => {
    const { bucket, id, suffix = "", inDeps, client = "first", hearsOfUnsaved, keepPrevious, second, follows } = props;
    const kv = this.#clients[client];
    const notes = kv?.documents(bucket, { schema, ordered: true, initial: { text: "" } });
    const onUnsaved = (error: Error, { text }: Note): void => void this.unsaved.push(`${text}: ${error.message}`);
    this.editor = useEditor(notes, { key: id, sort: "s" }, { delay: "60s", ...(hearsOfUnsaved && { onUnsaved }) });
    const others = second === undefined ? undefined : kv?.documents<Note>(second).collection("a");
    const lives = [
      useLive(
        notes?.collection(id),
        async (items) => {
          return `${(await items.get("s"))?.value.text}${suffix}${(await others?.get("s"))?.value.text ?? ""}`;
        },
        { deps: inDeps ? [{ suffix }, notes] : [], also: [follows ? others : undefined], keepPrevious },
      ),
      useLive(
        kv?.consistentBucket(`${bucket}-consistent`, { codec: json<string>() }),
        async (names) => (await names.get(id))?.value ?? "none",
        { key: id },
      ),
    ];
    const shown = lives.map(({ value, error, isLoading }) =>
      isLoading ? `loading${value ?? ""}` : error ? `${value}!` : value,
    );
    this.renders.push([id, this.editor.value?.text ?? this.editor.status, ...shown].join(" "));
    return null;
  };
}

declare global {
  var probe: Probe;
}
globalThis.probe = new Probe();
