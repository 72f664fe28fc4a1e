/** Creates the parts that search the journal of receipts, and copy it between members. */
import { DeletedTables, type DeletedTablesOptions } from "../receipts/deleted-tables.js";
import { DotSearch, type DotSearchOptions } from "../receipts/dot-search.js";
import { JournalCopies, type JournalCopiesOptions } from "../receipts/journal-copies.js";
import { NoEffect, type NoEffectOptions } from "../receipts/no-effect.js";
import { ReceiptService, type ReceiptServiceOptions } from "../receipts/receipt-service.js";
import { SecondDots, type SecondDotsOptions } from "../receipts/second-dots.js";

export interface ReceiptParts {
  readonly receiptService: ReceiptService;
  readonly dotSearch: DotSearch;
  readonly secondDots: SecondDots;
  readonly journalCopies: JournalCopies;
  readonly noEffect: NoEffect;
  readonly deletedTables: DeletedTables;
}

type Given = Omit<
  ReceiptServiceOptions &
    DotSearchOptions &
    SecondDotsOptions &
    JournalCopiesOptions &
    NoEffectOptions &
    DeletedTablesOptions,
  keyof ReceiptParts
>;

export function composeReceipts(given: Given): ReceiptParts {
  const receiptService = new ReceiptService(given);
  const secondDots = new SecondDots(given);
  const journalCopies = new JournalCopies({ ...given, secondDots });
  return {
    receiptService,
    secondDots,
    dotSearch: new DotSearch({ ...given, receiptService }),
    journalCopies,
    noEffect: new NoEffect({ ...given, journalCopies }),
    deletedTables: new DeletedTables({ ...given, receiptService }),
  };
}
