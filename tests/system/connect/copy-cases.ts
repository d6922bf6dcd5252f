/** The JDBC sink under migrations, for each of its dialects. The records are those of a change capture source. */
import { columnTests } from "./copies/column-cases.ts";
import { foreignKeyTests } from "./copies/foreign-key-cases.ts";
import { readingTests } from "./copies/reading-cases.ts";
import { rejectionTests } from "./copies/rejection-cases.ts";
import { type CopyDatabase, copyStarter } from "./copies/support.ts";

export function copyTests(open: () => Promise<CopyDatabase>): void {
  const start = copyStarter(open);
  columnTests(start);
  readingTests(start);
  rejectionTests(start);
  foreignKeyTests(start);
}
