/** Creates the parts that search and copy the journal. */
import { DotSearch, type DotSearchOptions } from "../receipts/dot-search.js";
import { JournalCopies, type JournalCopiesOptions } from "../receipts/journal-copies.js";
import { ReceiptService, type ReceiptServiceOptions } from "../receipts/receipt-service.js";
import { SecondDots, type SecondDotsOptions } from "../receipts/second-dots.js";

export interface ReceiptParts {
  readonly receiptService: ReceiptService;
  readonly dotSearch: DotSearch;
  readonly secondDots: SecondDots;
  readonly journalCopies: JournalCopies;
}

type Given = Omit<
  ReceiptServiceOptions & DotSearchOptions & SecondDotsOptions & JournalCopiesOptions,
  keyof ReceiptParts
>;

export function composeReceipts(given: Given): ReceiptParts {
  const receiptService = new ReceiptService(given);
  const secondDots = new SecondDots(given);
  return {
    receiptService,
    secondDots,
    dotSearch: new DotSearch({ ...given, receiptService }),
    journalCopies: new JournalCopies({ ...given, secondDots }),
  };
}
