/** Reading many items at once: what a client asks of any node, and what that node asks of the owners. */
import type { QuorumArg } from "../base/quorum-arg.js";
import { readFlags, readList, readQuorum, writeFlags, writeList, writeQuorum } from "./codec-parts.js";
import { commandMessages, type Got } from "./command-messages.js";
import { clientRequest, unserved } from "./descriptor.js";

/** Asks for a page of one key's items. An empty cursor means the first page. */
export interface ClientRange {
  readonly kind: "client-range";
  readonly bucket: string;
  readonly key: string;
  readonly prefix: string;
  readonly start: string;
  readonly end: string | undefined;
  readonly reverse: boolean;
  readonly limit: number;
  readonly r: QuorumArg | undefined;
  readonly cursor: string;
}

export interface ClientRangeSaid {
  readonly kind: "client-range-said";
  readonly items: readonly { readonly sort: string; readonly got: Got }[];
  /** The cursor of the next page; empty if this was the last one. */
  readonly cursor: string;
}

/** Asks for a page of a bucket's keys, or of its items, with their values. An empty cursor means the first page. */
export interface ClientEntries {
  readonly kind: "client-entries";
  readonly bucket: string;
  readonly prefix: string;
  readonly limit: number;
  readonly cursor: string;
}

export interface ClientEntriesSaid {
  readonly kind: "client-entries-said";
  readonly entries: readonly { readonly key: string; readonly sort: string | undefined; readonly got: Got }[];
  /** The cursor of the next page; empty if this was the last one. */
  readonly cursor: string;
}

export const rangeMessages = {
  "client-entries": clientRequest<ClientEntries>({
    number: 150,
    size: "small",
    needs: ["list", "read"],
    write(writer, message) {
      writer.string(message.bucket);
      writer.string(message.prefix);
      writer.uvarint(message.limit);
      writer.string(message.cursor);
    },
    read: (reader) => ({
      kind: "client-entries",
      bucket: reader.string(),
      prefix: reader.string(),
      limit: reader.uvarint(),
      cursor: reader.string(),
    }),
  }),
  "client-entries-said": unserved<ClientEntriesSaid>({
    number: 151,
    size: "any",
    write(writer, message) {
      writeList(writer, message.entries, ({ key, sort, got }) => {
        writer.string(key);
        writeFlags(writer, sort !== undefined);
        if (sort !== undefined) writer.string(sort);
        commandMessages.got.write(writer, got);
      });
      writer.string(message.cursor);
    },
    read: (reader) => ({
      kind: "client-entries-said",
      entries: readList(reader, () => ({
        key: reader.string(),
        sort: readFlags(reader, 1)(0) ? reader.string() : undefined,
        got: commandMessages.got.read(reader, 2),
      })),
      cursor: reader.string(),
    }),
  }),
  "client-range": clientRequest<ClientRange>({
    number: 160,
    size: "small",
    needs: "read",
    write(writer, message) {
      for (const text of [message.bucket, message.key, message.prefix, message.start]) writer.string(text);
      writeFlags(writer, message.reverse, message.end !== undefined);
      if (message.end !== undefined) writer.string(message.end);
      writer.uvarint(message.limit);
      writeQuorum(writer, message.r);
      writer.string(message.cursor);
    },
    read(reader) {
      const [bucket, key, prefix, start] = [reader.string(), reader.string(), reader.string(), reader.string()];
      const has = readFlags(reader, 2);
      const end = has(1) ? reader.string() : undefined;
      const [limit, r, cursor] = [reader.uvarint(), readQuorum(reader), reader.string()];
      return { kind: "client-range", bucket, key, prefix, start, end, reverse: has(0), limit, r, cursor };
    },
  }),
  "client-range-said": unserved<ClientRangeSaid>({
    number: 161,
    size: "any",
    write(writer, message) {
      writeList(writer, message.items, ({ sort, got }) => {
        writer.string(sort);
        commandMessages.got.write(writer, got);
      });
      writer.string(message.cursor);
    },
    read: (reader) => ({
      kind: "client-range-said",
      items: readList(reader, () => ({ sort: reader.string(), got: commandMessages.got.read(reader, 2) })),
      cursor: reader.string(),
    }),
  }),
};
