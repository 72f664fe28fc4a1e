/**
 * A forwarded patch, together with the maximum size of the patched value that the client's grant allows. It is a
 * separate message because `put` has no field for that limit (I1274).
 */
import { declared, request } from "./descriptor.js";
import { fields, uvarint } from "./fields.js";
import { putMessages } from "./put-messages.js";

export const limitedPutMessages = declared({
  "limited-put": request({
    number: 116,
    protocol: 5,
    size: "any",
    carries: "no-state",
    ...fields({ resultBytesMax: uvarint, put: putMessages.put }),
  }),
});
