/** The rows of the table: each public write of a document. */
import type { Document, Editor } from "@kvorum/client";
import { forgetContext } from "@kvorum/client/internal";
import { partIn, TRACE, traced, type Booking, type Desk, type PartName } from "./bookings.js";

export interface Writer extends Desk {
  readonly part: PartName;
  readonly until: (isReady: () => boolean) => Promise<void>;
}

/** Sends the write, and tells whether that has left a trace. It rejects with the call's error. */
export type Send = () => Promise<boolean>;

export interface PublicWrite {
  readonly name: string;
  /** Whether it names the read that it is based on. Any other write acts on what it finds. */
  readonly hasRead?: boolean;
  /** Whether it must be refused if the read's document has a successor. A delete only removes nothing then. */
  readonly isSave?: boolean;
  readonly needs?: "a collection" | "a conflict";
  /** Reads, and lets the user make the change. */
  readonly open: (writer: Writer) => Promise<Send>;
}

/** In the time of most stories, an editor saves only when it is told to. */
const MANUAL = { delay: "1m" } as const;
/** The oracle reads long after the short lifetime of a booking that expires. */
const LASTING = { ttl: 0 } as const;

function afterRead(
  send: (writer: Writer, found: Document<Booking> | undefined) => Promise<boolean>,
): PublicWrite["open"] {
  return async (writer) => {
    const found = await writer.documents.get(writer.key);
    return () => send(writer, found);
  };
}

function saving(origin: (found: Document<Booking> | undefined) => object, isElsewhere: boolean): PublicWrite["open"] {
  return afterRead(async ({ documents, key, part }, found) => {
    if (isElsewhere && found !== undefined) forgetContext(found.context);
    await documents.put(key, traced(found?.value ?? {}, part), { ...origin(found), ...LASTING });
    return true;
  });
}

/** A refused editor must still have its user's change. */
async function flushed(editor: Pick<Editor<Booking>, "flush" | "close">, value: () => unknown): Promise<boolean> {
  try {
    await editor.flush();
    return true;
  } catch (error) {
    if (!JSON.stringify(value() ?? null).includes(TRACE))
      throw new Error("the editor has dropped the change", { cause: error });
    throw error;
  } finally {
    await editor.close().catch(() => {});
  }
}

const SAVE = { hasRead: true, isSave: true } as const;
const byContext = (found: Document<Booking> | undefined): object => ({ context: found?.context });

export const WRITES: readonly PublicWrite[] = [
  { name: "save", ...SAVE, open: saving((base) => ({ base }), false) },
  { name: "save with a context alone", ...SAVE, open: saving(byContext, true) },
  {
    name: "save with a copy of its base",
    ...SAVE,
    open: saving((found) => ({ base: found && (JSON.parse(JSON.stringify(found)) as unknown) }), true),
  },
  {
    name: "editor",
    ...SAVE,
    async open({ documents, key, part, until }) {
      const editor = documents.edit(key, MANUAL);
      await until(() => editor.status !== "loading");
      editor.set(traced(editor.value ?? {}, part));
      return () => flushed(editor, () => editor.value);
    },
  },
  {
    name: "list editor",
    ...SAVE,
    needs: "a collection",
    async open({ documents, key: item, part, until }) {
      const { key, sort } = item as { key: string; sort: string };
      const list = documents.collection(key).editAll(MANUAL);
      await until(() => list.status !== "loading");
      list.set(sort, traced(list.items[0]?.value ?? {}, part));
      return () => flushed(list, () => list.items[0]?.value);
    },
  },
  {
    name: "decide",
    ...SAVE,
    needs: "a conflict",
    open: afterRead(async ({ documents, key }, base) => {
      if (base?.questions.some(({ path }) => path === "/price")) await documents.decide(key, { "/price": 7 }, { base });
      return false;
    }),
  },
  {
    name: "delete",
    hasRead: true,
    open: afterRead(async ({ documents, key }, found) => {
      if (found !== undefined) await documents.delete(key, { context: found.context });
      return false;
    }),
  },
  {
    name: "update",
    open: afterRead(async ({ documents, key, part }, found) => {
      if (found !== undefined) await documents.update(key, (booking) => traced(booking ?? {}, part), LASTING);
      return found !== undefined;
    }),
  },
  {
    name: "patch",
    open: afterRead(async ({ documents, key, part }, found) => {
      const inGuest = part === "guest" && found?.value.guest !== undefined;
      const meant = partIn(found?.value, inGuest ? "guest" : "booking")?.creation ?? true;
      const set = { [inGuest ? `/guest/${TRACE}` : `/${TRACE}`]: meant };
      await documents.patch(key, { set }, { ifExists: true, ...LASTING });
      return true;
    }),
  },
  {
    name: "put",
    open: afterRead(async ({ documents, key, part }, found) => {
      if (found !== undefined) await documents.put(key, traced(found.value, part), LASTING);
      return found !== undefined;
    }),
  },
  {
    name: "touch",
    open: afterRead(async ({ documents, key }) => {
      await documents.touch(key, 0);
      return false;
    }),
  },
];
