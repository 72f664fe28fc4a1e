/** The page of leaving.test.ts. Nothing in it saves by itself within a test, so only the page's end can send a change. */
import { connect, type Documents, type Editor, type Kvorum, type ListEditor } from "@kvorum/client";
import { useEditor, type EditorState } from "@kvorum/client/react";
import { KvorumProvider } from "@kvorum/client/yjs";
import { createElement } from "react";
import { createRoot } from "react-dom/client";
import * as Y from "yjs";
import { z } from "zod";

export interface Note {
  readonly text: string;
  readonly n?: number | undefined;
}

const MODELS = {
  plain: {},
  initial: { initial: { text: "", n: 0 } },
  schema: { schema: z.object({ text: z.string(), n: z.number().default(0), tag: z.string().default("none") }) },
};

export type Model = keyof typeof MODELS;

async function until(isDone: () => boolean): Promise<void> {
  for (const endMs = Date.now() + 20_000; !isDone(); await new Promise((resolve) => setTimeout(resolve, 5)))
    if (Date.now() > endMs) throw new Error("an editor has not loaded");
}

class LeavingPage {
  kv!: Kvorum;
  readonly editors: Editor<Note>[] = [];
  hook: EditorState<Note> | undefined;
  list: ListEditor<Note> | undefined;
  provider: KvorumProvider | undefined;
  readonly doc = new Y.Doc();

  async connect(urls: string[], token: string): Promise<void> {
    this.kv = await connect(urls, { token });
  }

  notes(model: Model = "plain"): Documents<Note> {
    return this.kv.documents<Note>("notes", { ...(MODELS[model] as object), merge: { "/n": "sum" } });
  }

  async edit(key: string, model?: Model): Promise<void> {
    const editor = this.notes(model).edit(key, { delay: "1m" });
    this.editors.push(editor);
    await until(() => editor.status === "saved");
  }

  async mount(key: string): Promise<void> {
    const Form = (): null => {
      this.hook = useEditor(this.notes(), key, { delay: "1m" });
      return null;
    };
    createRoot(document.createElement("div")).render(createElement(Form));
    await until(() => this.hook?.status === "saved");
  }

  async share(key: string): Promise<void> {
    this.provider = new KvorumProvider(this.kv, "texts", key, this.doc);
    await this.provider.whenSynced;
  }

  async editAll(key: string): Promise<void> {
    this.list = this.kv.documents<Note>("texts").collection(key).editAll({ delay: "1m" });
    await until(() => this.list?.status === "saved");
  }

  paste(kind: "edit" | "editAll" | "share", length: number): void {
    const text = "x".repeat(length);
    if (kind === "edit") this.type(text);
    else if (kind === "editAll") this.list?.set("a", { text });
    else this.doc.getText().insert(0, text);
  }

  /** Adds to the text of each editor, and counts that. */
  type(more: string): void {
    const typed = (note?: Note): Note => ({ ...note, text: (note?.text ?? "") + more, n: (note?.n ?? 0) + 1 });
    for (const editor of this.editors) editor.set(typed(editor.value));
    this.hook?.set(typed);
  }
}

declare global {
  var app: LeavingPage;
}
globalThis.app = new LeavingPage();
