/** A forwarded patch with the size that its sender's grant allows the result, for which `put` has no place (I1274). */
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
