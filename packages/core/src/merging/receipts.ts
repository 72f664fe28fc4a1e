/** The receipts of increments (decision 64). */

export function hasReceipt(_record: Uint8Array | undefined, _receipt: Uint8Array): boolean {
  return false;
}

export function areReceiptsMany(_record: Uint8Array | undefined): boolean {
  return false;
}
