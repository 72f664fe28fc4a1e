/** A client's request for a page of a bucket. Keys, states and entries are asked for with the same bytes. */
import { clientRequest, type Descriptor } from "./descriptor.js";

/** An empty cursor means the first page. */
export interface PageRequest<Kind extends string> {
  readonly kind: Kind;
  readonly bucket: string;
  readonly prefix: string;
  readonly limit: number;
  readonly cursor: string;
}

export function pageRequest<Kind extends string>(
  kind: Kind,
  number: number,
  needs: NonNullable<Descriptor<PageRequest<Kind>>["needs"]>,
): Descriptor<PageRequest<Kind>, "handler"> {
  return clientRequest<PageRequest<Kind>>({
    number,
    size: "small",
    needs,
    write(writer, message) {
      writer.string(message.bucket);
      writer.string(message.prefix);
      writer.uvarint(message.limit);
      writer.string(message.cursor);
    },
    read: (reader) => ({
      kind,
      bucket: reader.string(),
      prefix: reader.string(),
      limit: reader.uvarint(),
      cursor: reader.string(),
    }),
  });
}
