/** The messages with which each connection begins (handshake.ts). */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { present, readOneOf, writeOneOf } from "./codec-parts.js";
import { declared, unserved } from "./descriptor.js";
import { fields, string, type ValueOf } from "./fields.js";

/**
 * Asks the other side of a connection for a fresh proof of its identity, which it cannot replay from an earlier
 * connection.
 */
export interface Challenge {
  /** 16 random bytes, drawn for this connection. */
  readonly random: Uint8Array;
  /** The address to which the sender opened the connection. Empty if the sender is the side that accepted it. */
  readonly dialled: string;
}

/**
 * The greeting: the first frame that each side sends on a connection. A client may send any `name`. As its `instance`,
 * a client sends either 0 or a random number, by which a node recognises it when it reconnects with a new grant
 * (I1267).
 */
export interface Hello {
  readonly kind: "hello";
  readonly role: "member" | "joiner" | "client";
  readonly name: string;
  readonly instance: number;
  /**
   * 48 random bits, drawn when the sender's process started. They let a node recognise that it has connected to itself.
   * A client sends 0.
   */
  readonly process: number;
  /**
   * What the sender of a greeting authenticates with. From a client or a joining node, it is a token. From a member, it
   * is a proof that the member has the secret key which all members share.
   */
  readonly credential?: string | undefined;
  /** From a member that opens a connection: the name of the member that it expects at that address (I1160). */
  readonly sought?: string | undefined;
  /** Only between members: the random data that the other side must include in the proof of its identity. */
  readonly challenge?: Challenge | undefined;
  /**
   * Only in greetings between members: what the sender knows about the members' past
   * starts, encoded as `greetingMarks`. By comparing that, they can detect a node that runs on a copy of a data
   * directory.
   */
  readonly marks?: Uint8Array | undefined;
  /**
   * The protocol version in the header of this greeting's frame, by default this release's. It is the sender's own
   * version, so that a release which is too old refuses the connection. Only a joining node that is too old gets
   * a lower one.
   */
  readonly protocol?: number | undefined;
}

const roles = ["member", "joiner", "client"] as const;
/**
 * Separates the credential from `Hello.sought`, the name of the expected member. Earlier releases would refuse an
 * additional field. So the name is appended to the credential, and only in greetings whose credential they ignore.
 */
const SOUGHT = "\n";
export const CHALLENGE_BYTES = 16;
/**
 * An encoded greeting may end with two optional fields: a challenge, and then `marks`, which tell what the sender knows
 * about the members' past starts. If a greeting has `marks` but no challenge, this is written as the challenge's
 * length, so that the decoder does not take the marks for a challenge.
 */
const NO_CHALLENGE = 0;

export const greetingMessages = {
  hello: unserved<Hello>({
    number: 1,
    size: "small",
    senders: ["stranger"],
    write(writer, message) {
      const { credential: own = "", sought, challenge, marks } = message;
      const credential = sought === undefined ? own : own + SOUGHT + sought;
      writeOneOf(writer, roles, message.role);
      writer.string(message.name);
      writer.u48(message.instance);
      writer.u48(message.process);
      if (credential !== "" || (challenge ?? marks) !== undefined) writer.string(credential);
      if (challenge !== undefined) writeChallenge(writer, challenge);
      else if (marks !== undefined) writer.u8(NO_CHALLENGE);
      if (marks !== undefined) writer.blob(marks);
    },
    read(reader) {
      const who = { role: readOneOf(reader, roles), name: reader.string() };
      const hello = { kind: "hello", ...who, instance: reader.u48(), process: reader.u48() } as const;
      if (reader.remaining === 0) return hello;
      const text = reader.string();
      if (reader.remaining === 0) return { ...hello, ...credentialIn(present(text), hello.role) };
      const challenge = readChallenge(reader);
      const hasMarks = challenge === undefined || reader.remaining > 0;
      const further = { ...(challenge && { challenge }), ...(hasMarks && { marks: readMarks(reader) }) };
      return { ...hello, ...credentialIn(text, hello.role), ...further };
    },
  }),
  ...declared({
    /**
     * The second frame from the side that opened the connection. It proves that side's identity, and is sent if the
     * other side's greeting contained a challenge.
     */
    proof: unserved({ number: 109, size: "small", senders: ["challenged"], ...fields({ proof: string }) }),
    /** The last frame of a connection whose greeting was refused. */
    refused: unserved({
      number: 2,
      size: "small",
      senders: ["stranger", "challenged", "answering", "member", "joiner", "client"],
      ...fields({ reason: string }),
    }),
  }),
};

export type Proof = ValueOf<typeof greetingMessages.proof>;
export type Refused = ValueOf<typeof greetingMessages.refused>;

function credentialIn(text: string, role: Hello["role"]): Pick<Hello, "credential" | "sought"> {
  const at = role === "member" ? text.indexOf(SOUGHT) : -1;
  const credential = at < 0 ? text : text.slice(0, at);
  return { ...(credential !== "" && { credential }), ...(at >= 0 && { sought: text.slice(at + 1) }) };
}

function writeChallenge(writer: Writer, { random, dialled }: Challenge): void {
  writer.blob(random);
  writer.string(dialled);
}

function readMarks(reader: Reader): Uint8Array {
  const marks = reader.blob().slice();
  if (marks.length === 0) throw new MalformedError("a greeting with empty marks");
  return marks;
}

function readChallenge(reader: Reader): Challenge | undefined {
  const random = reader.blob().slice();
  if (random.length === NO_CHALLENGE) return undefined;
  if (random.length !== CHALLENGE_BYTES) throw new MalformedError(`a challenge of ${random.length} bytes`);
  return { random, dialled: reader.string() };
}
