/**
 * The fields of a client's request for a page of a bucket. The requests for keys, for states and for entries all have
 * these fields.
 */
import { fields, string, uvarint } from "./fields.js";

export const pageRequest = fields({
  bucket: string,
  prefix: string,
  limit: uvarint,
  /** The cursor from the previous page, or empty for the first page. */
  cursor: string,
});
