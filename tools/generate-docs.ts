/**
 * Writes the documents that come from tables and types: docs/generated/*.md, docs/compatibility.md, the pages' notes on
 * parts in preview, and the chart's version. `--check` writes nothing and fails where a committed document is not what
 * the tables say.
 */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { apisDocument } from "./docs/apis.ts";
import { cliDocument } from "./docs/cli.ts";
import { compatibilityDocument } from "./docs/compatibility.ts";
import { configDocument } from "./docs/config.ts";
import { connectorsDocument } from "./docs/connectors.ts";
import { errorsDocument } from "./docs/errors.ts";
import { extensionsDocument } from "./docs/extensions.ts";
import { findingsDocument } from "./docs/findings.ts";
import { httpRoutesDocument } from "./docs/http-routes.ts";
import { declarationsOf, libraries, referencePage } from "./docs/libraries/reference.ts";
import { metricsDocument } from "./docs/metrics.ts";
import { previewPartsIn, withPreviewNote } from "./docs/preview-notes.ts";
import { CHART_FILE, chartDocument } from "./release/chart.ts";

const root = join(import.meta.dirname, "..");

type Generator = () => string | Promise<string>;

/** The pages that are written by hand, apart from their note. */
function notedPages(): [string, Generator][] {
  const read = (page: string): string => readFileSync(join(root, page), "utf8");
  const parts = previewPartsIn(read("docs/stability.md"));
  const pages = ["docs/*.md", "docs/connect/*.md"].flatMap((glob) => [...new Bun.Glob(glob).scanSync({ cwd: root })]);
  return pages.map((page) => [page, () => withPreviewNote(page, read(page), parts.get(page) ?? [])]);
}

/** Path → content. A later entry for a path replaces an earlier one. */
export const documents: ReadonlyMap<string, Generator> = new Map<string, Generator>([
  ...notedPages(),
  ["docs/generated/apis.md", apisDocument],
  ["docs/generated/cli.md", cliDocument],
  ["docs/generated/config.md", configDocument],
  ["docs/generated/connectors.md", connectorsDocument],
  ["docs/generated/errors.md", errorsDocument],
  ["docs/generated/extensions.md", extensionsDocument],
  ["docs/generated/findings.md", findingsDocument],
  ["docs/generated/http-routes.md", httpRoutesDocument],
  ["docs/generated/metrics.md", metricsDocument],
  ...libraries.map((library): [string, Generator] => [
    `docs/generated/odradek-${library.name}.md`,
    async () => referencePage(library, await declarationsOf(library)),
  ]),
  ["docs/compatibility.md", compatibilityDocument],
  [CHART_FILE, chartDocument],
]);

/** The documents that are not what the tables say. */
export async function staleDocuments(): Promise<string[]> {
  const stale: string[] = [];
  for (const [path, content] of documents) if (committed(path) !== (await content())) stale.push(path);
  return stale;
}

function committed(path: string): string | null {
  const file = join(root, path);
  return existsSync(file) ? readFileSync(file, "utf8") : null;
}

async function main(args: readonly string[]): Promise<number> {
  const stale = await staleDocuments();
  if (args.includes("--check")) {
    for (const path of stale) console.error(`${path} is not what the tables say: npm run docs`);
    return stale.length === 0 ? 0 : 1;
  }
  for (const path of stale) {
    const file = join(root, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, await (documents.get(path) as Generator)());
    console.log(`wrote ${path}`);
  }
  return 0;
}

if (import.meta.main) process.exit(await main(process.argv.slice(2)));
