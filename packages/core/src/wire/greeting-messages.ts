/** The messages with which each connection begins (handshake.ts). */
import { MalformedError, type Reader, type Writer } from "../base/bytes.js";
import { present, readOneOf, writeOneOf } from "./codec-parts.js";
import { BASE_PROTOCOL, declared, unserved } from "./descriptor.js";
import { fields, string, type ValueOf } from "./fields.js";

/** Asks the other side to prove anew who it is. */
export interface Challenge {
  /** 16 random bytes, drawn for this connection. */
  readonly random: Uint8Array;
  /** The address to which the sender has opened the connection; empty in an answer. */
  readonly dialled: string;
}

/**
 * The first frame of each side of a connection. Clients send any name. As instance they send 0, or a random number by which a
 * node recognises them when they come with a new grant (I1267).
 */
export interface Hello {
  readonly kind: "hello";
  readonly role: "member" | "joiner" | "client";
  readonly name: string;
  readonly instance: number;
  /**
   * 48 random bits, drawn when the process started. They let a node recognise that it has connected to itself.
   * A client sends its protocol here, or 0 before release 0.4: its frame cannot say so, because members of 0.2 would refuse it.
   */
  readonly process: number;
  /** The token of a client or joiner, or the proof of a member. */
  readonly credential?: string | undefined;
  /** From a member that opens a connection: the name of the member that it expects at that address (I1160). */
  readonly sought?: string | undefined;
  /** Between members: what the other side's proof must cover. */
  readonly challenge?: Challenge | undefined;
  /** Between members of protocol 6: the encoded `greetingMarks`, by which they recognise copies of data folders. */
  readonly marks?: Uint8Array | undefined;
  /**
   * The protocol of the frame. Between members it is the sender's own, so that a release which is too old ends the
   * connection. Undefined towards clients and joiners, and from releases up to 0.3.
   */
  readonly protocol?: number | undefined;
}

const roles = ["member", "joiner", "client"] as const;
/** Earlier releases refuse a further field. So the name follows the credential, in greetings whose credential they ignore. */
const SOUGHT = "\n";
export const CHALLENGE_BYTES = 16;
/** Stands for the length of a challenge, in a greeting that has only marks. */
const NO_CHALLENGE = 0;

export const greetingMessages = {
  hello: unserved<Hello>({
    number: 1,
    protocol: ({ protocol = BASE_PROTOCOL }) => protocol,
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
    read(reader, protocol) {
      const who = {
        role: readOneOf(reader, roles),
        name: reader.string(),
        ...(protocol > BASE_PROTOCOL && { protocol }),
      };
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
    /** The second frame of the side that opened the connection, if the answer to its greeting contains a challenge. */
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
