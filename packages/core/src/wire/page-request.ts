/** A client's request for a page of a bucket. Keys, states and entries are asked for with the same bytes. */
import { fields, string, uvarint } from "./fields.js";

export const pageRequest = fields({
  bucket: string,
  prefix: string,
  limit: uvarint,
  /** Empty for the first page. */
  cursor: string,
});
