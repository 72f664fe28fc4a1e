/** The rules by which owners answer and readers decide. model.test.ts checks them together, in every order. */
import { describe, expect, it } from "vitest";
import { NO_BALLOT, termAfter, VersionTexts, type Ballot } from "../../src/consensus/ballot.js";
import { Poll, type Electorate } from "../../src/consensus/majorities.js";
import { judgeRead, type Report } from "../../src/consensus/reading.js";
import { judgeAccept, judgePrepare, judgeReadRound } from "../../src/consensus/voting.js";

/** From "epoch.round.n". */
function ballot(text: string): Ballot {
  const [epoch = 0, round = 0, n = 0] = text.split(".").map(Number);
  return { epoch, round, n };
}

describe("I342: an owner in epoch 2 that has promised the term 2.5", () => {
  const owner = { epoch: 2, promise: ballot("2.5") };

  it.each([
    ["1.9", "fenced", "fenced"],
    ["2.4", "outranked", "outranked"],
    ["2.5", "outranked", "agreed"],
    ["2.6", "agreed", "agreed"],
    ["3.1", "fenced", "fenced"],
  ])("answers the term %s: %s to a candidate, %s to its winner", (term, candidate, winner) => {
    expect(judgePrepare(owner, ballot(term))).toBe(candidate);
    expect(judgeReadRound(owner, ballot(term))).toBe(winner);
    expect(judgeAccept(owner, NO_BALLOT, ballot(`${term}.1`))).toBe(winner);
  });

  it("votes again for the state that it has, but not for an earlier one of that term", () => {
    expect(["2.5.6", "2.5.7", "2.5.8"].map((each) => judgeAccept(owner, ballot("2.5.7"), ballot(each)))).toEqual([
      "outranked",
      "agreed",
      "agreed",
    ]);
  });

  it("stands for 2.6, and for 3.1 in the next epoch", () => {
    expect([2, 3].map((epoch) => termAfter(owner.promise, epoch))).toEqual([
      { epoch: 2, round: 6 },
      { epoch: 3, round: 1 },
    ]);
  });
});

const atRest: Electorate = { epoch: 2, readers: ["a", "b", "c"], writers: [["a", "b", "c"]] };
const changing: Electorate = {
  ...atRest,
  writers: [
    ["a", "b", "c"],
    ["b", "c", "d"],
  ],
};

describe("I341: while d replaces a, a poll", () => {
  it.each([
    ["+a +b +d", "open open won"],
    ["+b +b +c", "open open won"],
    ["+a +b -c -d", "open open open lost"],
    ["-a -d +b +c", "open open open won"],
  ])("with the answers %s is %s", (answers, states) => {
    const poll = new Poll(changing.writers);
    expect(
      answers
        .split(" ")
        .map((each) => poll.answer(each.slice(1), each.startsWith("+")))
        .join(" "),
    ).toBe(states);
  });
});

describe("I343: a read", () => {
  it.each([
    [atRest, "a vote 2.1.7, b vote 2.1.7", "chosen"],
    [atRest, "a vote 2.1.8, b vote 2.1.7, c vote 2.1.7", "chosen"],
    [atRest, "a vote 2.1.7, b copy 2.1.7", "open"],
    [atRest, "a vote 2.1.7, b copy 2.1.7, c silent", "unclear"],
    [atRest, "a vote 1.1.7, b vote 1.1.7", "unclear"],
    [atRest, "a vote 2.1.7, b nothing, c nothing", "absent"],
    [atRest, "a nothing, b silent, c silent", "unclear"],
    [changing, "a vote 2.1.7, b vote 2.1.7", "open"],
    [changing, "a vote 2.1.7, b vote 2.1.7, d vote 2.1.7", "chosen"],
    [changing, "c nothing, d nothing", "open"],
  ])("decides by the reports (%#)", (electorate, told, reading) => {
    const reports = told.split(", ").map((each) => {
      const [member = "", kind, at = ""] = each.split(" ");
      return [member, { kind, ballot: ballot(at) } as Report] as const;
    });
    expect(judgeRead(electorate, new Map(reports)).kind, told).toBe(reading);
  });
});

describe("I346: versions as text", () => {
  const versions = new VersionTexts(0xc0ffeen);

  it("have the order of their ballots", () => {
    const texts = ["1.1.9", "1.1.10", "1.1.16", "1.2.1", "1.16.1", "2.1.1"].map((each) =>
      versions.format(ballot(each)),
    );
    expect(texts.toSorted()).toEqual(texts);
    expect(texts[2]).toBe("00c0ffee-00000001-00000001-000000000010");
  });

  it("have room for the highest ballot, and keep nothing of the text before", () => {
    const highest = { epoch: 2 ** 32 - 1, round: 2 ** 32 - 2, n: 2 ** 48 - 3 };
    expect(versions.format(highest)).toBe("00c0ffee-ffffffff-fffffffe-fffffffffffd");
    expect(versions.format(NO_BALLOT)).toBe("00c0ffee-00000000-00000000-000000000000");
  });

  it("mean nothing in another cluster", () => {
    const text = versions.format(ballot("3.4.5"));
    expect([versions.parse(text), new VersionTexts(1n).parse(text), versions.parse(`${text} `)]).toEqual([
      ballot("3.4.5"),
      undefined,
      undefined,
    ]);
  });
});
