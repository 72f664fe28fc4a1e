/**
 * The fields of a client's request for a page of a bucket. Three requests have these fields: for the keys alone, for
 * the keys with their encoded states (an export), and for the keys with their values.
 */
import { fields, string, uvarint } from "./fields.js";

export const pageRequest = fields({
  bucket: string,
  prefix: string,
  limit: uvarint,
  /** The cursor from the previous page, or empty for the first page. */
  cursor: string,
});
