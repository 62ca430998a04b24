import { isReceipt } from './receipts.ts'
import { descriptionSuffix } from './setting-descriptions.ts'

/** Whether a recipe has put this znode beside its own. Recipes that list children leave such znodes out. */
export function isBookkeeping(name: string): boolean {
  return isReceipt(name) || name.endsWith(descriptionSuffix)
}
