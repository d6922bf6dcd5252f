/** The value of `odradek.disk.budget`. */

export type BudgetSetting = { readonly bytes: number } | { readonly percent: number };

/** Below this, a missing unit is likelier than intent: "80" was meant as 80 % or 80 GB. */
const BYTES_MIN = 1_000_000;

export const BUDGET_FORMAT =
  "Value must be a size of at least 1 MB, such as 50GB or 512MiB, or a share of the disk, such as 80%";

/** Null for a text that is empty or invalid. */
export function parseBudget(text: string): BudgetSetting | null {
  const [, digits, unit = ""] = /^(\d+(?:\.\d+)?)\s*(%|[kmgt]i?b)?$/.exec(text.trim().toLowerCase()) ?? [];
  const number = Number(digits);
  if (unit === "%") return number > 0 && number <= 100 ? { percent: number } : null;
  const bytes = Math.floor(number * (unit.includes("i") ? 1024 : 1000) ** " kmgt".indexOf(unit[0] ?? " "));
  return bytes >= BYTES_MIN && Number.isSafeInteger(bytes) ? { bytes } : null;
}
