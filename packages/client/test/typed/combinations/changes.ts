/** What the users of the to-do application do to a board. */
// oxlint-disable typescript/no-explicit-any -- each model has a shape of its own
import { cardOf, type List } from "./models.js";

export interface Change {
  readonly name: string;
  /** Gives a new board, as an application with immutable state does. */
  readonly apply: (board: any) => any;
  /** The same as a patch of the board that the user sees now. */
  readonly patch: (board: any) => object;
}

const textOf = (card: any): string => card.text ?? card;

function ofCards(name: string, change: (cards: any[]) => any[]): Change {
  return {
    name,
    apply: (board) => ({ ...board, cards: change(board.cards) }),
    patch: (board) => ({ cards: change(board.cards) }),
  };
}

function ofCard(name: string, text: string, change: (card: any) => any): Change {
  return ofCards(name, (cards) => cards.map((card) => (textOf(card) === text ? change(card) : card)));
}

function drag(text: string, to: "front" | "end"): Change {
  return ofCards(`drag ${text} to the ${to}`, (cards) => {
    const card = cards.find((each) => textOf(each) === text);
    const others = cards.filter((each) => each !== card);
    return to === "front" ? [card, ...others] : [...others, card];
  });
}

export const rename: Change = {
  name: "rename",
  apply: (board) => ({ ...board, name: "Work" }),
  patch: () => ({ name: "Work" }),
};

export const spend: Change = {
  name: "spend",
  apply: (board) => ({ ...board, credits: board.credits - 1 }),
  patch: () => ({ increment: { "/credits": -1 } }),
};

/** Pairs of changes whose order makes no difference, so that both users expect both changes. */
export function pairsFor(list: List): (readonly [Change, Change])[] {
  const reword = (text: string) =>
    ofCard(`reword ${text}`, text, (card) => (list.isPlain ? `${text}!` : { ...card, text: `${text}!` }));
  const add = ofCards("add x", (cards) => [...cards, cardOf(list, "x")]);
  const remove = ofCards("remove d", (cards) => cards.filter((card) => textOf(card) !== "d"));
  const vote = {
    ...ofCard("vote for b", "b", (card) => ({ ...card, votes: card.votes + 1 })),
    patch: () => ({ increment: { [`/cards/${list.key}=card-b/votes`]: 1 } }),
  };
  const pairs: [Change, Change][] = [
    [rename, spend],
    [spend, spend],
    [reword("b"), rename],
    [reword("b"), reword("e")],
    [add, reword("b")],
    [remove, rename],
    [remove, add],
    [drag("c", "front"), drag("e", "end")],
    [drag("c", "front"), remove],
  ];
  if (list.key !== undefined) pairs.push([vote, rename], [vote, vote], [vote, reword("e")], [vote, drag("b", "end")]);
  return pairs.flatMap(([first, second]) => [[first, second] as const, [second, first] as const]);
}
