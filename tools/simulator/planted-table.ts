/** The tables of planted bugs in the simulator's documentation, each between two marks. */
export interface Find {
  readonly seed: number;
  readonly violation: string;
}

/** Planted bug → the seed that has found it; those that none has found are left out. */
export function seedsInTable(document: string, title: string): Map<string, number> {
  const rows = document.slice(...placeOf(document, title)).matchAll(/^\| (.+?) \| (\d+) \|/gm);
  return new Map([...rows].map(([, name, seed]) => [name as string, Number(seed)]));
}

export function withTable(document: string, title: string, finds: ReadonlyMap<string, Find | null>): string {
  const [from, to] = placeOf(document, title);
  const lines = [...finds].map(([name, found]) => {
    const invariant = found?.violation.split(":")[0] ?? "";
    return `| ${name} | ${found?.seed ?? "not found"} | ${invariant.replaceAll("|", "/")} |\n`;
  });
  const table = `\n| planted bug | seed that finds it | what breaks |\n|---|---|---|\n${lines.join("")}\n`;
  return document.slice(0, from) + table + document.slice(to);
}

function placeOf(document: string, title: string): [from: number, to: number] {
  const begin = `<!-- planted bugs ${title} -->\n`;
  const from = document.indexOf(begin) + begin.length;
  const to = document.indexOf("<!-- end -->", from);
  if (from < begin.length || to < 0) throw new Error(`There is no place for the planted bugs of ${title}`);
  return [from, to];
}
