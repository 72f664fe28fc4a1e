/** A register's bytes, as design/formats/register.md has them. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { MalformedError, Writer } from "../../src/base/bytes.js";
import { findReceipt, fromJournal, journalFormsOf, NO_RECEIPTS } from "../../src/consensus/receipts.js";
import { encodeRegister, receiveRegister, valueIn } from "../../src/consensus/register.js";
import { testPrimitives } from "../primitives.js";

const { text } = testPrimitives;
const page = readFileSync(new URL("../../../../design/formats/register.md", import.meta.url), "utf8");
const hex = /```\n([0-9a-f\s]+)```/.exec(page)?.[1] ?? "";
const example = Uint8Array.from(hex.match(/\w\w/g) ?? [], (byte) => Number.parseInt(byte, 16));

test("the example is what the page says", () => {
  const { ballot, content, receipts } = receiveRegister(text, example);
  const version = { epoch: 1, round: 2, n: 4 };
  expect(ballot).toEqual({ ...version, n: 5 });
  expect(content).toMatchObject({ version, value: { bytes: Uint8Array.of(0x68, 0x69), contentType: "text/plain" } });
  expect(findReceipt(receipts, 0x0102030405060708n)).toMatchObject({
    check: 7,
    atSeconds: 1_700_000_000,
    ballot: version,
  });
});

test("with any byte changed it is malformed, or a register that has just these bytes and readable receipts", () => {
  for (let at = 0; at < example.length; at++) {
    for (const byte of [0, 1, 2, 3, 0x12, 0x14, 0x80, 0xff]) {
      const changed = example.with(at, byte);
      let register;
      try {
        register = receiveRegister(text, changed);
      } catch (error) {
        expect(error).toBeInstanceOf(MalformedError);
        continue;
      }
      const writer = new Writer(text);
      encodeRegister(writer, register);
      expect(writer.take()).toEqual(changed);
      for (const { id } of journalFormsOf(register.receipts, NO_RECEIPTS, false, () => true).map(fromJournal))
        expect(findReceipt(register.receipts, id)?.id).toBe(id);
    }
  }
});

test("the value is found without decoding, whatever stands before and behind it", () => {
  const register = receiveRegister(text, example);
  const bytes = new Uint8Array(300).fill(7);
  const full = { bytes, contentType: `text/${"x".repeat(130)}`, expiresAtMs: 1_800_000_000_000, writer: "Zoë" };
  const empty = { bytes: new Uint8Array(), contentType: "", expiresAtMs: undefined, writer: undefined };
  for (const value of [register.content.value, full, empty, undefined]) {
    for (const intent of [undefined, Uint8Array.of(1, 2, 3)]) {
      const writer = new Writer(text);
      encodeRegister(writer, { ...register, content: { ...register.content, value, intent } });
      expect(valueIn(writer.take())).toEqual(value?.bytes);
    }
  }
});

test("a value that is cut short is malformed", () => {
  const end = Buffer.from(example).indexOf("hi") + 2;
  expect(valueIn(example.subarray(0, end))).toEqual(Uint8Array.of(0x68, 0x69));
  for (let length = 0; length < end; length++)
    expect(() => valueIn(example.subarray(0, length))).toThrow(MalformedError);
});
